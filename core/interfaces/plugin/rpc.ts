/** A plugin's calls to other agents, and its view of the server or client in which it runs. */

import type { Bytes } from "../../base/bytes.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { LogIndex, Millis, NodeId } from "../../base/types/ids.ts";
import type { Address, ByteStream, FileStore } from "../../ports/mod.ts";
import type { CallOutcome } from "../../protocols/serf/calls.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import type { Evaluation, Query, QueryKind, QueryOf, QueryResults } from "../../state/catalog/model/queries.ts";
import type { AgentTls } from "../../tls/tls.ts";
import type { AclApi } from "../api/acl.ts";
import type { SnapshotApi } from "../api/archive.ts";
import type { Member } from "../api/cluster.ts";
import type { Consistency, ReadOptions, StoreApi } from "../api/store.ts";
import type { Call, ListCall } from "../endpoints/dispatch/method.ts";

/** Calls methods of servers. Calls are anonymous unless `options` has a token. */
interface RpcCaller {
  /** Rejects with the server's error, and with `unknown-method` if the server lacks the method. */
  call<Reply>(call: Call<Reply>, options?: Partial<ReadOptions>): Promise<Reply>;
  /** @unstable Like `call`, for a reply with a list that is decoded in turns. */
  callForList<Item, Reply>(call: ListCall<Item, Reply>, options: ReadOptions): Promise<Reply>;
}

/**
 * `InternalContext.rpc`, usable from `start` on. A client agent calls one of its servers. A server
 * answers calls for its own datacenter itself. A local token is never sent to another datacenter.
 */
export interface Rpc extends RpcCaller {
  /**
   * Like `agent.acl`, but a caller without a token is anonymous. Use it for callers on the network.
   */
  readonly acl: AclApi;
  /** Like `agent.store`, but without the agent's default token and rate limit. */
  readonly store: StoreApi;
  /** @unstable Asks one member of the LAN pool. Its `memberCallHandlers` answer. */
  callMember(member: string, request: Bytes): Promise<CallOutcome>;
}

/** Evaluates queries at once on one server's copy of the state, without ACLs. */
export interface CatalogReader {
  /** Throws `rejected` if the query is invalid. Do not change the records that it returns. */
  evaluate<Kind extends QueryKind>(query: QueryOf<Kind>): Evaluation<QueryResults[Kind]>;
  /**
   * Opens a long list for reading in turns, or returns undefined if `evaluate` should be used.
   * `items` yields undefined where the reader may pause. Call `release` at the end.
   */
  evaluateLong(query: Query): { items(): Iterable<unknown>; release(): void } | undefined;
}

/** `InternalContext.server`. Nothing here checks ACLs: the plugin must do that for its callers. */
export interface ServerContext {
  /** This server's copy of the state. It may be stale; see `store.fresh`. */
  readonly catalogReader: CatalogReader;
  /** @unstable The same copy, with all its methods. */
  readonly catalog: Catalog;
  /** Reads and writes the replicated state, with additions that only a server can offer. */
  readonly store: StoreApi & {
    /** Resolves when that copy is as fresh as the consistency mode demands. */
    fresh(consistency: Consistency, cancel?: Cancel): Promise<void>;
    hasLeader(): boolean;
    /** Like `raft.write`, but keeps to the server's memory budget. */
    writeAsLeader(command: Command): Promise<CommandResult>;
  };
  /** This server's own view of Raft. After a partition, it can briefly be out of date. */
  readonly raft: {
    isLeader(): boolean;
    /** Changes whenever this server begins a new log, which may be that of another cluster. */
    readonly logId: number | undefined;
    /** The servers of the current configuration, this one included. */
    servers(): readonly { readonly id: NodeId; readonly address: string }[];
    /** Appends to the log. Unlike `store.write`, it rejects unless this server is the leader. */
    write(command: Command): Promise<CommandResult>;
    /** Why this server cannot write to its disk. Undefined if it can. */
    readonly writeFailure: string | undefined;
    /** The last entry of this server's log, and the last one that it knows to be committed. */
    readonly lastIndex: LogIndex;
    readonly commitIndex: LogIndex;
    /** @unstable The latest data format that all servers know. */
    readonly commonFormat: number;
  };
  /** @unstable Whether that copy is behind the leader's. */
  readonly lag: {
    readonly isBehind: boolean;
    /** Calls `listener` when all who wait for a change must stop. Returns its remover. */
    watch(listener: () => void): () => void;
  };
  /** Like `agent.snapshots`, but without a token. Undefined in a runtime without compression. */
  readonly snapshots: SnapshotApi | undefined;
  /** The small files in this server's data directory. The agent keeps its own there, too. */
  readonly files: FileStore;
  /** @unstable The CAs whose certificates the server port accepts. */
  readonly tls: Pick<AgentTls, "authorities" | "trustAlso">;
  /** @unstable */
  readonly members: {
    /** All members of a pool, or those with this key of the pool's index. */
    members(pool: "lan" | "wan", key?: string): readonly Member[];
    /** The address at which other agents reach this server's RPC. */
    serverAddress(): Address;
    /** The keyring of the LAN pool in base64, the primary key first. Empty without encryption. */
    gossipKeys(): readonly string[];
  };
  /** @unstable */
  readonly datacenters: {
    /** Another datacenter. Throws `no-datacenter` if it is unknown. Tokens are sent as given. */
    store(datacenter: string): StoreApi & RpcCaller;
    /** The names of all datacenters, nearest first. */
    byDistance(): readonly string[];
  };
  /** @unstable `limits.request_limits`, for requests that pass neither `agent.store` nor RPC. */
  readonly requestLimiter: {
    readonly isEnabled: boolean;
    /** Counts a call of an RPC method from an address. Throws `rate-limited` if it is refused. */
    admitMethod(method: string, source?: string): void;
  };
  /** Calls a method at the leader. Rejects with `no-leader` if none is known. */
  callLeader<Reply>(call: Call<Reply>, token?: string): Promise<Reply>;
  /** Calls a method at one other server of this datacenter. */
  callServer<Reply>(id: NodeId, call: Call<Reply>, timeout: Millis, token?: string): Promise<Reply>;
}

/** `InternalContext.client`: for a plugin that gets a client's credentials from its servers. */
export interface ClientContext {
  readonly tls: Pick<AgentTls, "adopt" | "trustAlso">;
  /** The server ports of the servers that gossip considers alive. */
  servers(): readonly Address[];
  /** Opens a connection to a server, with TLS if that is configured. Write the first byte next. */
  connect(): Promise<ByteStream>;
  /**
   * Calls a method with `allowsUnverifiedCallers`, on a TLS connection of its own that verifies the
   * server. It needs `ca_file` but no certificate, and does not wait for `dialPrerequisites`.
   */
  callUnverified<Reply>(server: Address, call: Call<Reply>, timeout: Millis, token: string): Promise<Reply>;
  /** Starts a full anti-entropy sync. Earlier ones may have failed for lack of credentials. */
  syncFull(): void;
}
