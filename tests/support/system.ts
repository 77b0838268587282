/** Programs and folders of the machine. Unlike program.ts, this needs no build of `consul`. */

import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The root of the clone. A bundle lies in another folder than this file, and gets TEST_ROOT. */
export const root = process.env["TEST_ROOT"] ?? join(fileURLToPath(import.meta.url), "../../..");

// In a terminal, `node --test` sets this, which would colour the output of programs under test.
delete process.env["FORCE_COLOR"];

/**
 * A second address of this machine, where a test may use one. macOS has only 127.0.0.1, so the
 * default tier does without.
 */
export const otherLoopback: { readonly otherAddress?: string } =
  process.platform === "linux" && process.env["TEST_TIER"] !== "default" ? { otherAddress: "127.0.0.9" } : {};

/** The path of a program, as a shell finds it. */
export function findProgram(name: string): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const file = process.platform === "win32" ? `${name}.exe` : name;
  return folders.map((folder) => join(folder, file)).find((path) => existsSync(path));
}

/** The reason to skip a test that needs this program, or false. */
export function missingProgram(name: string, debianPackage: string): string | false {
  if (findProgram(name) !== undefined) return false;
  const reason = `${name} is missing (Debian: ${debianPackage})`;
  if (process.env["CI"] === "true") throw new Error(reason);
  console.log(`SKIPPED: ${reason}`);
  return reason;
}

const thisRuntime = "Bun" in globalThis ? "bun" : "Deno" in globalThis ? "deno" : "node";

/** The path of a runtime: the user's own, or the pinned one, which is downloaded if needed. */
export function runtimeProgram(name: string): string {
  if (name === thisRuntime) return process.execPath;
  const own = findProgram(name);
  if (own !== undefined) return own;

  const pinned = join(root, `.toolchain/${name}/node_modules/.bin/${name}`);
  if (!existsSync(pinned)) toolModules(name);
  return pinned;
}

/** Installs the packages that scripts/toolchain/NAME pins. Returns their node_modules folder. */
export function toolModules(name: string): string {
  execFileSync(join(root, "scripts/prepare"), ["--download", name]);
  return join(root, ".toolchain", name, "node_modules");
}

export interface Finished {
  readonly code: number | null;
  readonly signal: string | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command to its end. */
export function run(
  command: string,
  args: readonly string[],
  options: { readonly stdin?: string; readonly env?: Record<string, string>; readonly cwd?: string } = {},
): Promise<Finished> {
  const env = { ...process.env, ...options.env };
  // `node --test` sets this. Tests within the command would take themselves for a part of that run.
  delete env["NODE_TEST_CONTEXT"];
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: options.cwd ?? tmpdir(), env });
    let stdout = "";
    let stderr = "";
    child.stdout.on("data", (chunk) => (stdout += chunk));
    child.stderr.on("data", (chunk) => (stderr += chunk));
    child.on("error", reject);
    child.on("close", (code, signal) => resolve({ code, signal, stdout, stderr }));
    // The command may have ended without reading its input.
    child.stdin.on("error", () => {});
    child.stdin.end(options.stdin ?? "");
  });
}

/** Creates a folder that is removed when the process ends. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "proconsul-"));
  process.setMaxListeners(process.getMaxListeners() + 1);
  process.once("exit", () => {
    try {
      // An agent that was just killed may still be writing.
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    } catch (error) {
      console.log(`${folder} is left behind: ${error}`);
    }
  });
  return folder;
}

/** The command that runs a script on the runtime under test. */
export function runtimeCommand(): [string, ...string[]] {
  const name = process.env["CONSUL_RUNTIME"] ?? "node";
  return [runtimeProgram(name), ...(name === "deno" ? ["run", "--allow-all"] : [])];
}
