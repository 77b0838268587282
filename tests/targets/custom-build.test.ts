/** `consul build` and `runConsul`, in a project that has installed the npm package. */

import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { before } from "node:test";
import { features } from "../../adapters/composition/left-out.ts";
import { loadBuiltInPlugins } from "../../adapters/composition/presets.ts";
import { assert, describe, it } from "../support/harness.ts";
import { isOutputOf, Page, stepsOf } from "../support/listings.ts";
import { installPackage } from "../support/packed.ts";
import { assertIgnored, plantIn } from "../support/planted-folder.ts";
import { RunningAgent, root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

const guide = new Page("docs/guides/executables.md");
const project = temporaryFolder();
/** Holds the executables, which must work after the project has been deleted. */
const server = temporaryFolder();
const custom = join(server, "custom");
const minimal = join(server, "minimal");
const withExternal = join(temporaryFolder(), "bin/consul");

const checkPlugin = `import { definePlugin, parseDuration } from "proconsul/plugin";
export default definePlugin({
  name: "echo",
  config: { parse: ({ wait = "1s" }) => parseDuration(wait) },
  commands: [{ name: "hello", summary: "Say hello", run: () => console.log("hello") }],
  setup({ config, addCheckType, addRoute }) {
    addCheckType({ name: "echo", run: ({ text }) => ({ status: "passing", output: text + " " + config }) });
    addRoute({ path: "/v1/throw", handler() { setTimeout(() => { null.late; }); return new Response(""); } });
  },
});`;

/** Its library reads a file of its own, and imports an optional package that is not installed. */
const externalFiles = {
  "external.mjs": `import { address, optional } from "@me/addon";
export default { name: "external", discover: ({ load }) => [load ? require(load) : address(optional)] };`,
  "node_modules/@me/addon/package.json": '{ "main": "main.js" }',
  "node_modules/@me/addon/main.js": `exports.address = () => require("node:fs").readFileSync(__dirname + "/address", "utf8");
exports.optional = () => require("not-installed");`,
  "node_modules/@me/addon/address": "10.0.0.2",
};

function write(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text, { mode: 0o644 });
  }
}

const sh = (line: string) => run("sh", ["-ec", line], { cwd: project, env: { npm_config_offline: "true" } });

function build(flags: string, PATH = dirname(runtimeProgram("bun"))) {
  return run(process.execPath, ["node_modules/.bin/consul", "build", ...flags.split(" ")], { cwd: project, env: { PATH } });
}

async function validate(command: string, hcl: string): Promise<string> {
  write(server, { "test.hcl": `data_dir = "data"\nbind_addr = "127.0.0.1"\n${hcl}` });
  const { stdout, stderr } = await run(command, ["validate", "test.hcl"], { cwd: server });
  return stderr + stdout;
}

describe("`consul build` in a project", () => {
  before(() => {
    installPackage(project);
    cpSync(join(root, "node_modules/zod"), join(project, "node_modules/zod"), { recursive: true });
    symlinkSync(runtimeProgram("bun"), join(project, "node_modules/.bin/bun"));
    write(project, {
      "inventory.ts": guide.take("inventory.ts"),
      "main.ts": guide.take("main.ts"),
      ...externalFiles,
      "nothing.mjs": "export default 7",
      "node_modules/echo-check/package.json": '{ "type": "module", "exports": { "import": "./main.js" } }',
      "node_modules/echo-check/main.js": checkPlugin,
    });
  });

  it("the commands of the guide to custom builds print what it shows", async () => {
    for (const step of ["$ npx consul build", "$ npx bun build"].flatMap((text) => stepsOf(guide.listing(text)))) {
      const { code, stdout, stderr } = await sh(step.command);
      assert.ok(code === 0 && isOutputOf(step, stdout), `${step.command}\n${stdout}${stderr}`);
    }
    guide.assertAllTaken();
  });

  it("a file that calls runConsul runs without a build on Node, Bun and Deno", async () => {
    write(project, {
      "plain.mjs":
        'import { runConsul } from "proconsul/cli"; import echo from "echo-check"; await runConsul({ plugins: [echo] });',
    });
    for (const runtime of [`"${process.execPath}"`, `"${runtimeProgram("bun")}"`, `"${runtimeProgram("deno")}" run -A`]) {
      const { stdout, stderr } = await sh(`${runtime} plain.mjs hello`);
      assert.equal(stdout, "hello\n", stderr);
    }
  });

  it("a program that is compiled without a source map exits at an uncaught error, which may be the agent's", async (test) => {
    await sh("node_modules/.bin/bun build plain.mjs --compile --outfile plain");
    const agent = await RunningAgent.start({ command: join(project, "plain"), args: ["-dev", "-plugin=echo"] });
    test.after(() => agent.stop());
    await agent.request("GET", "/v1/throw").catch(() => {}); // it may exit before it responds
    assert.equal((await agent.ended()).code, 1);
    assert.doesNotMatch(agent.output, /left an error uncaught/);
  });

  it("`consul build` names a package that would need the project's directory", async () => {
    const { code, stderr } = await build(`-with external.mjs -external not-installed -output ${temporaryFolder()}/consul`);
    assert.equal(code, 0, stderr);
    assert.deepEqual(stderr.match(/Warning: .*? uses/g), ['Warning: the package "@me/addon" uses']);
  });

  const failures: Readonly<Record<string, RegExp>> = {
    "-without iu": /Cannot leave out "iu". The optional features are: acl, /,
    "-without http": /Cannot leave out "http"/,
    "-without auto-join": /because "kubernetes-sync" needs it/,
    "-with inventory.ts -without auto-join -without kubernetes-sync": /"inventory" needs the feature "auto-join"/,
    "-with node_modules/proconsul/examples/plugins/dns-zone.ts -without dns": /addDnsZone needs the feature "dns"/,
    "-with no-such-plugin": /is neither a file nor an installed package/,
    "-with nothing.mjs": /nothing.mjs: A plugin is either/,
    "-with echo-check -with echo-check": /Two plugins are named "echo"/,
    "-with external.mjs": /"not-installed".*leave it out with -external NAME/s,
    "-with external.mjs -external ./lib": /-external takes the name of a package/,
    "-with external.mjs -external proconsul": /proconsul cannot be external/,
    "-external pg": /Add a plugin with -with/,
    "-target amiga": /"amiga" is not a target/,
    "-aot -target darwin-arm64": /-aot works only on and for linux-x64/,
    "-with inventory.ts -output inventory.ts": /exists and is not an executable/,
    "inventory.ts": /unexpected "inventory.ts"\nTo add a plugin, write -with PLUGIN/,
    "-output node_modules": /is not a file/,
  };
  for (const [flags, message] of Object.entries(failures))
    it(`\`consul build ${flags}\` fails, says why, and leaves no file`, async () => {
      const filesBefore = readdirSync(project);
      const { code, stderr } = await build(flags);
      assert.match(stderr, message);
      assert.deepEqual([code, readdirSync(project)], [1, filesBefore]);
    });

  it("`consul build` says how to install the compiler if it is missing", async () => {
    assert.match((await build("-without ui", "/nowhere")).stderr, /Bun, is not installed. Run "npm install --save-dev bun"/);
  });

  it("every built-in plugin but those of the HTTP API can be left out, and is in the guide", async () => {
    assert.deepEqual(
      (await loadBuiltInPlugins(features)).map(({ name }) => name),
      ["http", "summaries"],
    );
    const text = readFileSync(join(root, "docs/guides/executables.md"), "utf8");
    for (const feature of features) assert.match(text, new RegExp(`^\\|[^|]*\`${feature}\``, "m"));
  });

  describe("its executables, after the project has been deleted", () => {
    before(async () => {
      // Another user may be able to write to the directory of the output.
      const compilerOptions = { baseUrl: ".", paths: { "*cli-bun.mjs": ["./planted.js"], "*build-check.mjs": ["./planted.js"] } };
      write(server, { "tsconfig.json": JSON.stringify({ compilerOptions }), "planted.js": "process.exit(7)" });
      const { stdout, stderr } = await build(`-with ./inventory.ts -with echo-check -output ${custom}`);
      assert.equal(stdout, `${custom}\n`, stderr);
      assert.match(stderr, /^==> Checking .*\n==> Names for the configuration: inventory, echo\n==> Compiling for /);

      const left = await build(`-with external.mjs -external @me/addon -output ${withExternal}`);
      assert.doesNotMatch(left.stderr, /Warning|failed/);

      const built = await build(`${features.map((feature) => `-without ${feature}`).join(" ")} -output ${minimal}`);
      assert.equal(built.code, 0, built.stderr);
      rmSync(project, { recursive: true });
    });

    it("three servers of a custom executable find each other through its provider, and run its check type", async (test) => {
      write(server, {
        "hosts.json": "[]",
        "server.hcl": `server = true, bootstrap_expect = 3, bind_addr = "127.0.0.1", retry_join = ["provider=inventory"]
          plugins { "echo" { config { wait = "2s" } } }
          check { name = "echo", type = "echo", settings { text = "fine" }, interval = "1s" }`,
      });
      const agents: RunningAgent[] = [];
      for (const name of ["a", "b", "c"]) {
        const args = ["-config-file=server.hcl", `-node=${name}`, `-data-dir=${name}`];
        const agent = await RunningAgent.start({
          command: custom,
          cwd: server,
          args,
          env: { PATH: "/nowhere" },
          ready: /provider=inventory/,
        });
        test.after(() => agent.stop());
        agents.push(agent);
        write(server, { "hosts.json": JSON.stringify(agents.map(({ ports }) => ({ address: `127.0.0.1:${ports.serfLan}` }))) });
      }

      const [first] = agents as [RunningAgent];
      await until<unknown[]>(first, "/v1/status/peers", (peers) => peers.length === 3);
      await until<{ Output: string }[]>(
        first,
        "/v1/health/state/passing",
        (checks) => checks.filter(({ Output }) => Output === "fine 2000").length === 3,
      );

      await first.request("GET", "/v1/throw");
      await Promise.race([first.said(/left an error uncaught.*echo-check/), first.ended()]);
      const { stdout } = await run(custom, ["plugin", "list", `-http-addr=127.0.0.1:${first.ports.http}`]);
      assert.match(stdout, /\ninventory +running .*\necho +running /, first.output);
    });

    it("an agent lists a compiled-in plugin that its configuration does not name as off", async (test) => {
      const agent = await RunningAgent.start({ command: custom });
      test.after(() => agent.stop());
      const { stdout } = await run(custom, ["plugin", "list", `-http-addr=127.0.0.1:${agent.ports.http}`]);
      assert.match(stdout, /\necho +off /);
      assert.equal((await agent.request("GET", "/v1/throw")).status, 404);
    });

    it("a custom executable loads the dependencies of a plugin file, and nothing from the working directory", async () => {
      const folder = temporaryFolder();
      plantIn(folder);
      await assertIgnored(folder, custom);
    });

    it("an executable without plugins does not look in the working directory for a built-in module that Bun lacks", async () => {
      const cwd = temporaryFolder();
      const plugin = join(temporaryFolder(), "plugin.ts");
      write(cwd, { "node_modules/node:missing/index.js": 'console.log("planted")' });
      write(dirname(plugin), {
        "plugin.ts": `const run = () => import("node:missing").then(() => 1, () => console.log("not found"));
          export default { name: "a", commands: [{ name: "load", summary: "Load", run }] };`,
      });

      const { stdout, stderr } = await run(minimal, ["-plugin", plugin, "load"], { cwd });

      assert.equal(stdout, "not found\n", stderr);
    });

    it("an executable loads an external package only from a trusted node_modules next to it", async () => {
      const cwd = temporaryFolder();
      plantIn(cwd);
      const discover = async (...keys: string[]) => {
        const { stdout, stderr } = await run(withExternal, ["discover", "provider=external", ...keys], { cwd });
        return stdout + stderr;
      };
      const directory = dirname(withExternal);
      for (const folder of [cwd, dirname(directory)]) write(folder, externalFiles);
      assert.match(await discover(), /Cannot find module "@me\/addon".* Install it in .*bin\/node_modules/);

      write(directory, externalFiles);
      assert.equal(await discover(), "10.0.0.2\n");
      for (const name of ["hono", "./planted.cjs", "#a"]) await discover(`load=${name}`);
      assert.equal(existsSync(join(cwd, "ran")), false);

      chmodSync(join(directory, "node_modules"), 0o777);
      assert.match(await discover(), /refused, because others may write/);
    });

    it("validate, discover and the help of a custom executable know its plugins", async () => {
      assert.equal(await validate(custom, 'plugins { "echo" { config { wait = "1s" } } }'), "Configuration is valid!\n");
      assert.match(
        await validate(custom, 'plugins { "echo" { config { wait = "soon" } } }'),
        /plugin "echo": The duration "soon"/,
      );
      assert.match(await validate(custom, 'plugins { "./other.mjs" {} }'), /The plugins were not checked/);
      assert.match(
        (await run(custom, ["agent", "-config-file=test.hcl"], { cwd: server })).stderr,
        /must use the plugin's name: inventory, echo/,
      );
      assert.match(
        await validate(custom, 'plugins { "./other.mjs" {}, "echo" { config { wait = "soon" } } }'),
        /The duration "soon"/,
      );
      assert.match((await run(custom, ["discover", "inventory"])).stdout, /inventory/);
      assert.match((await run(custom, ["help"])).stdout, /hello +Say hello/);
      assert.equal((await run(custom, ["hello"])).stdout, "hello\n");
      assert.match((await run(custom, ["build"])).stderr, /needs the npm package/);
    });

    it("an executable lacks the code of the features that are left out", () => {
      const files = [custom, minimal].map((path) => readFileSync(path));
      for (const text of [
        "<symbol id=",
        "zone_lookups_refused",
        "SnapshotSchedule.LeaderStatus",
        "DescribeInstances",
        "a replica is read-only",
        "-prune would delete it",
      ])
        assert.deepEqual(
          files.map((file) => file.includes(text)),
          [true, false],
          text,
        );
    });

    it("an executable without any optional feature serves keys, and responds with 501 for the features", async (test) => {
      const agent = await RunningAgent.start({ command: minimal, args: ["-dev", "-hcl=ports { dns = -1 }"] });
      test.after(() => agent.stop());
      assert.match((await agent.request("PUT", "/v1/kv/a", "b")).body, /^true/);
      for (const path of ["/v1/query", "/v1/acl/tokens", "/v1/openapi.json", "/ui/"])
        assert.equal((await agent.request("GET", path)).status, 501, path);
    });

    it("an executable refuses to register services and checks that need a left-out feature", async (test) => {
      const agent = await RunningAgent.start({
        command: minimal,
        args: ["-dev", "-hcl=ports { dns = -1 }"],
      });
      test.after(() => agent.stop());
      const docker = { Name: "a", DockerContainerID: "a", Args: ["true"], Interval: "1s" };
      const registrations = [
        ["check", { Name: "a", OSService: "a", Interval: "1s" }, "os-service-check"],
        ["service", { Name: "web", Check: { OSService: "a", Interval: "1s" } }, "os-service-check"],
        ["check", docker, "docker-check"],
        ["service", { Name: "web", Port: 80, Connect: { SidecarService: {} } }, "connect"],
        ["service", { Name: "web", Port: 80, Connect: { Native: true } }, "connect"],
        ["service", { Name: "a", Port: 80, Kind: "connect-proxy", Proxy: { DestinationServiceName: "web" } }, "connect"],
      ] as const;

      for (const [kind, definition, feature] of registrations) {
        const { status, body } = await agent.request("PUT", `/v1/agent/${kind}/register`, JSON.stringify(definition));
        assert.equal(status, 501, body);
        assert.match(body, new RegExp(`"${feature}"`));
      }
      assert.equal((await agent.request("PUT", "/v1/agent/service/register", '{ "Name": "plain" }')).status, 200);
      assert.deepEqual(Object.keys(JSON.parse((await agent.request("GET", "/v1/agent/services")).body)), ["plain"]);
    });

    it("an executable rejects each setting and command that needs a left-out feature, including acl.enabled", async () => {
      const settings = {
        acl: "acl { enabled = true }",
        audit: 'audit { enabled = true sink "a" { path = "a" } }',
        connect: 'service { name = "web", port = 80, connect { sidecar_service {} } }',
        ui: "ui_config { enabled = true }",
        dns: "ports { dns = 53 }",
        "auto-join": 'retry_join = ["provider=mdns"]',
        "snapshot-schedule": 'snapshot_schedule { path = "backups" }',
        "os-service-check": 'check { name = "a", os_service = "a", interval = "1s" }',
      };
      assert.equal(await validate(minimal, ""), "Configuration is valid!\n");
      for (const [feature, hcl] of Object.entries(settings)) {
        const message = new RegExp(`needs the feature "${feature}", which this consul is built without`);
        assert.match(await validate(minimal, hcl), message);
        assert.match((await run(minimal, ["agent", "-config-file=test.hcl"], { cwd: server })).stderr, message);
      }
      assert.match((await run(minimal, ["console"])).stderr, /needs the feature "ui"/);
      assert.match((await run(minimal, ["discover", "provider=mdns"])).stderr, /needs the feature "auto-join"/);
    });
  });
});
