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
