/** Lets plugins supply defaults while the configuration is loaded (`configDefaults`). */

import type { ConfigSources } from "../../core/config/load.ts";
import type { Settings } from "../../core/config/schema/decode.ts";
import { mergeSettings } from "../../core/config/schema/merge.ts";
import { type AnyPlugin, pluginConfigKeys } from "../../core/interfaces/plugin/host.ts";
import type { ConfigDefaultsContext } from "../../core/interfaces/plugin/plugin.ts";
import { requirePlugin } from "./required-plugins.ts";

interface PluginDefaultsOptions extends Pick<ConfigDefaultsContext, "runtime" | "print"> {
  readonly plugins: readonly AnyPlugin[];
  /** Counts if no source sets `join_code`. */
  readonly joinCode: string | undefined;
}

/** The first load of the returned sources asks the plugins. Reloads reuse their answers. */
export function withPluginDefaults(sources: ConfigSources, options: PluginDefaultsOptions): ConfigSources {
  const { plugins, joinCode, runtime, print } = options;
  const collectDefaults = async (settings: Settings): Promise<Settings> => {
    // Otherwise the agent would start outside its cluster, without the code's ACLs and TLS.
    if (settings.get("join_code") || sources.scalars.has("join_code")) requirePlugin("join-codes", "join_code", plugins);
    const results: Settings[] = [];
    // Only a user's own `connect.enabled` demands the plugin.
    if (!plugins.some(({ name }) => name === "connect")) results.push(new Map([["connect.enabled", false]]));
    for (const plugin of plugins)
      if (plugin.configDefaults !== undefined) results.push(await plugin.configDefaults({ runtime, sources, settings, print }));
    return mergeSettings(results);
  };
  let defaults: Promise<Settings> | undefined;
  // Every other source overrides `lists`.
  const lists = joinCode ? new Map(sources.lists).set("join_code", joinCode) : sources.lists;
  return {
    ...sources,
    lists,
    sections: pluginConfigKeys(plugins),
    defaultsFor: (settings) => (defaults ??= collectDefaults(settings)),
  };
}
