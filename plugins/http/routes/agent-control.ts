/** /v1/agent/: the agent itself, its members, its metrics, joining, leaving and reloading. */

import { utf8 } from "../../../core/base/bytes.ts";
import { AgentError, rejected } from "../../../core/base/errors/errors.ts";
import { foldCase } from "../../../core/base/text/names.ts";
import type { AgentTokenKind } from "../../../core/config/acl.ts";
import { effectiveNodeMeta } from "../../../core/config/config.ts";
import { isAutoJoinEntry } from "../../../core/config/discovery-text.ts";
import { string, struct } from "../../../core/formats/go/json-decode.ts";
import {
  jsonArray,
  jsonInInsertionOrder,
  jsonMap,
  jsonObject,
  jsonStringMap,
  jsonWithSortedKeys,
} from "../../../core/formats/go/json-write.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import { inTurns } from "../../../core/scheduling/limits/turns.ts";
import { serfHealth } from "../../../core/state/catalog/model/check-ids.ts";
import { aclFilteredHeaders, agentRead, agentWrite, callerOf } from "../access.ts";
import { asString, readBody } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, parseWriteOptions, readPool } from "../query.ts";
import { emptyReply, HttpError, jsonReply } from "../reply.ts";
import { coordinateJson, memberJson } from "../shapes.ts";
import { agentCallersRoute } from "./agent-callers.ts";
import { debugConfig } from "./agent-config.ts";
import { memberFailureEvidenceRoutes } from "./agent-evidence.ts";
import { isMonitorStream, monitor } from "./agent-monitor.ts";
import { agentPluginsRoute } from "./agent-plugins.ts";
import { agentWarningsRoute, memberWarningsRoute } from "./agent-warnings.ts";
import { memberFilter } from "./filters.ts";
import { gaugeFilterOf, isReadableMetrics, metricsJson, streamMetrics } from "./metrics.ts";
import { processMetricsText, prometheusContentType, prometheusText } from "./prometheus.ts";
import { notSupported } from "./unsupported.ts";

export function agentControlRoutes(context: ApiContext): readonly Route[] {
  const { agent } = context;
  return [
    { path: "/v1/agent/self", methods: ["GET"], needs: agentRead, handle: (request) => self(context, request) },
    { path: "/v1/agent/members", methods: ["GET"], needs: "inside", handle: (request) => members(context, request) },
    ...memberFailureEvidenceRoutes(context),
    agentPluginsRoute(context),
    agentCallersRoute(context),
    agentWarningsRoute(context),
    memberWarningsRoute(context),
    agentTokenRoute(context),
    {
      path: "/v1/agent/host",
      methods: ["GET"],
      needs: { resource: "operator", action: "read" },
      handle: (request) => host(context, request),
    },
    { path: "/v1/agent/metrics", methods: ["GET"], needs: agentRead, handle: (request) => metrics(context, request) },
    {
      path: "/v1/agent/metrics/stream",
      methods: ["GET"],
      needs: agentRead,
      streams: (method) => method === "GET",
      handle: async (request) => streamMetrics(context, request, await gaugeFilterOf(context, request)),
    },
    { path: "/v1/agent/version", methods: ["GET"], needs: "open", handle: (request) => version(context, request) },
    {
      path: "/v1/agent/monitor",
      methods: ["GET"],
      needs: agentRead,
      streams: isMonitorStream,
      handle: (request) => monitor(context, request),
    },
    {
      path: "/v1/agent/reload",
      methods: ["PUT"],
      needs: agentWrite,
      async handle() {
        const restartKeys = await agent.reload();
        // The body stays empty, as Consul's clients expect.
        return emptyReply(200, restartKeys.length > 0 ? ["X-Consul-Restart-Required", restartKeys.join(", ")] : []);
      },
    },
    {
      path: "/v1/agent/leave",
      methods: ["PUT"],
      needs: agentWrite,
      async handle({ query }) {
        // Consul has no "force". core/agent/server/leave.ts explains it.
        await agent.leave({ force: query.flag("force") });
        return emptyReply();
      },
    },
    {
      path: "/v1/agent/join/",
      methods: ["PUT"],
      needs: agentWrite,
      async handle(request) {
        if (isAutoJoinEntry(request.rest))
          throw new HttpError(400, 'The API takes no providers, because they run programs and read files. Use "consul join".');
        await agent.cluster.join([request.rest], readPool(request));
        return emptyReply();
      },
    },
    {
      path: "/v1/agent/force-leave/",
      methods: ["PUT"],
      needs: { resource: "operator", action: "write" },
      async handle(request) {
        const onlyWan = request.query.flag("wan");
        await agent.cluster.forceLeave(request.rest, request.query.flag("prune"), onlyWan).catch(async (error: unknown) => {
          if (onlyWan || !(await removeNodeWithoutMember(context, request))) throw error;
        });
        return emptyReply();
      },
    },
  ];
}

/**
 * After a restore, the catalog has nodes of agents that gossip has never met. Returns false if the
 * request names no such node.
 */
async function removeNodeWithoutMember({ agent }: ApiContext, request: HttpRequest): Promise<boolean> {
  const node = request.rest;
  if (agent.cluster.members("lan").some(({ name }) => foldCase(name) === foldCase(node))) return false;

  // Gossip is local, so this must not reach another datacenter.
  const { datacenter: _ignored, ...options } = parseWriteOptions(request, agent);
  const checks = await agent.store.read<"nodeChecks">({ kind: "nodeChecks", node }, { ...options, consistency: "stale" });
  // An external node has no such check.
  if (!checks.result.some(({ checkId }) => checkId === serfHealth)) return false;

  const removal = { kind: "deregister", node, serviceId: undefined, checkId: undefined } as const;
  const result = await agent.store.write({ ...removal, recordsOutage: true, now: agent.store.now() }, options);
  if (result.kind === "rejected") throw rejected(result.message);
  return true;
}

/** The build has no date, so this is the date that Consul shows for such a build. */
const buildDate = "1970-01-01T00:00:01Z";

function self({ agent }: ApiContext, request: HttpRequest): HttpReply {
  const { config } = agent;
  const summary = {
    Datacenter: config.datacenter,
    PrimaryDatacenter: config.acl.primaryDatacenter || config.datacenter,
    NodeName: config.nodeName,
    NodeID: agent.nodeId,
    Revision: "",
    Server: config.server,
    Version: agent.version,
    BuildDate: buildDate,
    BindAddr: config.bindAddr,
  };
  const json = jsonObject({
    Config: jsonInInsertionOrder(summary),
    DebugConfig: jsonWithSortedKeys(debugConfig(agent)),
    Coord: config.disableCoordinates ? "null" : coordinateJson(agent.cluster.coordinate()),
    Member: memberJson(agent.cluster.self()),
    Stats: jsonMap(agent.stats(), jsonStringMap),
    Meta: jsonStringMap(effectiveNodeMeta(config)),
  });
  return jsonReply(json, isPretty(request, agent));
}

function version({ agent }: ApiContext, request: HttpRequest): HttpReply {
  const json = jsonInInsertionOrder({ SHA: "", BuildDate: buildDate, HumanVersion: agent.version, FIPS: "" });
  return jsonReply(json, isPretty(request, agent));
}

async function members(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const { query } = request;
  const wan = readPool(request) === "wan";
  const segment = query.get("segment");
  if (wan && segment !== "" && segment !== "_all") throw new HttpError(400, "Cannot provide a segment with wan=true");
  if (segment !== "" && segment !== "_all") {
    const message = agent.config.server
      ? "Network segments are not supported in this version of Consul"
      : `segment ${goQuote(segment)} not found`;
    throw new AgentError("rejected", { message: message });
  }
  const keep = memberFilter(query.get("filter"));
  const caller = await callerOf(agent, request);
  const all = agent.cluster.members(wan ? "wan" : "lan");
  const visible = all.filter(({ name }) => caller.authorizer.allows("node", "read", name));
  const found = visible.filter((member) => keep === undefined || keep(member));
  // Consul answers with null if the agent is not in the WAN pool.
  const json = wan && all.length === 0 && keep === undefined ? "null" : jsonArray(found, memberJson);
  return jsonReply(json, isPretty(request, agent), 200, aclFilteredHeaders(caller, visible.length < all.length));
}

async function host(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  if (context.host?.report === undefined) throw notSupported("/v1/agent/host on this runtime");
  const { memory, cpus, host, disk } = await context.host.report();
  const json = jsonObject({
    Memory: JSON.stringify(memory),
    CPU: JSON.stringify(cpus),
    Host: JSON.stringify(host),
    Disk: JSON.stringify(disk),
    CollectionTime: `${Math.trunc(context.clock.wall())}000000`,
    Errors: "null",
  });
  return jsonReply(json, isPretty(request, context.agent));
}

async function metrics(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const shows = await gaugeFilterOf(context, request);
  const accept = request.header("accept") ?? "";
  const { metrics: readable } = context;
  const prometheus = request.query.get("format") === "prometheus" || /openmetrics|version=0\.0\.4/.test(accept);
  const totals = prometheus && isReadableMetrics(readable) ? readable.totals() : undefined;
  if (totals !== undefined) {
    const usage = await context.host?.processUsage?.();
    const agentText = await inTurns(context.clock, prometheusText(totals, shows));
    const body = utf8(usage === undefined ? agentText : agentText + processMetricsText(usage));
    return { status: 200, headers: ["Content-Type", prometheusContentType], body };
  }
  if (prometheus) throw new HttpError(415, "Prometheus is not enabled since its retention time is not positive");
  if (!isReadableMetrics(readable)) throw notSupported("/v1/agent/metrics on this runtime");
  return jsonReply(await inTurns(context.clock, metricsJson(readable, shows)), isPretty(request, context.agent));
}

/** The names of the agent's tokens in all versions of Consul. */
const tokenKinds: ReadonlyMap<string, AgentTokenKind> = new Map([
  ["default", "default"],
  ["acl_token", "default"],
  ["agent", "agent"],
  ["acl_agent_token", "agent"],
  ["agent_recovery", "recovery"],
  ["agent_master", "recovery"],
  ["acl_agent_master_token", "recovery"],
  ["replication", "replication"],
  ["acl_replication_token", "replication"],
  ["config_file_service_registration", "registration"],
  ["dns", "dns"],
]);

const agentToken = struct("api.AgentToken", { Token: string });

/** Replaces one of the agent's own tokens. */
function agentTokenRoute({ agent, logger }: ApiContext): Route {
  return {
    path: "/v1/agent/token/",
    methods: ["PUT"],
    body: agentToken,
    needs: agentWrite,
    async handle(request) {
      if (!agent.config.acl.isEnabled) throw new HttpError(401, "ACL support disabled");
      const body = await readBody(request, agentToken, { unknownFields: "refuse" });
      const kind = tokenKinds.get(request.rest);
      if (kind === undefined) throw new HttpError(404, `Token ${goQuote(request.rest)} is unknown`);
      await agent.tokens.set(kind, asString(body["Token"]));
      logger.log("info", "Updated agent's ACL token", { token: request.rest });
      return emptyReply();
    },
  };
}
