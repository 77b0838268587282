/** A Worker with one class of Durable Objects in real workerd, without compatibility with Node. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { assert } from "./harness.ts";
import { temporaryFolder, toolModules } from "./program.ts";

let installed: string | undefined;

/** Returns the path of the program. The first call installs it. */
export function workerdPath(): string {
  installed ??= createRequire(toolModules("workerd"))("workerd").default as string;
  return installed;
}

const folders = temporaryFolder();

export interface Worker {
  /** Sources by name. The first is the main one. */
  readonly modules: Readonly<Record<string, string>>;
  /** A binding, as Wrangler's configuration has it. */
  readonly object: { readonly name: string; readonly class_name: string };
  readonly variables?: Readonly<Record<string, unknown>>;
  readonly compatibilityDate?: string;
  readonly preventEviction?: boolean;
}

/** Makes the folder that holds the Worker and its data. */
export function workerFolder(worker: Worker): string {
  const { object, variables = {}, compatibilityDate = "2025-09-01", preventEviction = false } = worker;
  const folder = mkdtempSync(join(folders, "worker-"));
  const modules = Object.entries(worker.modules).map(([name, source], at) => {
    writeFileSync(join(folder, `${at}.js`), source);
    return `(name = "${name}", esModule = embed "${at}.js")`;
  });
  const bindings = [
    `(name = "${object.name}", durableObjectNamespace = "${object.class_name}")`,
    ...Object.entries(variables).map(([name, value]) => `(name = "${name}", json = ${JSON.stringify(JSON.stringify(value))})`),
  ];
  const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
  services = [
    (name = "disk", disk = (path = ".", writable = true)),
    (name = "internet", network = (allow = ["local"])),
    (name = "main", worker = (
      compatibilityDate = "${compatibilityDate}",
      modules = [${modules}],
      durableObjectNamespaces = [
        (className = "${object.class_name}", uniqueKey = "data", enableSql = true, preventEviction = ${preventEviction})],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [${bindings}]))]);`;
  writeFileSync(join(folder, "config.capnp"), config);
  return folder;
}

export interface Workerd {
  readonly url: string;
  readonly pid: number;
  /** All that it has printed so far. */
  output(): string;
  /** Sends SIGKILL, and resolves when the process has ended. */
  kill(): Promise<void>;
}

export async function startWorkerd(cwd: string): Promise<Workerd> {
  const child = spawn(workerdPath(), ["serve", "config.capnp", "--control-fd=3"], {
    cwd,
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  const kill = (): boolean => child.kill("SIGKILL");
  process.once("exit", kill);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk) => (output += chunk));
  const ended = once(child, "close").then(() => void process.off("exit", kill));
  const [line] = (await Promise.race([once(child.stdio[3] as Readable, "data"), ended])) ?? assert.fail(output);
  return {
    url: `http://127.0.0.1:${JSON.parse(String(line)).port}`,
    pid: child.pid as number,
    output: () => output,
    kill() {
      kill();
      return ended;
    },
  };
}
