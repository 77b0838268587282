/** A whole agent that reads its settings as `consul agent` does. It can reload and restart. */
import { withPluginDefaults } from "../../adapters/composition/config-defaults.ts";
import { openAgent } from "../../adapters/composition/open-agent.ts";
import { loadBuiltInPlugins } from "../../adapters/composition/presets.ts";
import type { Agent } from "../../core/agent/agent.ts";
import { network } from "../../core/agent/network.ts";
import { createServer } from "../../core/agent/server/server.ts";
import { utf8 } from "../../core/base/bytes.ts";
import { sourcesFromFlags } from "../../core/config/flags.ts";
import { type ConfigSources, loadConfig } from "../../core/config/load.ts";
import type { AnyPlugin } from "../../core/interfaces/plugin/host.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { FakeHost } from "../support/fake-host.ts";
import { assert } from "../support/harness.ts";

/**
 * The content of one configuration file, or of several in the order in which they are merged. An
 * entry that begins with "-" is a command-line flag. A reload keeps the flags of the start.
 */
export type Settings = string | readonly string[];

/** Each row has settings, and what a test must observe with them. */
export type Cases<Observed> = readonly (readonly [settings: Settings, expected: Observed])[];

export interface ConfiguredAgentOptions {
  /** Called at each start. */
  readonly runtime: () => Runtime;
  /** These come first, and stay in effect after a reload or a restart. */
  readonly base: Settings;
  /** Other files, such as certificates, by path. */
  readonly files?: Readonly<Record<string, string>>;
  /** Default: all built-in plugins. */
  readonly plugins?: readonly AnyPlugin[] | undefined;
}

export const builtInPlugins = await loadBuiltInPlugins();
const configDirectory = "/etc/consul.d";

export function titleOf(settings: Settings): string {
  return [settings].flat().join(" and then ") || "the defaults";
}

/** Observes each row in turn. */
export async function assertCases<Observed>(cases: Cases<Observed>, observe: (settings: Settings) => Promise<Observed>) {
  for (const [settings, expected] of cases)
    assert.deepEqual({ settings, observed: await observe(settings) }, { settings, observed: expected });
}

/** Replaces the configuration files of `host`. Returns them with the flags as sources. */
export async function writeSettings(host: FakeHost, settings: Settings): Promise<ConfigSources> {
  for (const name of await host.readDirectory(configDirectory)) await host.removeFile(`${configDirectory}/${name}`);

  const entries = [settings].flat();
  const contents = entries.filter((entry) => !isFlag(entry));
  for (const [at, content] of contents.entries()) await host.writeFile(`${configDirectory}/${at}.hcl`, utf8(content));

  const flags = entries.filter(isFlag).map(parseFlag);
  return { ...sourcesFromFlags([{ name: "config-dir", value: configDirectory }, ...flags]), freePorts: true };
}

export class ConfiguredAgent {
  readonly #options: ConfiguredAgentOptions;
  readonly #host: FakeHost;
  #agent: Agent | undefined;

  constructor(options: ConfiguredAgentOptions) {
    this.#options = options;
    this.#host = new FakeHost({ files: options.files ?? {} });
  }

  get agent(): Agent {
    assert.ok(this.#agent !== undefined, "the agent is running");
    return this.#agent;
  }

  /** Stops the agent if it is running, and starts it with the same data directory. */
  async start(settings: Settings): Promise<void> {
    await this.stop();

    const host = this.#host;
    const { base, plugins = builtInPlugins } = this.#options;
    const runtime = { ...this.#options.runtime(), host };
    const fromFlags = await writeSettings(host, [base, settings].flat());
    const sources = withPluginDefaults(fromFlags, { runtime, plugins, joinCode: undefined, print() {} });
    const readConfig = () => loadConfig(sources, host);

    const agent = await openAgent({ runtime, config: await readConfig(), plugins, createServer, network, readConfig });
    await agent.start();
    this.#agent = agent;
  }

  /** Fails if one of the changes needs a restart. */
  async reload(settings: Settings): Promise<void> {
    await writeSettings(this.#host, [this.#options.base, settings].flat());
    assert.deepEqual(await this.agent.reload(), [], "the keys that need a restart");
  }

  async stop(): Promise<void> {
    await this.#agent?.stop();
    this.#agent = undefined;
  }

  /** Reloads the agent with each row in turn. */
  assertAfterReloads<Observed>(cases: Cases<Observed>, observe: () => Promise<Observed>): Promise<void> {
    return assertCases(cases, (settings) => this.reload(settings).then(observe));
  }
}

function isFlag(entry: string): boolean {
  return entry.startsWith("-");
}

function parseFlag(flag: string) {
  const [name = "", value = "true"] = flag.slice(1).split(/=(.*)/);
  return { name, value };
}
