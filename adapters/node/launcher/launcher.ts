/**
 * dist/consul.cjs, the command of the npm package. It loads the program for the runtime that has
 * been started. A line "#!" cannot pass flags on every system, so a command that needs flags of
 * Node starts Node again.
 */
import { requireValidEncoding } from "../../node-api/host/start-encoding.ts";
import { isLongRunning } from "./long-running.ts";
import { exitWithParent, replaceProcess } from "./replace-process.mjs";

const runtime = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";
const args = process.argv.slice(2);
// The bundler must not follow these imports, which name other files of the build.
const load = (file: string) => import(file);
// A second start would lose inherited descriptors, such as that of -config-file <(...).
const namesDescriptor = args.some((word) => /\/(?:dev|proc\/self)\/fd\//.test(word));

exitWithParent();
// scripts/consul has set this variable only for Deno's own start.
if (process.env["DENO_NO_UPDATE_CHECK"] === "set by scripts/consul") delete process.env["DENO_NO_UPDATE_CHECK"];

// Flags are either those of the second start, or the user's own choice, such as --inspect.
if (runtime === "node" && process.execArgv.length === 0 && isLongRunning(args) && !namesDescriptor) {
  requireValidEncoding(args);
  void load("./node-flags.mjs").then(({ nodeFlags }) =>
    replaceProcess([process.execPath, ...nodeFlags(args), __filename, ...args]),
  );
} else {
  void load(`./consul-${runtime}.mjs`);
}
