/** Decides which differences between two configurations take effect while the agent runs. */

import { deepEqual } from "../base/objects/deep-equal.ts";
import type { AgentConfig } from "./config.ts";
import { withTokensOf } from "./plugins.ts";

export interface ReloadPlan {
  /** The running configuration, with every change that a reload may apply. */
  readonly config: AgentConfig;
  /** Changed fields of {@link AgentConfig} that take effect, dotted and sorted. */
  readonly applied: readonly string[];
  /** Changed fields that need a restart, dotted and sorted. */
  readonly ignored: readonly string[];
}

/**
 * The fields that a reload applies, each with its configuration key. A reload also takes over the
 * `warnings` of the new sources, and the tokens in `plugins`.
 */
export const reloadableFields: ReadonlyMap<string, string> = new Map([
  ["acl.tokens", "acl.tokens.default"],
  ["bootstrapEntries", "config_entries.bootstrap"],
  ["cache.fetchMaxBurst", "cache.entry_fetch_max_burst"],
  ["cache.fetchRate", "cache.entry_fetch_rate"],
  ["checks", "checks"],
  ["services", "services"],
  ["disableRemoteRepair", "disable_remote_repair"],
  ["discardCheckOutput", "discard_check_output"],
  ["dns.aRecordLimit", "dns_config.a_record_limit"],
  ["dns.allowStale", "dns_config.allow_stale"],
  ["dns.cacheMaxAge", "dns_config.cache_max_age"],
  ["dns.disableCompression", "dns_config.disable_compression"],
  ["dns.enableTruncate", "dns_config.enable_truncate"],
  ["dns.maxStale", "dns_config.max_stale"],
  ["dns.nodeMetaTxt", "dns_config.enable_additional_node_meta_txt"],
  ["dns.nodeTtl", "dns_config.node_ttl"],
  ["dns.onlyPassing", "dns_config.only_passing"],
  ["dns.recursorStrategy", "dns_config.recursor_strategy"],
  ["dns.recursorTimeout", "dns_config.recursor_timeout"],
  ["dns.serveStaleMaxAge", "dns_config.serve_stale_max_age"],
  ["dns.serviceTtl", "dns_config.service_ttl"],
  ["dns.soa", "dns_config.soa.refresh"],
  ["dns.udpAnswerLimit", "dns_config.udp_answer_limit"],
  ["dns.useCache", "dns_config.use_cache"],
  ["http.allowedHosts", "http_config.allowed_hosts"],
  ["http.allowedOrigins", "http_config.allowed_origins"],
  ["limits.httpMaxConnsPerClient", "limits.http_max_conns_per_client"],
  ["limits.requestLimits", "limits.request_limits.mode"],
  ["limits.rpcMaxConnsPerClient", "limits.rpc_max_conns_per_client"],
  ["limits.rpcMaxBurst", "limits.rpc_max_burst"],
  ["limits.rpcRate", "limits.rpc_rate"],
  ["logLevel", "log_level"],
  ["nodeMeta", "node_meta"],
  ["recursors", "recursors"],
  ["retention", "changes.max_count"],
  ["tls", "cert_file"],
  ["uiDashboards", "ui_config.dashboard_url_templates"],
  ["watches", "watches"],
  ["telemetry.prefixFilter", "telemetry.prefix_filter"],
]);

/** The fields that need a restart, and whose key is not their name in snake case. */
const irregularKeys: ReadonlyMap<string, string> = new Map([
  ["acl.demandsKeyList", "acl.enable_key_list_policy"],
  ["acl.initialManagement", "acl.tokens.initial_management"],
  ["acl.intentionPolicy", "default_intention_policy"],
  ["acl.isEnabled", "acl.enabled"],
  ["acl.issuesAgentTokens", "acl.issue_agent_tokens"],
  ["acl.persistsTokens", "acl.enable_token_persistence"],
  ["acl.primaryDatacenter", "primary_datacenter"],
  ["acl.replicatesTokens", "acl.enable_token_replication"],
  ["clientAddrs", "client_addr"],
  ["dnsAddrs", "addresses.dns"],
  ["dnsTlsAddrs", "addresses.dns_tls"],
  ["http.kvKeyValidation", "disable_kv_key_validation"],
  ["http.unprintableCharFilter", "disable_http_unprintable_char_filter"],
  ["httpAddrs", "addresses.http"],
  ["httpsAddrs", "addresses.https"],
  ["leaveDrainTime", "performance.leave_drain_time"],
  ["ports.sidecarMax", "ports.sidecar_max_port"],
  ["ports.sidecarMin", "ports.sidecar_min_port"],
  ["raftMultiplier", "performance.raft_multiplier"],
  ["reconnectTimeoutLan", "reconnect_timeout"],
  ["rpcHoldTimeout", "performance.rpc_hold_timeout"],
  ["serfLanBind", "serf_lan"],
  ["serfWanBind", "serf_wan"],
  ["telemetry.dogstatsdAddress", "telemetry.dogstatsd_addr"],
  ["usesJoinCode", "join_code"],
]);

/** The key or block that people write for a field of {@link ReloadPlan.ignored}. */
export function keyOfField(field: string): string {
  if (field.startsWith("sections.")) return field.slice("sections.".length);
  return (
    irregularKeys.get(field) ?? field.replace(/^http\./, "http_config.").replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
  );
}

const groups = ["acl", "cache", "dns", "limits", "http", "ports", "gossipLan", "gossipWan", "telemetry", "sections"] as const;

export function planReload(running: AgentConfig, next: AgentConfig): ReloadPlan {
  const applied: string[] = [];
  const ignored: string[] = [];
  const taken: Record<string, unknown> = { ...running, warnings: next.warnings };
  for (const field of Object.keys(next) as (keyof AgentConfig)[]) {
    if (field === "warnings") continue;
    if (field === "plugins") {
      const plugins = withTokensOf(next.plugins, running.plugins);
      taken[field] = plugins;
      if (!deepEqual(plugins, running.plugins)) applied.push("plugins.token");
      if (!deepEqual(plugins, next.plugins)) ignored.push(field);
    } else if ((groups as readonly string[]).includes(field)) {
      taken[field] = planGroup(field, running[field] as Group, next[field] as Group, applied, ignored);
    } else if (!deepEqual(running[field], next[field])) {
      const applies = field === "encrypt" ? hasKeyringFile(running) && hasKeyringFile(next) : reloadableFields.has(field);
      (applies ? applied : ignored).push(field);
      if (applies) taken[field] = next[field];
    }
  }
  return { config: taken as unknown as AgentConfig, applied: applied.sort(), ignored: ignored.sort() };
}

/** The file takes precedence over `encrypt`, so a restart would not change the agent's keys. */
function hasKeyringFile({ encrypt, dataDir, disableKeyringFile }: AgentConfig): boolean {
  return encrypt !== "" && dataDir !== undefined && !disableKeyringFile;
}

type Group = Readonly<Record<string, unknown>>;

function planGroup(group: string, running: Group, next: Group, applied: string[], ignored: string[]): Group {
  const taken: Record<string, unknown> = { ...running };
  for (const name of Object.keys({ ...running, ...next })) {
    const value = next[name];
    if (deepEqual(running[name], value)) continue;
    const field = `${group}.${name}`;
    const applies = reloadableFields.has(field);
    (applies ? applied : ignored).push(field);
    if (applies) taken[name] = value;
  }
  return taken;
}
