/** `Plugin.providers`: passes a plugin's auto-join providers to the plugin "auto-join". */
import type {
  DiscoveryContext,
  DiscoveryProvider,
  InternalDiscoveryContext,
  InternalDiscoveryProvider,
} from "../../../core/plugin/discovery.ts";
import { createPluginLogger } from "../../../core/plugin/logger.ts";
import { formatAddress } from "../../../core/ports/mod.ts";
import type { StatusTracker } from "../support/status.ts";

/** Providers may use their context as the key of a WeakMap, so it is converted only once. */
const contexts = new WeakMap<InternalDiscoveryContext, DiscoveryContext>();

/** `status` is undefined in a command, which prints the errors itself. */
export function adaptProvider(provider: DiscoveryProvider, status?: StatusTracker): InternalDiscoveryProvider {
  const { name, help, keys } = provider;
  return {
    name,
    ...(help !== undefined && { help }),
    ...(keys !== undefined && { keys }),
    discover: (options, signal, context) => provider.discover(options, signal, publicContext(context)),
    watch: (options, changed, signal, context) => provider.watch?.(options, changed, signal, publicContext(context)),
    onError: (message) => status?.recordError("failed in an auto-join provider", message),
  };
}

function publicContext(internal: InternalDiscoveryContext): DiscoveryContext {
  const known = contexts.get(internal);
  if (known !== undefined) return known;

  // Providers that were written for 1.0.0-rc.2 may still use `runtime` and `agent`.
  const context = { ...internal, logger: createPluginLogger(internal.logger), gossipAddress: gossipAddressOf(internal) };
  contexts.set(internal, context);
  return context;
}

function gossipAddressOf({ agent, pool }: InternalDiscoveryContext): string | undefined {
  if (agent === undefined) return undefined;
  const { nodeName, datacenter } = agent.config;
  const ownName = pool === "lan" ? nodeName : `${nodeName}.${datacenter}`;
  const self = agent.cluster.members(pool).find(({ name }) => name === ownName);
  return self && formatAddress({ host: self.address, port: self.port });
}
