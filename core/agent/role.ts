/**
 * The two roles of an agent. A server holds the catalog (core/agent/server), and a client asks a
 * server (core/agent/client). All other parts of an agent are the same for both.
 */

import type { Bytes } from "../base/bytes.ts";
import type { StringMap } from "../base/types/json.ts";
import type { WarningSink } from "../base/warnings/warnings.ts";
import type { AgentConfig } from "../config/config.ts";
import type { AclApi, AgentTokensApi } from "../interfaces/api/acl.ts";
import type { SnapshotApi } from "../interfaces/api/archive.ts";
import type { AutopilotApi } from "../interfaces/api/autopilot.ts";
import type { InternalClusterApi, Member } from "../interfaces/api/cluster.ts";
import type { KeyringApi } from "../interfaces/api/keyring.ts";
import type { RequestsApi } from "../interfaces/api/requests.ts";
import type { StoreApi } from "../interfaces/api/store.ts";
import { type AuthorizationContext, authorizeRequest } from "../interfaces/operations/admit.ts";
import type { InternalContext } from "../interfaces/plugin/plugin.ts";
import type { ClientContext, Rpc, ServerContext } from "../interfaces/plugin/rpc.ts";
import type { RpcMethod } from "../interfaces/plugin/server.ts";
import type { Logger, Runtime, Storage } from "../ports/mod.ts";
import type { MemberEventKind } from "../protocols/serf/members.ts";
import type { CacheBudget } from "../scheduling/limits/cache-budget.ts";
import type { DenialLog } from "../state/acl/denials.ts";
import { permissionsTo } from "../state/acl/operations.ts";
import type { Command } from "../state/catalog/model/commands.ts";
import type { QueryKind } from "../state/catalog/model/queries.ts";
import type { AgentTls } from "../tls/tls.ts";
import type { MembersOptions } from "./members/members.ts";
import type { JoinProgress } from "./members/retry-join.ts";

export interface Role {
  /** Here and in `store`, a caller without a secret is anonymous. The agent adds its own tokens. */
  readonly acl: AclApi;
  readonly store: StoreApi;
  readonly cluster: InternalClusterApi;
  readonly rpc: Rpc;
  readonly server: ServerContext | undefined;
  readonly client: ClientContext | undefined;
  /** Only a server has one. */
  readonly requestLimiter?: RequestAdmission;
  /** Undefined if this role has no state of its own to save. */
  readonly snapshots: SnapshotApi | undefined;
  readonly autopilot: AutopilotApi;
  /** Undefined on a client, because only servers manage the keys of gossip. */
  readonly keyring: KeyringApi | undefined;
  /**
   * Asks a server to gossip an encoded user event in the LAN pool of a datacenter. `name` is
   * without prefix. Rejects with `no-datacenter`, or with `rejected` and Consul's text if the event
   * is too large.
   */
  fireEvent(name: string, payload: Bytes, where: { readonly datacenter?: string; readonly token?: string }): Promise<void>;
  /** Sends a direct message in the LAN pool (core/protocols/serf/pool.ts). */
  sendDirect(to: readonly Member[], payload: Bytes): void;
  /** Comes after the setup of the plugins, so their extensions are known. */
  start(): Promise<void>;
  /**
   * Resolves when the catalog accepts writes. If this server leads, it has also brought the catalog
   * in line with the members of the pool by then.
   */
  ready(): Promise<void>;
  /**
   * The reason why this agent cannot serve, or undefined (readiness.ts). Rejects if a request to
   * another agent fails.
   */
  notReadyReason(): Promise<string | undefined>;
  /** Throws `insufficient-memory` if that many more bytes of services and checks do not fit. */
  admitRegistration?(bytes: number): void;
  /** Called after a reload. Never rejects. */
  reconfigure?(): Promise<void>;
  /** The reason why this agent must not leave unless it is forced to. Undefined if it may leave. */
  leaveRejectReason(): string | undefined;
  /** Tells the other members that this agent leaves. Resolves when they know. */
  leave(): Promise<void>;
  /** Starts no more work, and ends all waiting requests. Called before the plugins stop. */
  quiesce(): void;
  /** Called after the plugins have stopped. */
  stop(): Promise<void>;
  /** Updates the gauges of the metrics. Called once a second. */
  emitMetrics(): void;
  /** Raises and clears the warnings about gossip and the servers. Called once a second. */
  updateWarnings(): void;
  /** The keyring of the LAN pool in base64, the primary key first. Empty without encryption. */
  gossipKeys(): readonly string[];
  /** The groups of `consul info` that only this role has. */
  stats(): Readonly<Record<string, StringMap>>;
}

/** Counts requests against `limits.request_limits`. The methods throw `rate-limited`. */
export interface RequestAdmission {
  readonly limitsReads: boolean;
  admitMethod(method: string, source?: string): void;
  admitQuery(kind: QueryKind, source?: string): void;
  admitCommand(kind: Command["kind"], source?: string): void;
}

export interface RoleOptions {
  readonly runtime: Runtime;
  readonly storage: Storage;
  readonly tls: AgentTls;
  /** The configuration with which the agent started. */
  readonly config: AgentConfig;
  /** The current configuration. A reload replaces the object. */
  readonly currentConfig: () => AgentConfig;
  readonly nodeId: string;
  readonly tokens: AgentTokensApi;
  readonly denials: DenialLog;
  readonly requests: RequestsApi;
  readonly cacheBudget: CacheBudget;
  readonly warnings: WarningSink;
  /** Undefined for an agent without a network. */
  readonly createPool: MembersOptions["createPool"];
  readonly logger: Logger;
  readonly extensions: InternalContext<unknown>["extensions"];
  /** Called when a member of the LAN pool joins, leaves, fails or changes. */
  readonly onMember: (member: Member, change: MemberEventKind) => void;
  /** Called for a user event from the LAN pool. `time` is its Lamport time. */
  readonly onUserEvent: (payload: Bytes, time: number) => void;
  readonly onCall: (request: Bytes, callerAddress: string) => Promise<Bytes>;
  readonly onDirectMessage: (from: string, payload: Bytes) => void;
  /** How far the agent has got with its join addresses in the LAN pool. */
  readonly joinProgress: () => JoinProgress;
  /** The methods that the agent adds to the server port. Called when a server starts. */
  readonly agentRpcMethods: () => readonly RpcMethod[];
  /** Called when the leader changes. The leader is "ip:port", or undefined if there is none. */
  readonly onLeaderChanged: (leader: string | undefined) => void;
  /**
   * Called when the catalog may lack something that was registered with this agent. The agent then
   * compares both.
   */
  readonly onFullSyncNeeded: () => void;
  /**
   * Called when the agent cannot go on. The agent must stop, and the process must exit with this
   * code. `failure` says why.
   */
  readonly onEnd: (code: number, failure?: string) => void;
}

type Operations = Pick<Role, "autopilot" | "snapshots" | "keyring">;

/** A role's operations for plugins and embedding programs. Each one checks its token. */
export function aclCheckedOperatorApis(agent: AuthorizationContext, { autopilot, snapshots, keyring }: Operations): Operations {
  const { inspect, operate, archive, useKeyring } = permissionsTo;
  return {
    autopilot: {
      configuration: async (where) => autopilot.configuration(await authorizeRequest(agent, where, inspect)),
      configure: async (settings, where) => autopilot.configure(settings, await authorizeRequest(agent, where, operate)),
      health: async (where = {}) => autopilot.health(await authorizeRequest(agent, where, inspect)),
    },
    snapshots: snapshots && {
      save: async (where) => snapshots.save(await authorizeRequest(agent, where, archive)),
      restore: async (file, where = {}) => snapshots.restore(file, await authorizeRequest(agent, where, archive)),
    },
    // These act in this datacenter, so only the token is passed on, whatever else the caller gave.
    keyring: keyring && {
      run: async ({ token = "", ...request }) =>
        keyring.run({ ...request, ...(await authorizeRequest(agent, { token }, useKeyring(request.operation))) }),
    },
  };
}
