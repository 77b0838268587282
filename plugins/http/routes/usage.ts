/** /v1/operator/usage: how many nodes, services and instances there are. */
import type { Answers } from "../../../core/catalog/model/queries.ts";
import { jsonMap, jsonString } from "../../../core/go/json-write.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readParameters } from "../query.ts";
import { jsonReply } from "../reply.ts";
import { effectiveConsistency, metaHeaders } from "../shared.ts";

export function usageRoutes(context: ApiContext): readonly Route[] {
  return [{ path: "/v1/operator/usage", methods: ["GET"], handle: (request) => usage(context, request) }];
}

/** With `?global`, counts in all known datacenters. */
async function usage({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options, consistency } = readParameters(request, agent);
  const { datacenter: asked = agent.config.datacenter, ...others } = options;
  const wanted = request.query.has("global")
    ? ((await agent.cluster.currentDatacenters?.()) ?? agent.cluster.datacenters())
    : [asked];
  const found = await Promise.all(
    wanted.map(async (datacenter) => {
      const where = datacenter === agent.config.datacenter ? others : { ...others, datacenter };
      return { datacenter, ...(await agent.store.read<"usage">({ kind: "usage" }, where)) };
    }),
  );
  const counts = found.map(({ datacenter, answer }) => `${jsonString(datacenter)}:${usageJson(answer)}`).sort();
  const index = Math.max(...found.map(({ meta }) => meta.index));
  const lastContact = Math.trunc(Math.max(...found.map(({ meta }) => meta.lastContact)));
  const knownLeader = found.every(({ meta }) => meta.knownLeader);
  const json =
    `{"Usage":{${counts.join(",")}},"Index":${index},"LastContact":${lastContact},` +
    `"KnownLeader":${knownLeader},"ConsistencyLevel":"${effectiveConsistency(consistency)}",` +
    '"NotModified":false,"Backend":0,"ResultsFilteredByACLs":false}';
  const headers = metaHeaders({ index, lastContact, knownLeader });
  return jsonReply(json, isPretty(request, agent), 200, [
    ...headers,
    "X-Consul-Effective-Consistency",
    effectiveConsistency(consistency),
  ]);
}

function usageJson({ nodes, services, instances, billable, mesh }: Answers["usage"]): string {
  return (
    `{"Nodes":${nodes},"Services":${services},"ServiceInstances":${instances},` +
    `"ConnectServiceInstances":${jsonMap(mesh, String)},"BillableServiceInstances":${billable}}`
  );
}
