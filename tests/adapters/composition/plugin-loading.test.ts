/** Plugins in real files: where they are found, which are refused, and how they may fail. */

import { chmodSync, chownSync, readdirSync, symlinkSync } from "node:fs";
import { relative } from "node:path";
import { loadForAgent, loadForCommand } from "../../../adapters/composition/loading/loading.ts";
import { trustedPath } from "../../../adapters/composition/loading/trust.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import { mergePluginSettings, readPlugins } from "../../../core/config/plugins.ts";
import type { Runtime } from "../../../core/ports/mod.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it, itExceptOn } from "../../support/harness.ts";
import { pluginFiles } from "../../support/plugin-files.ts";

const real = createRuntime({ logSink() {} });
/** Every time limit is over at once. */
const hasty: Runtime = { ...real, clock: { ...real.clock, after: (_, fire) => real.clock.after(0, fire) } };
const echo = '{ name: "echo", setup() {} }';
const noFileModes = { win32: "file modes do not reflect the access control lists of Windows" };

function folderWith(files: Readonly<Record<string, string>>) {
  const folder = pluginFiles(files);
  const { at, write } = folder;
  return {
    ...folder,
    /** Resolves with the `config` of each plugin that the configuration `text` names. */
    async load(text: string, runtime: Runtime = real) {
      const name = text.startsWith("{") ? "agent.json" : "agent.hcl";
      write(name, text);
      const { plugins } = await loadConfig({ ...emptySources, devMode: true, files: [at(name)] }, real.host);
      await loadForCommand(plugins, runtime);
      const modules = await loadForAgent(plugins, { runtime, takenNames: [] });
      return modules.map(({ blocks }) => mergePluginSettings(blocks).config);
    },
  };
}

/** Expects a refusal while any one of the paths is writable for all, and success afterwards. */
async function refusesEachWritable(paths: readonly string[], load: () => Promise<readonly unknown[]>): Promise<void> {
  for (const path of paths) {
    chmodSync(path, 0o757);
    await assert.rejects(load(), (error: Error) => error.message.endsWith(`chmod go-w ${path}`));
    chmodSync(path, 0o755);
  }
  assert.equal((await load()).length, 1);
}

describe("a plugin in the configuration", () => {
  it("the plugin loader reads the same settings from HCL and JSON, and loads a plugin named twice once", async () => {
    await using folder = folderWith({ "a.mjs": `export default ${echo}` });
    const section = { one: ["x"], inner: { n: 1 }, many: [{ n: 1 }, { n: 2 }] };
    const hcl =
      'plugins { "./a.mjs" { config { one = ["x"] inner { n = 1 } } } } plugins { "a.mjs" { config { many { n = 1 } many { n = 2 } } } }';
    assert.deepEqual(await folder.load(hcl), [section]);
    const more = { ...section, list: [{ n: 1 }] };
    assert.deepEqual(await folder.load(JSON.stringify({ plugins: { "./a.mjs": { config: more } } })), [more]);
  });

  it("the plugin loader accepts an npm package, CommonJS, and TypeScript in several files", async () => {
    await using folder = folderWith({
      "node_modules/@me/echo/package.json": '{ "type": "module", "exports": { "import": "./main.js" } }',
      "node_modules/@me/echo/main.js": `export default ${echo}`,
      "old.cjs": `module.exports = ${echo}`,
      "typed.mts": 'import { plugin } from "./part.ts"; export default await Promise.resolve<object>(plugin);',
      "part.ts": 'import echo from "@me/echo"; enum Kind { A } export const plugin: object = { ...echo, name: Kind[Kind.A] };',
    });
    for (const module of ["@me/echo", "./old.cjs", "./typed.mts"])
      assert.deepEqual(await folder.load(`plugins "${module}" { config { n = 1 } }`), [{ n: 1 }], module);
    // Compiled code is not cached on disk, where another user could replace it.
    assert.deepEqual(readdirSync(folder.at("node_modules")), ["@me"]);
  });

  for (const [field, entry] of Object.entries({
    exports: { exports: "./dist/a.js" },
    "conditional exports, which override main": { exports: { ".": { import: "./dist/a.js" } }, main: "wrong.js" },
    main: { main: "dist/a.js" },
  }))
    itExceptOn(noFileModes, `the plugin loader loads a package's directory by its ${field}`, async () => {
      await using folder = folderWith({
        "echo/package.json": JSON.stringify({ name: "@me/echo", type: "module", ...entry }),
        "echo/dist/a.js": `export default ${echo}`,
        "echo/wrong.js": "throw new Error()",
      });
      await refusesEachWritable([folder.at("echo/package.json")], () => folder.load('plugins = ["./echo"]'));
    });

  it("the plugin loader explains why a directory is not a usable package", async () => {
    await using folder = folderWith({
      "unbuilt/package.json": '{ "name": "unbuilt", "exports": "./dist/a.js" }',
      "unnamed/package.json": '{ "exports": "./a.js" }',
    });
    await assert.rejects(folder.load('plugins = ["./unbuilt"]'), /unbuilt has no entry point. Build the package/);
    await assert.rejects(folder.load('plugins = ["./unnamed"]'), /has "exports" but no "name"/);
  });

  it("a package manager's file in the configuration directory is reported with the place for packages", async () => {
    for (const name of ["package.json", "package-lock.json", "npm-shrinkwrap.json", "deno.json"]) {
      await using folder = folderWith({ [name]: '{ "dependencies": {} }' });
      const loading = loadConfig({ ...emptySources, devMode: true, files: [folder.at(".")] }, real.host);
      await assert.rejects(loading, /into the subdirectory "plugins"/);
    }
  });

  it("the plugin loader refuses a decorator, and names its line", async () => {
    await using folder = folderWith({
      "a.ts": `const same = (method) => method;\nclass A { @same b() {} }\nexport default ${echo}`,
    });
    await assert.rejects(folder.load('plugins = ["./a.ts"]'), /does not compile decorators.*a\.ts:2/s);
  });

  if (!("Deno" in globalThis))
    it("the plugin loader says that an npm: import needs Deno", async () => {
      await using folder = folderWith({ "a.ts": 'import "npm:zod";' });
      await assert.rejects(folder.load('plugins = ["./a.ts"]'), /"npm:zod", because the agent does not run on Deno/);
    });

  it("the plugin loader reports a plugin that is missing, hangs on import or has an invalid block", async () => {
    await using folder = folderWith({
      "short.mjs": 'export default { name: "short", discover: () => [] }',
      "hangs.ts": "await new Promise(() => {}); export default {}",
    });
    await assert.rejects(folder.load('plugins = ["./hangs.ts"]', hasty), /hangs.ts: timed out after 15 s/);
    await assert.rejects(folder.load('plugins = ["./no.mjs"]'), /"\.\/no.mjs" in .*agent.hcl: there is no file/);
    await assert.rejects(folder.load('plugins = ["@me/none"]'), /no such package is installed/);
    await assert.rejects(folder.load('plugins { "./short.mjs" = 1 }'), /agent.hcl: 'plugins' takes a block/);
    await assert.rejects(folder.load('plugins "./short.mjs" { n = 1 }'), /its block has "n".*into config \{ n = … \}/);
    await assert.rejects(folder.load('plugins "./short.mjs" { token = 1 }'), /token must be a string/);
    await assert.rejects(folder.load('plugins "./short.mjs" { required = "yes" }'), /required must be true or false/);
    await assert.rejects(folder.load('plugins "./short.mjs" { config {} config {} }'), /config must be a single block/);
  });

  it("the plugin loader evaluates a module that throws on import only once", async () => {
    await using folder = folderWith({ "a.mjs": 'globalThis.runs = (globalThis.runs ?? 0) + 1; throw new Error("run " + runs);' });
    await assert.rejects(folder.load('plugins = ["./a.mjs"]'), /a.mjs: run 1$/);
  });

  itExceptOn(
    noFileModes,
    "the plugin loader rejects a plugin if others can write its file, a parent folder or its link's folder",
    async () => {
      await using folder = folderWith({ "up/in/a.mjs": `export default ${echo}`, "links/other": "" });
      symlinkSync(folder.at("up/in/a.mjs"), folder.at("links/a.mjs"));
      const load = () => folder.load('plugins = ["./links/a.mjs"]');
      await refusesEachWritable(["up/in/a.mjs", "up", "links"].map(folder.at), load);
      chmodSync(folder.at("up"), 0o1777);
      assert.deepEqual(await load(), [{}]);
      if (process.geteuid?.() !== 0) return; // only root can give a file away
      chmodSync(folder.at("up/in"), 0o775);
      await assert.rejects(load(), /others may write/);
      chmodSync(folder.at("up/in"), 0o755);
      chownSync(folder.at("up/in/a.mjs"), 4321, 0);
      await assert.rejects(load(), /belongs to another user \(4321\)/);
    },
  );

  itExceptOn(
    noFileModes,
    "the plugin loader rejects a plugin if others can write the config file that names it, or its folder",
    async () => {
      await using folder = folderWith({ "a.mjs": `export default ${echo}`, "conf/web.hcl": 'plugins = ["../a.mjs"]' });
      const load = async () => {
        const { plugins } = await loadConfig({ ...emptySources, devMode: true, files: [folder.at("conf")] }, real.host);
        return loadForCommand(plugins, real);
      };
      await refusesEachWritable(["conf/web.hcl", "conf"].map(folder.at), load);
    },
  );

  itExceptOn(
    noFileModes,
    "the plugin loader rejects a plugin if others can replace a symlink in the middle of its chain",
    async () => {
      await using folder = folderWith({ "a.mjs": `export default ${echo}`, "middle/other": "" });
      symlinkSync("../a.mjs", folder.at("middle/b.mjs"));
      symlinkSync(folder.at("middle/b.mjs"), folder.at("c.mjs"));
      await refusesEachWritable([folder.at("middle")], () => folder.load('plugins = ["./c.mjs"]'));
    },
  );

  itExceptOn(
    noFileModes,
    "the plugin loader rejects a package if others can write its package.json, its folder or node_modules",
    async () => {
      await using folder = folderWith({
        "a.mjs": `export default ${echo}`,
        "node_modules/echo/package.json": '{ "main": "../../a.mjs" }',
      });
      const paths = ["node_modules", "node_modules/echo", "node_modules/echo/package.json"].map(folder.at);
      // Deno finds no package by the path of its folder.
      for (const module of "Deno" in globalThis ? ["echo"] : ["echo", "./node_modules/echo"])
        await refusesEachWritable(paths, () => folder.load(`plugins = ["${module}"]`));
    },
  );

  itExceptOn(noFileModes, "the plugin loader checks a scoped package that is installed in a parent directory", async () => {
    await using folder = folderWith({
      "node_modules/@me/echo/package.json": '{ "exports": { "./sub": "./sub.mjs" } }',
      "node_modules/@me/echo/sub.mjs": `export default ${echo}`,
      "conf/node_modules/other": "x",
      "conf/package.json": "{}",
      "conf/agent.hcl": "x",
    });
    const paths = ["node_modules/@me/echo/package.json", "conf/node_modules", "conf/package.json"].map(folder.at);
    await refusesEachWritable(paths, () =>
      loadForCommand([{ module: "@me/echo/sub", namedIn: folder.at("conf/agent.hcl") }], real),
    );
  });

  itExceptOn(
    noFileModes,
    "the plugin loader rejects a writable file with the sticky bit, an empty file and a loop of links",
    async () => {
      await using folder = folderWith({ "a.mjs": `export default ${echo}`, "empty.mjs": "" });
      if (process.platform === "linux") {
        chmodSync(folder.at("a.mjs"), 0o1646);
        await assert.rejects(trustedPath(folder.at("a.mjs")), /others may write/);
      }
      await assert.rejects(trustedPath(folder.at("empty.mjs")), /is empty or not a regular file/);
      symlinkSync("loop", folder.at("loop"));
      await assert.rejects(trustedPath(folder.at("loop")), /more than 40 links/);
      await assert.rejects(loadForCommand([{ module: folder.at("loop") }], real), /ELOOP|symbolic links/);
    },
  );

  itExceptOn(noFileModes, "an agent runs no module at all if one of them is unsafe", async () => {
    await using folder = folderWith({ "a.mjs": "globalThis.hasSafePluginRun = true", "b.mjs": `export default ${echo}` });
    chmodSync(folder.at("b.mjs"), 0o646);
    const entries = ["a.mjs", "b.mjs"].map((name) => ({ module: folder.at(name) }));
    await assert.rejects(loadForAgent(entries, { runtime: real, takenNames: [] }), { code: "config-invalid" });
    assert.ok(!("hasSafePluginRun" in globalThis));
  });

  it("the plugin loader resolves a relative configuration file from the working directory", async () => {
    await using folder = folderWith({ "agent.hcl": "x" });
    assert.equal(await trustedPath(relative(".", folder.at("agent.hcl"))), folder.at("agent.hcl"));
  });

  it("the plugin loader accepts a list of blocks and paths, and the later block of a plugin wins", async () => {
    const entries = readPlugins([
      "./a.mjs",
      {
        b: [
          { token: "1", required: true, config: { x: 1, y: 1 } },
          { token: "2", config: { y: 2 } },
        ],
      },
    ]);
    assert.deepEqual(entries[0], { module: "./a.mjs" });
    assert.deepEqual(mergePluginSettings(entries), { module: "b", token: "2", required: true, config: { x: 1, y: 2 } });
    assert.throws(() => readPlugins(1), { code: "config-invalid", message: /takes a block for each module/ });
  });

  it("the plugin loader accepts named exports and a directory with an index file, but no bare name for it", async () => {
    await using folder = folderWith({ "a.mjs": 'export const name = "named"', "dir/index.js": `module.exports = ${echo}` });
    const modules = "Deno" in globalThis ? ["a.mjs"] : ["a.mjs", "dir"];
    const plugins = await loadForCommand(
      modules.map((name) => ({ module: folder.at(name) })),
      real,
    );
    assert.deepEqual(
      plugins.map(({ name }) => name),
      ["named", "echo"].slice(0, modules.length),
    );
    await assert.rejects(folder.load('plugins = ["dir"]'), /For the directory, write "\.\/dir"/);
  });

  it("a module gets the running program's own packages, and cannot take the name of a plugin object", async () => {
    await using folder = folderWith({
      "a.mjs": `import { definePlugin } from "proconsul/plugin"; import { ConsulError } from "proconsul/client";
        export default definePlugin({ name: new ConsulError("bad-request", "").code })`,
    });
    const added: string[] = [];
    const uncaught = { addModule: async ({ source }: { source: string }) => void added.push(source), addObject() {} };
    const [module] = await loadForAgent([{ module: folder.at("a.mjs") }], {
      runtime: real,
      takenNames: ["bad-request"],
      uncaught,
    });
    assert.match(module?.status.current().lastError?.message ?? "", /another plugin is named "bad-request"/);
    assert.deepEqual([module?.plugin, added], [undefined, [folder.at("a.mjs")]]);
  });

  itExceptOn(
    noFileModes,
    "the plugin loader trusts the files of root and of the agent's user, and no others",
    async ({ after }) => {
      await using folder = folderWith({ "a.mjs": `export default ${echo}` });
      const file = folder.at("a.mjs");
      const { geteuid } = process;
      const owner = geteuid?.() || 4321;
      after(() => Object.assign(process, { geteuid }));
      if (geteuid?.() === 0) {
        chownSync(file, owner, 4321);
        process.geteuid = () => owner;
        chmodSync(file, 0o664);
        await assert.rejects(trustedPath(file), /others may write/);
        chmodSync(file, 0o644);
      }

      assert.equal(await trustedPath(file), file);
      process.geteuid = () => owner + 1;
      await assert.rejects(trustedPath(file), /belongs to another user/);
    },
  );

  it("the plugin loader rejects a file in /proc", async () => {
    if (process.platform !== "linux") return;
    await using folder = folderWith({});
    await assert.rejects(folder.load(`plugins = ["/proc/${process.pid}/cmdline"]`), /cmdline is empty or not a regular file/);
  });
});

describe("a faulty plugin", () => {
  it("an agent logs plugins that fail in load, setup, start, hooks or stop by name, and keeps running", async () => {
    const plugin = (name: string, setup: string) =>
      `import { httpRoutes, internalsOf, leaderRoutines } from "proconsul/unstable";
      export default { name: "${name}", setup(context) { const { extend, hooks } = internalsOf(context); ${setup} } }`;
    const route = 'context.addRoute({ path: "/v1/half", handler: () => new Response("") });';
    const cases: readonly (readonly [string, RegExp])[] = [
      ['throw new Error("early")', /could not be loaded.*0.mjs error=early/],
      ["\nexport default {,", /could not be loaded.*1.mjs:2/],
      [plugin("http", ""), /Loaded plugin: plugin=http/],
      ['export default { name: "a", after: ["none"], setup() {} }', /3.mjs.*has no "after"/],
      [plugin("b", `${route} throw Object.create(null)`), /failed in setup.*plugin=b .*cannot be shown/],
      [plugin("b", ""), /5.mjs.*another plugin is named/],
      [plugin("c", 'extend(httpRoutes, { path: "/v1/c" })'), /failed in setup.*plugin=c .*methods/],
      [plugin("d", "return Promise.reject(1)"), /failed in setup: plugin=d /],
      [plugin("e", "return { start() { throw 1 } }"), /failed to start: plugin=e/],
      [plugin("f", "return { async stop() { throw 1 } }"), /failed to stop: plugin=f/],
      [
        plugin("g", 'hooks.onNotify("agentStopping", async () => { throw 1 })'),
        /failed in a listener for agentStopping: plugin=g/,
      ],
      [plugin("h", 'hooks.onFilter("registerService", () => {})'), /failed in a filter for registerService: plugin=h/],
      [plugin("i", "extend(leaderRoutines, { start() { throw 1 }, stop() { throw 1 } })"), /leader routine: plugin=i/],
      [plugin("j", "extend(leaderRoutines, { initialize() { throw 1 } })"), /leader routine: plugin=j/],
      [plugin("k", 'context.addMiddleware({ path: "/:k{(}", handler() {} })'), /failed in setup.*plugin=k .*no pattern/],
    ];
    const files = Object.fromEntries(cases.map(([text], at) => [`${at}.mjs`, text]));
    await using folder = folderWith(files);
    const log: string[] = [];
    const plugins = Object.fromEntries(Object.keys(files).map((file) => [folder.at(file), { required: false }]));
    const config = { plugins, service: { name: "web" } };
    await using agent = await createAgent({ listen: "none", config, logger: (line) => log.push(line) });
    assert.equal((await agent.fetch("/v1/agent/service/web")).status, 200);
    assert.equal((await agent.fetch("/v1/half")).status, 404);
    await agent.stop();
    for (const [, line] of cases) assert.match(log.join("\n"), line);
  });

  it("a plugin's filter refuses a value with an AgentError, also one from another copy of the package", async () => {
    const otherCopy =
      'class AgentError extends Error { name = "AgentError"; constructor(code, { message }) { super(message); this.code = code } }';
    const filter = 'hooks.onFilter("registerService", () => { throw new AgentError("bad-request", { message: "no owner" }) })';
    for (const head of ['import { AgentError } from "proconsul/unstable";', otherCopy]) {
      await using folder = folderWith({
        "a.mjs": `import { internalsOf } from "proconsul/unstable"; ${head}
        export default { name: "a", setup(context) { internalsOf(context).${filter} } }`,
      });
      await using agent = await createAgent({ listen: "none", config: { plugins: [folder.at("a.mjs")] } });
      const response = await agent.fetch("/v1/agent/service/register", { method: "PUT", body: '{"Name":"web"}' });
      assert.deepEqual([response.status, await response.text()], [400, "no owner"]);
    }
  });

  it("a module that cannot be imported is listed as failed, and stops the agent's start if it is required", async () => {
    await using folder = folderWith({ "a.mjs": 'throw new Error("early")' });
    const file = folder.at("a.mjs");
    await using agent = await createAgent({ listen: "none", config: { plugins: [file] }, logger() {} });
    const { state, lastError } = agent.plugins().find(({ source }) => source === file)!;
    assert.deepEqual([state, lastError?.message], ["failed", "could not be loaded: early"]);

    const required = createAgent({ listen: "none", config: { plugins: { [file]: { required: true } } }, logger() {} });
    await assert.rejects(required, /The required plugin ".*a.mjs" could not be loaded: early/);
  });

  it("a module that declares itself required stops the agent's start if its export is malformed", async () => {
    await using folder = folderWith({ "a.mjs": 'export default { name: "a", required: true, setUp() {} }' });
    const starting = createAgent({ listen: "none", config: { plugins: [folder.at("a.mjs")] }, logger() {} });
    await assert.rejects(starting, /The required plugin .* has no "setUp". Its keys are .*setup/);
  });
});
