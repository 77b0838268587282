/** The command of the npm package (adapters/node/launcher). */
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";

const consul = join(root, "dist/consul.cjs");

/** Runs a command, and returns the value of `expression` at its end, and the command's output. */
async function inspect(args: readonly string[], expression: string, env: Record<string, string> = {}) {
  const spy = join(temporaryFolder(), "spy.cjs");
  writeFileSync(spy, `process.on("exit", () => require("fs").writeSync(2, String(${expression})))`);
  const options = `--require=${spy} ${env["NODE_OPTIONS"] ?? ""}`;
  const { stdout, stderr } = await run(consul, args, { env: { ...env, NODE_OPTIONS: options } });
  return { stdout, value: stderr };
}

describe("a short command on Node", () => {
  it("the npm launcher writes no files into its installation directory", async () => {
    const folder = temporaryFolder();
    cpSync(join(root, "dist"), folder, { recursive: true });
    const files = () => readdirSync(folder, { recursive: true }).sort();
    const installed = files();
    for (let runs = 0; runs < 2; runs++) assert.equal((await run(join(folder, "consul.cjs"), ["version"])).code, 0);
    assert.deepEqual(files(), installed);
  });

  it("the npm launcher runs `consul version` without Node flags", async () => {
    assert.equal((await inspect(["version"], "process.execArgv")).value, "");
  });

  it("`consul members` on Node does not load crypto, tls, http, zlib or child_process", async () => {
    await using agent = await createAgent();
    const { stdout, value } = await inspect(["members", `-http-addr=${agent.url}`], 'process.moduleLoadList.join("\\n")');
    assert.match(stdout, /alive/);
    assert.match(value, /^NativeModule net$/m);
    assert.doesNotMatch(value, /^NativeModule (crypto|tls|http|zlib|child_process)$/m);
  });

  it("the npm launcher hides NODE_EXTRA_CA_CERTS from Node's startup but passes it to child processes", async () => {
    await using agent = await createAgent();
    const words = ["lock", `-http-addr=${agent.url}`, "a", "env | grep -e NODE_EXTRA -e CONSUL_EXTRA"];
    const { stdout, stderr } = await run(consul, words, { env: { NODE_EXTRA_CA_CERTS: "/missing.pem" } });
    assert.equal(stdout, "NODE_EXTRA_CA_CERTS=/missing.pem\n");
    assert.equal(stderr, ""); // Node warns of a missing file
  });
});

describe("the heap of an agent on Node", () => {
  const flagsWith = async (env: Record<string, string>) => (await inspect(["agent", "-h"], "process.execArgv", env)).value;

  it("the npm launcher limits an agent's heap to three quarters of CONSUL_MEMORY_MIB", async () => {
    assert.match(await flagsWith({ CONSUL_MEMORY_MIB: "400" }), /--max-old-space-size=300$/);
  });

  it("the npm launcher starts an agent with --heap-growing-percent=50", async () => {
    assert.match(await flagsWith({}), /--heap-growing-percent=50/);
  });

  it("the npm launcher does not override --max-old-space-size in NODE_OPTIONS", async () => {
    const flags = await flagsWith({ CONSUL_MEMORY_MIB: "400", NODE_OPTIONS: "--max-old-space-size=500" });
    assert.match(flags, /--max-semi-space-size=4$/);
  });
});
