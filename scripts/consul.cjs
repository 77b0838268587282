#!/usr/bin/env node
// The command `consul` of a clone, on every system. Installs and builds whatever is missing or out
// of date. Every command pays for what this file loads, and CommonJS loads sooner.
//
//   CONSUL_RUNTIME=node|bun|deno   chooses the runtime
//   CONSUL_AS_BUILT=1              uses the last build, even if files have changed since
const { existsSync } = require("node:fs");
const { join } = require("node:path");
const { chosenRuntime, isBuildStale, root, thisRuntime } = require("./setup/clone.cjs");

// scripts/consul has hidden this variable from Node. The program reads that file when it needs TLS.
if (process.env.CONSUL_EXTRA_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.CONSUL_EXTRA_CA_CERTS;
delete process.env.CONSUL_EXTRA_CA_CERTS;

const followsEdits = !process.env.CONSUL_AS_BUILT && existsSync(join(root, ".git"));
const isBuilt = followsEdits ? !isBuildStale() : existsSync(join(root, "dist/.built"));
const onlyPrints = process.argv[2] === "--print-command";

// After `npm start`, no `consul` is in PATH. The web UI shows this in its commands instead.
if (process.argv[2] === "agent" && process.argv[3] === "-dev") {
  const commands = { node: "npm run -s consul --", bun: "bun run --silent consul", deno: "deno task -q consul" };
  process.env.CONSUL_UI_COMMAND ??= commands[thisRuntime];
}

async function main() {
  if (!isBuilt) (await import("./setup/consul.mjs")).prepare();
  if (onlyPrints) return (await import("./setup/consul.mjs")).printCommand(process.argv.slice(3));
  if (chosenRuntime() !== thisRuntime) return (await import("./setup/consul.mjs")).runCommand(process.argv.slice(2));
  require(join(root, "dist/consul.cjs"));
}

main().catch((error) => {
  console.error(`consul: ${error.message}`);
  process.exit(1);
});
