/** /v1/operator/raft/: lists the Raft peers, removes one, and transfers leadership. */

import { AgentError } from "../../../core/base/errors/errors.ts";
import { jsonInInsertionOrder } from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { authorizeRequest, requirePermissions } from "../../../core/interfaces/operations/admit.ts";
import { permissionsTo } from "../../../core/state/acl/operations.ts";
import { raftConfigurationShape } from "../../../core/state/catalog/model/operator-shapes.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readParameters } from "../query.ts";
import { emptyReply, HttpError, jsonReply } from "../reply.ts";

export function operatorRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/operator/raft/configuration", methods: ["GET"], handle: (request) => raftConfiguration(context, request) },
    { path: "/v1/operator/raft/peer", methods: ["DELETE"], handle: (request) => removePeer(context, request) },
    { path: "/v1/operator/raft/transfer-leader", methods: ["POST"], handle: (request) => transferLeader(context, request) },
  ];
}

const configurationJson = jsonWriter(raftConfigurationShape);

/** Lists the servers. One that gossip does not know is called "(unknown)". */
async function raftConfiguration(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const options = await authorizeRequest(agent, readParameters(request, agent).options, permissionsTo.inspect);
  const versions = new Map(agent.cluster.members("lan").map(({ tags }) => [tags["id"], tags["raft_vsn"]]));
  const peers = await agent.cluster.raftServers(options);
  const servers = peers.map((peer) => ({ ...peer, protocol: versions.get(peer.id) }));
  return jsonReply(configurationJson({ servers }), isPretty(request, agent));
}

const passedOn = "rpc error making call: ";

async function removePeer({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { query } = request;
  const byId = query.has("id");
  const byAddress = query.has("address");
  if (!byId && !byAddress)
    throw new HttpError(
      400,
      "Bad request: Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
    );
  if (byId && byAddress) throw new HttpError(400, "Bad request: Must specify only one of ?id or ?address");
  request.audit?.targets.push({ kind: "server", name: query.get(byId ? "id" : "address"), action: "delete" });
  const where = await authorizeRequest(agent, readParameters(request, agent).options, permissionsTo.operate);
  const peer = (await agent.cluster.raftServers({ ...where, consistency: "default" })).find((server) =>
    byId ? server.id === query.get("id") : server.address === query.get("address"),
  );
  if (peer === undefined) {
    // This request never reaches a server, so the token must be checked here.
    await requirePermissions(agent.acl, where.token, permissionsTo.operate);
    const peerLabel = byId ? `id ${goQuote(query.get("id"))}` : `address ${goQuote(query.get("address"))}`;
    // Consul adds this prefix once for each server that forwards the error.
    const prefix = passedOn.repeat((agent.config.server ? 0 : 1) + (where.datacenter === undefined ? 0 : 1));
    throw new AgentError("rejected", { message: `${prefix}${peerLabel} was not found in the Raft configuration` });
  }
  await agent.cluster.removeRaftServer(peer.id, where);
  return emptyReply();
}

async function transferLeader({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const where = await authorizeRequest(agent, readParameters(request, agent).options, permissionsTo.operate);
  await agent.cluster.transferLeadership(request.query.get("id") || undefined, where);
  return jsonReply(jsonInInsertionOrder({ Success: true }), isPretty(request, agent));
}
