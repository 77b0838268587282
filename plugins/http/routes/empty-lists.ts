/**
 * Lists of things that cannot exist here, because they belong to cluster peering. Current clients
 * read them automatically. An empty list is accurate, and is also what Consul returns.
 *
 * Programs such as consul-template watch these lists with `index` and `wait`, so the reads block
 * like all others.
 */
import { type ApiContext, serveShared } from "../context.ts";
import { readParametersRefusingNs } from "../query.ts";
import { jsonBody } from "../reply.ts";
import type { HttpReply, HttpRequest, Route } from "../route.ts";
import { buildRenderedReply } from "../shared.ts";

const emptyLists = ["/v1/exported-services", "/v1/imported-services", "/v1/peerings"];

export function emptyListRoutes(context: ApiContext): readonly Route[] {
  return emptyLists.map((path) => ({
    path,
    needs: path === "/v1/peerings" ? { resource: "peering", action: "read" } : "store",
    methods: ["GET"],
    handle: (request) => serveEmptyList(context, request),
  }));
}

export function serveEmptyList(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const parameters = readParametersRefusingNs(request, context.agent);
  return serveShared<"nodeSessions">(context, request, {
    // Every version of Consul supports this query, and its result never changes. Later versions
    // reject an empty node name.
    query: { kind: "nodeSessions", node: "-" },
    parameters,
    showConsistency: false,
    errorsCarryIndex: true,
    render: (_none, meta, pretty) => buildRenderedReply(200, jsonBody("[]", pretty), meta, undefined),
  });
}
