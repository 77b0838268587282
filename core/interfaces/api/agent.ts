/**
 * The agent as plugins and embedding applications see it. Everything a client can do goes through
 * this interface. A server answers from its own catalog, and a client agent asks a server.
 *
 *   store.ts     queries and commands of the catalog, in any datacenter
 *   cache.ts     answers that this agent keeps in memory
 *   local.ts     this agent's own services and checks
 *   cluster.ts   members, joining, leaving, the leader
 *   acl.ts       the permissions of callers, and the agent's own tokens
 *   changes.ts   the stream of changes
 *
 * admit.ts, local-access.ts and remote-datacenter.ts check tokens outside the store. Each other
 * file has the types and rules of the feature that it is named after.
 */

import type { StringMap } from "../../base/types/json.ts";
import type { Warning, WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig, ListenAddress } from "../../config/config.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import type { Change } from "../../state/catalog/model/changes.ts";
import type { AgentTls } from "../../tls/tls.ts";
import type { AclApi, AgentTokensApi } from "./acl.ts";
import type { SnapshotApi } from "./archive.ts";
import type { AutopilotApi } from "./autopilot.ts";
import type { CacheApi } from "./cache.ts";
import type { ChangesOptions } from "./changes.ts";
import type { ClusterApi } from "./cluster.ts";
import type { ClusterWarningsApi } from "./cluster-warnings.ts";
import type { AutoJoinResult } from "./discovery.ts";
import type { EventsApi } from "./events.ts";
import type { KeyringApi } from "./keyring.ts";
import type { LocalApi } from "./local.ts";
import type { PluginStatus } from "./plugins.ts";
import type { RequestsApi } from "./requests.ts";
import type { StoreApi } from "./store.ts";

/**
 * The running agent. A server serves these calls from its own catalog, and a client agent sends
 * them to a server. Failures are {@link AgentError}s.
 */
export interface AgentApi {
  /** The current configuration. A reload replaces the object. */
  readonly config: AgentConfig;
  /** The UUID in use. Unlike `config.nodeId`, it is also set if the agent generated the ID. */
  readonly nodeId: string;
  /** The release of Consul that this agent reports, such as "2.1.1". It is not Proconsul's own. */
  readonly version: string;
  /**
   * Returns the addresses on which a listener is bound: "http", "https", "dns", "dns_tls",
   * "serf_lan", "serf_wan", "server". Empty if it does not listen.
   */
  addresses(listener: string): readonly ListenAddress[];
  /** Resolves the secret of a token to a caller, and checks the caller's permissions. */
  readonly acl: AclApi;
  /** The ACL tokens that the agent uses for its own requests. */
  readonly tokens: AgentTokensApi;
  /** @unstable */
  readonly tls: Pick<AgentTls, "serving">;
  /** Reads and writes the replicated state, in this datacenter or in another one. */
  readonly store: StoreApi & {
    /** @unstable Counts any other call to the servers against `limits.rpc_rate`. */
    counted<Result>(call: () => Promise<Result>): Promise<Result>;
  };
  /** @unstable */
  readonly cache: CacheApi;
  /** @unstable */
  readonly cacheBudget?: CacheBudget;
  /** @unstable */
  readonly requests: RequestsApi;
  /**
   * The services and checks that are registered with this agent, which syncs them to the catalog.
   */
  readonly local: LocalApi;
  /** The gossip members, Raft peers and datacenters, as this agent sees them. */
  readonly cluster: ClusterApi;
  /** Fires user events, as `consul event` does, and lists those that this agent has received. */
  readonly events: EventsApi;
  /** Absent if the runtime cannot compress. */
  readonly snapshots?: SnapshotApi | undefined;
  /** Absent on a client agent, because only servers manage the keys. */
  readonly keyring?: KeyringApi | undefined;
  /** Reads and changes the autopilot settings, and reports the health of the servers. */
  readonly autopilot: AutopilotApi;
  /** The current problems of this agent. Built-in features raise their own here. */
  readonly warnings: WarningSink & { list(): readonly Warning[] };
  /** The current problems of all agents of this datacenter. */
  readonly clusterWarnings: ClusterWarningsApi;
  /**
   * Yields the changes of the catalog, each once and in order, until the agent stops. A reader that
   * falls too far behind gets a `reset`, the state, and `ready` (docs/guides/changes.md). Throws
   * `bad-request` for a wrong option. The iterator waits through an election. It rejects as a
   * blocking query does if no current server can be reached; continue with `after` then.
   */
  changes(options?: ChangesOptions): AsyncIterableIterator<Change>;
  /**
   * Reads the configuration sources again, and applies the changes that are allowed at run time.
   * Resolves with the keys of the changed settings that need a restart. Rejects with
   * `config-invalid`.
   */
  reload(): Promise<readonly string[]>;
  /**
   * Leaves the cluster gracefully, then shuts the agent down. Resolves after the agent has left.
   * Rejects with `rejected` if the remaining servers could not go on without this one. The agent
   * then stays, unless `force` is set.
   */
  leave(options?: { readonly force?: boolean }): Promise<void>;
  /**
   * Resolves with the reason why this agent cannot serve now, or with undefined if it can. This is
   * the result of /v1/status/ready. Takes at most two seconds, and never rejects.
   */
  notReadyReason(): Promise<string | undefined>;
  /** The latest result of each auto-join provider in the configuration. */
  discovered(): readonly AutoJoinResult[];
  /** The state of each plugin, in the order in which they start. */
  plugins(): readonly PluginStatus[];
  /** The groups that `consul info` prints, which are also the Stats of /v1/agent/self. */
  stats(): Readonly<Record<string, StringMap>>;
}
