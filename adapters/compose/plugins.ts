/** The plugins of the program `consul`, and loaded plugins for commands that run no agent. */
import type { PluginEntry } from "../../core/config/plugins.ts";
import { createHooks } from "../../core/plugin/hooks.ts";
import type { AgentApi } from "../../core/api/agent.ts";
import type { Logger, Runtime } from "../../core/ports/mod.ts";
import { AgentError, messageOf } from "../../core/types/errors.ts";
import { type DiscoveryProvider, discoveryProviders } from "../../plugins/auto-join/extension.ts";
import { autoJoinPlugin } from "../../plugins/auto-join/plugin.ts";
import { dnsPlugin } from "../../plugins/dns/plugin.ts";
import { execPlugin } from "../../plugins/exec/plugin.ts";
import { httpPlugin } from "../../plugins/http/plugin.ts";
import { telemetryPlugin } from "../../plugins/telemetry/plugin.ts";
import { uiPlugin } from "../../plugins/ui/plugin.ts";
import { watchesPlugin } from "../../plugins/watches/plugin.ts";
import type { EmbeddedParts } from "./embed.ts";
import type { LoadedPlugin } from "./loading/loading.ts";

export const ourPlugins = [telemetryPlugin, dnsPlugin, httpPlugin, uiPlugin, watchesPlugin, execPlugin, autoJoinPlugin];

/** The plugins of an embedded agent on a runtime with sockets and files. */
export const embeddedPlugins: Omit<EmbeddedParts, "createRuntime"> = {
  plugins: [httpPlugin, uiPlugin, watchesPlugin, execPlugin],
  socketPlugins: [telemetryPlugin, dnsPlugin, autoJoinPlugin],
  loadPlugins: async (entries, runtime, others) =>
    (await import("./loading/loading.ts")).loadForAgent(entries, { runtime, others, ownsProcess: false }),
};

/** Imports plugins and reads their sections, but sets none up. Rejects with `config-invalid`. */
export async function checkPlugins(entries: readonly PluginEntry[], runtime: Runtime): Promise<readonly LoadedPlugin[]> {
  return (await import("./loading/loading.ts")).loadForCommand(entries, { runtime, others: ourPlugins });
}

const noAgent = new Proxy({} as AgentApi, {
  get() {
    throw new Error("it uses the agent, and this command runs without one");
  },
});

/** Sets plugins up to collect their providers, but starts none. Rejects with `config-invalid`. */
export async function providersOf(
  entries: readonly PluginEntry[],
  runtime: Runtime,
  logger: Logger,
): Promise<readonly DiscoveryProvider[]> {
  const { setUpAtOnce } = await import("./loading/guard.ts");
  const providers: DiscoveryProvider[] = [];
  const idle = { runtime, logger, agent: noAgent, hooks: createHooks(() => {}), extensions: () => [], announce() {} };
  for (const { plugin, config } of await checkPlugins(entries, runtime)) {
    try {
      setUpAtOnce(plugin, {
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
