/**
 * A reader's terminal. Its shell has a network and processes of its own, so listings run as they
 * are written, with the default ports, and all that they start ends with the shell.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { isOutputOf, type Listing, stepsOf } from "./listings.ts";
import { missingProgram, root, temporaryFolder } from "./program.ts";
import { waitFor } from "./wait-limit.ts";

const asRoot = process.getuid?.() === 0 ? [] : ["--map-root-user"];
const isolated = [...asRoot, "--net", "--pid", "--mount-proc", "--kill-child"];
const endMark = "\0";

/** The reason to skip a test that needs a terminal, or false. */
export function missingTerminal(): string | false {
  const packages = { curl: "curl", dig: "bind9-dnsutils", jq: "jq", python3: "python3", ip: "iproute2", script: "bsdutils" };
  const missing = Object.entries(packages).map(([program, name]) => missingProgram(program, name));
  const canIsolate = spawnSync("unshare", [...isolated, "true"]).status === 0;
  return missing.find(Boolean) ?? (!canIsolate && "`unshare` cannot make namespaces here");
}

interface Outcome {
  readonly printed: string;
  readonly stderr: string;
  readonly code: number;
}

function spawnIsolated(test: TestContext, command: readonly string[]) {
  const shell = spawn("unshare", [...isolated, ...command], { cwd: root, env: { ...process.env, TMPDIR: temporaryFolder() } });
  test.after(() => void shell.kill("SIGKILL"));
  return shell;
}

/** A shell that reads its commands from a pipe. Returns the function that runs one. */
function openPipedShell(test: TestContext): (command: string) => Promise<Outcome> {
  const shell = spawnIsolated(test, ["bash"]);
  let stdout = "";
  let stderr = "";
  shell.stdout.setEncoding("utf8").on("data", (text) => (stdout += text));
  shell.stderr.setEncoding("utf8").on("data", (text) => (stderr += text));

  return async (command) => {
    [stdout, stderr] = ["", ""];
    shell.stdin.write(`{ ${command}\n} < /dev/null; printf '\\0%d\\0' $?\n`);
    while (stdout.split(endMark).length < 3) await once(shell.stdout, "data");
    const [printed = "", code] = stdout.split(endMark);
    return { printed, stderr, code: Number(code) };
  };
}

/** An interactive shell with line editing and job control. Only standard error goes to a file. */
function openInteractiveShell(test: TestContext): (command: string) => Promise<Outcome> {
  // The outer shell is process 1, and reaps orphans.
  const shell = spawnIsolated(test, ["bash", "-c", "HISTFILE= script -qc 'bash --norc' /dev/null; exit"]);
  const folder = temporaryFolder();
  let screen = "";
  shell.stdout.setEncoding("utf8").on("data", (text) => (screen += text));

  return async (command) => {
    screen = "";
    writeFileSync(join(folder, "command"), `${command}\n`);
    shell.stdin.write(`printf '\\0'; . ${folder}/command 2>${folder}/stderr; printf '\\0%d\\0' $?\n`);
    while (screen.split(endMark).length < 4) await once(shell.stdout, "data");
    const [, shown = "", code] = screen.split(endMark);
    const printed = stripVTControlCharacters(shown).replaceAll("\r\n", "\n");
    return { printed, stderr: readFileSync(join(folder, "stderr"), "utf8"), code: Number(code) };
  };
}

/** Opens a shell in the root of the clone, until the test ends. */
export async function openTerminal(test: TestContext, { isPseudoTerminal = false } = {}) {
  const type = isPseudoTerminal ? openInteractiveShell(test) : openPipedShell(test);

  /** Saves a file, or types the commands of a console listing. Throws for any other listing. */
  async function follow(listing: Listing): Promise<void> {
    if (listing.file !== undefined) return writeFileSync(join((await type("pwd")).printed.trim(), listing.file), listing.code);
    if (listing.language !== "console") throw new Error(`no test runs this listing:\n${listing.code}`);
    // A reader types slowly enough for agents to start and to agree. The test repeats the command.
    for (const step of stepsOf(listing))
      await waitFor(
        () => type(step.command),
        ({ code, printed }) => code === 0 && isOutputOf(step, printed),
        (outcome) => `${JSON.stringify(outcome)} after\n$ ${step.command}\n${step.output}`,
      );
  }

  await type("ip link set lo up; shopt -s expand_aliases");
  return { type, follow };
}
