/**
 * How the program reads an agent's configuration, for both `consul agent` and `consul validate`.
 */

import type { AgentConfig } from "../../core/config/config.ts";
import { type ConfigSources, loadConfig } from "../../core/config/load.ts";
import type { AnyPlugin } from "../../core/interfaces/plugin/host.ts";
import type { Host, Runtime } from "../../core/ports/mod.ts";
import { withPluginDefaults } from "./config-defaults.ts";
import { type Feature, requireConfiguredFeatures, withFeaturesOff } from "./left-out.ts";

interface AgentConfigOptions {
  readonly runtime: Runtime & { readonly host: Host };
  readonly plugins: readonly AnyPlugin[];
  readonly without: readonly Feature[];
  readonly print: (sentence: string) => void;
}

export interface AgentConfigReader {
  /** The given sources, with the defaults of the plugins and of the environment. */
  readonly sources: ConfigSources;
  /** Rejects with `config-invalid`. */
  readonly readConfig: (from?: ConfigSources) => Promise<AgentConfig>;
}

export function createConfigReader(given: ConfigSources, options: AgentConfigOptions): AgentConfigReader {
  const { runtime, without } = options;
  const joinCode = runtime.host.env["CONSUL_JOIN_CODE"];
  const sources = withFeaturesOff(withPluginDefaults(given, { ...options, joinCode }), without);
  const readConfig = async (from = sources): Promise<AgentConfig> => {
    const config = await loadConfig(from, runtime.host);
    requireConfiguredFeatures(config, without);
    return config;
  };
  return { sources, readConfig };
}
