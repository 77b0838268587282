/**
 * dist/consul.cjs, the command of the npm package. It loads the program for the runtime that has
 * been started. A line "#!" cannot pass flags on every system, so a command that needs flags of
 * Node starts Node again.
 */
import { keepIgnoringHangups } from "../../../ports/node-api/host/nohup.ts";
import { requireValidEncoding } from "../../../ports/node-api/host/start-encoding.ts";
import { useCompileCache } from "./compile-cache.ts";
import { isLongRunning } from "./long-running.ts";
import { exitWithParent, replaceProcess } from "./replace-process.mjs";

/** A path such as /dev/fd/63, which a shell passes for `-config-file <(...)`. */
const descriptorPath = /\/(?:dev|proc\/self)\/fd\//;

const runtime = runtimeName();
const args = process.argv.slice(2);

// Deno resets an ignored SIGHUP after about 500 ms, and loading the program can take longer.
if (runtime === "deno") keepIgnoringHangups();
exitWithParent();
// scripts/consul has set this variable only for Deno's own start.
if (process.env["DENO_NO_UPDATE_CHECK"] === "set by scripts/consul") delete process.env["DENO_NO_UPDATE_CHECK"];

if (needsRestartWithFlags()) {
  requireValidEncoding(args);
  void restartWithFlags();
} else {
  // An agent starts rarely, and should write nothing outside of its data directory.
  if (runtime === "node" && !isLongRunning(args)) useCompileCache();
  void load(`./consul-${runtime}.mjs`);
}

function runtimeName(): "node" | "bun" | "deno" {
  if ("Deno" in globalThis) return "deno";
  if ("Bun" in globalThis) return "bun";
  return "node";
}

function needsRestartWithFlags(): boolean {
  if (runtime !== "node" || !isLongRunning(args)) return false;
  // Either this is the second start, or the user has chosen flags, such as --inspect.
  const hasFlags = process.execArgv.length > 0;
  // A second start would lose inherited descriptors.
  const namesDescriptor = args.some((word) => descriptorPath.test(word));
  return !hasFlags && !namesDescriptor;
}

async function restartWithFlags(): Promise<never> {
  const { nodeFlags } = await load("./node-flags.mjs");
  return replaceProcess([process.execPath, ...nodeFlags(args), __filename, ...args]);
}

/** Imports another file of the build. The variable keeps the bundler from following the import. */
function load(file: string) {
  return import(file);
}
