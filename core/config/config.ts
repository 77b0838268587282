/**
 * The agent's configuration after all sources are merged, defaults are filled in and every value is
 * checked. Each field is named after its key in the configuration file, in camelCase;
 * core/config/schema/keys.ts lists all keys. Durations are in milliseconds.
 */

import type { Retention } from "../catalog/model/changes.ts";
import type { Locality } from "../catalog/model/records.ts";
import type { ConfigEntry } from "../connect/config-entries.ts";
import type { UnixSocketPermissions } from "../ports/http.ts";
import type { GossipConfig } from "../swim/config.ts";
import type { Millis } from "../types/ids.ts";
import type { StringMap } from "../types/json.ts";
import type { AclConfig } from "./acl.ts";
import type { ListenAddress } from "./addresses/addresses.ts";
import type { AuditConfig } from "./audit.ts";
import type { ConnectConfig } from "./connect.ts";
import type { CheckDefinition, ServiceDefinition } from "./definitions/definitions.ts";
import type { PluginEntry } from "./plugins.ts";
import type { AutoEncryptConfig, TlsConfig } from "./tls.ts";

/** The agent's validated configuration, with all defaults. Durations are in milliseconds. */
export interface AgentConfig {
  readonly devMode: boolean;
  readonly server: boolean;
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number;
  /** A server that receives the log and answers reads, but does not vote. */
  readonly readReplica: boolean;
  readonly datacenter: string;
  readonly nodeName: string;
  /** Empty when the agent has to read its ID from the data directory, or make a new one. */
  readonly nodeId: string;
  readonly nodeMeta: StringMap;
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

  readonly bindAddr: string;
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
  readonly serfLanBind: string;
  readonly serfWanBind: string;
  readonly taggedAddresses: StringMap;
  /**
   * Where each interface listens. A Unix socket is given by its path. Empty when the interface's
   * port is -1.
   */
  readonly clientAddrs: readonly string[];
  readonly httpAddrs: readonly ListenAddress[];
  readonly httpsAddrs: readonly ListenAddress[];
  readonly dnsAddrs: readonly ListenAddress[];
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

  readonly unixSockets: UnixSocketPermissions;

  readonly domain: string;
  readonly altDomain: string;
  /** Each is an address or a name, with an optional port. */
  readonly recursors: readonly string[];
  readonly dns: DnsConfig;
  readonly translateWanAddrs: boolean;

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
  };
  /** How often one entry of the cache may ask the servers: per second, and at once. */
  readonly cache: { readonly fetchRate: number; readonly fetchMaxBurst: number };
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
  readonly ui: boolean;
  /** A directory that is served instead of the web UI, or "". */
  readonly uiDir: string;
  /** Templates of links to dashboards. The web UI shows the one named "service". */
  readonly uiDashboards: Readonly<Record<string, string>>;
  readonly uiContentPath: string;

  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
  readonly enableScriptChecks: boolean;
  readonly enableLocalScriptChecks: boolean;
  /** The check types of plugins that callers of the HTTP API may use. */
  readonly allowRemoteCheckTypes: readonly string[];
  readonly checkUpdateInterval: Millis;
  readonly checkOutputMaxSize: number;
  readonly discardCheckOutput: boolean;

  readonly useStreamingBackend: boolean;
  readonly defaultQueryTime: Millis;
  readonly maxQueryTime: Millis;
  readonly discoveryMaxStale: Millis;
  readonly sessionTtlMin: Millis;

  /** Undefined if the heartbeat timeout adapts. */
  readonly raftMultiplier: number | undefined;
  readonly raftSnapshotThreshold: number;
  readonly raftSnapshotInterval: Millis;
  readonly raftTrailingLogs: number;
  /** The IDs of committed log entries that this server does not apply, such as "412-9f3a61c0". */
  readonly raftSkipEntries: readonly string[];
  readonly rpcHoldTimeout: Millis;
  readonly leaveDrainTime: Millis;
  readonly leaveOnTerminate: boolean;
  readonly skipLeaveOnInterrupt: boolean;

  /**
   * Addresses of other agents' LAN gossip, as "host" or "host:port". The agent tries them once when
   * it starts, and fails to start when none can be joined.
   */
  readonly startJoin: readonly string[];
  /**
   * Like `startJoin`, but tried again every `retryInterval`, at most `retryMax` times. A `retryMax`
   * of 0 means no limit.
   */
  readonly retryJoin: readonly string[];
  /** For the banner. With `atlasJoin`, the last entry of `retryJoin` is the rendezvous server. */
  readonly atlasInfrastructure: string;
  readonly atlasJoin: boolean;
  readonly retryInterval: Millis;
  readonly retryMax: number;
  /** The same four settings for servers of other datacenters. */
  readonly startJoinWan: readonly string[];
  readonly retryJoinWan: readonly string[];
  readonly retryIntervalWan: Millis;
  readonly retryMaxWan: number;
  /**
   * A failed member of a pool is forgotten after this time. 0 means Consul's default of 72 hours.
   */
  readonly reconnectTimeoutLan: Millis;
  readonly reconnectTimeoutWan: Millis;
  /**
   * Networks ("10.0.0.0/8") that members' addresses must belong to. An empty list allows any
   * address.
   */
  readonly serfLanAllowedCidrs: readonly string[];
  readonly serfWanAllowedCidrs: readonly string[];
  /**
   * Whether the agent joins the members it knew before it stopped, even if it had left the cluster.
   */
  readonly rejoinAfterLeave: boolean;
  readonly autopilot: AutopilotConfig;
  /** All servers keep as much history as the configuration of their leader says. */
  readonly retention: Retention;
  readonly acl: AclConfig;
  readonly tls: TlsConfig;
  readonly autoEncrypt: AutoEncryptConfig;
  readonly connect: ConnectConfig;

  readonly gossipLan: GossipConfig;
  readonly gossipWan: GossipConfig;
  /**
   * The initial key that encrypts gossip, in base64. It is used only while there is no keyring
   * file. "" means no encryption. It is a secret: never show or log it.
   */
  readonly encrypt: string;
  /**
   * Whether gossip in plain text is refused, and whether none is sent. Both are false while an
   * operator enables encryption one member at a time.
   */
  readonly encryptVerifyIncoming: boolean;
  readonly encryptVerifyOutgoing: boolean;
  /**
   * Whether the gossip keyring stays in memory only, so that changed keys are lost when the agent
   * stops.
   */
  readonly disableKeyringFile: boolean;

  readonly telemetry: TelemetryConfig;

  readonly logLevel: "trace" | "debug" | "info" | "warn" | "error";
  readonly logJson: boolean;
  /** Whether the log also goes to the machine's log daemon, and under which number there. */
  readonly enableSyslog: boolean;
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
  readonly audit: AuditConfig;
  /** Whether the agent reads its configuration files again when one of them changes. */
  readonly autoReloadConfig: boolean;
  /** See snapshot-copy.ts. Implies `server` and `bootstrap`. */
  readonly snapshotCopy: boolean;
  /** The snapshot file with which a new cluster begins, or "". */
  readonly restore: string;
  readonly restorePartial: boolean;
  readonly pidFile: string;
  readonly enableDebug: boolean;
  readonly disableUpdateCheck: boolean;
  /** When false, this agent runs the commands that `consul exec` sends. */
  readonly disableRemoteExec: boolean;
  /** When true, this agent refuses the repairs that other agents pass on. */
  readonly disableRemoteRepair: boolean;
  readonly disableCoordinates: boolean;
  readonly disableHostNodeId: boolean;

  /** The leader of the primary datacenter writes those that are missing. */
  readonly bootstrapEntries: readonly ConfigEntry[];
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
  /** The same for a DogStatsD server, and the tags that it gets with each metric. */
  readonly dogstatsdAddress: { readonly host: string; readonly port: number } | undefined;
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
