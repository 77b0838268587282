/**
 * Every query to the catalog, its answer, and the changes that affect the answer.
 *
 * A query is data. So a client agent can send it to a server, equal queries can share one
 * evaluation, and a simulation can record it. definitions.ts says how each one is evaluated.
 */

import type { Coordinate } from "../../../base/types/coordinate.ts";
import type { EpochMillis, LogIndex } from "../../../base/types/ids.ts";
import type { StringMap } from "../../../base/types/json.ts";
import type { ValueOf } from "../../../formats/schema/schema.ts";
import type { Steps } from "../../../scheduling/limits/steps.ts";
import type { AclQuery, AclQueryResults } from "./acl-records.ts";
import type { Change, ChangeSelection, Cursor, KvHistoryGap, KvHistoryRule, RetentionHorizon } from "./changes.ts";
import type { TxnOp, TxnResult } from "./commands.ts";
import type { ConnectQuery, ConnectQueryResults, GatewayLinkRecord, InstanceBehindGateway } from "./connect-records.ts";
import type { usageShape } from "./operator-shapes.ts";
import type {
  CheckRecord,
  CheckServiceNode,
  CheckStatusSince,
  KvRecord,
  NodeInfo,
  NodeRecord,
  ServiceInstance,
  ServiceRecord,
  SessionRecord,
} from "./records.ts";

/** Options of all reads of nodes, services and checks. */
export interface FilterAndSortOptions {
  /**
   * A filter expression in Consul's language (core/state/catalog/filter/filter.ts); "" for none.
   * The evaluation throws `rejected` for an invalid one.
   */
  readonly filter?: string;
  /**
   * Sorts by round-trip time from this node. If its coordinate is unknown, the answer is not
   * sorted.
   */
  readonly near?: string;
  /** All these pairs must be in the node's metadata. */
  readonly nodeMeta?: StringMap;
}

export interface MergeDefaultsOption {
  /** Proxies and gateways are shown with their central defaults. Filters do not see those. */
  readonly mergesDefaults?: true;
}

/**
 * A read of the replicated state, such as `{ kind: "kvGet", key: "a" }`. `kind` determines the type
 * of the result.
 */
export type Query =
  | AclQuery
  | ConnectQuery
  | { readonly kind: "kvGet"; readonly key: string }
  | { readonly kind: "kvList"; readonly prefix: string }
  /** With `separator` "", the answer lists whole keys. */
  | { readonly kind: "kvKeys"; readonly prefix: string; readonly separator: string }
  /** The versions of a key, or only the one whose ModifyIndex is `version`. */
  | { readonly kind: "kvHistory"; readonly key: string; readonly version?: LogIndex | undefined }
  /** The versions of all keys with a prefix, also of deleted ones. */
  | { readonly kind: "kvTreeHistory"; readonly prefix: string }
  /** The prefixes for which the history is switched on or off. */
  | { readonly kind: "kvHistoryRules" }
  /** The changes after a cursor, or all that are remembered. `resets` asks for the state. */
  | ({ readonly kind: "changes"; readonly after?: Cursor | undefined; readonly resets?: boolean | undefined } & ChangeSelection)
  /**
   * For DNS: `onePerDomain` leaves only the first of the nodes whose names are equal after their
   * first dot. Servers of Consul ignore it.
   */
  | ({ readonly kind: "nodes"; readonly onePerDomain?: true } & FilterAndSortOptions)
  | ({ readonly kind: "services" } & Pick<FilterAndSortOptions, "nodeMeta" | "filter">)
  | ({ readonly kind: "serviceInstances" } & ServiceSelection)
  /** `node` may also be the beginning of a node ID, of two or more characters. */
  | ({ readonly kind: "nodeServices"; readonly node: string } & Pick<FilterAndSortOptions, "filter"> & MergeDefaultsOption)
  | ({ readonly kind: "nodeChecks"; readonly node: string } & Pick<FilterAndSortOptions, "filter">)
  | ({ readonly kind: "serviceChecks"; readonly service: string } & FilterAndSortOptions)
  | ({ readonly kind: "checksInState"; readonly state: string } & FilterAndSortOptions)
  | ({ readonly kind: "checkedInstances"; readonly passingOnly: boolean; readonly withoutCritical?: boolean } & ServiceSelection)
  | { readonly kind: "gatewayServices"; readonly gateway: string }
  | { readonly kind: "gatewayDump"; readonly gateway: string }
  /** "" selects every node or service. The checks of a service include those of its nodes. */
  | { readonly kind: "checksSince"; readonly node: string; readonly service: string }
  /** One node with its services and checks, by its exact name. */
  | { readonly kind: "nodeInfo"; readonly node: string }
  /** Every node with its services and checks. */
  | ({ readonly kind: "nodeDump" } & Pick<FilterAndSortOptions, "filter">)
  /**
   * Every instance with its checks. `serviceKind` selects services of that kind; "" selects typical
   * ones.
   */
  | ({ readonly kind: "serviceDump"; readonly serviceKind?: string } & Pick<FilterAndSortOptions, "filter">)
  | { readonly kind: "session"; readonly id: string }
  | { readonly kind: "sessions" }
  | { readonly kind: "nodeSessions"; readonly node: string }
  | { readonly kind: "coordinates" }
  | { readonly kind: "coordinate"; readonly node: string }
  /** A transaction that only gets and checks. */
  | { readonly kind: "txnRead"; readonly ops: readonly TxnOp[] }
  /** How much there is in the catalog. */
  | { readonly kind: "usage" }
  /** The services that have had no healthy instance since a failed one was removed. */
  | { readonly kind: "outages" }
  /** For DNS PTR: the nodes and service instances at this IP address. */
  | { readonly kind: "byAddress"; readonly address: string };

export interface ServiceSelection extends FilterAndSortOptions, MergeDefaultsOption {
  readonly service: string;
  /** All these tags must be present. Case is ignored. */
  readonly tags?: readonly string[];
  /**
   * "connect": proxies for the service, its native instances and its terminating gateways.
   * "ingress": its ingress gateways.
   */
  readonly through?: "connect" | "ingress";
}

export interface CoordinateEntry {
  readonly node: string;
  readonly segment: string;
  readonly coordinate: Coordinate;
}

export interface QueryResults extends AclQueryResults, ConnectQueryResults {
  readonly kvGet: KvRecord | undefined;
  readonly kvList: readonly KvRecord[];
  readonly kvKeys: readonly string[];
  /** Newest first. A version with the CreateIndex 0 says that the key was deleted. */
  readonly kvHistory: readonly KvRecord[];
  /** The first item is the gap of the whole prefix. Each key's versions come oldest first. */
  readonly kvTreeHistory: readonly (KvRecord | KvHistoryGap)[];
  /** Sorted by prefix. */
  readonly kvHistoryRules: readonly KvHistoryRule[];
  readonly changes: readonly (RetentionHorizon | Change)[];
  readonly nodes: readonly NodeRecord[];
  /** Sorted by name. `tags` is the sorted union of all instances' tags. */
  readonly services: readonly { readonly service: string; readonly tags: readonly string[] }[];
  readonly serviceInstances: readonly ServiceInstance[];
  readonly nodeServices: { readonly node: NodeRecord; readonly services: readonly ServiceRecord[] } | undefined;
  readonly nodeChecks: readonly CheckRecord[];
  readonly serviceChecks: readonly CheckRecord[];
  readonly checksInState: readonly CheckRecord[];
  readonly checkedInstances: readonly CheckServiceNode[];
  readonly gatewayServices: readonly GatewayLinkRecord[];
  readonly gatewayDump: readonly InstanceBehindGateway[];
  readonly checksSince: readonly CheckStatusSince[];
  readonly outages: readonly OutageRecord[];
  readonly nodeInfo: NodeInfo | undefined;
  readonly nodeDump: readonly NodeInfo[];
  readonly serviceDump: readonly CheckServiceNode[];
  readonly session: SessionRecord | undefined;
  readonly sessions: readonly SessionRecord[];
  readonly nodeSessions: readonly SessionRecord[];
  readonly coordinates: readonly CoordinateEntry[];
  readonly coordinate: readonly CoordinateEntry[];
  readonly txnRead: {
    readonly results: readonly TxnResult[];
    readonly errors: readonly { readonly opIndex: number; readonly what: string }[];
  };
  readonly usage: ValueOf<typeof usageShape> & {
    /** "" without nodes. */
    readonly datacenter: string;
  };
  readonly byAddress: { readonly nodes: readonly NodeRecord[]; readonly services: readonly ServiceInstance[] };
}

export type QueryKind = Query["kind"];
/**
 * The type of the items, if the answer to this kind of query is a list or, for a transaction,
 * contains one. A node with all that is on it is an item, too, and the only one of its answer.
 */
export type ResultItemOf<Kind extends QueryKind> = QueryResults[Kind] extends readonly (infer Item)[]
  ? Item
  : QueryResults[Kind] extends { readonly results: readonly (infer Result)[] }
    ? Result
    : Kind extends "nodeInfo" | "nodeServices"
      ? NonNullable<QueryResults[Kind]>
      : never;

/** Makes an answer of its items. */
export function resultFromItems<Kind extends QueryKind>(kind: Kind, items: readonly ResultItemOf<Kind>[]): QueryResults[Kind] {
  const isNode = kind === "nodeInfo" || kind === "nodeServices";
  const result = kind === "txnRead" ? { results: items, errors: [] } : isNode ? items[0] : items;
  return result as unknown as QueryResults[Kind];
}

/** True if there is a result, and it is not an empty list. */
export function isFound(result: unknown): boolean {
  return Array.isArray(result) ? result.length > 0 : result !== undefined;
}

export type QueryOf<Kind extends QueryKind> = Extract<Query, { readonly kind: Kind }>;

/**
 * The name of something that can change, for example "kv:config/a", "kv", "service:web", "nodes",
 * "node:n1". See core/state/catalog/tables/watch.ts.
 */
export type Topic = string;

/** An evaluation whose answer is still to be made, in as many turns as that takes. */
export type DeferredEvaluation<Result> = Omit<Evaluation<Result>, "result"> & { readonly result: Steps<Result> };

export interface Evaluation<Result> {
  /**
   * The value of X-Consul-Index, never 0. A blocking query returns when this exceeds the client's
   * index.
   */
  readonly index: LogIndex;
  readonly result: Result;
  /** True if the reader is told that rows were hidden from it. */
  readonly isFiltered?: boolean;
  /** Topics whose change may raise `index`. It wakes waiting readers. */
  readonly watchTopics: readonly Topic[];
  /**
   * Further topics whose change makes `index` or `result` outdated for a new reader, but does not
   * wake waiting ones. For example, the answer for a missing key has the index of the whole table,
   * yet a write of another key does not wake the readers that wait for the missing one.
   */
  readonly invalidationTopics: readonly Topic[];
}

/** An answer that is made item by item, while commands are applied. */
export interface StreamedEvaluation {
  /** See {@link Evaluation}. */
  readonly watchTopics: readonly Topic[];
  readonly invalidationTopics: readonly Topic[];
  /**
   * Yields the items, and sometimes `undefined` when there is nothing to show yet. Returns the
   * index. Call this only once.
   */
  items(): Generator<unknown, LogIndex>;
  /** See {@link Evaluation}. Known after the last item. */
  isFiltered?(): boolean;
  release(): void;
}

/** The index as it is reported to clients. 0 would tell a client not to block. */
export function nonZeroIndex(index: LogIndex): LogIndex {
  return index === 0 ? 1 : index;
}

/** A service whose instances failed and were then removed. The last one had failed at `since`. */
export type OutageRecord = { readonly service: string; readonly since: EpochMillis; readonly modifyIndex: LogIndex };
