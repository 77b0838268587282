/**
 * The configuration that /v1/agent/self shows under DebugConfig. It has the keys of Consul 1.8.
 * Keys of features that this agent does not have show what Consul shows if the feature is off.
 * Secrets are shown as "hidden".
 */

import type { AgentApi } from "../../../core/api/agent.ts";
import type { AgentConfig, ListenAddress } from "../../../core/config/config.ts";
import { redactAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import { formatDuration } from "../../../core/go/duration.ts";
import { type Address, formatAddress } from "../../../core/ports/net.ts";
import { raftMultiplierDefault } from "../../../core/time/raft-multiplier.ts";
import type { Millis } from "../../../core/types/ids.ts";
import type { Json, JsonObject } from "../../../core/types/json.ts";

/** The keys can be in any order, because they are sorted when they are written. */
export function debugConfig(agent: AgentApi): JsonObject {
  const config = withPortsInUse(agent);
  const parts = [identity(agent), network(config), interfaces(config), behaviour(config), gossip(config), encryption(config)];
  // In a literal, V8 copies the object's whole shape for each of about 200 keys.
  return Object.assign(Object.create(null), ...parts, switchedOff);
}

/** Replaces port 0, which asks for any free port, by the port that the agent got. */
function withPortsInUse(agent: AgentApi): AgentConfig {
  const { config } = agent;
  const { ports } = config;
  const used = (listener: string, port: number): number => {
    const [at] = port === 0 ? agent.addresses(listener) : [];
    return at !== undefined && "port" in at ? at.port : port;
  };
  const listeners = (listener: string, configured: readonly ListenAddress[]): readonly ListenAddress[] =>
    configured.some((at) => "port" in at && at.port === 0) ? agent.addresses(listener) : configured;
  return {
    ...config,
    httpAddrs: listeners("http", config.httpAddrs),
    httpsAddrs: listeners("https", config.httpsAddrs),
    dnsAddrs: listeners("dns", config.dnsAddrs),
    ports: {
      ...ports,
      http: used("http", ports.http),
      https: used("https", ports.https),
      dns: used("dns", ports.dns),
      server: used("server", ports.server),
      serfLan: used("serf_lan", ports.serfLan),
      serfWan: used("serf_wan", ports.serfWan),
    },
  };
}

/** Consul 1.8 has one set of files. These are the server port's. */
function encryption({ tls, autoEncrypt, connect, limits }: AgentConfig): JsonObject {
  return {
    AutoEncryptAllowTLS: autoEncrypt.allowTls,
    AutoEncryptDNSSAN: autoEncrypt.dnsSan,
    AutoEncryptIPSAN: autoEncrypt.ipSan,
    AutoEncryptTLS: autoEncrypt.tls,
    // Any key may be given here, so any value may be a secret.
    ConnectCAConfig: Object.fromEntries(Object.keys(connect.caConfig).map((key) => [key, "hidden"])),
    ConnectCAProvider: connect.caProvider,
    ConnectEnabled: connect.isEnabled,
    CAFile: tls.rpc.caFile,
    CAPath: tls.rpc.caPath,
    CertFile: tls.rpc.certFile,
    EnableAgentTLSForChecks: tls.isForChecks,
    HTTPSHandshakeTimeout: duration(limits.httpsHandshakeTimeout),
    ServerName: tls.serverName,
    TLSCipherSuites: tls.rpc.cipherSuites,
    TLSMinVersion: tls.rpc.versionMin === "TLSv1.3" ? "tls13" : "tls12",
    VerifyIncoming: tls.rpc.verifyIncoming && tls.https.verifyIncoming,
    VerifyIncomingHTTPS: tls.https.verifyIncoming,
    VerifyIncomingRPC: tls.rpc.verifyIncoming,
    VerifyOutgoing: tls.verifyOutgoing,
    VerifyServerHostname: tls.verifyServerHostname,
  };
}

const duration = (millis: Millis): string => formatDuration(millis);
const tcp = (host: string, port: number): string => `tcp://${formatAddress({ host, port })}`;
const listener = (at: ListenAddress, network: string): string =>
  "path" in at ? `unix://${at.path}` : `${network}://${formatAddress(at)}`;

function identity(agent: AgentApi): JsonObject {
  const { config } = agent;
  return {
    Bootstrap: config.bootstrap,
    BootstrapExpect: config.bootstrapExpect,
    NonVotingServer: config.readReplica,
    AutopilotCleanupDeadServers: config.autopilot.cleanupDeadServers,
    AutopilotLastContactThreshold: duration(config.autopilot.lastContactThreshold),
    AutopilotMaxTrailingLogs: config.autopilot.maxTrailingLogs,
    AutopilotMinQuorum: config.autopilot.minQuorum,
    AutopilotServerStabilizationTime: duration(config.autopilot.serverStabilizationTime),
    AutopilotDisableUpgradeMigration: config.autopilot.disableUpgradeMigration,
    AutopilotRedundancyZoneTag: config.autopilot.redundancyZoneTag,
    AutopilotUpgradeVersionTag: config.autopilot.upgradeVersionTag,
    ReconnectTimeoutLAN: duration(config.reconnectTimeoutLan),
    ReconnectTimeoutWAN: duration(config.reconnectTimeoutWan),
    RejoinAfterLeave: config.rejoinAfterLeave,
    RetryJoinIntervalLAN: duration(config.retryInterval),
    RetryJoinLAN: config.retryJoin.map(redactAutoJoinEntry),
    RetryJoinMaxAttemptsLAN: config.retryMax,
    StartJoinAddrsLAN: config.startJoin.map(redactAutoJoinEntry),
    RetryJoinIntervalWAN: duration(config.retryIntervalWan),
    RetryJoinWAN: config.retryJoinWan.map(redactAutoJoinEntry),
    RetryJoinMaxAttemptsWAN: config.retryMaxWan,
    StartJoinAddrsWAN: config.startJoinWan.map(redactAutoJoinEntry),
    DataDir: config.dataDir ?? "",
    Datacenter: config.datacenter,
    PrimaryDatacenter: config.acl.primaryDatacenter,
    ...accessControl(config),
    DevMode: config.devMode,
    NodeID: agent.nodeId,
    NodeMeta: config.nodeMeta,
    NodeName: config.nodeName,
    PidFile: config.pidFile,
    Revision: "",
    ServerMode: config.server,
    TaggedAddresses: config.taggedAddresses,
    Version: agent.version,
    VersionPrerelease: "",
  };
}

function accessControl({ acl }: AgentConfig): JsonObject {
  return {
    ACLDatacenter: acl.primaryDatacenter,
    ACLDefaultPolicy: acl.defaultPolicy,
    ACLDownPolicy: acl.downPolicy,
    ACLEnableKeyListPolicy: acl.demandsKeyList,
    ACLEnableTokenPersistence: acl.persistsTokens,
    ACLPolicyTTL: duration(acl.policyTtl),
    ACLRoleTTL: duration(acl.isEnabled ? acl.roleTtl : 0),
    ACLTokenReplication: acl.replicatesTokens,
    ACLTokenTTL: duration(acl.tokenTtl),
    ACLsEnabled: acl.isEnabled,
  };
}

function network(config: AgentConfig): JsonObject {
  const { ports } = config;
  const wan = ports.serfWan > 0;
  return {
    AdvertiseAddrLAN: config.advertiseAddr,
    AdvertiseAddrWAN: config.advertiseAddrWan,
    BindAddr: config.bindAddr,
    ClientAddrs: config.clientAddrs,
    RPCAdvertiseAddr: tcp(config.advertiseAddr, ports.server),
    RPCBindAddr: tcp(config.bindAddr, ports.server),
    RPCHandshakeTimeout: duration(config.limits.rpcHandshakeTimeout),
    RPCHoldTimeout: duration(config.rpcHoldTimeout),
    RPCProtocol: config.protocol,
    RPCMaxConnsPerClient: config.limits.rpcMaxConnsPerClient,
    SerfAdvertiseAddrLAN: tcp(config.advertiseAddr, ports.serfLan),
    SerfAdvertiseAddrWAN: wan ? tcp(config.advertiseAddrWan, ports.serfWan) : "",
    SerfBindAddrLAN: tcp(config.serfLanBind, ports.serfLan),
    SerfBindAddrWAN: wan ? tcp(config.serfWanBind, ports.serfWan) : "",
    SerfPortLAN: ports.serfLan,
    SerfPortWAN: ports.serfWan,
    ServerPort: ports.server,
    TranslateWANAddrs: config.translateWanAddrs,
  };
}

function interfaces(config: AgentConfig): JsonObject {
  const { dns, http, limits, ports } = config;
  return {
    AllowWriteHTTPFrom: http.allowWriteHttpFrom,
    DNSARecordLimit: dns.aRecordLimit,
    DNSAddrs: config.dnsAddrs.flatMap((at) => [listener(at, "tcp"), listener(at, "udp")]),
    DNSAllowStale: dns.allowStale,
    DNSAltDomain: config.altDomain,
    DNSDisableCompression: dns.disableCompression,
    DNSDomain: config.domain,
    DNSEnableTruncate: dns.enableTruncate,
    DNSCacheMaxAge: duration(dns.cacheMaxAge),
    DNSUseCache: dns.useCache,
    DNSMaxStale: duration(dns.maxStale),
    DNSNodeMetaTXT: dns.nodeMetaTxt,
    DNSNodeTTL: duration(dns.nodeTtl),
    DNSOnlyPassing: dns.onlyPassing,
    DNSPort: ports.dns,
    DNSRecursorTimeout: duration(dns.recursorTimeout),
    DNSRecursors: config.recursors,
    DNSSOA: { Expire: dns.soa.expire, Minttl: dns.soa.minTtl, Refresh: dns.soa.refresh, Retry: dns.soa.retry },
    DNSServiceTTL: Object.fromEntries(Object.entries(dns.serviceTtl).map(([name, ttl]) => [name, duration(ttl)])),
    DNSUDPAnswerLimit: dns.udpAnswerLimit,
    DisableHTTPUnprintableCharFilter: !http.unprintableCharFilter,
    EnableUI: config.ui,
    HTTPAddrs: config.httpAddrs.map((at) => listener(at, "tcp")),
    HTTPBlockEndpoints: http.blockEndpoints,
    HTTPMaxConnsPerClient: limits.httpMaxConnsPerClient,
    HTTPPort: ports.http,
    HTTPResponseHeaders: http.responseHeaders,
    HTTPSAddrs: config.httpsAddrs.map((at) => listener(at, "tcp")),
    HTTPSPort: ports.https,
    Cache: { EntryFetchMaxBurst: config.cache.fetchMaxBurst, EntryFetchRate: Math.min(config.cache.fetchRate, Number.MAX_VALUE) },
    RPCMaxBurst: config.limits.rpcMaxBurst,
    RPCRateLimit: Number.isFinite(limits.rpcRate) ? limits.rpcRate : -1,
    RequestLimitsMode: ["disabled", "permissive", "enforcing"].indexOf(limits.requestLimits.mode),
    RequestLimitsReadRate: Math.min(limits.requestLimits.readRate, Number.MAX_VALUE),
    RequestLimitsWriteRate: Math.min(limits.requestLimits.writeRate, Number.MAX_VALUE),
    UnixSocketGroup: config.unixSockets.group,
    UnixSocketMode: config.unixSockets.mode,
    UnixSocketUser: config.unixSockets.user,
    HTTPUseCache: http.useCache,
    KVMaxValueSize: limits.kvMaxValueSize,
    TxnMaxReqLen: limits.txnMaxReqLen,
    UIContentPath: config.uiContentPath,
    UIDir: config.uiDir,
  };
}

function behaviour(config: AgentConfig): JsonObject {
  const raftMultiplier = config.raftMultiplier ?? raftMultiplierDefault;
  return {
    CheckOutputMaxSize: config.checkOutputMaxSize,
    CheckUpdateInterval: duration(config.checkUpdateInterval),
    Checks: config.checks.map((check): Json => ({ ID: check.id, Name: check.name })),
    ConnectSidecarMaxPort: config.ports.sidecarMax,
    ConnectSidecarMinPort: config.ports.sidecarMin,
    DefaultQueryTime: duration(config.defaultQueryTime),
    DisableCoordinates: config.disableCoordinates,
    DisableHostNodeID: config.disableHostNodeId,
    DisableRemoteExec: config.disableRemoteExec,
    DisableUpdateCheck: config.disableUpdateCheck,
    DiscardCheckOutput: config.discardCheckOutput,
    DiscoveryMaxStale: duration(config.discoveryMaxStale),
    EnableCentralServiceConfig: config.enableCentralServiceConfig,
    ConfigEntryBootstrap: config.bootstrapEntries.map(({ Kind, Name }) => ({ Kind, Name })),
    EnableDebug: config.enableDebug,
    EnableLocalScriptChecks: config.enableLocalScriptChecks,
    EnableRemoteScriptChecks: config.enableScriptChecks,
    LeaveDrainTime: duration(config.leaveDrainTime),
    LeaveOnTerm: config.leaveOnTerminate,
    Logging: {
      EnableSyslog: false,
      LogFilePath: config.logFile,
      LogJSON: config.logJson,
      LogLevel: config.logLevel.toUpperCase(),
      LogRotateBytes: config.logRotateBytes,
      LogRotateDuration: duration(config.logRotateDuration),
      LogRotateMaxFiles: config.logRotateMaxFiles,
      Name: "",
      SyslogFacility: "LOCAL0",
    },
    MaxQueryTime: duration(config.maxQueryTime),
    RaftSnapshotInterval: duration(config.raftSnapshotInterval),
    RaftSnapshotThreshold: config.raftSnapshotThreshold,
    RaftTrailingLogs: config.raftTrailingLogs,
    ConsulRaftElectionTimeout: duration(1000 * raftMultiplier),
    ConsulRaftHeartbeatTimeout: duration(1000 * raftMultiplier),
    ConsulRaftLeaderLeaseTimeout: duration(500 * raftMultiplier),
    Services: config.services.map((service): Json => ({ ID: service.id, Name: service.name })),
    SessionTTLMin: duration(config.sessionTtlMin),
    Telemetry: telemetry(config.telemetry),
    SkipLeaveOnInt: config.skipLeaveOnInterrupt,
  };
}

function telemetry(settings: AgentConfig["telemetry"]): JsonObject {
  const rules = (sign: string): string[] =>
    settings.prefixFilter.filter((rule) => rule.startsWith(sign)).map((rule) => rule.slice(1));
  return {
    AllowedPrefixes: rules("+"),
    BlockedPrefixes: rules("-"),
    CirconusAPIApp: "",
    CirconusAPIToken: "hidden",
    CirconusAPIURL: "",
    CirconusBrokerID: "",
    CirconusBrokerSelectTag: "",
    CirconusCheckDisplayName: "",
    CirconusCheckForceMetricActivation: "",
    CirconusCheckID: "",
    CirconusCheckInstanceID: "",
    CirconusCheckSearchTag: "",
    CirconusCheckTags: "",
    CirconusSubmissionInterval: "",
    CirconusSubmissionURL: "",
    Disable: false,
    DisableHostname: settings.disableHostname,
    DogstatsdAddr: collector(settings.dogstatsdAddress),
    DogstatsdTags: settings.dogstatsdTags,
    FilterDefault: settings.filterDefault,
    MetricsPrefix: settings.metricsPrefix,
    PrometheusRetentionTime: duration(settings.prometheusRetentionTime),
    StatsdAddr: collector(settings.statsdAddress),
    StatsiteAddr: collector(settings.statsiteAddress),
  };
}

function collector(address: Address | undefined): string {
  return address === undefined ? "" : formatAddress(address);
}

function gossip(config: AgentConfig): JsonObject {
  return {
    ...pool("LAN", config.gossipLan),
    ...pool("WAN", config.gossipWan),
    SerfAllowedCIDRsLAN: config.serfLanAllowedCidrs,
    SerfAllowedCIDRsWAN: config.serfWanAllowedCidrs,
    DisableKeyringFile: config.disableKeyringFile,
    EncryptVerifyIncoming: config.encryptVerifyIncoming,
    EncryptVerifyOutgoing: config.encryptVerifyOutgoing,
  };
}

function pool(name: "LAN" | "WAN", settings: AgentConfig["gossipLan"]): JsonObject {
  return {
    [`Gossip${name}GossipInterval`]: duration(settings.gossipInterval),
    [`Gossip${name}GossipNodes`]: settings.gossipNodes,
    [`Gossip${name}ProbeInterval`]: duration(settings.probeInterval),
    [`Gossip${name}ProbeTimeout`]: duration(settings.probeTimeout),
    [`Gossip${name}RetransmitMult`]: settings.retransmitMult,
    [`Gossip${name}SuspicionMult`]: settings.suspicionMult,
  };
}

/** Features that are off, and limits that cannot be changed. */
const switchedOff: JsonObject = {
  ACLAgentMasterToken: "hidden",
  ACLAgentToken: "hidden",
  ACLDisabledTTL: "2m0s",
  ACLMasterToken: "hidden",
  ACLReplicationToken: "hidden",
  ACLToken: "hidden",
  AEInterval: "1m0s",
  AutoConfig: { DNSSANs: [], Enabled: false, IPSANs: [], IntroToken: "hidden", IntroTokenFile: "", ServerAddresses: [] },
  CheckDeregisterIntervalMin: "1m0s",
  CheckReapInterval: "30s",
  ConnectMeshGatewayWANFederationEnabled: false,
  ConnectTestCALeafRootChangeSpread: "0s",
  ConsulCoordinateUpdateBatchSize: 128,
  ConsulCoordinateUpdateMaxBatches: 5,
  ConsulCoordinateUpdatePeriod: "5s",
  ConsulServerHealthInterval: "2s",
  DisableAnonymousSignature: true,
  EncryptKey: "hidden",
  EnterpriseRuntimeConfig: {},
  ExposeMaxPort: 21755,
  ExposeMinPort: 21500,
  GRPCAddrs: [],
  GRPCPort: -1,
  // Nomad reads this one from an agent of 1.14 or later that it reaches by HTTPS.
  GRPCTLSPort: -1,
  KeyFile: "hidden",
  PrimaryGateways: [],
  PrimaryGatewaysInterval: "30s",
  RaftProtocol: 3,
  SegmentLimit: 64,
  SegmentName: "",
  SegmentNameLimit: 64,
  Segments: [],
  SyncCoordinateIntervalMin: "15s",
  SyncCoordinateRateTarget: 64,
  TLSPreferServerCipherSuites: false,
  // The handlers of watches may hold secrets in any argument or header.
  Watches: [],
};
