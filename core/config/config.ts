/**
 * The agent's configuration after all sources are merged, defaults are filled in and every value is
 * checked. Each field is named after its key in the configuration file, in camelCase;
 * core/config/schema/keys.ts lists all keys. Durations are in milliseconds.
 */

import type { Millis } from "../base/types/ids.ts";
import type { StringMap } from "../base/types/json.ts";
import type { UnixSocketPermissions } from "../ports/http.ts";
import type { GossipConfig } from "../protocols/swim/config.ts";
import type { Retention } from "../state/catalog/model/changes.ts";
import type { Locality } from "../state/catalog/model/records.ts";
import type { ConfigEntry } from "../state/connect/config-entries.ts";
import type { AclConfig } from "./acl.ts";
import type { ListenAddress } from "./addresses/addresses.ts";
import type { AuditConfig } from "./audit.ts";
import type { ConnectConfig } from "./connect.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";
import type { PluginEntry } from "./plugins.ts";
import type { AutoEncryptConfig, TlsConfig } from "./tls.ts";

/** The agent's validated configuration, with all defaults. Durations are in milliseconds. */
export interface AgentConfig {
  /** Set by `-dev`: a single server with short timers that keeps all state in memory. */
  readonly devMode: boolean;
  /** True for a server, which stores the replicated state. Default: false, a client agent. */
  readonly server: boolean;
  /** Whether this server may elect itself leader of a new cluster. Default: false. */
  readonly bootstrap: boolean;
  /** How many servers to wait for before the first election. The default, 0, disables this. */
  readonly bootstrapExpect: number;
  /** A server that receives the log and answers reads, but does not vote. */
  readonly readReplica: boolean;
  /** Always in lower case. Default: "dc1". */
  readonly datacenter: string;
  /** Must be unique in the datacenter. Default: the machine's host name. */
  readonly nodeName: string;
  /** Empty when the agent has to read its ID from the data directory, or make a new one. */
  readonly nodeId: string;
  /** The configured pairs only. {@link effectiveNodeMeta} adds those that the agent sets itself. */
  readonly nodeMeta: StringMap;
  /** The node's region and zone. Undefined if neither is configured. */
  readonly locality: Locality | undefined;
  /**
   * The release of Consul that this agent claims to be. Other agents, Nomad and Terraform read it
   * and expect the features of that release.
   */
  readonly reportedVersion: string;
  /** The version of Consul's protocol that this agent advertises: 2 or 3. */
  readonly protocol: number;
  /** Undefined if all state stays in memory: in dev mode, and in some embedded agents. */
  readonly dataDir: string | undefined;

  /** The IP address on which gossip and RPC listen. Default: "0.0.0.0". */
  readonly bindAddr: string;
  /**
   * The IP address at which other agents reach this one. Default: `bindAddr`, or a detected address
   * of the machine if that is "0.0.0.0" or "::".
   */
  readonly advertiseAddr: string;
  /** The IP address at which other datacenters reach this agent. Default: `advertiseAddr`. */
  readonly advertiseAddrWan: string;
  /** The IP address on which LAN gossip listens. Default: `bindAddr`. */
  readonly serfLanBind: string;
  /** The IP address on which a server's WAN gossip listens. Default: `bindAddr`. */
  readonly serfWanBind: string;
  /** The node's addresses by tag. "lan" and "wan" are always present. */
  readonly taggedAddresses: StringMap;
  /**
   * Where each interface listens. A Unix socket is given by its path. Empty when the interface's
   * port is -1.
   */
  readonly clientAddrs: readonly string[];
  /** Where the HTTP API listens. Default: 127.0.0.1:8500. Empty if it is disabled. */
  readonly httpAddrs: readonly ListenAddress[];
  /** Where the HTTP API listens with TLS. Empty by default. */
  readonly httpsAddrs: readonly ListenAddress[];
  /** Where DNS listens, on both UDP and TCP. Default: 127.0.0.1:8600. Empty if it is disabled. */
  readonly dnsAddrs: readonly ListenAddress[];
  /** Where DNS over TLS listens. Empty by default. */
  readonly dnsTlsAddrs: readonly ListenAddress[];
  /** -1 disables an interface. 0 picks any free port, which embedding and tests use. */
  readonly ports: {
    readonly http: number;
    readonly https: number;
    readonly dns: number;
    readonly dnsTls: number;
    readonly server: number;
    readonly serfLan: number;
    readonly serfWan: number;
    readonly grpc: number;
    readonly sidecarMin: number;
    readonly sidecarMax: number;
  };

  /** The owner, group and mode of the Unix sockets that the agent creates. "" means not set. */
  readonly unixSockets: UnixSocketPermissions;

  /** The DNS domain that the agent serves, as it was written. Default: "consul.". */
  readonly domain: string;
  /** A second DNS domain with the same records. The default, "", means none. */
  readonly altDomain: string;
  /** Each is an address or a name, with an optional port. */
  readonly recursors: readonly string[];
  /** The block `dns_config`: consistency, TTLs and size limits of DNS responses. */
  readonly dns: DnsConfig;
  /** Whether responses about other datacenters contain WAN addresses. Default: false. */
  readonly translateWanAddrs: boolean;

  /** The block `http_config`: access restrictions, headers and caching of the HTTP API. */
  readonly http: {
    readonly blockEndpoints: readonly string[];
    readonly allowWriteHttpFrom: readonly string[];
    /** Names that browsers may use, in lower case. "*" stands for any beginning. */
    readonly allowedHosts: readonly string[];
    /** Origins whose pages may change something, in lower case, or "*". */
    readonly allowedOrigins: readonly string[];
    /** 0 or less means the default. */
    readonly maxHeaderBytes: number;
    readonly responseHeaders: StringMap;
    readonly useCache: boolean;
    readonly unprintableCharFilter: boolean;
    readonly kvKeyValidation: boolean;
  };
  /** How often one entry of the cache may ask the servers: per second, and at once. */
  readonly cache: { readonly fetchRate: number; readonly fetchMaxBurst: number };
  /** Limits on connections, request sizes (in bytes) and request rates. */
  readonly limits: {
    readonly httpMaxConnsPerClient: number;
    readonly kvMaxValueSize: number;
    readonly txnMaxReqLen: number;
    readonly rpcMaxConnsPerClient: number;
    readonly rpcHandshakeTimeout: Millis;
    readonly httpsHandshakeTimeout: Millis;
    /**
     * How many requests per second this agent may send to the catalog, after a burst of
     * `rpcMaxBurst`. Infinity means no limit.
     */
    readonly rpcRate: number;
    readonly rpcMaxBurst: number;
    /** How many reads and writes per second a server accepts. Infinity means no limit. */
    readonly requestLimits: {
      readonly mode: "disabled" | "permissive" | "enforcing";
      readonly readRate: number;
      readonly writeRate: number;
    };
  };
  /** Whether the built-in web UI is served. Default: false, but true in dev mode. */
  readonly ui: boolean;
  /** A directory that is served instead of the web UI, or "". */
  readonly uiDir: string;
  /** Templates of links to dashboards. The web UI shows the one named "service". */
  readonly uiDashboards: Readonly<Record<string, string>>;
  /** The URL path of the web UI. It always begins and ends with a slash. Default: "/ui/". */
  readonly uiContentPath: string;

  /** The services of the configuration. Those registered through the API are not included. */
  readonly services: readonly ServiceDefinition[];
  /** The top-level checks of the configuration. A service's own checks are in `services`. */
  readonly checks: readonly CheckDefinition[];
  /** Allows checks that run a command, even if they are registered over HTTP. Default: false. */
  readonly enableScriptChecks: boolean;
  /** Allows checks that run a command in configuration files. Default: `enableScriptChecks`. */
  readonly enableLocalScriptChecks: boolean;
  /** The check types of plugins that callers of the HTTP API may use. */
  readonly allowRemoteCheckTypes: readonly string[];
  /**
   * Roughly how long the write to the catalog is delayed if only a check's output has changed. 0
   * writes at once. Default: 5 minutes.
   */
  readonly checkUpdateInterval: Millis;
  /** The number of bytes at which the output of a check is truncated. Default: 4096. */
  readonly checkOutputMaxSize: number;
  /** Whether the output of checks is replaced with "", which saves writes. Default: false. */
  readonly discardCheckOutput: boolean;

  /**
   * Whether a client agent subscribes to changes of services, and serves health and DNS queries
   * from materialized views. Default: true.
   */
  readonly useStreamingBackend: boolean;
  /** How long a blocking query waits if it has no `wait` parameter. Default: 5 minutes. */
  readonly defaultQueryTime: Millis;
  /** The upper limit for the `wait` of a blocking query. Default: 10 minutes. */
  readonly maxQueryTime: Millis;
  /**
   * If above 0, any server that is at most this stale may serve discovery reads that specify no
   * consistency mode. Default: 0.
   */
  readonly discoveryMaxStale: Millis;
  /** The shortest TTL that a session may have. Default: 10 s. */
  readonly sessionTtlMin: Millis;

  /** Undefined if the heartbeat timeout adapts. */
  readonly raftMultiplier: number | undefined;
  /** The number of new log entries after which a server takes a snapshot. Default: 16,384. */
  readonly raftSnapshotThreshold: number;
  /** The minimum time between two snapshots of a busy server. Default: 30 s. */
  readonly raftSnapshotInterval: Millis;
  /** How many log entries are kept after a snapshot, for slow followers. Default: 10,240. */
  readonly raftTrailingLogs: number;
  /** The IDs of committed log entries that this server does not apply, such as "412-9f3a61c0". */
  readonly raftSkipEntries: readonly string[];
  /** How long a request waits for a leader or a server before it fails. Default: 7 s. */
  readonly rpcHoldTimeout: Millis;
  /** How long a leaving server keeps serving, so that clients can move to others. Default: 5 s. */
  readonly leaveDrainTime: Millis;
  /** Whether SIGTERM makes the agent leave the cluster. Default: true only on a client agent. */
  readonly leaveOnTerminate: boolean;
  /** Whether SIGINT stops the agent without leaving the cluster. Default: true only on a server. */
  readonly skipLeaveOnInterrupt: boolean;

  /**
   * Addresses of other agents' LAN gossip, as "host" or "host:port", from `retry_join` and
   * `start_join`. The agent tries them every `retryInterval` until one answers.
   */
  readonly retryJoin: readonly string[];
  /** For the banner. With `atlasJoin`, the last entry of `retryJoin` is the rendezvous server. */
  readonly atlasInfrastructure: string;
  /** Whether the agent registers at a rendezvous server and joins its agents. Default: false. */
  readonly atlasJoin: boolean;
  /** The delay between attempts to join `retryJoin`. Default: 30 s. */
  readonly retryInterval: Millis;
  /** How often `retryJoin` is retried before the agent exits. The default, 0, means no limit. */
  readonly retryMax: number;
  /** Like `retryJoin`, for servers of other datacenters. */
  readonly retryJoinWan: readonly string[];
  /** The delay between attempts to join `retryJoinWan`. Default: 30 s. */
  readonly retryIntervalWan: Millis;
  /** How often `retryJoinWan` is retried. The default, 0, means no limit. */
  readonly retryMaxWan: number;
  /**
   * A failed member of a pool is forgotten after this time. 0 means Consul's default of 72 hours.
   */
  readonly reconnectTimeoutLan: Millis;
  /** Like `reconnectTimeoutLan`, for the WAN pool. */
  readonly reconnectTimeoutWan: Millis;
  /**
   * Networks ("10.0.0.0/8") that members' addresses must belong to. An empty list allows any
   * address.
   */
  readonly serfLanAllowedCidrs: readonly string[];
  /** Like `serfLanAllowedCidrs`, for the WAN pool. */
  readonly serfWanAllowedCidrs: readonly string[];
  /**
   * Whether the agent joins the members it knew before it stopped, even if it had left the cluster.
   */
  readonly rejoinAfterLeave: boolean;
  /** Only the initial settings: the cluster's first leader writes them into the Raft log. */
  readonly autopilot: AutopilotConfig;
  /** All servers keep as much history as the configuration of their leader says. */
  readonly retention: Retention;
  /** Whether ACLs are enforced, their policies for defaults and outages, and the agent's tokens. */
  readonly acl: AclConfig;
  /** The certificates, keys and verification rules for HTTPS and for RPC between agents. */
  readonly tls: TlsConfig;
  /** Whether client agents request their TLS certificates from servers, and servers issue them. */
  readonly autoEncrypt: AutoEncryptConfig;
  /** The settings of the service mesh and of its certificate authority. */
  readonly connect: ConnectConfig;

  /** The timing of gossip and failure detection within the datacenter. */
  readonly gossipLan: GossipConfig;
  /** The timing of gossip and failure detection among the servers of all datacenters. */
  readonly gossipWan: GossipConfig;
  /**
   * The initial key that encrypts gossip, in base64. It is used only while there is no keyring
   * file. "" means no encryption. It is a secret: never show or log it.
   */
  readonly encrypt: string;
  /** True if `join_code` is set. The code itself is a secret that the agent does not need. */
  readonly usesJoinCode: boolean;
  /**
   * Whether gossip in plain text is refused, and whether none is sent. Both are false while an
   * operator enables encryption one member at a time.
   */
  readonly encryptVerifyIncoming: boolean;
  /** If false, gossip is sent in plain text even though there is a key. Default: true. */
  readonly encryptVerifyOutgoing: boolean;
  /**
   * Whether the gossip keyring stays in memory only, so that changed keys are lost when the agent
   * stops.
   */
  readonly disableKeyringFile: boolean;

  /** How metrics are named and filtered, and where they are sent. */
  readonly telemetry: TelemetryConfig;

  /** Less severe messages are dropped. Default: "info", but "debug" in dev mode. */
  readonly logLevel: "trace" | "debug" | "info" | "warn" | "error";
  /** Whether each log line is a JSON object instead of text. Default: false. */
  readonly logJson: boolean;
  /** Whether the log also goes to the machine's log daemon, and under which number there. */
  readonly enableSyslog: boolean;
  /** An index into {@link syslogFacilities}. Default: 16, which is LOCAL0. */
  readonly syslogFacility: number;
  /**
   * The name of a log file, or a directory in which log files get generated names. "" writes no log
   * file.
   */
  readonly logFile: string;
  /** The size at which a new log file is started. 0 means no limit. */
  readonly logRotateBytes: number;
  /** The age at which a new log file is started. 0 means Consul's default of 24 hours. */
  readonly logRotateDuration: Millis;
  /** How many older log files are kept. 0 keeps all of them, a negative number keeps none. */
  readonly logRotateMaxFiles: number;
  /** Whether and where the agent writes an audit log (docs/guides/audit-log.md). */
  readonly audit: AuditConfig;
  /** Whether the agent reads its configuration files again when one of them changes. */
  readonly autoReloadConfig: boolean;
  /** See snapshot-copy.ts. Implies `server` and `bootstrap`. */
  readonly snapshotCopy: boolean;
  /** The snapshot file with which a new cluster begins, or "". */
  readonly restore: string;
  /**
   * Lets `restore` skip data that Proconsul does not support, instead of rejecting the snapshot.
   * Default: false.
   */
  readonly restorePartial: boolean;
  /** A file that holds the process ID while the agent runs. The default, "", writes none. */
  readonly pidFile: string;
  /** Serves /debug/pprof/ even if ACLs are disabled. Default: false, but true in dev mode. */
  readonly enableDebug: boolean;
  /** Accepted for compatibility. It has no effect, because the agent never checks for updates. */
  readonly disableUpdateCheck: boolean;
  /** When false, this agent runs the commands that `consul exec` sends. */
  readonly disableRemoteExec: boolean;
  /** When true, this agent refuses the repairs that other agents pass on. */
  readonly disableRemoteRepair: boolean;
  /** Turns off the network coordinates that `near` and `consul rtt` use. Default: false. */
  readonly disableCoordinates: boolean;
  /** Whether a new node ID is random instead of derived from the machine's ID. Default: true. */
  readonly disableHostNodeId: boolean;

  /** The leader of the primary datacenter writes those that are missing. */
  readonly bootstrapEntries: readonly ConfigEntry[];
  /**
   * Whether `proxy-defaults` and `service-defaults` are merged into the proxies that are registered
   * with this agent. Default: true.
   */
  readonly enableCentralServiceConfig: boolean;

  /** The configured watches, as they were written. plugins/watches interprets them. */
  readonly watches: readonly Readonly<Record<string, unknown>>[];

  /** Warnings that the agent logs once when it starts. */
  readonly warnings: readonly string[];
  /** The modules to load as plugins, in order. */
  readonly plugins: readonly PluginEntry[];
  /** Configuration sections that belong to plugins, by key. Core does not interpret them. */
  readonly sections: Readonly<Record<string, unknown>>;
}

export type { ListenAddress };

export interface DnsConfig {
  readonly allowStale: boolean;
  readonly maxStale: Millis;
  readonly useCache: boolean;
  /** How long the result of a prepared query is used if `useCache` is set. 0 means a second. */
  readonly cacheMaxAge: Millis;
  /** How long a client agent that reaches no server answers from its last state. 0 means never. */
  readonly serveStaleMaxAge: Millis;
  readonly aRecordLimit: number;
  readonly udpAnswerLimit: number;
  readonly disableCompression: boolean;
  readonly enableTruncate: boolean;
  readonly nodeTtl: Millis;
  /** The TTL of each service's records, by the service's name or by a prefix that ends in "*". */
  readonly serviceTtl: Readonly<Record<string, Millis>>;
  readonly onlyPassing: boolean;
  readonly recursorTimeout: Millis;
  /** Whether the recursors are asked in their order, or in another one for each question. */
  readonly recursorStrategy: "sequential" | "random";
  readonly nodeMetaTxt: boolean;
  readonly soa: { readonly refresh: number; readonly retry: number; readonly expire: number; readonly minTtl: number };
}

/** How metrics are named, and where they are sent or shown. */
export interface TelemetryConfig {
  readonly metricsPrefix: string;
  /**
   * Whether gauges leave out the machine's name. They carry it only when metrics of several
   * machines are collected in one place.
   */
  readonly disableHostname: boolean;
  /** Whether a metric is kept when no rule of `prefixFilter` matches it. */
  readonly filterDefault: boolean;
  /**
   * Rules for prefixes of metric names: "+consul.raft" keeps the metrics, "-consul.api" drops
   * them. The longest matching prefix decides.
   */
  readonly prefixFilter: readonly string[];
  /** A statsd server that receives every metric: its address or name, and its port. */
  readonly statsdAddress: { readonly host: string; readonly port: number } | undefined;
  /** The same for statsite, over TCP. */
  readonly statsiteAddress: { readonly host: string; readonly port: number } | undefined;
  /** The same for DogStatsD, or its Unix socket, and the tags that it gets with each metric. */
  readonly dogstatsdAddress: { readonly host: string; readonly port: number } | { readonly path: string } | undefined;
  readonly dogstatsdTags: readonly string[];
  /**
   * How long Prometheus may read a metric after its last change. 0 turns the Prometheus endpoint
   * off.
   */
  readonly prometheusRetentionTime: Millis;
}

/**
 * How the leader manages the servers of its cluster (autopilot). The first leader of a cluster
 * writes these settings into the Raft log.
 */
interface AutopilotConfig {
  readonly cleanupDeadServers: boolean;
  /**
   * A server is healthy if it was last heard from within this time, and is at most
   * `maxTrailingLogs` entries behind the leader.
   */
  readonly lastContactThreshold: Millis;
  readonly maxTrailingLogs: number;
  /** Dead servers are removed only while at least this many servers remain. */
  readonly minQuorum: number;
  /** A new server gets its vote after it has been healthy for this long. */
  readonly serverStabilizationTime: Millis;
  /** The next three belong to Consul Enterprise. They are stored and shown, but have no effect. */
  readonly redundancyZoneTag: string;
  readonly disableUpgradeMigration: boolean;
  readonly upgradeVersionTag: string;
}

/** In the order of their numbers in syslog. Those between are not for programs. */
export const syslogFacilities: readonly string[] = [
  ...["KERN", "USER", "MAIL", "DAEMON", "AUTH", "SYSLOG", "LPR", "NEWS", "UUCP", "CRON", "AUTHPRIV", "FTP"],
  ...["", "", "", "", "LOCAL0", "LOCAL1", "LOCAL2", "LOCAL3", "LOCAL4", "LOCAL5", "LOCAL6", "LOCAL7"],
];

/** The limit that a setting for the connections of one client stands for. 0 stands for none. */
export function clientConnectionLimit(setting: number): number {
  return setting > 0 ? setting : Number.POSITIVE_INFINITY;
}

/** `node_meta` with the pairs that an agent adds. Consul 1.8 has none for its version. */
export function effectiveNodeMeta({ nodeMeta, reportedVersion }: Pick<AgentConfig, "nodeMeta" | "reportedVersion">): StringMap {
  return {
    "consul-network-segment": "",
    ...(!/^1\.8\./.test(reportedVersion) && { "consul-version": reportedVersion }),
    ...nodeMeta,
  };
}
