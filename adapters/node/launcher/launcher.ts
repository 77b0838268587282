/**
 * Starts `consul` from a clone or from the npm package. It is built as CommonJS, because Node's
 * loader of ES modules alone takes as long as a short command.
 *
 *   launcher.sh ─► a short command on Node ─► commands.cjs, with the code that its last run compiled
 *               └► everything else ─────────► consul-RUNTIME.mjs
 */
import { runCached } from "./code-cache.ts";

const { CONSUL_SHORT_COMMAND: extraCertificates } = process.env;
const runtime = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";
delete process.env["CONSUL_SHORT_COMMAND"];
if (extraCertificates) process.env["NODE_EXTRA_CA_CERTS"] = extraCertificates;

if (extraCertificates !== undefined && runtime === "node") {
  const purpose = /^[a-z-]+/.exec(process.argv[2] ?? "")?.[0] ?? "help";
  runCached({ file: `${__dirname}/commands.cjs`, purpose, require: requireAtFirstUse });
} else {
  // With the name in a variable, the bundler leaves this import alone.
  const program = `./consul-${runtime}.mjs`;
  void import(program);
}

/** The script imports more of Node than one command uses, and node:crypto alone takes 5 ms. */
function requireAtFirstUse(name: string): object {
  if (name === "node:module") return module.constructor;
  return new Proxy({}, { get: (_, key) => require(name)[key], ownKeys: () => Object.keys(require(name)) });
}
