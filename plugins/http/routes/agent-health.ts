/**
 * /v1/agent/health/service/: the health of a service on this agent, as a status code for load
 * balancers.
 */

import { utf8 } from "../../../core/base/bytes.ts";
import { sameName } from "../../../core/base/text/names.ts";
import { jsonArray, jsonInInsertionOrder, jsonObject, jsonString } from "../../../core/formats/go/json-write.ts";
import { withNullLists } from "../../../core/formats/schema/table.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import type { LocalCheck, LocalService } from "../../../core/interfaces/api/local.ts";
import { apiHealthCheckShape } from "../../../core/state/catalog/model/record-variants.ts";
import { callerOf } from "../access.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { permissionForLocalService } from "../local-access.ts";
import { isPretty, refuseNamespace } from "../query.ts";
import { HttpError, jsonReply } from "../reply.ts";
import { agentServiceJson } from "../shapes.ts";

export function agentHealthRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/agent/health/service/id/", methods: ["GET"], handle: (request) => byId(context, request) },
    { path: "/v1/agent/health/service/name/", methods: ["GET"], handle: (request) => byName(context, request) },
  ];
}

type Status = "passing" | "warning" | "critical" | "maintenance";
/** From best to worst. */
const order: readonly Status[] = ["passing", "warning", "critical", "maintenance"];
const codes: Readonly<Record<Status, number>> = { passing: 200, warning: 429, critical: 503, maintenance: 503 };

const unknownInstanceJson = jsonInInsertionOrder({ AggregatedStatus: "critical", Service: null, Checks: null });

async function byId(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const id = request.rest;
  if (id === "") throw new HttpError(500, "Bad request: Missing serviceID");
  refuseNamespace(request);
  const caller = await callerOf(context.agent, request);
  const entry = context.agent.local.services.get(id);
  if (entry === undefined) {
    const reason = `ServiceId ${id} not found`;
    const json = wantsText(request) ? jsonString(reason) : unknownInstanceJson;
    return jsonReply(json, isPretty(request, context.agent), 404, ["X-Consul-Reason", headerText(reason)]);
  }
  context.agent.acl.demand(caller, permissionForLocalService(context.agent, "read", id));
  const { status, json } = health(context, entry);
  return healthReply(context, request, codes[status], status, json);
}

async function byName(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const name = request.rest;
  if (name === "") throw new HttpError(500, "Bad request: Missing service Name");
  refuseNamespace(request);
  context.agent.acl.demand(await callerOf(context.agent, request), { resource: "service", action: "read", name });
  const instances = [...context.agent.local.services.values()]
    .filter(({ service }) => sameName(service.service, name))
    .map((entry) => health(context, entry));
  if (instances.length === 0) return healthReply(context, request, 404, `ServiceName ${name} Not Found`, "[]");
  // Selects the instance with the worst code. If several have it, selects the first of them.
  const worst = instances.reduce((found, next) => (codes[next.status] > codes[found.status] ? next : found));
  return healthReply(
    context,
    request,
    codes[worst.status],
    worst.status,
    jsonArray(instances, (instance) => instance.json),
  );
}

function healthReply(context: ApiContext, request: HttpRequest, code: number, reason: string, json: string): HttpReply {
  const headers = ["X-Consul-Reason", headerText(reason)];
  if (wantsText(request)) return { status: code, headers: ["Content-Type", "text/plain", ...headers], body: utf8(reason) };
  return jsonReply(json, isPretty(request, context.agent), code, headers);
}

/**
 * The text contains names from the path, but a header must not have line breaks. Some runtimes also
 * refuse characters beyond Latin-1.
 */
function headerText(reason: string): string {
  return reason.replace(/[^\u0020-\u007e]/g, "?");
}

function wantsText(request: HttpRequest): boolean {
  return request.query.get("format") === "text" || request.header("accept") === "text/plain";
}

function health(context: ApiContext, { service }: LocalService): { readonly status: Status; readonly json: string } {
  const checks = [...context.agent.local.checks.values()].filter(
    ({ check }) => check.serviceId === service.id || check.serviceId === "",
  );
  const status = checks.reduce<Status>((worst, check) => worse(worst, statusOf(check)), "passing");
  const node = context.agent.config.nodeName;
  const checksJson = jsonArray(checks, (check) => clientCheckJson(check, node));
  const shown = agentServiceJson(service, { datacenter: context.agent.config.datacenter });
  return { status, json: jsonObject({ AggregatedStatus: jsonString(status), Service: shown, Checks: checksJson }) };
}

function statusOf({ check }: LocalCheck): Status {
  if (check.checkId === "_node_maintenance" || check.checkId.startsWith("_service_maintenance:")) return "maintenance";
  return check.status === "passing" ? "passing" : check.status === "warning" ? "warning" : "critical";
}

const worse = (left: Status, right: Status): Status => (order.indexOf(right) > order.indexOf(left) ? right : left);

/**
 * Consul sends these checks through its client library, which leaves out the type and adds an empty
 * definition.
 */
function clientCheckJson({ check }: LocalCheck, node: string): string {
  return writeClientCheck({ node, createIndex: 0, modifyIndex: 0, ...check, type: "" });
}

const writeClientCheck = jsonWriter(withNullLists(apiHealthCheckShape));
