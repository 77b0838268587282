/** /v1/agent/on/NODE/: some requests of /v1/agent/, carried out by the agent NODE. */

import { parseUnmappedIp } from "../../core/formats/go/ip.ts";
import { jsonInInsertionOrder } from "../../core/formats/go/json-write.ts";
import { httpRequestOf, type Repair, repairKinds } from "../../core/interfaces/api/repair.ts";
import { type InternalPlugin, inNetworks } from "../../core/interfaces/plugin/mod.ts";
import { repairApi } from "../../core/interfaces/plugin/plugin.ts";
import { memberCallHandlers, rpcMethods } from "../../core/interfaces/plugin/server.ts";
import { isEndpointBlocked } from "../http/access.ts";
import { isPretty, parseEnableParameter, parseWriteOptions, refuseNamespace } from "../http/query.ts";
import { endpointBlockedReply, HttpError, jsonReply } from "../http/reply.ts";
import { type HttpReply, type HttpRequest, httpRoutes } from "../http/route.ts";
import { checkRunsJson } from "../http/routes/since.ts";
import { type RepairAuditContext, repairTargets } from "./audit.ts";
import { RepairDispatcher } from "./repair.ts";
import { redeemProofMethod, repairMethod } from "./wire.ts";

/** "service" has no route, because only agents ask for it. */
const withId = repairKinds.filter((kind) => kind !== "maintenance" && kind !== "service");
/** Names and IDs may contain slashes, so the node name ends where the first repair is named. */
const pathPattern = new RegExp(`^(.+?)/(?:(${withId.join("|")})/(.+)|maintenance)$`, "s");
const loopback = ["127.0.0.0/8", "::1/128"];

/** Lets one agent run checks, set maintenance mode and deregister services on another. */
export const repairPlugin: InternalPlugin = {
  kind: "internal",
  name: "repair",
  setup({ agent, rpc, server, runtime, logger, extend }) {
    const repairs = new RepairDispatcher({ agent, rpc, server, logger, crypto: runtime.crypto });
    extend(repairApi, repairs);
    extend(memberCallHandlers, (request, callerAddress) => repairs.onCall(request, callerAddress));
    for (const method of [
      repairMethod({ agent, server }, (repair, token) => repairs.onForwarded(repair, token)),
      redeemProofMethod((redemption) => repairs.redeem(redemption)),
    ])
      extend(rpcMethods, method);
    const handle = (request: HttpRequest) => serve({ agent, server }, repairs, request);
    extend(httpRoutes, { path: "/v1/agent/on/", methods: ["GET", "PUT"], needs: "inside", handle });
  },
};

async function serve(context: RepairAuditContext, repairs: RepairDispatcher, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const wanted = readPath(request.rest);
  const { method, path } = httpRequestOf(wanted);
  if (isEndpointBlocked(agent.config, path)) return endpointBlockedReply;
  // A write that is sent as a GET would bypass `allow_write_http_from`.
  if (request.method !== method) throw new HttpError(405, `method ${request.method} not allowed`, ["Allow", `OPTIONS,${method}`]);
  refuseNamespace(request);
  const repair = {
    ...wanted,
    ...(wanted.kind.endsWith("maintenance") && { enable: parseEnableParameter(request), reason: request.query.get("reason") }),
    via: isOnThisMachine(request.from.host) ? [] : [request.from.host],
    sparesCatalog: isEndpointBlocked(agent.config, "/v1/catalog/deregister"),
  };
  request.audit?.targets.push(...repairTargets(context, repair));
  const { at, runs } = await repairs.carryOut(repair, parseWriteOptions(request, agent));
  return jsonReply(runs === undefined ? jsonInInsertionOrder({ At: at }) : checkRunsJson(runs), isPretty(request, agent));
}

function readPath(rest: string): Pick<Repair, "kind" | "node" | "id"> {
  const [, node, kind = "maintenance", id = ""] = pathPattern.exec(rest) ?? [];
  if (node === undefined)
    throw new HttpError(404, `/v1/agent/on/NODE/ must be followed by ${withId.join("/ID, ")}/ID or maintenance.`);
  return { kind: kind as Repair["kind"], node, id };
}

/**
 * To other agents, a local HTTP client has the address of this agent. `host` is "" on a Unix
 * socket.
 */
function isOnThisMachine(host: string): boolean {
  const ip = parseUnmappedIp(host);
  return ip === undefined ? host === "" : inNetworks(ip, loopback);
}
