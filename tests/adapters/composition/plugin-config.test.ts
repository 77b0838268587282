/** How a configuration and its plugins are checked against each other. */
import { requirePlugins } from "../../../adapters/composition/required-plugins.ts";
import { preparePlugins } from "../../../adapters/composition/user-plugins.ts";
import { readConfigToValidate, validatePlugins } from "../../../adapters/composition/validate-plugins.ts";
import type { Plugin } from "../../../adapters/plugin-host/mod.ts";
import { createRuntime } from "../../../adapters/runtimes/node/runtime.ts";
import { emptySources, loadConfig } from "../../../core/config/load.ts";
import type { AnyPlugin } from "../../../core/interfaces/plugin/host.ts";
import type { Logger } from "../../../core/ports/mod.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { pluginFiles } from "../../support/plugin-files.ts";

const runtime = createRuntime({ logSink() {} });

async function configOf(settings: object) {
  await using files = pluginFiles({ "agent.json": JSON.stringify({ connect: { enabled: false }, ...settings }) });
  return await loadConfig({ ...emptySources, devMode: true, files: [files.at("agent.json")] }, runtime.host);
}

describe("the plugins that a configuration needs", () => {
  const named = (name: string): AnyPlugin => ({ kind: "internal", name, setup() {} });
  const secondary = { acl: { primaryDatacenter: "dc0" } };
  const cases: readonly (readonly [key: string, plugin: string, change: object])[] = [
    ["acl.enabled", "acl", { acl: { isEnabled: true, primaryDatacenter: "dc1" } }],
    ["audit.enabled", "audit", { audit: { isEnabled: true } }],
    ["auto_encrypt", "connect", { autoEncrypt: { tls: true } }],
    ["auto_encrypt", "connect", { autoEncrypt: { allowTls: true } }],
    ["connect.enabled", "connect", { connect: { isEnabled: true } }],
    ["config_entries.bootstrap", "connect", { bootstrapEntries: [{}] }],
    ["primary_datacenter", "connect", secondary],
    ["disable_remote_exec = false", "exec", { disableRemoteExec: false }],
    ...["statsd", "statsite", "dogstatsd"].map(
      (sink) => ["the address of a metrics sink", "telemetry", { telemetry: { [`${sink}Address`]: "a:1" } }] as const,
    ),
    ["watches", "watches", { watches: [{}] }],
  ];

  it("an agent does not start if its configuration enables a feature whose plugin is missing", async () => {
    const config = await configOf({ disable_remote_exec: true });
    requirePlugins(config, []);
    requirePlugins({ ...config, ...(secondary as object), server: false }, []);
    for (const [key, plugin, change] of cases) {
      const message = new RegExp(`sets ${key}, which needs the plugin "${plugin}"`);
      assert.throws(() => requirePlugins({ ...config, ...change }, [named("other")]), { code: "config-invalid", message });
      requirePlugins({ ...config, ...change }, [named("other"), named(plugin)]);
    }
  });

  it("a plugin gets only its own block, and an unknown block names the compiled-in plugins", async () => {
    const configs: unknown[] = [];
    const objects: string[] = [];
    const plugin = (name: string): Plugin => ({ name, config: { parse: (config) => configs.push(config) }, setup() {} });
    const options = {
      runtime,
      plugins: [named("http"), plugin("a"), plugin("b")],
      entries: [{ module: "a", config: { secret: 1 } }],
      loadModules: () => Promise.reject(new Error("no file")),
      onPluginObject: ({ name }: { name: string }) => void objects.push(name),
      applyOverrides: <Plugins>(plugins: Plugins) => plugins,
    };
    await preparePlugins(options);
    assert.deepEqual(
      [configs, objects],
      [
        [{ secret: 1 }, {}],
        ["a", "b"],
      ],
    );

    const misspelt = { ...options, entries: [{ module: "c" }] };
    await assert.rejects(preparePlugins(misspelt), { code: "config-invalid", message: /^no file\. .*the plugin's name: a, b$/ });
    await assert.rejects(preparePlugins({ ...misspelt, plugins: [] }), { message: "no file" });
  });

  it("a compiled-in plugin is off unless it is named or required, but its providers stay available", async () => {
    const setUp: string[] = [];
    const plugin = (name: string): Plugin => ({ name, setup: () => void setUp.push(name) });
    const off = {
      ...plugin("off"),
      config: { parse: () => assert.fail("parsed") },
      providers: [{ name: "p", discover: () => [] }],
    };
    const lines: string[] = [];
    const logger: Logger = {
      log: (_, message, fields) => void lines.push(`${message}: ${fields?.["plugin"]}`),
      enabled: () => true,
      child: () => logger,
    };
    const { plugins } = await preparePlugins({
      runtime: { ...runtime, logger },
      areObjectsOptIn: true,
      plugins: [off, plugin("named"), { ...plugin("required"), required: true }, { name: "without setup" }],
      entries: [{ module: "named" }],
      loadModules: () => assert.fail("no module is named"),
      applyOverrides: (all) => all,
    });
    const states = plugins.map((each) => `${each.status?.().name}: ${each.status?.().state}`);
    assert.deepEqual(states, ["named: starting", "required: starting", "without setup: starting", "off: off"]);
    assert.deepEqual(lines, ["Plugin is off, because the configuration does not name it: off"]);

    const providers: string[] = [];
    await plugins.at(-1)?.setup({ extend: (_: unknown, { name }: { name: string }) => providers.push(name) } as never);
    assert.deepEqual([providers, setUp], [["p"], []]);
  });
});

describe("consul validate with plugins", () => {
  const probe: Plugin = {
    name: "probe",
    setup({ addCheckType }) {
      addCheckType({
        name: "probe",
        settings: { parse: ({ port }) => assert.ok(port, "no port") },
        run: () => ({ status: "passing" }),
      });
      return { start: () => assert.fail("started") };
    },
  };
  const validate = async (settings: object, plugin = probe) =>
    validatePlugins({ ...(await configOf(settings)), plugins: [{ module: plugin.name }] }, runtime, {
      plugins: [plugin],
      without: [],
    });
  const check = (more: object) => ({
    check: { id: "c", name: "c", type: "probe", interval: "1s", settings: { port: 1 }, ...more },
  });

  it("consul validate rejects a check of a plugin only if its type is unknown or its settings are wrong", async () => {
    await validate(check({}));
    await assert.rejects(validate(check({ settings: {} })), {
      code: "config-invalid",
      message: /^check "c": Wrong settings.*no port/,
    });
    await assert.rejects(validate(check({ type: "other" })), { code: "config-invalid", message: /^check "c": .*"other"/ });
  });

  it("consul validate rejects a plugin that fails to load or to set up, although it is not required", async () => {
    const broken = { name: "a", setup: () => assert.fail("broken") };
    await assert.rejects(validate({}, broken), { code: "config-invalid", message: 'plugin "a" failed in setup: broken' });
    await using files = pluginFiles({ "a.mjs": 'export default { name: "probe" }' });
    const config = { ...(await configOf({})), plugins: [{ module: files.at("a.mjs") }] };
    await assert.rejects(
      validatePlugins(config, runtime, { plugins: [probe], without: [] }),
      /could not be loaded: another plugin is named "probe"/,
    );
  });

  it("consul validate names each compiled-in plugin that will be off", async () => {
    const plugins = [{ name: "named" }, { name: "guard" }, { name: "always", required: true }, { name: "audit2" }];
    const program = { plugins: plugins.map((plugin) => ({ ...plugin, setup() {} })), without: [] };
    const config = { ...(await configOf({})), plugins: [{ module: "named" }] };
    assert.deepEqual(await validatePlugins(config, runtime, program), [
      'The plugin "guard" will be off. To turn it on, add: plugins { "guard" {} }',
      'The plugin "audit2" will be off. To turn it on, add: plugins { "audit2" {} }',
    ]);
  });

  it("consul validate rejects a configuration that needs a feature which the program leaves out", async () => {
    await using files = pluginFiles({ "agent.hcl": "acl { enabled = true }" });
    const sources = { ...emptySources, devMode: true, files: [files.at("agent.hcl")] };
    await assert.rejects(readConfigToValidate(sources, runtime, { plugins: [], without: ["acl"] }), /acl\.enabled/);
  });
});
