/**
 * `proconsul/server`: for plugins that add RPC methods or leader routines (docs/plugins.md).
 *
 * This interface is unstable. It shows the server's own types, so any release may change it.
 */

export type * from "../plugin/rpc.ts";
export * from "../plugin/server.ts";

// RPC: calls, handlers, and the MessagePack values that they exchange.
export { Fields } from "../codec/fields.ts";
export { decode, encode, Float, Malformed, type Value } from "../codec/msgpack.ts";
export { type Call, readCall, writeCall } from "../endpoints/method.ts";
export type { RpcNeeds } from "../endpoints/needs.ts";
export type { Struct } from "../endpoints/wire-values.ts";
export type { RpcCall, RpcHandler } from "../rpc/server.ts";
export { type CallOutcome, callBytesMax } from "../serf/calls.ts";

// The rules of ACLs.
export { denial } from "../acl/denial.ts";
export { checkPermission, nodePermission, servicePermission } from "../api/local-access.ts";
export { tokenOf } from "../api/local.ts";

// The rules of the catalog and of checks.
export { foldedKey } from "../catalog/table.ts";
export { keepFront } from "./checks/output.ts";

// The token of a request that is no matter of the store.
export { admit } from "../api/admit.ts";
export { tokenForElsewhere } from "../api/elsewhere.ts";

// The structs that RPC methods share.
export { encodeList } from "../codec/msgpack.ts";
export type { ListCall } from "../endpoints/method.ts";
export { decodeQueryMeta, decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "../endpoints/query-options.ts";
export { decodeCheckedInstance, encodeCheckedInstance } from "../endpoints/wire-records.ts";

// The rules of prepared queries.
export * from "../api/prepared-queries.ts";
export { listedDatacenters, queryFields, queryFrom } from "../catalog/prepared-query-fields.ts";
export type { PreparedQuery, ServiceQuery } from "../catalog/routing-records.ts";
export { laterQueryTarget } from "../definitions/later-fields.ts";
export { decodeQuery, encodeQuery } from "../endpoints/prepared-query.ts";
export { queryExecutors } from "../plugin/plugin.ts";
