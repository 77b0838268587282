/**
 * The configuration that /v1/agent/self shows under DebugConfig. It has the keys of Consul 1.21.
 * Keys of features that this agent does not have show what Consul shows if the feature is off.
 * Secrets are shown as "hidden".
 */

import type { Millis } from "../../../core/base/types/ids.ts";
import type { Json, JsonObject, StringMap } from "../../../core/base/types/json.ts";
import { type AgentConfig, type ListenAddress, syslogFacilities } from "../../../core/config/config.ts";
import { redactAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import type { ProtocolTls } from "../../../core/config/tls.ts";
import { formatDuration } from "../../../core/formats/go/duration.ts";
import type { AgentApi } from "../../../core/interfaces/api/agent.ts";
import { metricPrefixRules } from "../../../core/interfaces/operations/metric-filter.ts";
import { type Address, formatAddress } from "../../../core/ports/net.ts";
import { walSegmentBytes } from "../../../core/scheduling/limits/work-limits.ts";
import { raftMultiplierDefault } from "../../../core/scheduling/time/raft-multiplier.ts";

/** The keys can be in any order, because they are sorted when they are written. */
export function debugConfig(agent: AgentApi): JsonObject {
  const config = withPortsInUse(agent);
  const parts = [identity(agent), network(config), interfaces(config), behaviour(config), gossip(config), encryption(config)];
  // In an object literal, V8 would copy the object's whole shape for each of about 200 keys.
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

function encryption({ tls, autoEncrypt, connect, limits, domain, nodeName, server }: AgentConfig): JsonObject {
  return {
    AutoEncryptAllowTLS: autoEncrypt.allowTls,
    AutoEncryptDNSSAN: autoEncrypt.dnsSan,
    AutoEncryptIPSAN: autoEncrypt.ipSan,
    AutoEncryptTLS: autoEncrypt.tls,
    // Any key may be given here, so any value may be a secret.
    ConnectCAConfig: Object.fromEntries(Object.keys(connect.caConfig).map((key) => [key, "hidden"])),
    ConnectCAProvider: connect.caProvider,
    ConnectEnabled: connect.isEnabled,
    EnableAgentTLSForChecks: tls.isForChecks,
    HTTPSHandshakeTimeout: duration(limits.httpsHandshakeTimeout),
    ServerName: tls.serverName,
    TLS: {
      AutoTLS: autoEncrypt.tls,
      Domain: domain,
      EnableAgentTLSForChecks: tls.isForChecks,
      GRPC: protocolTls(withoutTls),
      HTTPS: protocolTls(tls.https),
      InternalRPC: {
        ...protocolTls(tls.rpc),
        VerifyOutgoing: tls.verifyOutgoing,
        VerifyServerHostname: tls.verifyServerHostname,
      },
      NodeName: nodeName,
      ServerMode: server,
      ServerName: tls.serverName,
    },
  };
}

const withoutTls: ProtocolTls = {
  caFile: "",
  caPath: "",
  certFile: "",
  keyFile: "",
  verifyIncoming: false,
  versionMin: "TLSv1.2",
  cipherSuites: [],
};

function protocolTls(tls: ProtocolTls): JsonObject {
  return {
    CAFile: tls.caFile,
    CAPath: tls.caPath,
    CertFile: tls.certFile,
    CipherSuites: tls.cipherSuites,
    KeyFile: "hidden",
    TLSMinVersion: tls.versionMin.replace(".", "_"),
    UseAutoCert: false,
    VerifyIncoming: tls.verifyIncoming,
    VerifyOutgoing: false,
    VerifyServerHostname: false,
  };
}

/** Hides the values whose names suggest a secret, by Consul's rule. */
function withoutSecrets(map: StringMap): StringMap {
  return Object.fromEntries(
    Object.entries(map).map(([name, value]) => [name, /key|token|secret/i.test(name) ? "hidden" : value]),
  );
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
    ReadReplica: config.readReplica,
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
    RetryJoinIntervalWAN: duration(config.retryIntervalWan),
    RetryJoinWAN: config.retryJoinWan.map(redactAutoJoinEntry),
    RetryJoinMaxAttemptsWAN: config.retryMaxWan,
    DataDir: config.dataDir ?? "",
    Datacenter: config.datacenter,
    PrimaryDatacenter: config.acl.primaryDatacenter,
    ...accessControl(config),
    DevMode: config.devMode,
    Locality: config.locality === undefined ? null : { Region: config.locality.region, Zone: config.locality.zone },
    NodeID: agent.nodeId,
    NodeMeta: withoutSecrets(config.nodeMeta),
    NodeName: config.nodeName,
    PidFile: config.pidFile,
    Revision: "",
    ServerMode: config.server,
    TaggedAddresses: withoutSecrets(config.taggedAddresses),
    Version: agent.version,
    VersionMetadata: "",
    VersionPrerelease: "",
  };
}

function accessControl({ acl, dataDir, datacenter, nodeName }: AgentConfig): JsonObject {
  return {
    ACLEnableKeyListPolicy: acl.demandsKeyList,
    ACLInitialManagementToken: "hidden",
    ACLResolverSettings: {
      ACLDefaultPolicy: acl.defaultPolicy,
      ACLDownPolicy: acl.downPolicy,
      ACLPolicyTTL: duration(acl.policyTtl),
      ACLRoleTTL: duration(acl.isEnabled ? acl.roleTtl : 0),
      ACLTokenTTL: duration(acl.tokenTtl),
      ACLsEnabled: acl.isEnabled,
      Datacenter: datacenter,
      EnterpriseMeta: {},
      NodeName: nodeName,
    },
    ACLTokenReplication: acl.replicatesTokens,
    ACLTokens: {
      ACLAgentRecoveryToken: "hidden",
      ACLAgentToken: "hidden",
      ACLConfigFileRegistrationToken: "hidden",
      ACLDNSToken: "hidden",
      ACLDefaultToken: "hidden",
      ACLReplicationToken: "hidden",
      DataDir: dataDir ?? "",
      EnablePersistence: acl.persistsTokens,
      EnterpriseConfig: {},
    },
    ACLsEnabled: acl.isEnabled,
    DefaultIntentionPolicy: acl.intentionPolicy,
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
    DNSRecursorStrategy: dns.recursorStrategy,
    DNSRecursorTimeout: duration(dns.recursorTimeout),
    DNSRecursors: config.recursors,
    DNSSOA: { Expire: dns.soa.expire, Minttl: dns.soa.minTtl, Refresh: dns.soa.refresh, Retry: dns.soa.retry },
    DNSServiceTTL: Object.fromEntries(Object.entries(dns.serviceTtl).map(([name, ttl]) => [name, duration(ttl)])),
    DNSUDPAnswerLimit: dns.udpAnswerLimit,
    DisableHTTPUnprintableCharFilter: !http.unprintableCharFilter,
    HTTPAddrs: config.httpAddrs.map((at) => listener(at, "tcp")),
    HTTPBlockEndpoints: http.blockEndpoints,
    HTTPMaxConnsPerClient: limits.httpMaxConnsPerClient,
    HTTPMaxHeaderBytes: http.maxHeaderBytes,
    HTTPPort: ports.http,
    HTTPResponseHeaders: withoutSecrets(http.responseHeaders),
    HTTPSAddrs: config.httpsAddrs.map((at) => listener(at, "tcp")),
    HTTPSPort: ports.https,
    Cache: {
      EntryFetchMaxBurst: config.cache.fetchMaxBurst,
      EntryFetchRate: Math.min(config.cache.fetchRate, Number.MAX_VALUE),
      Logger: null,
    },
    RPCMaxBurst: config.limits.rpcMaxBurst,
    RPCRateLimit: Math.min(limits.rpcRate, Number.MAX_VALUE),
    RequestLimitsMode: ["disabled", "permissive", "enforcing"].indexOf(limits.requestLimits.mode),
    RequestLimitsReadRate: Math.min(limits.requestLimits.readRate, Number.MAX_VALUE),
    RequestLimitsWriteRate: Math.min(limits.requestLimits.writeRate, Number.MAX_VALUE),
    UnixSocketGroup: config.unixSockets.group,
    UnixSocketMode: config.unixSockets.mode,
    UnixSocketUser: config.unixSockets.user,
    HTTPUseCache: http.useCache,
    KVMaxValueSize: limits.kvMaxValueSize,
    TxnMaxReqLen: limits.txnMaxReqLen,
    UIConfig: {
      ContentPath: config.uiContentPath,
      DashboardURLTemplates: withoutSecrets(config.uiDashboards),
      Dir: config.uiDir,
      Enabled: config.ui,
      HCPEnabled: false,
      MetricsProvider: "",
      MetricsProviderFiles: [],
      MetricsProviderOptionsJSON: "",
      MetricsProxy: { AddHeaders: [], BaseURL: "", PathAllowlist: [] },
    },
    UseStreamingBackend: config.useStreamingBackend,
  };
}

function behaviour(config: AgentConfig): JsonObject {
  const raftMultiplier = config.raftMultiplier ?? raftMultiplierDefault;
  return {
    AutoReloadConfig: config.autoReloadConfig,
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
      EnableSyslog: config.enableSyslog,
      LogFilePath: config.logFile,
      LogJSON: config.logJson,
      LogLevel: config.logLevel.toUpperCase(),
      LogRotateBytes: config.logRotateBytes,
      LogRotateDuration: duration(config.logRotateDuration),
      LogRotateMaxFiles: config.logRotateMaxFiles,
      Name: "",
      SyslogFacility: syslogFacilities[config.syslogFacility] ?? "",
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
    // The handlers of watches may hold secrets in any argument or header.
    Watches: config.watches.map((watch): Json => ({ type: String(watch["type"]) })),
  };
}

function telemetry(settings: AgentConfig["telemetry"]): JsonObject {
  const { allowed, blocked } = metricPrefixRules(settings);
  return {
    AllowedPrefixes: allowed,
    BlockedPrefixes: blocked,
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
    DisablePerTenancyUsageMetrics: true,
    DogstatsdAddr: collector(settings.dogstatsdAddress),
    DogstatsdTags: settings.dogstatsdTags,
    EnableHostMetrics: false,
    FilterDefault: settings.filterDefault,
    MetricsPrefix: settings.metricsPrefix,
    PrometheusOpts: {
      CounterDefinitions: [],
      // Netdata scrapes the agent unless this is "0s".
      Expiration: duration(settings.prometheusRetentionTime),
      GaugeDefinitions: [],
      Name: settings.metricsPrefix,
      Registerer: null,
      SummaryDefinitions: [],
    },
    RetryFailedConfiguration: true,
    StatsdAddr: collector(settings.statsdAddress),
    StatsiteAddr: collector(settings.statsiteAddress),
  };
}

function collector(address: Address | { readonly path: string } | undefined): string {
  if (address === undefined) return "";
  return "path" in address ? `unix://${address.path}` : formatAddress(address);
}

function gossip(config: AgentConfig): JsonObject {
  return {
    ...pool("LAN", config.gossipLan),
    ...pool("WAN", config.gossipWan),
    SerfAllowedCIDRsLAN: config.serfLanAllowedCidrs,
    SerfAllowedCIDRsWAN: config.serfWanAllowedCidrs,
    DisableKeyringFile: config.disableKeyringFile,
    StaticRuntimeConfig: {
      EncryptVerifyIncoming: config.encryptVerifyIncoming,
      EncryptVerifyOutgoing: config.encryptVerifyOutgoing,
    },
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
  AEInterval: "1m0s",
  AdvertiseReconnectTimeout: "0s",
  AutoConfig: {
    Authorizer: {
      AllowReuse: false,
      AuthMethod: {
        ACLAuthMethodEnterpriseFields: {},
        Config: {
          BoundAudiences: null,
          BoundIssuer: "",
          ClaimMappings: null,
          ClockSkewLeeway: 0,
          ExpirationLeeway: 0,
          JWKSCACert: "",
          JWKSURL: "",
          JWTSupportedAlgs: null,
          JWTValidationPubKeys: null,
          ListClaimMappings: null,
          NotBeforeLeeway: 0,
          OIDCDiscoveryCACert: "",
          OIDCDiscoveryURL: "",
        },
        Description: "",
        DisplayName: "",
        EnterpriseMeta: {},
        MaxTokenTTL: "0s",
        Name: "Auto Config Authorizer",
        RaftIndex: { CreateIndex: 0, ModifyIndex: 0 },
        TokenLocality: "",
        Type: "jwt",
      },
      ClaimAssertions: [],
      Enabled: false,
    },
    DNSSANs: [],
    Enabled: false,
    IPSANs: [],
    IntroToken: "hidden",
    IntroTokenFile: "",
    ServerAddresses: [],
  },
  AutoReloadConfigCoalesceInterval: "1s",
  BuildDate: "1970-01-01 00:00:01 +0000 UTC",
  Cloud: {
    AuthURL: "",
    ClientID: "",
    ClientSecret: "hidden",
    Hostname: "",
    ManagementToken: "hidden",
    NodeID: "",
    NodeName: "",
    ResourceID: "",
    ScadaAddress: "",
    TLSConfig: null,
  },
  CheckDeregisterIntervalMin: "1m0s",
  CheckReapInterval: "30s",
  ConnectMeshGatewayWANFederationEnabled: false,
  ConnectTestCALeafRootChangeSpread: "0s",
  ConsulCoordinateUpdateBatchSize: 128,
  ConsulCoordinateUpdateMaxBatches: 5,
  ConsulCoordinateUpdatePeriod: "5s",
  ConsulServerHealthInterval: "2s",
  DisableAnonymousSignature: true,
  EnableXDSLoadBalancing: false,
  EncryptKey: "hidden",
  EnterpriseRuntimeConfig: {},
  Experiments: [],
  ExposeMaxPort: 21755,
  ExposeMinPort: 21500,
  GRPCAddrs: [],
  GRPCKeepaliveInterval: "0s",
  GRPCKeepaliveTimeout: "0s",
  GRPCPort: -1,
  GRPCTLSAddrs: [],
  // Nomad reads this key from an agent of 1.14 or later that it reaches by HTTPS.
  GRPCTLSPort: -1,
  LocalProxyConfigResyncInterval: "0s",
  PeeringEnabled: false,
  PeeringTestAllowPeerRegistrations: false,
  PrimaryGateways: [],
  PrimaryGatewaysInterval: "30s",
  RPCClientTimeout: "0s",
  RPCConfig: { EnableStreaming: true },
  RaftLogStoreConfig: {
    Backend: "wal",
    BoltDB: { NoFreelistSync: false },
    DisableLogCache: false,
    Verification: { Enabled: false, Interval: "0s" },
    WAL: { SegmentSize: walSegmentBytes },
  },
  RaftPreVoteDisabled: false,
  RaftProtocol: 3,
  Reporting: { License: { Enabled: false } },
  SegmentLimit: 64,
  SegmentName: "",
  SegmentNameLimit: 64,
  Segments: [],
  ServerRejoinAgeMax: "0s",
  SyncCoordinateIntervalMin: "15s",
  SyncCoordinateRateTarget: 64,
  XDSUpdateRateLimit: 0,
};
