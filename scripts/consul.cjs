#!/usr/bin/env node
// The command `consul` of a clone, on every system. Installs and builds whatever is missing or out
// of date. Every command pays for what this file loads, and CommonJS loads sooner.
//
//   CONSUL_RUNTIME=node|bun|deno   chooses the runtime
//   CONSUL_AS_BUILT=1              uses the last build, even if files have changed since
const { existsSync } = require("node:fs");
const { join } = require("node:path");
const { chosenRuntime, invokingRuntime, root, thisRuntime } = require("./setup/clone.cjs");
const { isStale } = require("./setup/stamp.cjs");

// scripts/consul has hidden this variable from Node. The program reads that file when it needs TLS.
if (process.env.CONSUL_EXTRA_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.CONSUL_EXTRA_CA_CERTS;
delete process.env.CONSUL_EXTRA_CA_CERTS;

const args = process.argv.slice(2);
const isBuilt = process.env.CONSUL_AS_BUILT ? existsSync(join(root, "dist/.built")) : !isStale("dist/.built");

// After `npm start`, no `consul` is in PATH. The web UI shows this in its commands instead.
const isDevAgent = args[0] === "agent" && args[1] === "-dev";
if (isDevAgent) {
  const commands = { node: "npm run -s consul --", bun: "bun run --silent consul", deno: "deno task -q consul" };
  process.env.CONSUL_UI_COMMAND ??= commands[invokingRuntime];
}

/** Few commands need these steps, so they are loaded on demand. */
function loadSetup() {
  return import("./setup/consul.mjs");
}

async function main() {
  if (!isBuilt) {
    const { prepare } = await loadSetup();
    prepare();
  }

  if (args[0] === "--print-command") {
    const { printCommand } = await loadSetup();
    await printCommand(args.slice(1));
  } else if (chosenRuntime() !== thisRuntime) {
    const { runCommand } = await loadSetup();
    await runCommand(args);
  } else {
    require(join(root, "dist/consul.cjs"));
  }
}

main().catch((error) => {
  console.error(`consul: ${error.message}`);
  process.exit(1);
});
