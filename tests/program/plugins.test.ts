/** Plugins as a user writes and loads them: the guide, the scaffold, faulty ones. */
import { chmodSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Page, stepsOf } from "../support/listings.ts";
import { consulPath, RunningAgent, root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";

const runtime = process.env["CONSUL_RUNTIME"] ?? "node";
const binary = runtimeProgram(runtime);
const guide = new Page("docs/guides/plugins.md");

/** Returns a folder with these files, and a shell in it that knows `consul`. */
function folderWith(files: Readonly<Record<string, string>>) {
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text, { mode: 0o644 });
  mkdirSync(join(cwd, "bin"));
  symlinkSync(consulPath, join(cwd, "bin/consul"));
  const env = { PATH: `${cwd}/bin:${process.env["PATH"]}` };
  return { cwd, sh: (line: string) => run("sh", ["-ec", line], { cwd, env }) };
}

const filesOf = (...names: readonly string[]) => Object.fromEntries(names.map((name) => [name, guide.take(name)]));

async function followGuide(): Promise<void> {
  await using first = await createAgent({ config: { node_name: "first" } });
  const here = (text: string) => text.replaceAll("127.0.0.1:8301", first.joinAddress!);
  const files = Object.entries(filesOf("seeds.mjs", "agent.hcl", "racks.ts", "racks.hcl"));
  const { cwd, sh } = folderWith(Object.fromEntries(files.map(([name, text]) => [name, here(text)])));
  for (const { command, output } of ["$ consul discover", "$ consul validate"].flatMap((text) => stepsOf(guide.listing(text)))) {
    const { stdout, stderr } = await sh(here(command));
    assert.equal(stdout, here(output), stderr);
  }
  const command = join(cwd, "here");
  writeFileSync(command, `#!/bin/sh\ncd "${cwd}" && exec "${consulPath}" "$@"\n`, { mode: 0o755 });
  const args = ["-config-file=agent.hcl", "-config-file=racks.hcl"];
  const second = await RunningAgent.start({ command, args, ready: /welcome: name=first|\[ERROR\] agent: Plugin/ });
  try {
    assert.deepEqual(await second.json("/v1/racks"), { north: [first.joinAddress] });
    for (const name of ["seeds", "racks"])
      assert.match(second.output, new RegExp(`INFO.*provider=${name}.*${first.joinAddress}`));
  } finally {
    await second.stop();
  }
}

describe("the guide to plugins", () => {
  it("the plugin guide's auto-join plugins discover agents, and add settings and an HTTP route", followGuide);

  it("the plugin guide's greeter plugin serves a Hono app and wraps the HTTP API in middleware", async (test) => {
    const { cwd } = folderWith(filesOf("greeter.ts"));
    cpSync(join(root, "node_modules/hono"), join(cwd, "node_modules/hono"), { recursive: true });
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-plugin=greeter.ts"] });
    test.after(() => agent.stop());
    assert.equal((await agent.request("GET", "/v1/greet/Ada")).body, "Hello, Ada");
    const { headers } = await agent.request("GET", "/v1/kv/a", undefined, { Origin: "https://example.com" });
    assert.equal(headers["access-control-allow-origin"], "https://example.com");
  });

  it("the plugin guide's census plugin runs on the leader, calls other agents and serves blocking queries", async (test) => {
    const { cwd } = folderWith(filesOf("census.ts"));
    const start = async (...args: readonly string[]) => {
      const agent = await RunningAgent.start({ cwd, args: [...args, "-plugin=census.ts"], ready: /Synced node info/ });
      test.after(() => agent.stop());
      return agent;
    };
    const server = await start("-dev", "-node=server");
    const client = await start("-node=client", "-bind=127.0.0.1", "-data-dir=data", `-join=127.0.0.1:${server.ports.serfLan}`);
    const read = async (path: string) => (await client.request("GET", path)).body;
    assert.equal(await read("/v1/kv/census/leader?raw"), "server");
    assert.equal(await read("/v1/census/server"), "server");
    assert.equal((await server.request("GET", "/v1/census/server")).body, "server");

    const before = await client.request("GET", "/v1/census/services");
    assert.equal(before.body, "1");
    const waiting = read(`/v1/census/services?index=${before.headers["x-consul-index"]}`);
    await server.request("PUT", "/v1/agent/service/register", '{"Name": "web"}');
    assert.equal(await waiting, "2");
  });

  it("every code listing of the plugin guide is covered by a test", () => guide.assertAllTaken());
});

describe("user-written plugins", () => {
  it("`consul plugin new join` scaffolds a provider with passing tests that works in `consul join`", async () => {
    const { sh } = folderWith({});
    const { stdout } = await sh("consul plugin new join my-seeds");
    assert.equal((await sh(/Try it: +(.*)/.exec(stdout)![1]!)).stdout, "10.0.0.1\n");
    const test = { node: "--test", bun: "test", deno: "test --no-prompt -RWE" }[runtime];
    const tested = await sh(`NO_COLOR=1 "${binary}" ${test} ./my-seeds.test.mjs 2>&1`);
    assert.match(tested.stdout, /pass 2|2 pass/);
    assert.match((await sh("consul plugin new join my-seeds")).stderr, /my-seeds.mjs exists/);
    assert.match((await sh("consul plugin new join ../up")).stderr, /A name begins with a letter/);

    await using agent = await createAgent();
    const entry = "-plugin my-seeds.mjs provider=my-seeds path=list";
    const joined = await sh(`echo ${agent.joinAddress} > list; consul join -http-addr=${agent.url} ${entry}`);
    assert.match(joined.stdout, /contacting 1 nodes/, joined.stderr);
  });

  it("`consul plugin new` writes TypeScript with -typescript, and rejects a built-in provider's name", async () => {
    const { sh } = folderWith({});
    const { stdout } = await sh("consul plugin new join typed -typescript");
    assert.match(stdout, /Wrote typed.mts and typed.test.mts/);
    assert.equal((await sh(/Try it: +(.*)/.exec(stdout)![1]!)).stdout, "10.0.0.1\n");
    assert.match((await sh("consul plugin new join file")).stderr, /file is built in/);
  });

  it("`consul validate` runs plugin code only with -load-plugins", async () => {
    const { sh } = folderWith({ ...filesOf("agent.hcl"), "seeds.mjs": 'console.log("has run")' });
    const { stdout, stderr } = await sh("consul validate agent.hcl");
    assert.equal(stdout, "Configuration is valid!\n");
    assert.match(stderr, /plugins were not checked. -load-plugins/);
    assert.equal((await sh("consul validate -load-plugins agent.hcl")).stdout, "has run\n");
  });

  it("`consul validate -load-plugins` rejects an invalid plugin, and `consul agent` a world-writable one", async () => {
    const { cwd, sh } = folderWith({ ...filesOf("agent.hcl"), "seeds.mjs": "export default 7" });
    const validated = await sh("consul validate -load-plugins agent.hcl");
    assert.match(validated.stderr, /validation failed: plugin .*seeds.mjs: A plugin is either/);
    chmodSync(join(cwd, "seeds.mjs"), 0o666);
    const { code, stderr } = await sh("consul agent -config-file agent.hcl");
    assert.match(stderr, /plugin ".\/seeds.mjs" in agent.hcl: refused, because others may write/);
    assert.equal(code, 1);
  });

  it("an agent survives and logs a plugin's uncaught errors by name, and changing plugins needs a restart", async () => {
    const plugin = (name: string, start: string) => `export default { name: "${name}", setup: () => ({ start() { ${start} } }) }`;
    const { cwd } = folderWith({
      "timer.mjs": plugin("timer", 'setTimeout(() => { throw new Error("late"); }); setTimeout(() => { throw "bare"; });'),
      "promise.ts": plugin("promise", 'Promise.reject(new Error("forgotten" as string));'),
      "a.json": '{ "plugins": { "./timer.mjs": {} } }',
    });
    const agent = await RunningAgent.start({ args: ["-dev", `-config-file=${cwd}/a.json`, `-plugin=${cwd}/promise.ts`] });
    try {
      writeFileSync(join(cwd, "a.json"), '{ "plugins": { "./other.mjs": {} } }');
      assert.equal((await agent.request("PUT", "/v1/agent/reload")).status, 200);
      await agent.said(/only after a restart: key=plugins/);
      await agent.said(/(?:uncaught.*){3}/s);
      assert.match(agent.output, /left an error uncaught: plugin=timer error=late/);
      assert.match(agent.output, /left an error uncaught: plugin=promise error=forgotten/);
      assert.match(agent.output, /left an error uncaught: plugin="timer or promise" error=bare/);
    } finally {
      await agent.stop();
    }
  });

  it("an uncaught error in the agent's own code exits with 1 even when a plugin is loaded", async () => {
    // The signal makes a function of the agent fail with no plugin in its stack.
    const { cwd } = folderWith({
      "a.mjs": `import { internalsOf } from "proconsul/unstable";
        export default { name: "a", setup(context) { process.on("SIGUSR2", internalsOf(context).agent.stats.bind(null)); } }`,
    });
    const agent = await RunningAgent.start({ args: ["-dev", `-plugin=${cwd}/a.mjs`] });
    agent.signal("SIGUSR2");
    const ended = await Promise.race([agent.ended(), agent.said(/uncaught/).then(() => agent.stop())]);
    assert.equal(ended?.code, 1, agent.output);
  });
});
