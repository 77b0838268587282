/** Reports how long checks have had their status, their runs, and outages of removed services. */

import { rejected } from "../../../core/base/errors/errors.ts";
import type { EpochMillis, Millis } from "../../../core/base/types/ids.ts";
import { formatDuration } from "../../../core/formats/go/duration.ts";
import { jsonInInsertionOrder, jsonMap } from "../../../core/formats/go/json-write.ts";
import type { CheckRunReport } from "../../../core/interfaces/api/local.ts";
import type { Caller } from "../../../core/state/acl/acl.ts";
import type { CheckStatusSince } from "../../../core/state/catalog/model/records.ts";
import { callerOf, canReadCheck } from "../access.ts";
import { type ApiContext, serveShared } from "../context.ts";
import { permissionForLocalCheck } from "../local-access.ts";
import { isPretty, parseWriteOptions, readDatacenter, readParametersRefusingNs, refuseNamespace } from "../query.ts";
import { HttpError, jsonReply } from "../reply.ts";
import type { HttpReply, HttpRequest, Method, Route } from "../route.ts";
import { requirePathSuffix } from "./selection.ts";

export function checkHistoryRoutes(context: ApiContext): readonly Route[] {
  const { agent } = context;
  const own = (
    method: Method,
    path: string,
    json: (request: HttpRequest, caller: Caller) => string | Promise<string>,
  ): Route => ({
    path: `/v1/agent/check/${path}`,
    methods: [method],
    async handle(request) {
      refuseNamespace(request);
      if (readDatacenter(request, agent) !== undefined)
        throw new HttpError(400, "This endpoint serves only local checks. For another datacenter, use /v1/agent/on/NODE/check/.");
      return jsonReply(await json(request, await callerOf(agent, request)), isPretty(request, agent));
    },
  });
  const idIn = (request: HttpRequest, caller: Caller, action: "read" | "write"): string => {
    const id = requirePathSuffix(request, "Missing check ID");
    agent.acl.demand(caller, permissionForLocalCheck(agent, action, id));
    return id;
  };
  const allRuns = (caller: Caller): string => {
    const ids = [...agent.local.checks.keys()].filter((id) => canReadCheck(agent, caller, id));
    return jsonMap(Object.fromEntries(ids.map((id) => [id, agent.local.checkRuns(id)])), checkRunsJson);
  };
  return [
    { path: "/v1/health/since", methods: ["GET"], needs: "store", handle: (request) => since(context, request) },
    { path: "/v1/health/outages", methods: ["GET"], needs: "store", handle: (request) => outages(context, request) },
    { path: "/v1/health/outage/", methods: ["DELETE"], needs: "store", handle: (request) => dismissOutage(context, request) },
    own("GET", "runs", (_request, caller) => allRuns(caller)),
    own("GET", "runs/", (request, caller) => checkRunsJson(agent.local.checkRuns(idIn(request, caller, "read")))),
    own("PUT", "run/", async (request, caller) => checkRunsJson(await agent.local.runCheck(idIn(request, caller, "write")))),
  ];
}

function since(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const parameters = readParametersRefusingNs(request, context.agent, "discovery");
  return serveShared<"checksSince">(context, request, {
    query: { kind: "checksSince", node: request.query.get("node"), service: request.query.get("service") },
    parameters,
    showConsistency: true,
    errorsCarryIndex: true,
    list: { write: sinceJson },
  });
}

function outages(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  return serveShared<"outages">(context, request, {
    query: { kind: "outages" },
    parameters: readParametersRefusingNs(request, context.agent, "discovery"),
    showConsistency: true,
    errorsCarryIndex: true,
    list: { write: ({ service, since }) => jsonInInsertionOrder({ Service: service, Since: time(since) }) },
  });
}

async function dismissOutage({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  refuseNamespace(request);
  const outageOf = requirePathSuffix(request, "Missing service name");
  const removal = { kind: "deregister", node: "", serviceId: undefined, checkId: undefined, outageOf } as const;
  const result = await agent.store.write({ ...removal, now: agent.store.now() }, parseWriteOptions(request, agent));
  if (result.kind === "rejected") throw rejected(`Cannot dismiss the outage. The servers may need an upgrade: ${result.message}`);
  return jsonReply("true", isPretty(request, agent));
}

function sinceJson({ node, checkId, serviceId, serviceName, status, since }: CheckStatusSince): string {
  return jsonInInsertionOrder({
    Node: node,
    CheckID: checkId,
    ServiceID: serviceId,
    ServiceName: serviceName,
    Status: status,
    Since: time(since),
  });
}

export function checkRunsJson({ definition, ...runs }: CheckRunReport): string {
  return jsonInInsertionOrder({
    CheckID: runs.checkId,
    Status: runs.status,
    Since: time(runs.since),
    FailuresInARow: runs.failuresInARow,
    SuccessesMissing: runs.successesMissing,
    LastRun: time(runs.lastRun),
    NextRun: time(runs.nextRun),
    ...(runs.output !== undefined && { Output: runs.output }),
    Definition: {
      Type: definition.type,
      Target: definition.target,
      Method: definition.method,
      Interval: duration(definition.interval),
      Timeout: duration(definition.timeout),
      TTL: duration(definition.ttl),
      FailuresBeforeCritical: definition.failuresBeforeCritical,
      HiddenFields: definition.hiddenFields,
    },
  });
}

/** Returns null for a time that is unknown or is not a valid date. */
function time(at: EpochMillis | undefined): string | null {
  return at === undefined ? null : new Date(at).toJSON();
}

function duration(length: Millis): string {
  return length === 0 ? "" : formatDuration(length);
}
