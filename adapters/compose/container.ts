/**
 * Applies the overrides of an embedded agent. Only this file uses the dependency container.
 *
 *   the runtime's ports, the program's plugins ◄── child: the preset's overrides ◄── child: the user's
 *
 * Each agent has containers of its own, so that several agents in one process share nothing.
 * Nothing in core knows about them, and `new Agent({...})` works just as well without.
 */
// This must stay first: tsyringe refuses to load without it, and Bun evaluates CommonJS early.
import "reflect-metadata/lite";
import { container, type DependencyContainer, instanceCachingFactory } from "tsyringe";
import type { Runtime } from "../../core/ports/mod.ts";
import { AgentError } from "../../core/types/errors.ts";
import { type Override, pluginInjectionPrefix, portInjectionPrefix, tokens } from "./tokens.ts";
import type { AgentPlugin } from "./user-plugins.ts";

export class AgentContainer {
  /** The ports after all overrides. */
  readonly runtime: Runtime;
  readonly #defaults = container.createChildContainer();
  readonly #scope: DependencyContainer;
  readonly #overridden: readonly string[];

  /** Later overrides see the results of earlier ones. */
  constructor(runtime: Runtime, overrides: readonly Override[] = []) {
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

  /**
   * Returns `plugins` after all overrides. Throws `config-invalid` for the override of a plugin
   * that is neither among them nor among the `unused` ones.
   */
  plugins(plugins: readonly AgentPlugin[], unused: readonly AgentPlugin[] = []): readonly AgentPlugin[] {
    const names = [...new Set([...plugins, ...unused].map(({ name }) => name))];
    const unknown = this.#overriddenNames(pluginInjectionPrefix).find((name) => !names.includes(name));
    if (unknown !== undefined)
      throw new AgentError("config-invalid", {
        message: `Cannot override the plugin "${unknown}". There are: ${names.join(", ")}`,
      });
    return this.replaced(plugins);
  }

  /** Like {@link plugins}, for a list that is not complete yet. */
  replaced(plugins: readonly AgentPlugin[]): readonly AgentPlugin[] {
    const overridden = this.#overriddenNames(pluginInjectionPrefix);
    for (const plugin of plugins) this.#provide(tokens.plugin(plugin.name), plugin);
    // Two plugins of one name both stay, so that the agent reports them.
    return plugins.flatMap((plugin) =>
      overridden.includes(plugin.name)
        ? ((resolve(this.#scope, tokens.plugin(plugin.name)) as AgentPlugin | undefined) ?? [])
        : plugin,
    );
  }

  /** The container cannot hold `undefined`, so each value is in a box. */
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
