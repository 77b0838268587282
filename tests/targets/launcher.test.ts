/** The command of the npm package (adapters/runtimes/node/launcher). */
import { fork } from "node:child_process";
import { once } from "node:events";
import { chmodSync, chownSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { freePorts, RunningAgent, root, run, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

const consul = join(root, "dist/consul.cjs");

/** Runs a command, and returns the value of `expression` at its end, and the command's output. */
async function inspect(args: readonly string[], expression: string, env: Record<string, string> = {}) {
  const spy = join(temporaryFolder(), "spy.cjs");
  writeFileSync(spy, `process.on("exit", () => require("fs").writeSync(2, ${expression} + "\\0"))`);
  const options = `--require=${spy} ${env["NODE_OPTIONS"] ?? ""}`;
  const { stdout, stderr } = await run(consul, args, { env: { ...env, NODE_OPTIONS: options } });
  // A parent that has started Node again ends last.
  return { stdout, value: stderr.split("\0")[0] as string };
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

  it("`consul kv get` on Node loads at most 20 files of the build", async () => {
    const folder = temporaryFolder();
    // The compile cache has one entry for each file that was loaded.
    await run(consul, ["kv", "get", "-h"], { env: { NODE_COMPILE_CACHE: folder } });
    const entries = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    assert.ok(entries.length > 0 && entries.length <= 20, `${entries.length} files`);
  });

  it("scripts/consul hides NODE_EXTRA_CA_CERTS from Node's startup but passes it to child processes", async () => {
    await using agent = await createAgent();
    const words = ["lock", `-http-addr=${agent.url}`, "a", "env | grep -e NODE_EXTRA -e CONSUL_EXTRA"];
    const { stdout, stderr } = await run(join(root, "scripts/consul"), words, {
      env: { CONSUL_RUNTIME: "node", NODE_EXTRA_CA_CERTS: "/missing.pem" },
    });
    assert.equal(stdout, "NODE_EXTRA_CA_CERTS=/missing.pem\n");
    assert.equal(stderr, ""); // Node warns of a missing file
  });
});

describe("the compile cache on Node", () => {
  /** Returns the directory of the cache that a command uses, or "undefined". */
  async function cacheWith(home: string, args: readonly string[] = ["version"]): Promise<string> {
    const env = { HOME: home, XDG_CACHE_HOME: "", NODE_COMPILE_CACHE: "" };
    return (await inspect(args, 'require("module").getCompileCacheDir()', env)).value;
  }

  it("a short command keeps its compile cache in a private directory of the user's home", async () => {
    const home = temporaryFolder();
    const directory = join(home, ".cache/proconsul");
    const used = await cacheWith(home);
    assert.ok(used.startsWith(directory), used);
    assert.notEqual(readdirSync(used).length, 0);
    assert.equal(statSync(directory).mode & 0o777, 0o700);
  });

  it("an agent uses no compile cache", async () => {
    assert.equal(await cacheWith(temporaryFolder(), ["agent", "-h"]), "undefined");
  });

  for (const writable of [".", "home", "home/.cache", "home/.cache/proconsul"])
    it(`a command uses no compile cache if other users can write to the directory "${writable}" of its path`, async () => {
      const top = temporaryFolder();
      mkdirSync(join(top, "home/.cache/proconsul"), { recursive: true, mode: 0o700 });
      chmodSync(join(top, writable), 0o777);
      assert.equal(await cacheWith(join(top, "home")), "undefined");
    });

  if (process.geteuid?.() === 0)
    it("root neither uses nor creates a compile cache in another user's home", async () => {
      const home = temporaryFolder();
      const nobody = 65534;
      chownSync(home, nobody, nobody);
      assert.equal(await cacheWith(home), "undefined");
      assert.deepEqual(readdirSync(home), []);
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

describe("an agent that the npm launcher has started as a child, as on Windows", () => {
  /** With an IPC channel, the agent is a child on every release of Node. */
  async function start(entry = consul, runtime = "node") {
    const ports = await freePorts(5);
    const flags = ["http", "dns", "server", "serf-lan", "serf-wan"].map((name, at) => `-${name}-port=${ports[at]}`);
    const args = ["agent", "-dev", "-hcl=skip_leave_on_interrupt=false", ...flags];
    const env = { ...process.env, CONSUL_RUNTIME: runtime };
    const parent = fork(entry, args, { execArgv: [], silent: true, detached: true, env });
    process.once("exit", () => parent.kill("SIGKILL"));
    let output = "";
    parent.stdout?.on("data", (chunk) => (output += chunk));
    // The pipes close when the agent has ended, too.
    const closed = once(parent, "close");
    const logged = (line: string) =>
      waitFor(
        async () => output,
        (text) => text.includes(line),
      );
    await logged("Consul agent running!");
    return { parent, closed, logged };
  }

  it("SIGHUP to the launcher reloads its agent, and SIGTERM ends both with the agent's exit code", async () => {
    const { parent, closed, logged } = await start();
    parent.kill("SIGHUP");
    await logged("Reloading configuration");
    parent.kill("SIGTERM");
    assert.deepEqual(await closed, [1, null]);
    await logged("shutdown complete");
  });

  it("the launcher survives the signals that its agent ignores", async () => {
    const { parent, closed } = await start();
    for (const signal of ["SIGALRM", "SIGVTALRM", "SIGPROF", "SIGIO", "SIGINT"] as const) parent.kill(signal);
    assert.deepEqual(await closed, [0, null]);
  });

  it("Ctrl-C reaches the launcher's agent once, so that it leaves in order", async () => {
    const { parent, closed } = await start();
    process.kill(-(parent.pid as number), "SIGINT");
    assert.deepEqual(await closed, [0, null]);
  });

  for (const runtime of ["node", "bun", "deno"])
    it(`SIGKILL to scripts/consul.cjs also ends its agent on ${runtime}`, async () => {
      const { parent, closed } = await start(join(root, "scripts/consul.cjs"), runtime);
      parent.kill("SIGKILL");
      assert.deepEqual(await closed, [null, "SIGKILL"]);
    });
});

it("an agent of the npm launcher reads its configuration from an inherited descriptor", async () => {
  const file = join(temporaryFolder(), "agent.hcl");
  writeFileSync(file, "unknown_key = 1");
  const { stderr } = await run("sh", ["-c", '"$0" agent -config-format=hcl -config-file=/dev/fd/3 3<"$1"', consul, file]);
  assert.match(stderr, /unknown_key/);
});

it("an agent on Node keeps the process ID of scripts/consul, and has its flags", async () => {
  const [plugin, pidFile] = ["flags.mjs", "pid"].map((name) => join(temporaryFolder(), name)) as [string, string];
  writeFileSync(plugin, 'console.log(String(process.execArgv)); export default { name: "flags" };');
  const args = ["-dev", `-plugin=${plugin}`, `-pid-file=${pidFile}`];
  const agent = await RunningAgent.start({ args, env: { CONSUL_RUNTIME: "node" }, ready: /Consul agent running/ });
  assert.match(agent.output, /--max-semi-space-size=4/);
  assert.equal(Number(readFileSync(pidFile, "utf8")), agent.pid);
  await agent.stop();
});
