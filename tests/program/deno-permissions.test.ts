/** Runs each use in docs/guides/embedding.md with exactly the flags that the page gives for it. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import { assert, describe, it } from "../support/harness.ts";
import { isOutputOf, Page, stepsOf } from "../support/listings.ts";
import { type Finished, RunningAgent, root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";

const deno = runtimeProgram("deno");

const skipOutsideLinux = process.platform !== "linux" && "only Linux has this feature";
const page = readFileSync(join(root, "docs/guides/embedding.md"), "utf8");
const program = join(root, "dist/consul-deno.mjs");
const denoRun = ["run", "--no-prompt", "--no-config", "--no-lock"];
const env = { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" };

/** The flags in the row whose first cell begins with `use`. The first such row counts. */
function flagsFor(use: string, directory = ""): string[] {
  const row = page.split("\n").find((line) => line.startsWith(`| ${use}`));
  const flags = /\| `(--allow[^`]*)` \|/.exec(row ?? "")?.[1];
  assert.ok(flags !== undefined, `docs/guides/embedding.md has no flags for ${use}`);
  return flags.replaceAll("DIR", directory).split(" ");
}

/** Deno refuses a flag that is given twice, so their lists are joined. */
function merged(...flags: readonly string[]): string[] {
  const lists = new Map<string, string[]>();
  for (const [name = "", list = ""] of flags.map((flag) => flag.split("="))) lists.set(name, [...(lists.get(name) ?? []), list]);
  return [...lists].map(([name, list]) => (list.includes("") ? name : `${name}=${list.join(",")}`));
}

function runModule(flags: readonly string[], source: string, variables = {}): Promise<Finished> {
  const built = (name: string): string => JSON.stringify(pathToFileURL(join(root, "dist", name)).href);
  const file = join(temporaryFolder(), "app.mjs");
  const imports = `import { createAgent, createCluster } from ${built("embed-deno.mjs")};
    import { createClient } from ${built("client-mesh.mjs")};`;
  writeFileSync(file, `${imports}\n${source}`);
  return run(deno, [...denoRun, ...flags, file], { env: { ...env, ...variables } });
}

function runCommand(flags: readonly string[], ...args: readonly string[]): Promise<Finished> {
  return run(deno, [...denoRun, ...merged(...flags), program, ...args], { env });
}

const started: RunningAgent[] = [];
after(() => Promise.all(started.map((agent) => agent.stop())));

async function startAgent(flags: readonly string[], args: readonly string[], variables = {}): Promise<RunningAgent> {
  const command = join(temporaryFolder(), "consul");
  const words = [deno, ...denoRun, ...merged(...flags), program].map((word) => `'${word}'`);
  writeFileSync(command, `#!/bin/sh\nexec ${words.join(" ")} "$@"\n`, { mode: 0o755 });
  const agent = await RunningAgent.start({ command, args, env: { ...env, ...variables } });
  started.push(agent);
  return agent;
}

function assertPrints({ code, stdout, stderr }: Finished, expected: string): void {
  assert.deepEqual({ code, stdout }, { code: 0, stdout: `${expected}\n` }, stderr);
}

const writesKey = (options: object): string => `
  const agent = await createAgent({ ...${JSON.stringify(options)}, logger() {} });
  console.log((await (await agent.fetch("/v1/kv/a", { method: "PUT", body: "1" })).text()).trim());
  await agent.stop();`;

describe("the library with the permissions of docs/guides/embedding.md", () => {
  it("an embedded agent loads a TypeScript plugin with the documented Deno permissions", async () => {
    const file = join(temporaryFolder(), "hello.ts");
    writeFileSync(file, 'export default { name: "hello" as string, setup() {} };', { mode: 0o644 });
    const flags = merged(...flagsFor("`createAgent` with `listen"), ...flagsFor("plugins"));
    assertPrints(
      await runModule(flags, writesKey({ listen: "none", config: { plugins: { [file]: { required: true } } } })),
      "true",
    );
  });

  it("the listing that opens the Deno guide runs with the flags of its command", async () => {
    const guide = new Page("docs/guides/embedding.md");
    const step = stepsOf(guide.listing("$ deno run"))[0] ?? assert.fail();
    // runModule() supplies the import.
    const source = guide.take("app.mjs").replace('import { createAgent } from "proconsul";', "");
    const { code, stdout, stderr } = await runModule(step.command.match(/--\S+/g) ?? [], source);
    assert.ok(code === 0 && isOutputOf(step, stdout), stdout + stderr);
  });

  it("createAgent() without sockets runs with the documented Deno permissions, and with none given node_name", async () => {
    assertPrints(await runModule(flagsFor('`createAgent` with `listen: "none"`'), writesKey({ listen: "none" })), "true");
    assertPrints(await runModule([], writesKey({ listen: "none", config: { node_name: "a" } })), "true");
  });

  it("createAgent() runs with the documented Deno permissions, and a check of another host names --allow-net", async () => {
    const source = `
      const checks = [{ name: "c", tcp: "192.0.2.1:80", interval: "10ms" }];
      const agent = await createAgent({ config: { checks, check_update_interval: "0s" } });
      for (let index = 0; ; ) {
        const response = await fetch(agent.url + "/v1/health/state/critical?index=" + index);
        index = response.headers.get("x-consul-index");
        const [check] = await response.json();
        if (check?.Output) { console.log(check.Output); break; }
      }
      await agent.stop();`;
    const rejection = 'Requires net access to "192.0.2.1:80", run again with the --allow-net flag';
    assertPrints(await runModule(flagsFor("`createAgent` |"), source), rejection);
  });

  it("createAgent() with dataDir runs with the documented Deno permissions", async () => {
    const dataDir = temporaryFolder();
    assertPrints(await runModule(flagsFor("`createAgent` with `dataDir`", dataDir), writesKey({ dataDir })), "true");
  });

  it("createCluster() elects a leader with the documented Deno permissions", async () => {
    const source = "const cluster = await createCluster(); await cluster.leader(); await cluster.stop(); console.log('led');";
    assertPrints(await runModule(flagsFor("`createCluster`"), source), "led");
  });

  it("createAgent() rejects with the name of a missing Deno permission flag, without ending the process", async () => {
    const source = "await createAgent().catch((error) => console.log(/--allow-\\w+/.exec(error.message)[0]));";
    assertPrints(await runModule(["--allow-sys=hostname"], source), "--allow-net");
  });
});

describe("the CLI with the permissions of docs/guides/embedding.md", () => {
  it("`consul agent -dev`, CLI commands and proconsul/client run with the documented Deno permissions", async () => {
    const agent = await startAgent(flagsFor("`consul agent -dev`"), ["-dev"]);
    const address = `127.0.0.1:${agent.ports.http}`;
    assert.equal((await agent.request("GET", "/ui/")).status, 200);
    const short = flagsFor("`consul members`");
    assertPrints(await runCommand(short, "kv", "put", `-http-addr=${address}`, "a", "1"), "Success! Data written to: a");
    const source = `
      const consul = createClient({ as: "web" });
      await consul.serve((request, { peer }) => new Response(peer.service), { address: "127.0.0.1" });
      console.log(...(await consul.request("/v1/catalog/datacenters")), await (await consul.fetch("http://web/")).text());
      await consul.close();`;
    assertPrints(await runModule(flagsFor("`proconsul/client`"), source, { CONSUL_HTTP_ADDR: address }), "dc1 web");
    const locked = await runCommand([...short, ...flagsFor("script checks")], "lock", `-http-addr=${address}`, "l", "echo held");
    assertPrints(locked, "held");
    agent.signal("SIGINT");
    await agent.ended();
    assert.match(agent.output, /shutdown complete/);
    assert.doesNotMatch(agent.output, /--allow-/);
  });

  it("a server with the documented Deno permissions locks its data directory, and restarts after a crash", async () => {
    const directory = temporaryFolder();
    const flags = flagsFor("`consul agent -server`", directory);
    const args = ["-server", "-bootstrap", `-data-dir=${directory}`, "-advertise=127.0.0.1"];
    const first = await startAgent(flags, args);
    assert.equal((await first.request("PUT", "/v1/kv/a", "kept")).status, 200);
    await assert.rejects(startAgent(flags, args), /The data directory is in use/);
    // This one may not connect to the socket of the first.
    const blind = await runModule(flags.slice(1), writesKey({ dataDir: directory, listen: "none" }));
    assert.match(blind.stderr, /Cannot lock the data directory .*--allow-net/);
    await first.stop();
    const second = await startAgent(flags, args);
    assert.equal((await second.request("GET", "/v1/kv/a?raw")).body, "kept");
    assert.doesNotMatch(first.output + second.output, /--allow-/);
  });

  it("`consul agent -plugin` loads a plugin file with the documented Deno permissions", async () => {
    const file = join(temporaryFolder(), "hello.ts");
    writeFileSync(file, 'export default { name: "hello" as string, setup() {} };', { mode: 0o644 });
    const agent = await startAgent([...flagsFor("`consul agent -dev`"), ...flagsFor("plugins")], ["-dev", `-plugin=${file}`]);
    assert.match(agent.output, /Loaded plugin: plugin=hello/);
  });

  it("`consul agent` notifies systemd with the documented Deno permissions", { skip: skipOutsideLinux }, async () => {
    const { NotifySocket } = await import("../support/notify-socket.ts");
    const socket = new NotifySocket(join(temporaryFolder(), "notify"));
    await startAgent([...flagsFor("`consul agent -dev`"), ...flagsFor("systemd")], ["-dev"], { NOTIFY_SOCKET: socket.path });
    assert.equal(await socket.next().finally(() => socket.close()), "READY=1");
  });

  it("`consul members` reports a missing Deno permission flag in one line", async () => {
    for (const [flags, missing] of [
      [["--allow-net"], "env"],
      [["--allow-env"], "net"],
    ] as const) {
      const { code, stderr } = await runCommand(flags, "members");
      assert.match(`${code} ${stderr}`, new RegExp(`^1 .*--allow-${missing} flag\\n$`));
    }
  });
});
