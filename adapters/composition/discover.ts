/** The providers of plugins/auto-join for commands, which run without an agent. */

import type { PluginEntry } from "../../core/config/plugins.ts";
import type { Runtime } from "../../core/ports/mod.ts";
import { CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { loadProvider, providerNames } from "../../plugins/auto-join/built-in.ts";
import { openJoinAddressSource } from "../../plugins/auto-join/source.ts";
import type { AutoJoinProviders } from "../../plugins/cli/context.ts";
import { adaptProvider } from "../plugin-host/extensions/providers.ts";
import type { Program } from "./program.ts";
import { createStderrLogger } from "./warnings.ts";

export async function cliDiscovery(
  runtime: Runtime,
  program: Program,
  entries: readonly PluginEntry[],
): Promise<AutoJoinProviders> {
  const logger = createStderrLogger(runtime);
  const loaded = entries.length === 0 ? [] : await (await import("./loading/loading.ts")).loadForCommand(entries, runtime);
  const added = [...program.plugins, ...loaded].flatMap(({ providers = [] }) =>
    providers.map((provider) => adaptProvider(provider)),
  );
  return {
    names: providerNames(added),
    provider: (name) => loadProvider(name, added),
    find: async (entry, pool) => openJoinAddressSource(entry, added, { runtime, logger, pool }).find(new CancelSource()),
  };
}
