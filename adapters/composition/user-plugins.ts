/**
 * Combines the user's plugins with their blocks in the configuration, for one agent.
 *
 * A mistake in the configuration keeps the agent from starting: a missing file, an unsafe one, or
 * an invalid block. A mistake in a plugin's code disables that plugin and the requests that it
 * guards, unless it is required.
 */

import { AgentError } from "../../core/base/errors/errors.ts";
import { mergePluginSettings, type PluginEntry, type PluginSettings } from "../../core/config/plugins.ts";
import { discoveryProviders } from "../../core/interfaces/plugin/discovery.ts";
import { type AnyPlugin, isInternalPlugin } from "../../core/interfaces/plugin/host.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { withTimeout } from "../../core/scheduling/time/with-timeout.ts";
import type { ClientFactory } from "../client/fetch/client.ts";
import { adaptProvider } from "../plugin-host/extensions/providers.ts";
import { closeGuarded } from "../plugin-host/guards.ts";
import { internalNameOf, PluginInstance, requiredPluginError, setupTimeout } from "../plugin-host/instance.ts";
import { parsePlugin } from "../plugin-host/parse.ts";
import type { Plugin } from "../plugin-host/plugin.ts";
import { applySchema } from "../plugin-host/support/schema.ts";
import { describeThrown, StatusTracker } from "../plugin-host/support/status.ts";
import { requireFeature } from "./left-out.ts";
import type { LoadedModule } from "./loading/loading.ts";

/** A feature from `proconsul/features`, for the option `plugins` of `proconsul/edge`. */
export interface BuiltInPlugin {
  /** The name of the feature, such as "acl". */
  readonly name: string;
  /** Distinguishes it from your own plugins. Only Proconsul can create such an object. */
  readonly kind: "internal";
}

/** A plugin of the stable interface, or a built-in feature. */
export type AgentPlugin = Plugin | AnyPlugin;

export interface UserPluginsOptions {
  /** Its logger gets the errors of the plugins. */
  readonly runtime: Runtime;
  /** The built-in features, and the plugin objects that the program has passed in. */
  readonly plugins: readonly AgentPlugin[];
  /** The blocks of the configuration. Each names one of those objects, or else a module. */
  readonly entries: readonly PluginEntry[];
  readonly loadModules: (entries: readonly PluginEntry[], takenNames: readonly string[]) => Promise<readonly LoadedModule[]>;
  /** Creates the clients of the plugins. Default: that of a runtime without sockets. */
  readonly clientFactory?: ClientFactory | undefined;
  /** The built-in features that the program leaves out. */
  readonly without?: readonly string[];
  /** The end of the error for a plugin that needs one of them. */
  readonly leftOutSuffix?: string;
  /**
   * True for `runConsul`, whose one program serves agents with different configurations. A plugin
   * object is then off, unless it has a block or is required.
   */
  readonly areObjectsOptIn?: boolean;
  /** Called for each plugin object, before any of its functions runs. */
  readonly onPluginObject?: (status: StatusTracker) => void;
  /** Replaces or removes plugins after the modules have been loaded. */
  readonly applyOverrides: (plugins: readonly AgentPlugin[]) => readonly AgentPlugin[];
}

export interface PreparedPlugins {
  /** All plugins, in the form that the agent runs. */
  readonly plugins: readonly AnyPlugin[];
  /** Waits a limited time for the `start` of plugins. Rejects if a required plugin has failed. */
  waitForStart(which: "required" | "all"): Promise<void>;
  /** Resolves if the `start` of a required plugin fails, which can happen after that wait. */
  readonly fatalError: Promise<AgentError>;
}

/** The rule for an item of the option `plugins`. */
export function parseAgentPlugin(given: unknown): AgentPlugin {
  return isInternalPlugin(given) ? given : parsePlugin(given);
}

/** Rejects with `config-invalid`. */
export async function preparePlugins(options: UserPluginsOptions): Promise<PreparedPlugins> {
  const { runtime, entries, applyOverrides, without = [] } = options;
  const modules = await loadModules(options);
  const loadedPlugins = modules.flatMap(({ plugin }) => plugin ?? []);
  const plugins = applyOverrides([...options.plugins, ...loadedPlugins]).map(parseAgentPlugin);

  let failure: AgentError | undefined;
  let onFatal: (error: AgentError) => void = () => {};
  const fatalError = new Promise<AgentError>((resolve) => {
    onFatal = (error) => {
      failure ??= error;
      resolve(error);
    };
  });

  const instances: PluginInstance[] = [];
  const offPlugins: AnyPlugin[] = [];
  for (const plugin of plugins) {
    if (isInternalPlugin(plugin)) continue;
    const { name } = plugin;
    const module = modules.find((each) => each.plugin?.name === name);
    const blocks = module?.blocks ?? entries.filter((entry) => entry.module === name);
    const settings = mergePluginSettings(blocks);
    const status = module?.status ?? new StatusTracker({ name, source: "program" }, runtime);
    if (module === undefined) options.onPluginObject?.(status);
    status.version = plugin.version;
    status.isRequired = settings.required ?? plugin.required ?? false;
    status.isOptional = settings.required === false;

    const isWanted = !options.areObjectsOptIn || blocks.length > 0 || status.isRequired;
    if (!isWanted && plugin.setup !== undefined) {
      status.state = "off";
      runtime.logger.child("agent").log("warn", "Plugin is off, because the configuration does not name it", { plugin: name });
      offPlugins.push(providersOnly(plugin, status));
      continue;
    }

    // A reload replaces the entries, but keeps their positions.
    const positions = blocks.map((block) => entries.indexOf(block));
    const tokenIn = (current: readonly PluginEntry[]) =>
      mergePluginSettings(positions.map((at) => current[at] ?? {})).token ?? "";

    const config = await parseConfig(plugin, settings, runtime);
    instances.push(
      new PluginInstance({
        plugin,
        module: blocks[0]?.module ?? name,
        config,
        clientFactory: options.clientFactory,
        tokenIn,
        status,
        clock: runtime.clock,
        requireFeature: (feature, subject) => requireFeature(without, feature, subject, options.leftOutSuffix),
        onFatal,
      }),
    );
  }

  const failedModules = modules.filter(({ plugin }) => plugin === undefined).map(failedPlugin);
  return {
    // The built-in features come first, so that the HTTP API runs when a user's plugin starts.
    plugins: [...plugins.filter(isInternalPlugin), ...instances, ...offPlugins, ...failedModules],
    async waitForStart(which) {
      const awaited = instances.filter((instance) => which === "all" || instance.status().isRequired);
      await Promise.all(awaited.map((instance) => instance.waitUntilRunning()));
      if (failure !== undefined) throw failure;
    },
    fatalError,
  };
}

async function loadModules(options: UserPluginsOptions): Promise<readonly LoadedModule[]> {
  const { plugins, entries } = options;
  const objectNames = plugins.filter((plugin) => !isInternalPlugin(plugin)).map(({ name }) => name);
  const moduleEntries = entries.filter(({ module }) => !objectNames.includes(module));
  if (moduleEntries.length === 0) return [];

  const modules = await options.loadModules(moduleEntries, objectNames).catch((cause: unknown) => {
    if (objectNames.length === 0) throw cause;
    const advice = `The block of a compiled-in plugin must use the plugin's name: ${objectNames.join(", ")}`;
    throw new AgentError("config-invalid", { message: `${describeThrown(cause)}. ${advice}`, cause });
  });
  const missing = modules.find(({ plugin, status }) => plugin === undefined && status.isRequired);
  if (missing !== undefined) throw requiredPluginError(missing.status);
  return modules;
}

async function parseConfig(plugin: Plugin, { config = {} }: PluginSettings, { clock }: Runtime): Promise<unknown> {
  try {
    const [firstKey] = Object.keys(config);
    if (plugin.setup === undefined && firstKey !== undefined)
      throw new Error(`it takes no settings, but its config has "${firstKey}". The keys of a provider belong in retry_join`);

    // The agent compares its own copy with the files at each reload.
    const copy = JSON.parse(JSON.stringify(config));
    return plugin.config === undefined
      ? copy
      : await withTimeout(clock, setupTimeout, applySchema(plugin.config, copy, "config"));
  } catch (cause) {
    throw new AgentError("config-invalid", { message: `plugin "${plugin.name}": ${describeThrown(cause)}`, cause });
  }
}

/** The providers of a plugin that is off do nothing until `retry_join` names them. */
function providersOnly({ name, providers = [] }: Plugin, status: StatusTracker): AnyPlugin {
  return {
    kind: "internal",
    name: internalNameOf(name),
    setup({ extend }) {
      for (const provider of providers) extend(discoveryProviders, adaptProvider(provider, status));
    },
    status: () => status.current(),
  };
}

/** Stands in for a module that could not be loaded, also in `consul plugin list`. */
function failedPlugin({ blocks, status }: LoadedModule): AnyPlugin {
  status.isOptional = mergePluginSettings(blocks).required === false;
  return {
    kind: "internal",
    name: status.name,
    async setup(context) {
      await closeGuarded(context, { module: blocks[0]?.module ?? status.name, status });
      return {};
    },
    status: () => status.current(),
  };
}
