/** /v1/operator/usage: how many nodes, services and instances there are. */

import { map } from "../../../core/formats/schema/schema.ts";
import { defineRecord, embedded, field } from "../../../core/formats/schema/table.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { queryMetaJsonShape } from "../../../core/interfaces/endpoints/wire/query-options.ts";
import { readCacheKey } from "../../../core/interfaces/operations/read-key.ts";
import { collectUsage } from "../../../core/interfaces/operations/usage.ts";
import { usageShape } from "../../../core/state/catalog/model/operator-shapes.ts";
import type { QueryResults } from "../../../core/state/catalog/model/queries.ts";
import { type ApiContext, nonBlockingOptions } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readParameters } from "../query.ts";
import { jsonReply } from "../reply.ts";
import { effectiveConsistency, metaHeaders } from "../shared.ts";

export const usageReplyShape = defineRecord("structs.Usage", {
  byDatacenter: field("Usage", map(usageShape)),
  meta: embedded(queryMetaJsonShape),
});
const usageJson = jsonWriter(usageReplyShape);

export function usageRoutes(context: ApiContext): readonly Route[] {
  return [{ path: "/v1/operator/usage", methods: ["GET"], handle: (request) => usage(context, request) }];
}

/**
 * With `?global`, also counts in the other datacenters. Only a change in the requested datacenter
 * wakes a blocking query.
 */
async function usage({ agent, logger }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options, consistency, blocking } = readParameters(request, agent);
  const { cancel: _, ...where } = options;
  const query = { kind: "usage" } as const;
  const { meta, rendered } = await agent.store.readShared<"usage", QueryResults["usage"]>(
    { key: readCacheKey(query, where, ["http", request.path]), query, options: where, render: (result) => result },
    blocking ?? nonBlockingOptions(request),
  );
  const requestedDatacenter = options.datacenter ?? agent.config.datacenter;
  const all = request.query.flag("global") ? ((await agent.cluster.currentDatacenters?.()) ?? agent.cluster.datacenters()) : [];
  const others = all.filter((name) => name !== requestedDatacenter);
  const found = [
    [requestedDatacenter, rendered] as const,
    ...(await collectUsage(others, { store: agent.store, logger }, options)),
  ];
  const { index, knownLeader } = meta;
  const lastContact = Math.trunc(meta.lastContact);
  const json = usageJson({
    byDatacenter: Object.fromEntries(found),
    meta: { index, lastContact, knownLeader, consistency: effectiveConsistency(consistency) },
  });
  const headers = metaHeaders({ index, lastContact, knownLeader });
  return jsonReply(json, isPretty(request, agent), 200, [
    ...headers,
    "X-Consul-Effective-Consistency",
    effectiveConsistency(consistency),
  ]);
}
