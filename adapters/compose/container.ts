/**
 * The composition root: `runConsul` and `createAgent` both get an agent's ports and plugins from
 * here. Only this file uses the dependency container, and short commands do not load it.
 *
 *   the runtime's ports, the program's plugins ◄── child: the preset's overrides ◄── child: the user's
 *
 * Each agent has containers of its own, so that several agents in one process share nothing.
 * Nothing in core knows about them, and `new Agent({...})` works just as well without.
 */
// This must stay first: tsyringe refuses to load without it, and Bun evaluates CommonJS early.
import "reflect-metadata/lite";
import { container, type DependencyContainer, instanceCachingFactory } from "tsyringe";
import { AgentError } from "../../core/errors/errors.ts";
import { type AnyPlugin, isInternalPlugin } from "../../core/plugin/host.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { type Override, pluginInjectionPrefix, portInjectionPrefix, tokens } from "./internals/tokens.ts";
import type { AgentPlugin, PreparedPlugins, UserPluginsOptions } from "./user-plugins.ts";

interface AgentParts {
  readonly runtime: Runtime;
  /** The built-in plugins, and then the plugin objects of the program. */
  readonly plugins: readonly AgentPlugin[];
  /** Built-in plugins that this agent does not run. An override may still name them. */
  readonly unusedPlugins?: readonly AgentPlugin[] | undefined;
  /** Later overrides see the results of earlier ones. */
  readonly overrides?: readonly Override[];
}

export class AgentContainer {
  /** The ports after all overrides. */
  readonly runtime: Runtime;
  readonly #defaults = container.createChildContainer();
  readonly #scope: DependencyContainer;
  readonly #overridden: readonly string[];
  readonly #plugins: readonly AgentPlugin[];
  readonly #unusedPlugins: readonly AgentPlugin[];

  constructor({ runtime, plugins, unusedPlugins = [], overrides = [] }: AgentParts) {
    this.#plugins = plugins;
    this.#unusedPlugins = unusedPlugins;
    for (const [name, port] of Object.entries(runtime)) this.#provide(portInjectionPrefix + name, port);
    this.#scope = overrides.reduce((parent, { token, replace }) => {
      const useFactory = instanceCachingFactory(() => ({ value: replace(resolve(parent, token) as never) }));
      return parent.createChildContainer().register(token, { useFactory });
    }, this.#defaults);
    this.#overridden = overrides.map(({ token }) => token);
    const names = [...Object.keys(runtime), ...this.#overriddenNames(portInjectionPrefix)];
    this.runtime = Object.fromEntries(
      names.map((name) => [name, resolve(this.#scope, portInjectionPrefix + name)]),
    ) as unknown as Runtime;
  }

  /** The built-in plugins after all overrides. They are needed to read the configuration. */
  builtInPlugins(): readonly AnyPlugin[] {
    return this.#resolvePlugins(this.#plugins).filter(isInternalPlugin);
  }

  /**
   * Adds the modules that the configuration names, applies the overrides, and gives each plugin its
   * settings. Rejects with `config-invalid`.
   */
  async preparePlugins(options: Omit<UserPluginsOptions, "plugins" | "applyOverrides">): Promise<PreparedPlugins> {
    const applyOverrides = (plugins: readonly AgentPlugin[]) => {
      this.#refuseUnknownOverrides(plugins);
      return this.#resolvePlugins(plugins);
    };

    // Most agents have only built-in plugins, and need not load the code for the others.
    const resolved = options.entries.length === 0 ? applyOverrides(this.#plugins) : undefined;
    if (resolved?.every(isInternalPlugin))
      return { plugins: resolved, waitForStart: async () => {}, fatalError: new Promise(() => {}) };

    const { preparePlugins } = await import("./user-plugins.ts");
    return preparePlugins({ ...options, plugins: this.#plugins, applyOverrides });
  }

  #refuseUnknownOverrides(plugins: readonly AgentPlugin[]): void {
    const names = [...new Set([...plugins, ...this.#unusedPlugins].map(({ name }) => name))];
    const unknown = this.#overriddenNames(pluginInjectionPrefix).find((name) => !names.includes(name));
    if (unknown === undefined) return;
    throw new AgentError("config-invalid", {
      message: `Cannot override the plugin "${unknown}". There are: ${names.join(", ")}`,
    });
  }

  /**
   * An injection token refers to the first plugin with that name, and built-in plugins come first.
   */
  #resolvePlugins(plugins: readonly AgentPlugin[]): readonly AgentPlugin[] {
    const seen = new Set<string>();
    return plugins.flatMap((plugin) => {
      if (seen.has(plugin.name)) return plugin;
      seen.add(plugin.name);

      const token = tokens.plugin(plugin.name);
      this.#provide(token, plugin);
      return (resolve(this.#scope, token) as AgentPlugin | undefined) ?? [];
    });
  }

  /** The container cannot hold `undefined`, so each value is wrapped in an object. */
  #provide(token: string, value: unknown): void {
    this.#defaults.register(token, { useValue: { value } });
  }

  #overriddenNames(prefix: string): readonly string[] {
    return this.#overridden.filter((token) => token.startsWith(prefix)).map((token) => token.slice(prefix.length));
  }
}

function resolve(scope: DependencyContainer, token: string): unknown {
  return scope.isRegistered(token, true) ? scope.resolve<{ readonly value: unknown }>(token).value : undefined;
}
