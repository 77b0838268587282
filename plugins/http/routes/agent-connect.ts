/** /v1/agent/connect/ca/: the roots and the certificates of services, from the agent's memory. */
import { jsonInOrder } from "../../../core/go/json-write.ts";
import { cacheHeaders } from "../cache.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readParameters, refuseNamespace } from "../query.ts";
import { jsonReply } from "../reply.ts";
import { metaHeaders } from "../shared.ts";
import { timeJson } from "../times.ts";
import { rootsJson } from "./connect-ca.ts";

export function agentConnectRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/agent/connect/ca/roots", methods: ["GET"], needs: "store", handle: (request) => roots(context, request) },
    { path: "/v1/agent/connect/ca/leaf/", methods: ["GET"], needs: "inside", handle: (request) => leaf(context, request) },
  ];
}

async function roots({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options, blocking } = readParameters(request, agent);
  const found = await agent.cache.read<"caRoots">({ kind: "caRoots" }, options, blocking);
  return jsonReply(rootsJson(found.answer), isPretty(request, agent), 200, [...metaHeaders(found.meta), ...cacheHeaders(found)]);
}

async function leaf({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  refuseNamespace(request);
  const { options, blocking } = readParameters(request, agent);
  const found = await agent.leaves.read(request.rest, options, blocking);
  const { serial, cert, key, uri, notBefore, notAfter, index } = found.leaf;
  const json = jsonInOrder({
    SerialNumber: serial,
    CertPEM: cert,
    PrivateKeyPEM: key,
    Service: request.rest,
    ServiceURI: uri,
    ValidAfter: timeJson(notBefore),
    ValidBefore: timeJson(notAfter),
    CreateIndex: index,
    ModifyIndex: index,
  });
  return jsonReply(json, isPretty(request, agent), 200, ["X-Consul-Index", String(index), ...cacheHeaders(found)]);
}
