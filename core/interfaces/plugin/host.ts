/**
 * Runs plugins: checks their requirements, puts them in order, sets them all up, starts them in
 * that order and stops them in reverse.
 *
 *   new PluginHost(options) ──► setUp() ──► start() ──► drain() ──► stop()
 *                                              └─ if a plugin fails to start, those already started are stopped and start() rejects
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import { pluginErrors, pluginFailed } from "../../base/warnings/plugins.ts";
import type { ListenAddress } from "../../config/config.ts";
import { type Capability, formatAddress, type Logger, type Runtime } from "../../ports/mod.ts";
import type { AgentApi } from "../api/agent.ts";
import type { PluginStatus } from "../api/plugins.ts";
import type { Hooks } from "./hooks.ts";
import type { ExtensionPoint, InternalContext, InternalPlugin, Lifecycle } from "./plugin.ts";

// biome-ignore lint/suspicious/noExplicitAny: a list of plugins holds plugins of every configuration type
export type AnyPlugin = InternalPlugin<any>;

export function isInternalPlugin(plugin: unknown): plugin is AnyPlugin {
  return Object(plugin).kind === "internal";
}

export interface PluginHostOptions extends Pick<InternalContext<unknown>, "files" | "rpc" | "server" | "client"> {
  readonly plugins: readonly AnyPlugin[];
  readonly runtime: Runtime;
  readonly agent: AgentApi;
  readonly hooks: Hooks;
  readonly logger: Logger;
  /** Configuration sections by key. Each plugin's schema parses its own section. */
  readonly sections: Readonly<Record<string, unknown>>;
}

export class PluginHost {
  readonly #options: PluginHostOptions;
  readonly #ordered: readonly AnyPlugin[];
  readonly #extensions = new Map<string, unknown[]>();
  readonly #addresses = new Map<string, ListenAddress[]>();
  /** As of the last call of {@link raiseWarnings}. */
  readonly #errorCounts = new Map<AnyPlugin, number>();
  readonly #lifecycles: { readonly name: string; readonly lifecycle: Lifecycle | undefined }[] = [];
  readonly #started: { readonly name: string; readonly lifecycle: Lifecycle }[] = [];

  /**
   * Throws `config-invalid` if the runtime lacks a port that a plugin needs, if two plugins have
   * the same name, or if `after` names an unknown plugin or forms a circle.
   */
  constructor(options: PluginHostOptions) {
    this.#options = options;
    for (const plugin of options.plugins) requireCapabilities(plugin, options.runtime);
    this.#ordered = inOrder(options.plugins);
  }

  /**
   * Where an interface such as "http" listens, in the order in which plugins announced the
   * addresses.
   */
  addresses(listener: string): readonly ListenAddress[] {
    return this.#addresses.get(listener) ?? [];
  }

  extensions<Extension>(point: ExtensionPoint<Extension>): readonly Extension[] {
    return (this.#extensions.get(point.name) ?? []) as Extension[];
  }

  /** Sets all plugins up, so that their hooks and extensions are in place. Nothing runs yet. */
  async setUp(): Promise<void> {
    for (const plugin of this.#ordered.slice(this.#lifecycles.length))
      this.#lifecycles.push({ name: plugin.name, lifecycle: await this.#setUp(plugin) });
  }

  statuses(): readonly PluginStatus[] {
    const builtIn = { source: "built-in", state: "running", isRequired: true, errorCount: 0, lastError: undefined } as const;
    return this.#ordered.map((plugin) => plugin.status?.() ?? { name: plugin.name, ...builtIn });
  }

  /** Call this once a second. No plugin recovers from the state "failed". */
  raiseWarnings(): void {
    const { warnings } = this.#options.agent;
    for (const plugin of this.#ordered) {
      const status = plugin.status?.();
      if (status?.lastError === undefined) continue;

      const hasNewErrors = status.errorCount !== this.#errorCounts.get(plugin);
      this.#errorCounts.set(plugin, status.errorCount);
      const cause = `The plugin "${status.name}" ${status.lastError.message}`;
      if (status.state === "failed") warnings.raise(pluginFailed, cause, status.name);
      else if (hasNewErrors) warnings.raise(pluginErrors, cause, status.name);
    }
  }

  /** Starts all plugins, after setting them up if that was not done yet. */
  async start(): Promise<void> {
    await this.setUp();
    for (const { name, lifecycle } of this.#lifecycles) {
      if (lifecycle === undefined) continue;
      try {
        await lifecycle.start?.();
      } catch (error) {
        await this.stop(0);
        throw error;
      }
      this.#started.push({ name, lifecycle });
    }
  }

  /** Lets all plugins end the work that needs the cluster. They do so at the same time. */
  async drain(): Promise<void> {
    await Promise.all(this.#lifecycles.map(({ lifecycle }) => lifecycle?.drain?.()));
  }

  /**
   * Stops the plugins in reverse order and gives each of them `deadline` milliseconds. Logs a
   * failure and goes on with the others.
   */
  async stop(deadline: Millis): Promise<void> {
    for (let entry = this.#started.pop(); entry !== undefined; entry = this.#started.pop()) {
      try {
        await entry.lifecycle.stop?.(deadline);
      } catch (error) {
        this.#options.logger.log("error", "plugin did not stop cleanly", { plugin: entry.name, error: messageOf(error) });
      }
    }
  }

  async #setUp(plugin: AnyPlugin): Promise<Lifecycle | undefined> {
    const { runtime, agent, hooks, logger, sections, files, rpc, server, client } = this.#options;
    const config = plugin.config?.schema.parse(sections[plugin.config.key ?? plugin.name]);
    const lifecycle = await plugin.setup({
      config,
      runtime,
      logger: logger.child(plugin.name),
      agent,
      files,
      hooks,
      rpc,
      server,
      client,
      extend: (point, extension) => this.#extend(point, extension),
      extensions: (point) => this.extensions(point),
      announce: (listener, address, networks = ["path" in address ? "unix" : "tcp"]) => {
        const shown = "path" in address ? address.path : formatAddress(address);
        for (const network of networks)
          logger.log("info", `Started ${listener.toUpperCase()} server`, { address: shown, network });
        const known = this.#addresses.get(listener);
        if (known === undefined) this.#addresses.set(listener, [address]);
        else known.push(address);
      },
    });
    return lifecycle ?? undefined;
  }

  #extend<Extension>(point: ExtensionPoint<Extension>, extension: Extension): void {
    point.check?.(extension);
    const existing = this.#extensions.get(point.name);
    if (existing === undefined) this.#extensions.set(point.name, [extension]);
    else existing.push(extension);
  }
}

/** The top-level keys of the configuration that belong to these plugins. */
export function pluginConfigKeys(plugins: readonly AnyPlugin[]): readonly string[] {
  return plugins.flatMap(({ name, config }) => (config === undefined ? [] : [config.key ?? name]));
}

/** Throws `config-invalid` if the runtime lacks a port that the plugin needs. */
function requireCapabilities(plugin: AnyPlugin, runtime: Runtime): void {
  const missing = (plugin.needs ?? []).filter((capability: Capability) => runtime[capability] === undefined);
  if (missing.length === 0) return;
  throw new AgentError("config-invalid", {
    message: `Plugin "${plugin.name}" needs ${missing.join(", ")}, which the runtime "${runtime.name}" does not have. Leave the plugin out there`,
  });
}

/** Sorts plugins so that each comes after those in its `after`. Otherwise keeps the given order. */
function inOrder(plugins: readonly AnyPlugin[]): readonly AnyPlugin[] {
  const byName = new Map<string, AnyPlugin>();
  for (const plugin of plugins) {
    if (byName.has(plugin.name)) throw new AgentError("config-invalid", { message: `Two plugins are named "${plugin.name}"` });
    byName.set(plugin.name, plugin);
  }
  const ordered: AnyPlugin[] = [];
  const state = new Map<string, "visiting" | "done">();
  const visit = (plugin: AnyPlugin, path: readonly string[]): void => {
    if (state.get(plugin.name) === "done") return;
    if (state.get(plugin.name) === "visiting") {
      throw new AgentError("config-invalid", {
        message: `Plugins have a dependency cycle: ${[...path, plugin.name].join(" after ")}`,
      });
    }
    state.set(plugin.name, "visiting");
    for (const name of plugin.after ?? []) {
      const before = byName.get(name);
      if (before === undefined) {
        throw new AgentError("config-invalid", {
          message: `Plugin "${plugin.name}" must start after "${name}", which is not among the plugins`,
        });
      }
      visit(before, [...path, plugin.name]);
    }
    state.set(plugin.name, "done");
    ordered.push(plugin);
  };
  for (const plugin of plugins) visit(plugin, []);
  return ordered;
}
