/** Loads plugins for commands that run no agent. */
import type { PluginEntry } from "../../core/config/plugins.ts";
import { type DiscoveryProvider, discoveryProviders } from "../../core/plugin/discovery.ts";
import { createHooks } from "../../core/plugin/hooks.ts";
import type { Logger, Runtime } from "../../core/ports/mod.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import type { LoadedPlugin } from "./loading/loading.ts";
import { fullPlugins } from "./presets.ts";

/** Imports plugins and reads their sections, but sets none up. Rejects with `config-invalid`. */
export async function loadAndValidatePlugins(
  entries: readonly PluginEntry[],
  runtime: Runtime,
): Promise<readonly LoadedPlugin[]> {
  return (await import("./loading/loading.ts")).loadForCommand(entries, { runtime, others: fullPlugins });
}

const noAgent = new Proxy({} as never, {
  get() {
    throw new Error("the plugin needs an agent, but this command runs without one");
  },
});

/** Sets plugins up to collect their providers, but starts none. Rejects with `config-invalid`. */
export async function loadAutoJoinProviders(
  entries: readonly PluginEntry[],
  runtime: Runtime,
  logger: Logger,
): Promise<readonly DiscoveryProvider[]> {
  const { setUpSync } = await import("./loading/guard.ts");
  const providers: DiscoveryProvider[] = [];
  const idle = {
    runtime,
    logger,
    agent: noAgent,
    rpc: noAgent,
    server: undefined,
    hooks: createHooks(() => {}),
    extensions: () => [],
    announce() {},
  };
  for (const { plugin, config } of await loadAndValidatePlugins(entries, runtime)) {
    try {
      setUpSync(plugin, {
        ...idle,
        config,
        extend(point, extension) {
          point.check?.(extension);
          if (point.name === discoveryProviders.name) providers.push(extension as DiscoveryProvider);
        },
      });
    } catch (cause) {
      throw new AgentError("config-invalid", { message: `plugin "${plugin.name}": ${messageOf(cause)}`, cause });
    }
  }
  return providers;
}
