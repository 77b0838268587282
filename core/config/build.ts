/**
 * Turns merged settings into an {@link AgentConfig}: parses durations, ports and addresses, and
 * fills in defaults that depend on other keys.
 *
 * Problems with single values are collected and reported together. A problem that leaves no usable
 * agent (no bind address, impossible port ranges) is reported alone and at once, as Consul does.
 */

import { messageOf } from "../base/errors/errors.ts";
import type { Millis } from "../base/types/ids.ts";
import { parseIp, parseNetwork } from "../formats/go/ip.ts";
import { formatMultiError, goQuote } from "../formats/go/text.ts";
import type { HclObject } from "../formats/hcl/hcl.ts";
import type { GossipConfig } from "../protocols/swim/config.ts";
import { consulVersion } from "../version.ts";
import { buildAclConfig } from "./acl.ts";
import { listenAddresses, type NetworkInterfaceSource } from "./addresses/addresses.ts";
import { expandTemplate } from "./addresses/sockaddr.ts";
import { type AtlasOptions, atlasJoinEntries } from "./atlas.ts";
import { buildAuditConfig } from "./audit.ts";
import { bootstrapEntriesOf } from "./bootstrap-entries.ts";
import { type AgentConfig, type DnsConfig, syslogFacilities, type TelemetryConfig } from "./config.ts";
import { buildConnectConfig } from "./connect.ts";
import { expandCheckAddresses, expandServiceAddresses } from "./definition-addresses.ts";
import { checkFromFile, localityOf, serviceFromFile } from "./definitions-from-file.ts";
import { isAutoJoinEntry, parseAutoJoinEntry } from "./discovery-text.ts";
import { invalidLogLevelMessage, parseLogLevel } from "./log-level.ts";
import { bindAndAdvertiseAddresses, portMax, portsOf } from "./network.ts";
import { buildHistoryRetention } from "./retention.ts";
import type { Settings } from "./schema/decode.ts";
import { configError, Values } from "./schema/values.ts";
import { buildTlsAndAutoEncrypt } from "./tls.ts";

export interface BuildOptions {
  readonly host: NetworkInterfaceSource & AtlasOptions["host"] & { hostname(): string };
  readonly validateOnly: boolean;
  readonly devMode: boolean;
  readonly freePorts: boolean;
  readonly sections: readonly string[];
  readonly plugins: AgentConfig["plugins"];
  readonly warnings: string[];
}

/** Consul's configuration holds 0 for these, and Consul replaces the 0 where it uses the value. */
const raftSnapshotThresholdDefault = 16384;
const raftSnapshotIntervalDefault: Millis = 30_000;
const raftTrailingLogsDefault = 10240;
const sessionTtlMinDefault: Millis = 10_000;

/**
 * Throws `AgentError("config-invalid")`. validate.ts then checks the result as a whole.
 *
 * The groups below read the settings in the order in which Consul reports what is wrong with them.
 */
export function buildConfig(settings: Settings, options: BuildOptions): AgentConfig {
  const { host, devMode, warnings } = options;
  const values = new Values(settings, host);
  const ports = portsOf(values, options.freePorts);
  const addresses = bindAndAdvertiseAddresses(values, host);
  const dataDir = values.text("data_dir");
  const config: AgentConfig = {
    devMode,
    server: values.flag("server") || values.flag("snapshot_copy"),
    bootstrap: values.flag("bootstrap") || values.flag("snapshot_copy"),
    bootstrapExpect: values.number("bootstrap_expect"),
    readReplica: values.flag("non_voting_server"),
    datacenter: values.text("datacenter").toLowerCase(),
    nodeName: values.text("node_name").trim() || host.hostname(),
    nodeId: values.text("node_id").toLowerCase(),
    nodeMeta: values.map("node_meta"),
    locality: localityOf(values.text("locality.region"), values.text("locality.zone")),
    reportedVersion: reportedVersion(values),
    protocol: values.number("protocol"),
    dataDir: dataDir === "" || devMode ? undefined : dataDir,
    ports,
    ...addresses,
    ...listeners(values, ports, warnings),
    ...dns(values, host),
    ...http(values),
    ...checks(values),
    ...queries(values),
    ...raft(values, devMode),
    ...leaving(values),
    ...joining(values, options),
    ...gossip(values),
    telemetry: telemetry(values, warnings),
    ...logging(values),
    audit: buildAuditConfig(values, settings),
    ...switches(values),
    bootstrapEntries: bootstrapEntriesOf(settings.get("config_entries.bootstrap"), warnings),
    enableCentralServiceConfig: values.flag("enable_central_service_config"),
    watches: settings.get("watches") as AgentConfig["watches"],
    warnings: [],
    plugins: options.plugins,
    sections: sections(settings, options.sections),
  };
  values.throwIfInvalid();
  warnings.push(...values.emptyTemplates);
  return config;
}

/** Other agents ignore a server whose version they cannot read. */
function reportedVersion(values: Values): string {
  const version = values.text("reported_version").replace(/^v/, "");
  if (!/^\d+(?:\.\d+){1,2}(?:[-+][0-9A-Za-z.+~-]+)?$/.test(version))
    values.errors.push(`reported_version: ${goQuote(version)} is not a version like "${consulVersion}"`);
  return version;
}

function listeners(values: Values, ports: AgentConfig["ports"], warnings: string[]) {
  const clients = values.addresses("client_addr");
  if (clients.length === 0)
    warnings.push("client_addr is empty, client services (DNS, HTTP, HTTPS, GRPC) will not be listening for connections");
  const addressesOf = (listener: "http" | "https" | "dns" | "dns_tls", fallback = clients): typeof clients => {
    const own = values.addresses(`addresses.${listener}`);
    return own.length > 0 ? own : fallback;
  };
  const dns = addressesOf("dns");
  return {
    clientAddrs: clients.flatMap((address) => ("host" in address ? [address.host] : [])),
    httpAddrs: listenAddresses(addressesOf("http"), ports.http),
    httpsAddrs: listenAddresses(addressesOf("https"), ports.https),
    dnsAddrs: listenAddresses(dns, ports.dns),
    // DNS over TLS asks for no credentials either, so it must not be more open than plain DNS.
    dnsTlsAddrs: listenAddresses(addressesOf("dns_tls", dns), ports.dnsTls),
    ...buildTlsAndAutoEncrypt(values, warnings),
    connect: buildConnectConfig(values, warnings),
    unixSockets: {
      user: values.text("unix_sockets.user"),
      group: values.text("unix_sockets.group"),
      mode: values.text("unix_sockets.mode"),
    },
  } satisfies Partial<AgentConfig>;
}

function dns(values: Values, host: NetworkInterfaceSource) {
  const serviceTtl: Record<string, Millis> = {};
  for (const [name, given] of Object.entries(values.map("dns_config.service_ttl"))) {
    const value = values.duration(`dns_config.service_ttl[${goQuote(name)}]`, given);
    Object.defineProperty(serviceTtl, name, { value, enumerable: true });
  }
  return {
    domain: values.text("domain"),
    altDomain: values.text("alt_domain"),
    recursors: recursors(values, host),
    dns: {
      allowStale: values.flag("dns_config.allow_stale"),
      maxStale: values.millis("dns_config.max_stale"),
      useCache: values.flag("dns_config.use_cache"),
      cacheMaxAge: values.millis("dns_config.cache_max_age"),
      serveStaleMaxAge: values.millis("dns_config.serve_stale_max_age"),
      aRecordLimit: values.number("dns_config.a_record_limit"),
      udpAnswerLimit: values.number("dns_config.udp_answer_limit"),
      disableCompression: values.flag("dns_config.disable_compression"),
      enableTruncate: values.flag("dns_config.enable_truncate"),
      nodeTtl: values.millis("dns_config.node_ttl"),
      serviceTtl,
      onlyPassing: values.flag("dns_config.only_passing"),
      recursorTimeout: values.millis("dns_config.recursor_timeout"),
      recursorStrategy: recursorStrategy(values),
      nodeMetaTxt: values.flag("dns_config.enable_additional_node_meta_txt"),
      soa: {
        refresh: values.number("dns_config.soa.refresh"),
        retry: values.number("dns_config.soa.retry"),
        expire: values.number("dns_config.soa.expire"),
        minTtl: values.number("dns_config.soa.min_ttl"),
      },
    },
    translateWanAddrs: values.flag("translate_wan_addrs"),
  } satisfies Partial<AgentConfig>;
}

/** Consul reports the first problem with them alone. */
function recursors(values: Values, host: NetworkInterfaceSource): readonly string[] {
  const found = values.list("recursors").flatMap((text) => {
    const expanded = expandTemplate(text, host);
    if (expanded.kind === "invalid")
      throw configError(`Invalid DNS recursor template ${goQuote(text)}: ${expanded.error}`, "recursors");
    return values.noteIfEmpty("recursors", text, expanded.text.match(/\S+/g) ?? []);
  });
  const socket = found.find((address) => address.startsWith("unix://"));
  if (socket !== undefined) throw configError(`DNS Recursors cannot be unix sockets: ${socket}`, "recursors");
  return [...new Set(found)];
}

function recursorStrategy(values: Values): DnsConfig["recursorStrategy"] {
  const given = values.text("dns_config.recursor_strategy");
  if (given === "random") return given;
  if (given !== "" && given !== "sequential")
    values.errors.push(`dns_config.recursor_strategy: invalid strategy: ${goQuote(given)}`);
  return "sequential";
}

/** Refuses entries that could never match, such as a host with a port or an origin with a path. */
function allowList(values: Values, key: Parameters<Values["list"]>[0], form: RegExp, example: string): readonly string[] {
  const entries = values.list(key).map((entry) => entry.toLowerCase());
  for (const entry of entries)
    if (entry !== "*" && !form.test(entry)) values.errors.push(`${key}: ${goQuote(entry)} must be "*" or look like "${example}"`);
  return entries;
}

function http(values: Values) {
  const writers = values.list("http_config.allow_write_http_from");
  for (const network of writers)
    if (parseNetwork(network) === undefined) values.errors.push(`allow_write_http_from: invalid cidr: ${network}`);
  return {
    http: {
      blockEndpoints: values.list("http_config.block_endpoints"),
      allowWriteHttpFrom: writers,
      allowedHosts: allowList(values, "http_config.allowed_hosts", /^(\*\.)?[\w-]+(\.[\w-]+)*$/, "consul.example.com"),
      allowedOrigins: allowList(values, "http_config.allowed_origins", /^[a-z][\w+.-]*:\/\/[^\s/*]+$/, "https://example.com"),
      maxHeaderBytes: values.number("http_config.max_header_bytes"),
      responseHeaders: values.map("http_config.response_headers"),
      useCache: values.flag("http_config.use_cache"),
      unprintableCharFilter: !values.flag("disable_http_unprintable_char_filter"),
      kvKeyValidation: !values.flag("disable_kv_key_validation"),
    },
    cache: {
      fetchRate: values.number("cache.entry_fetch_rate", Number.POSITIVE_INFINITY),
      fetchMaxBurst: values.number("cache.entry_fetch_max_burst"),
    },
    limits: {
      httpMaxConnsPerClient: values.number("limits.http_max_conns_per_client"),
      kvMaxValueSize: values.number("limits.kv_max_value_size"),
      txnMaxReqLen: values.number("limits.txn_max_req_len"),
      rpcMaxConnsPerClient: values.number("limits.rpc_max_conns_per_client"),
      httpsHandshakeTimeout: values.millis("limits.https_handshake_timeout"),
      rpcHandshakeTimeout: values.millis("limits.rpc_handshake_timeout"),
      rpcRate: rateOf(values, "limits.rpc_rate"),
      rpcMaxBurst: values.number("limits.rpc_max_burst"),
      requestLimits: requestLimits(values),
    },
    ui: values.flag("ui"),
    uiDir: values.text("ui_dir"),
    uiDashboards: values.map("ui_config.dashboard_url_templates"),
    uiContentPath: withSlashes(values.text("ui_content_path")),
  } satisfies Partial<AgentConfig>;
}

/** A negative rate means no limit. */
function rateOf(values: Values, key: Parameters<Values["number"]>[0]): number {
  const rate = values.number(key);
  return rate < 0 ? Number.POSITIVE_INFINITY : rate;
}

function requestLimits(values: Values): AgentConfig["limits"]["requestLimits"] {
  const given = values.text("limits.request_limits.mode") || "disabled";
  const mode = (["disabled", "permissive", "enforcing"] as const).find((known) => known === given);
  if (mode === undefined)
    values.errors.push(
      `limits.request_limits.mode: invalid mode: ${goQuote(given)}. Use "disabled", "permissive" or "enforcing"`,
    );
  return {
    mode: mode ?? "disabled",
    readRate: rateOf(values, "limits.request_limits.read_rate"),
    writeRate: rateOf(values, "limits.request_limits.write_rate"),
  };
}

function checks(values: Values) {
  const scripts = values.flag("enable_script_checks");
  return {
    services: values
      .elements("services")
      .map((service) => expandServiceAddresses(serviceFromFile(service, values.errors), values.filled)),
    checks: values.elements("checks").map((check) => expandCheckAddresses(checkFromFile(check, values.errors), values.filled)),
    allowRemoteCheckTypes: values.list("allow_remote_check_types"),
    enableScriptChecks: scripts,
    enableLocalScriptChecks: values.flag("enable_local_script_checks", scripts),
    checkUpdateInterval: values.millis("check_update_interval"),
    checkOutputMaxSize: values.number("check_output_max_size"),
    discardCheckOutput: values.flag("discard_check_output"),
  } satisfies Partial<AgentConfig>;
}

function queries(values: Values) {
  return {
    useStreamingBackend: values.flag("use_streaming_backend"),
    defaultQueryTime: values.millis("default_query_time"),
    maxQueryTime: values.millis("max_query_time"),
    discoveryMaxStale: values.millis("discovery_max_stale"),
    sessionTtlMin: values.millis("session_ttl_min") || sessionTtlMinDefault,
  } satisfies Partial<AgentConfig>;
}

function raft(values: Values, devMode: boolean) {
  const raftMultiplier = values.has("performance.raft_multiplier") ? values.number("performance.raft_multiplier") : undefined;
  if (raftMultiplier !== undefined && !(raftMultiplier >= 1 && raftMultiplier <= 10))
    throw configError(`performance.raft_multiplier cannot be ${raftMultiplier}. Must be between 1 and 10`);
  return {
    raftMultiplier,
    raftSnapshotThreshold: values.number("raft_snapshot_threshold") || raftSnapshotThresholdDefault,
    raftSnapshotInterval: values.millis("raft_snapshot_interval") || raftSnapshotIntervalDefault,
    raftSkipEntries: values.list("raft_skip_entries"),
    raftTrailingLogs: values.number("raft_trailing_logs") || raftTrailingLogsDefault,
    retention: buildHistoryRetention(values, devMode),
    acl: buildAclConfig(values),
    autopilot: {
      cleanupDeadServers: values.flag("autopilot.cleanup_dead_servers"),
      lastContactThreshold: values.millis("autopilot.last_contact_threshold"),
      // The first leader must be able to write these two, and a larger number is not exact.
      maxTrailingLogs: Math.min(values.number("autopilot.max_trailing_logs"), Number.MAX_SAFE_INTEGER),
      minQuorum: Math.min(values.number("autopilot.min_quorum"), Number.MAX_SAFE_INTEGER),
      serverStabilizationTime: values.millis("autopilot.server_stabilization_time"),
      redundancyZoneTag: values.text("autopilot.redundancy_zone_tag"),
      disableUpgradeMigration: values.flag("autopilot.disable_upgrade_migration"),
      upgradeVersionTag: values.text("autopilot.upgrade_version_tag"),
    },
  } satisfies Partial<AgentConfig>;
}

function leaving(values: Values) {
  const server = values.flag("server");
  return {
    rpcHoldTimeout: values.millis("performance.rpc_hold_timeout"),
    leaveDrainTime: values.millis("performance.leave_drain_time"),
    leaveOnTerminate: values.flag("leave_on_terminate", !server),
    skipLeaveOnInterrupt: values.flag("skip_leave_on_interrupt", server),
  } satisfies Partial<AgentConfig>;
}

function joining(values: Values, options: AtlasOptions) {
  return {
    atlasInfrastructure: values.text("atlas_infrastructure"),
    atlasJoin: values.flag("atlas_join"),
    // Since Consul 1.15, `start_join` and `start_join_wan` are aliases.
    retryJoin: [...joinEntries(values, "retry_join"), ...joinEntries(values, "start_join"), ...atlasJoinEntries(values, options)],
    retryInterval: values.millis("retry_interval"),
    retryMax: values.number("retry_max"),
    retryJoinWan: [...joinEntries(values, "retry_join_wan"), ...joinEntries(values, "start_join_wan")],
    retryIntervalWan: values.millis("retry_interval_wan"),
    retryMaxWan: values.number("retry_max_wan"),
    reconnectTimeoutLan: values.millis("reconnect_timeout"),
    reconnectTimeoutWan: values.millis("reconnect_timeout_wan"),
    serfLanAllowedCidrs: allowedCidrs(values, "serf_lan_allowed_cidrs"),
    serfWanAllowedCidrs: allowedCidrs(values, "serf_wan_allowed_cidrs"),
    rejoinAfterLeave: values.flag("rejoin_after_leave"),
  } satisfies Partial<AgentConfig>;
}

/** Checks only the grammar of entries with a provider. Plugins may add providers and keys. */
function joinEntries(values: Values, key: string): readonly string[] {
  const entries = values.hosts(key);
  try {
    for (const entry of entries.filter(isAutoJoinEntry)) parseAutoJoinEntry(entry);
  } catch (error) {
    throw configError(`${key}: ${messageOf(error)}`);
  }
  return entries;
}

/** Reports all malformed networks of the first list that has any, as Consul does. */
function allowedCidrs(values: Values, key: string): readonly string[] {
  const networks = values.list(key);
  const malformed = networks.filter((network) => parseNetwork(network) === undefined);
  if (malformed.length > 0)
    throw configError(`${key}: ${formatMultiError(malformed.map((network) => `invalid cidr: ${network}`))}`);
  return networks;
}

function gossip(values: Values) {
  const pool = (name: "gossip_lan" | "gossip_wan"): GossipConfig => ({
    gossipNodes: values.number(`${name}.gossip_nodes`),
    gossipInterval: values.millis(`${name}.gossip_interval`),
    probeInterval: values.millis(`${name}.probe_interval`),
    probeTimeout: values.millis(`${name}.probe_timeout`),
    suspicionMult: values.number(`${name}.suspicion_mult`),
    retransmitMult: values.number(`${name}.retransmit_mult`),
  });
  return {
    gossipLan: pool("gossip_lan"),
    gossipWan: pool("gossip_wan"),
    encrypt: values.text("encrypt"),
    usesJoinCode: values.text("join_code") !== "",
    encryptVerifyIncoming: values.flag("encrypt_verify_incoming"),
    encryptVerifyOutgoing: values.flag("encrypt_verify_outgoing"),
    disableKeyringFile: values.flag("disable_keyring_file"),
  } satisfies Partial<AgentConfig>;
}

function telemetry(values: Values, warnings: string[]): TelemetryConfig {
  const rules = values.list("telemetry.prefix_filter");
  const isRule = (rule: string): boolean => rule.startsWith("+") || rule.startsWith("-");
  for (const rule of rules) {
    if (rule === "") warnings.push("Cannot have empty filter rule in prefix_filter");
    else if (!isRule(rule)) warnings.push(`Filter rule must begin with either '+' or '-': ${goQuote(rule)}`);
  }
  return {
    metricsPrefix: values.text("telemetry.metrics_prefix"),
    disableHostname: values.flag("telemetry.disable_hostname"),
    filterDefault: values.flag("telemetry.filter_default"),
    prefixFilter: rules.filter(isRule),
    statsdAddress: sinkAddress("telemetry.statsd_address", values, warnings),
    statsiteAddress: sinkAddress("telemetry.statsite_address", values, warnings),
    dogstatsdAddress: dogstatsdAddress(values, warnings),
    dogstatsdTags: values.list("telemetry.dogstatsd_tags"),
    prometheusRetentionTime: values.millis("telemetry.prometheus_retention_time"),
  };
}

/** Datadog's clients take these three schemes. The socket itself shows which type it has. */
function dogstatsdAddress(values: Values, warnings: string[]): TelemetryConfig["dogstatsdAddress"] {
  const key = "telemetry.dogstatsd_addr";
  const path = /^unix(?:gram|stream)?:\/\/(.+)$/.exec(values.filled(key))?.[1];
  return path === undefined ? sinkAddress(key, values, warnings) : { path };
}

function sinkAddress(key: string, values: Values, warnings: string[]): TelemetryConfig["statsdAddress"] {
  const given = values.filled(key);
  if (given === "") return undefined;
  const [, bracketed, plain, digits] = /^(?:\[([^\]]*)\]|([^:]*)):([0-9]{1,5})$/.exec(given) ?? [];
  // An empty host means this machine, as in Go.
  const host = bracketed ?? (plain || "127.0.0.1");
  const port = Number(digits);
  const isHost = bracketed === undefined ? /^[\w.-]+$/.test(host) : parseIp(host) !== undefined;
  if (isHost && port > 0 && port <= portMax) return { host, port };
  warnings.push(`${key}: no metrics are sent; ${goQuote(given)} is not a host and a port ("localhost:8125")`);
  return undefined;
}

function syslogFacility(values: Values): number {
  const name = values.text("syslog_facility");
  const number = name === "" ? -1 : syslogFacilities.indexOf(name.toUpperCase());
  if (number < 0 && values.flag("enable_syslog"))
    throw configError(`Syslog setup error: invalid syslog facility: ${name}`, "syslog_facility");
  return number;
}

function logging(values: Values) {
  const given = values.text("log_level");
  const logLevel = parseLogLevel(given);
  if (logLevel === undefined) throw configError(invalidLogLevelMessage(given), "log_level");
  return {
    logLevel,
    logJson: values.flag("log_json"),
    enableSyslog: values.flag("enable_syslog"),
    syslogFacility: syslogFacility(values),
    logFile: values.text("log_file"),
    logRotateBytes: values.number("log_rotate_bytes"),
    logRotateDuration: values.millis("log_rotate_duration"),
    logRotateMaxFiles: values.number("log_rotate_max_files"),
  } satisfies Partial<AgentConfig>;
}

function switches(values: Values) {
  return {
    snapshotCopy: values.flag("snapshot_copy"),
    restore: values.text("restore"),
    restorePartial: values.flag("restore_partial"),
    autoReloadConfig: values.flag("auto_reload_config"),
    pidFile: values.text("pid_file"),
    enableDebug: values.flag("enable_debug"),
    disableUpdateCheck: values.flag("disable_update_check"),
    disableRemoteExec: values.flag("disable_remote_exec"),
    disableRemoteRepair: values.flag("disable_remote_repair"),
    disableCoordinates: values.flag("disable_coordinates"),
    disableHostNodeId: values.flag("disable_host_node_id"),
  } satisfies Partial<AgentConfig>;
}

/** Sections of plugins, as they were written. */
function sections(settings: Settings, owned: readonly string[]): AgentConfig["sections"] {
  const given = owned.filter((key) => settings.has(key));
  return Object.fromEntries(given.map((key) => [key, (settings.get(key) as HclObject)["value"]]));
}

/** Adds a slash at the beginning and the end of a URL prefix where one is missing. */
function withSlashes(path: string): string {
  const leading = path.startsWith("/") ? path : `/${path}`;
  return leading.endsWith("/") ? leading : `${leading}/`;
}
