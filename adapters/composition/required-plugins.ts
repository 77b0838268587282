/** A feature that the configuration enables must not be silently missing. */

import { AgentError } from "../../core/base/errors/errors.ts";
import { isPrimaryDatacenter } from "../../core/config/acl.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import type { AnyPlugin } from "../../core/interfaces/plugin/host.ts";

export interface Requirement {
  readonly plugin: string;
  /** The key of the configuration, for the error message. */
  readonly key: string;
  readonly isSet: (config: AgentConfig) => boolean;
}

export const requirements: readonly Requirement[] = [
  { plugin: "acl", key: "acl.enabled", isSet: (config) => config.acl.isEnabled },
  { plugin: "audit", key: "audit.enabled", isSet: (config) => config.audit.isEnabled },
  { plugin: "connect", key: "auto_encrypt", isSet: ({ autoEncrypt }) => autoEncrypt.tls || autoEncrypt.allowTls },
  { plugin: "connect", key: "connect.enabled", isSet: (config) => config.connect.isEnabled },
  { plugin: "connect", key: "config_entries.bootstrap", isSet: (config) => config.bootstrapEntries.length > 0 },
  // Without replication, clients would be told that no intentions and config entries exist.
  { plugin: "connect", key: "primary_datacenter", isSet: (config) => config.server && !isPrimaryDatacenter(config) },
  { plugin: "exec", key: "disable_remote_exec = false", isSet: (config) => !config.disableRemoteExec },
  {
    plugin: "telemetry",
    key: "the address of a metrics sink",
    isSet: ({ telemetry }) => Boolean(telemetry.statsdAddress || telemetry.statsiteAddress || telemetry.dogstatsdAddress),
  },
  { plugin: "watches", key: "watches", isSet: (config) => config.watches.length > 0 },
];

/** Throws `config-invalid` if the configuration needs a plugin that is not among `plugins`. */
export function requirePlugins(config: AgentConfig, plugins: readonly AnyPlugin[]): void {
  for (const { plugin, key, isSet } of requirements) if (isSet(config)) requirePlugin(plugin, key, plugins);
}

export function requirePlugin(plugin: string, key: string, plugins: readonly AnyPlugin[]): void {
  if (plugins.some(({ name }) => name === plugin)) return;
  throw new AgentError("config-invalid", {
    message: `The configuration sets ${key}, which needs the plugin "${plugin}". Add the plugin, or turn the setting off`,
  });
}
