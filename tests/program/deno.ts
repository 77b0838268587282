/** For tests whose subject is Deno itself. They run when Deno is the runtime under test. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe } from "../support/harness.ts";
import { root } from "../support/program.ts";

const isRunner = "Deno" in globalThis;
const installed = join(root, ".toolchain/deno/node_modules/.bin/deno");

export const deno = isRunner ? process.execPath : existsSync(installed) ? installed : "deno";

/** With other runtimes the suite does not exist, because CI counts a skipped test as failed. */
export function describeOnDeno(name: string, suite: () => void): void {
  if (isRunner || process.env["CONSUL_RUNTIME"] === "deno") describe(name, suite);
}
