/** /v1/agent/on/NODE/: some requests of /v1/agent/, carried out by the agent NODE. */
import { ownRequest, type Repair, repairKinds } from "../../../core/api/repair.ts";
import { isBlocked } from "../../../core/api/http-access.ts";
import { inNetworks, parseUnmappedIp } from "../../../core/go/ip.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, refuseNamespace, writeOptions } from "../query.ts";
import { blockedReply, jsonReply, Refusal } from "../reply.ts";
import { readEnable } from "./agent-register.ts";
import { runsJson } from "./since.ts";

const withId = repairKinds.filter((kind) => kind !== "maintenance");
/** Names and IDs may contain slashes, so the node name ends where the first repair is named. */
const pathPattern = new RegExp(`^(.+?)/(?:(${withId.join("|")})/(.+)|maintenance)$`, "s");
const loopback = ["127.0.0.0/8", "::1/128"];

export function repairRoutes(context: ApiContext): readonly Route[] {
  return [{ path: "/v1/agent/on/", methods: ["GET", "PUT"], handle: (request) => repair(context, request) }];
}

async function repair({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const wanted = readPath(request.rest);
  const { method, path } = ownRequest(wanted);
  if (isBlocked(agent.config, path)) return blockedReply;
  // A change that came as a GET would get past `allow_write_http_from`.
  if (request.method !== method) throw new Refusal(405, `method ${request.method} not allowed`, ["Allow", `OPTIONS,${method}`]);
  refuseNamespace(request);
  const { at, runs } = await agent.repair.carryOut(
    {
      ...wanted,
      ...(wanted.kind.endsWith("maintenance") && { enable: readEnable(request), reason: request.query.get("reason") }),
      via: isOnThisMachine(request.from.host) ? [] : [request.from.host],
      sparesCatalog: isBlocked(agent.config, "/v1/catalog/deregister"),
    },
    writeOptions(request, agent),
  );
  return jsonReply(runs === undefined ? `{"At":"${at}"}` : runsJson(runs), isPretty(request, agent));
}

function readPath(rest: string): Pick<Repair, "kind" | "node" | "id"> {
  const [, node, kind = "maintenance", id = ""] = pathPattern.exec(rest) ?? [];
  if (node === undefined) throw new Refusal(404, `After /v1/agent/on/NODE/ comes ${withId.join("/ID, ")}/ID or maintenance.`);
  return { kind: kind as Repair["kind"], node, id };
}

/** To other agents, such a client has the address of this agent. `host` is "" on a Unix socket. */
function isOnThisMachine(host: string): boolean {
  const ip = parseUnmappedIp(host);
  return ip === undefined ? host === "" : inNetworks(ip, loopback);
}
