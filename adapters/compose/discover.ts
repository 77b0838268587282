/** The providers of plugins/auto-join for commands, which run without an agent. */
import type { Runtime } from "../../core/ports/mod.ts";
import { CancelSource } from "../../core/time/cancel-source.ts";
import { loadProvider, providerNames } from "../../plugins/auto-join/built-in.ts";
import type { DiscoveryProvider } from "../../plugins/auto-join/extension.ts";
import { openSource } from "../../plugins/auto-join/source.ts";
import type { CliDiscovery } from "../../plugins/cli/context.ts";
import { warningsOf } from "./warnings.ts";

export function cliDiscovery(runtime: Runtime, added: readonly DiscoveryProvider[]): CliDiscovery {
  const logger = warningsOf(runtime);
  return {
    names: providerNames(added),
    provider: (name) => loadProvider(name, added),
    find: async (entry, pool) => openSource(entry, added, { runtime, logger, pool }).find(new CancelSource()),
  };
}
