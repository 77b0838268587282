/**
 * Methods of features that are not built. They answer like a Consul server on which the feature is
 * switched off, or refuse with the name of the method.
 */
import type { RpcHandler } from "../rpc/server.ts";
import { type NamedHandler, refusing, type Served } from "./method.ts";
import { decodeQueryOptions, encodeQueryMeta, requestDatacenter } from "./query-options.ts";
import type { Struct } from "./wire-values.ts";

/** There can be no prepared queries here. */
const queryNotFound = refusing("Query not found");

const unbuilt = [
  "FederationState.Apply",
  "FederationState.Get",
  "FederationState.List",
  "FederationState.ListMeshGateways",
  "Internal.EventFire",
  "Internal.KeyringOperation",
  "PreparedQuery.Apply",
  "Status.RaftStats",
];

/** Consul agents call these methods only if their configuration or a user asks for it. */
const refusals: readonly NamedHandler[] = [
  ...["Execute", "ExecuteRemote", "Explain", "Get"].map((name) => [`PreparedQuery.${name}`, queryNotFound] as const),
  ...unbuilt.map((name) => [name, refusing(`${name} is not supported by this server`)] as const),
];

export function unbuiltHandlers(served: Served): readonly NamedHandler[] {
  return [
    ...refusals,
    ["PreparedQuery.List", emptyList(served, { Queries: null })],
  ];
}

/** Answers with an empty list, because there can be no items here. */
function emptyList({ store }: Served, fields: Struct): RpcHandler {
  return async (args) => {
    const { consistency, token } = decodeQueryOptions(args);
    const where = { consistency, token, datacenter: requestDatacenter(args) };
    // The read fills in the meta, and fails if this server cannot answer reads.
    const { meta } = await store.read<"nodeSessions">({ kind: "nodeSessions", node: "" }, where);
    return { ...encodeQueryMeta({ index: 1, knownLeader: meta.knownLeader, lastContact: meta.lastContact }), ...fields };
  };
}
