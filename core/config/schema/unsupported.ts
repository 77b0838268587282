/**
 * Settings for features that are left out. docs/reference/differences.md has the reasons.
 *
 *   the feature only adds something      the agent starts, with a warning that names the key and says what is missing
 *   its silence would be unsafe          the agent does not start, and says how to start it without the feature
 *
 * A key counts only when its value asks for the feature: `acl.enabled = false`, `ports.grpc = -1`
 * and the like ask for nothing.
 */

import { AgentError } from "../../base/errors/errors.ts";
import { parseDuration } from "../../formats/go/duration.ts";
import { formatMultiError, goQuote } from "../../formats/go/text.ts";
import type { Setting, Settings } from "./decode.ts";
import { configKeys, type KeyRow, renamedKeys } from "./keys.ts";

/**
 * Expects the settings of the user's own sources, without defaults. Adds one warning for each
 * missing feature. Throws one `AgentError("config-invalid")` that names every key whose silence
 * would be unsafe.
 */
export function reportUnsupported(given: Settings, warnings: string[]): void {
  const dangers = [...autoConfigDangers(given), ...restrictionDangers(given)];
  if (dangers.length > 0) throw new AgentError("config-invalid", { message: formatMultiError(dangers) });
  for (const { keys, missing } of unsupportedKeyGroups) {
    const enabledKeys = keys.filter((key) => isKeyEnabled(key, given)).map((key) => nameGiven(key, given));
    if (enabledKeys.length > 0) warnings.push(`${enabledKeys.join(", ")}: ${missing}`);
  }
}

interface Gap {
  readonly keys: readonly string[];
  /** A sentence without its full stop: what the user does not get. */
  readonly missing: string;
}

/** These keys restrict what the agent accepts, so it does not start with them. */
const leftOutRestrictions: readonly Gap[] = [
  {
    keys: ["defaults", "https", "internal_rpc"].map((section) => `tls.${section}.tls_ecdh_curves`),
    missing: "choosing the curves of TLS is left out, so this agent would also accept others",
  },
  {
    keys: ["limits.http_max_request_body_size"],
    missing: "one limit for all request bodies is left out; each route has its own, such as limits.kv_max_value_size",
  },
];

/** Every key of the status "unsupported" is in one of these. */
export const unsupportedKeyGroups: readonly Gap[] = [
  ...leftOutRestrictions,
  { keys: ["connect.virtual_ip_cidr_v4", "connect.virtual_ip_cidr_v6"], missing: "virtual IPs, which need Envoy, are left out" },
  { keys: ["limits.rpc_max_header_bytes"], missing: "has no effect; the built-in limit applies" },
  {
    keys: ["connect.enable_mesh_gateway_wan_federation", "primary_gateways"],
    missing: "gateways carry no traffic, because that needs Envoy; the servers of all datacenters must reach each other",
  },
  {
    keys: ["ports.grpc", "ports.grpc_tls"],
    missing: "the gRPC interface, which only Envoy uses, is left out; nothing listens on the port. Use `consul connect proxy`",
  },
  {
    keys: ["auto_config.enabled", "auto_config.authorization.enabled"],
    missing: "servers do not issue settings for a JWT; use a join code (consul invite) or auto_encrypt",
  },
  {
    keys: ["ui_config.metrics_proxy.base_url"],
    missing: "charts of traffic need Envoy's metrics; link to yours with ui_config.dashboard_url_templates",
  },
  { keys: ["peering.enabled"], missing: "cluster peering is left out; join datacenters with retry_join_wan" },
  { keys: ["cloud.resource_id"], missing: "HashiCorp's cloud platform is not supported" },
  { keys: ["log_sublevels"], missing: "log levels per subsystem are not supported; log_level applies to all" },
  {
    keys: configKeys
      .filter(({ key, status }) => key.startsWith("telemetry.circonus_") && status === "unsupported")
      .map(({ key }) => key),
    missing: "no metrics go to Circonus; point telemetry.statsd_address at its agent",
  },
  {
    keys: ["telemetry.enable_host_metrics"],
    missing: "there are no metrics about the machine; read /v1/agent/host, or run an exporter",
  },
  { keys: ["raft_protocol"], missing: "this agent always speaks version 3" },
  {
    keys: [
      ...["raft_boltdb.NoFreelistSync", "raft_logstore.backend", "raft_logstore.boltdb.no_freelist_sync"],
      ...["raft_logstore.disable_log_cache", "raft_logstore.verification.enabled", "raft_logstore.wal.segment_size_mb"],
    ],
    missing: "has no effect; this agent keeps its log in a format of its own, with checksums",
  },
  { keys: ["raft_prevote_disabled"], missing: "has no effect; servers always use pre-vote" },
  { keys: ["experiments", "feature_gates"], missing: "Consul's experiments are left out" },
  { keys: ["limits.rpc_client_timeout"], missing: "has no effect; a request ends with its client, or when its server is gone" },
  { keys: ["advertise_reconnect_timeout"], missing: "has no effect; members reap this agent after their own reconnect_timeout" },
  { keys: ["server_rejoin_age_max"], missing: "has no effect; a server starts however long it was off" },
  {
    keys: [
      ...["http_config.idle_timeout", "http_config.read_header_timeout"],
      ...["http_config.read_timeout", "http_config.write_timeout"],
    ],
    missing: "has no effect; the built-in limits apply",
  },
];

/** Without its keys and certificates, the agent would talk in plain text, and to anybody. */
function autoConfigDangers(given: Settings): readonly string[] {
  if (given.get("auto_config.enabled") !== true) return [];
  return [
    "auto_config.enabled: getting keys and certificates from the servers is left out, so this agent would start without them. " +
      "Set it to false, and use a join code (consul invite) or auto_encrypt",
  ];
}

function restrictionDangers(given: Settings): readonly string[] {
  return leftOutRestrictions.flatMap(({ keys, missing }) =>
    keys.filter((key) => isKeyEnabled(key, given)).map((key) => `${key}: ${missing}. Remove the key to start without it`),
  );
}

/** The name under which the user gave the key. */
function nameGiven(key: string, given: Settings): string {
  for (const [later, known] of renamedKeys) if (known === key && given.has(later)) return later;
  return key;
}

const rowsByKey: ReadonlyMap<string, KeyRow> = new Map(configKeys.map((row) => [row.key, row]));

function isKeyEnabled(key: string, given: Settings): boolean {
  const value = given.get(key);
  return value !== undefined && enablesFeature(rowsByKey.get(key) as KeyRow, value);
}

/** Keys for which more values than the default ask for nothing. */
const neutral: ReadonlyMap<string, (value: number) => boolean> = new Map([
  ["ports.grpc", (port) => port <= 0],
  ["ports.grpc_tls", (port) => port <= 0],
  ["raft_protocol", (version) => version === 0 || version === 3],
]);

function enablesFeature(row: KeyRow, value: Setting): boolean {
  const isNeutral = neutral.get(row.key);
  if (isNeutral !== undefined) return !isNeutral(value as number);
  if (Array.isArray(value)) return value.length > 0;
  if (typeof value === "object") return Object.keys(value).length > 0;
  if (row.type === "duration") return millisOf(String(value)) !== millisOf(String(row.default ?? "0s"));
  const zero = row.type === "string" ? "" : row.type === "bool" ? false : 0;
  return value !== (row.default ?? zero);
}

function millisOf(text: string): number {
  const parsed = parseDuration(text);
  return parsed.kind === "duration" ? parsed.millis : 0;
}

const enterpriseKeys = [
  "autopilot.disable_upgrade_migration",
  "autopilot.redundancy_zone_tag",
  "autopilot.upgrade_version_tag",
  "dns_config.prefer_namespace",
  "acl.msp_disable_bootstrap",
  "acl.tokens.managed_service_provider",
  "license_path",
  "partition",
];

/**
 * Warns about keys of Consul Enterprise, which Consul's open-source version accepts with the same
 * warning.
 */
export function warnEnterprise(given: Settings, warnings: string[]): void {
  for (const key of enterpriseKeys) {
    if (given.get(key))
      warnings.push(`${goQuote(nameGiven(key, given))} is a Consul Enterprise configuration and will have no effect`);
  }
}
