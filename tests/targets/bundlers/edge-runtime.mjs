// Runs a bundle in Vercel's sandbox, and prints the result of its `main()`.
// usage: node edge-runtime.mjs TOOLS BUNDLE
import assert from "node:assert";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const [tools, file] = process.argv.slice(2);
const { EdgeRuntime } = createRequire(tools)("edge-runtime");

// Next.js adds a `process` whose functions throw.
const stub = { env: {} };
for (const name in process) {
  if (typeof process[name] === "function") stub[name] = () => assert.fail(`process.${name} is not supported`);
}

const extend = (context) => Object.assign(context, { process: stub });
const sandbox = new EdgeRuntime({ initialCode: readFileSync(file, "utf8"), extend });
console.log(await sandbox.evaluate("main()"));
