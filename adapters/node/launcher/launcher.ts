/**
 * Starts `consul` from a clone or from the npm package. It is built as CommonJS, because Node's
 * loader of ES modules alone takes as long as a short command.
 *
 *   launcher.sh ─► a short command on Node ─► its heap image, without this file
 *               │                          └► commands.cjs, with the code that its last run compiled
 *               └► everything else ─────────► consul-RUNTIME.mjs
 */
import { afterSuccess, compileCached } from "./code-cache.ts";
import { buildImage } from "./heap-image.ts";
import { evaluate, restoreEnvironment } from "./script.ts";

const { CONSUL_SHORT_COMMAND: short, CONSUL_MISSING_IMAGE: missingImage, CONSUL_FOUND_NODE: foundNode = "" } = process.env;
const runtime = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";
restoreEnvironment();

if (short !== undefined && runtime === "node") {
  const purpose = /^[a-z-]+/.exec(process.argv[2] ?? "")?.[0] ?? "help";
  const file = `${__dirname}/commands.cjs`;
  const script = compileCached({ file, purpose });
  // An image pays only where commands are repeated, and not in a container that runs one.
  if (missingImage && script.cachedDataRejected === false)
    afterSuccess(() => buildImage(`${__dirname}/${missingImage}`, foundNode));
  evaluate(script.runInThisContext(), file, module.constructor as typeof import("node:module")).run();
} else {
  // With the name in a variable, the bundler leaves this import alone.
  const program = `./consul-${runtime}.mjs`;
  void import(program);
}
