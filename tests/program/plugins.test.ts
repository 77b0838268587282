/** Plugins as a user writes and loads them: the guide, the scaffold, faulty ones. */
import { chmodSync, cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { isOutputOf, Page, stepsOf } from "../support/listings.ts";
import { RunningAgent, root, runtimeProgram } from "../support/program.ts";
import { folderWith } from "../support/project-folder.ts";
import { waitFor } from "../support/wait-limit.ts";

const runtime = process.env["CONSUL_RUNTIME"] ?? "node";
const binary = runtimeProgram(runtime);
const guide = new Page("docs/guides/plugins.md");

const filesOf = (...names: readonly string[]) => Object.fromEntries(names.map((name) => [name, guide.take(name)]));

async function followGuide(): Promise<void> {
  await using first = await createAgent({ config: { node_name: "first" } });
  const here = (text: string) => text.replaceAll("127.0.0.1:8301", first.joinAddress!);
  const files = Object.entries(filesOf("seeds.mjs", "agent.hcl"));
  const { cwd, sh } = folderWith(Object.fromEntries(files.map(([name, text]) => [name, here(text)])));
  for (const { command, output } of ["$ consul discover", "$ consul validate"].flatMap((text) => stepsOf(guide.listing(text)))) {
    const { stdout, stderr } = await sh(here(command));
    assert.equal(stdout, here(output), stderr);
  }
  const second = await RunningAgent.start({ cwd, args: ["-config-file=agent.hcl"], ready: /EventMemberJoin: first/ });
  await second.stop();
}

describe("the guide to plugins", () => {
  it("the plugin guide's auto-join plugin discovers agents", followGuide);

  it("the plugin guide's greeter plugin serves a Hono app and wraps the HTTP API in middleware", async (test) => {
    const { cwd } = folderWith(filesOf("greeter.ts"));
    cpSync(join(root, "node_modules/hono"), join(cwd, "node_modules/hono"), { recursive: true });
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-plugin=greeter.ts"] });
    test.after(() => agent.stop());
    assert.equal((await agent.request("GET", "/v1/greet/Ada")).body, "Hello, Ada");
    const { headers } = await agent.request("GET", "/v1/kv/a", undefined, { Origin: "https://example.com" });
    assert.equal(headers["access-control-allow-origin"], "https://example.com");
  });

  it("the plugin guide's visits, flags, census and racks plugins do what the guide says", async (test) => {
    const modules = ["visits.mjs", "flags.mjs", "census.mjs"];
    const { cwd, sh } = folderWith(filesOf(...modules, "racks.ts", "racks.hcl"));
    cpSync(join(root, "node_modules/zod"), join(cwd, "node_modules/zod"), { recursive: true });
    const args = ["-dev", "-node=a", "-config-file=racks.hcl", ...modules.map((file) => `-plugin=${file}`)];
    const agent = await RunningAgent.start({ cwd, args });
    test.after(() => agent.stop());
    const read = async (path: string) => (await agent.request("GET", path)).body;

    for (const step of stepsOf(guide.listing("$ curl -s -X POST")))
      assert.ok(isOutputOf(step, (await sh(step.command, agent)).stdout), agent.output);

    await agent.request("PUT", "/v1/kv/flags/dark", "on");
    assert.deepEqual([await read("/v1/flags/dark"), await read("/v1/flags/none?default=maybe")], ["on", "maybe"]);

    await agent.request("PUT", "/v1/agent/service/register", '{"Name": "web"}');
    await agent.said(/The census has changed: services=2/);

    await waitFor(
      () => read("/v1/kv/racks/a?raw"),
      (rack) => rack === "north",
    );
  });

  it("the plugin guide's audit sink logs a deleted key", async (test) => {
    const { cwd } = folderWith(filesOf("deletions.mjs"));
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-plugin=deletions.mjs"] });
    test.after(() => agent.stop());

    await agent.request("DELETE", "/v1/kv/config/?recurse");

    await agent.said(/Deleted: key=config\/ action=delete-tree/);
  });

  it("the plugin guide's inventory plugin raises a warning that consul doctor prints", async (test) => {
    const settings = 'plugins { "./inventory.mjs" { config { url = "http://127.0.0.1:1/" } } }';
    const { cwd, sh } = folderWith({ ...filesOf("inventory.mjs"), "inventory.hcl": settings });
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-config-file=inventory.hcl"] });
    test.after(() => agent.stop());
    // Each runtime has its own message for a failed fetch.
    const output = `…\n${guide.take("WARNING (inventory.unreachable)").replace("fetch failed", "…")}…`;

    await agent.said(/code=inventory\.unreachable/);

    const { stdout } = await sh("consul doctor", agent);
    assert.ok(isOutputOf({ command: "consul doctor", output }, stdout), stdout);
  });

  it("every code listing of the plugin guide is covered by a test", () => {
    guide.take("visits.test.mjs"); // tests/program/package.test.ts runs it
    guide.take("hosts.mjs"); // tests/embedded/plugin-dns.test.ts runs it
    // tests/program/plugin-commands.test.ts runs these.
    for (const text of ["count.mjs", "$ consul kv put", "$ export"]) guide.take(text);
    // tests/docs/long/guides.test.ts runs these.
    for (const text of ["file-age.mjs", "backup.hcl", "$ touch", "$ kill"]) guide.take(text);
    guide.assertAllTaken();
  });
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
    assert.match(validated.stderr, /validation failed: plugin ".*seeds.mjs" could not be loaded: A plugin is either/);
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
      await agent.said(/(?:uncaught.*){3}/is);
      assert.match(agent.output, /left an error uncaught: plugin=timer error=late/);
      assert.match(agent.output, /left an error uncaught: plugin=promise error=forgotten/);
      assert.match(agent.output, /Uncaught error of unknown origin: error=bare/);
    } finally {
      await agent.stop();
    }
  });

  it("an uncaught error is attributed to the plugin that imports its file or owns its client", async (test) => {
    const { cwd } = folderWith({
      "nested.ts": 'export { default } from "./lib/work.ts";',
      "lib/work.ts": `import { parseDuration } from "proconsul/unstable";
        export default { name: "nested", setup() { setTimeout(() => { parseDuration(undefined!); }); } };`,
      "careless.mjs":
        'export default { name: "careless", setup: ({ consul, on }) => ({ start() { consul.request("/v1/none"); setTimeout(on); } }) }',
    });
    const agent = await RunningAgent.start({ cwd, args: ["-dev", "-plugin=nested.ts", "-plugin=careless.mjs"] });
    test.after(() => agent.stop());
    await agent.said(/(?:uncaught.*){3}/s);
    assert.match(agent.output, /left an error uncaught: plugin=nested /);
    assert.match(agent.output, /left an error uncaught: plugin=careless .*404/);
    assert.match(agent.output, /left an error uncaught: plugin=careless .*only during its setup/);
  });

  it("`consul agent` exits with 1 if a required plugin fails to start", async () => {
    const { cwd } = folderWith({
      "a.mjs": 'export default { name: "a", setup: () => ({ start() { throw new Error("no key"); } }) }',
    });
    const starting = RunningAgent.start({ cwd, args: ["-dev", '-hcl=plugins "./a.mjs" { required = true }'] });
    await assert.rejects(starting, /ended with code 1 before it ran.*The required plugin "a" failed to start: no key/s);
  });

  it("`consul validate -load-plugins` calls setup and reports its error, but does not call start", async () => {
    const validate = (setup: string) =>
      folderWith({ ...filesOf("agent.hcl"), "seeds.mjs": `export default { name: "a", setup() { ${setup} } }` }).sh(
        "consul validate -load-plugins agent.hcl && test ! -e data",
      );
    assert.match((await validate('throw new Error("broken")')).stderr, /plugin "a" failed in setup: broken/);
    const { code, stdout } = await validate('return { start: () => console.log("started") }');
    assert.deepEqual([code, stdout], [0, "Configuration is valid!\n"]);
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
