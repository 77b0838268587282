/** /v1/operator/autopilot/: the settings of autopilot, and the health of the servers. */

import { compareAsUtf8 } from "../../../core/base/bytes.ts";
import { millisOfNanoseconds, parseDuration } from "../../../core/formats/go/duration.ts";
import { JsonError, parseLiteralJsonBody } from "../../../core/formats/go/json.ts";
import { any, customUnmarshaler, type DecodedFields, decodeAs } from "../../../core/formats/go/json-decode.ts";
import { parseUint64, strconvFailure } from "../../../core/formats/go/numbers.ts";
import { jsonReader } from "../../../core/formats/schema/read.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import { autopilotShape } from "../../../core/state/catalog/model/autopilot-shape.ts";
import { withoutIndexes } from "../../../core/state/catalog/model/index-columns.ts";
import { autopilotStateShape, clusterHealthJsonShape } from "../../../core/state/catalog/model/operator-shapes.ts";
import { asStruct, jsonBodyBytesMax } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, parseWriteOptions, readParameters } from "../query.ts";
import { goTypeOfTable } from "../registration/go-types.ts";
import { booleanReply, HttpError, jsonBody, jsonReply, textReply } from "../reply.ts";

export function autopilotRoutes(context: ApiContext): readonly Route[] {
  return [
    {
      path: "/v1/operator/autopilot/configuration",
      methods: ["GET", "PUT"],
      body: configurationType,
      handle: (request) => (request.method === "GET" ? configuration(context, request) : configure(context, request)),
    },
    { path: "/v1/operator/autopilot/health", methods: ["GET"], handle: (request) => health(context, request) },
    { path: "/v1/operator/autopilot/state", methods: ["GET"], handle: (request) => state(context, request) },
  ];
}

const configurationJson = jsonWriter(autopilotShape);
const healthJson = jsonWriter(clusterHealthJsonShape);
const stateJson = jsonWriter(autopilotStateShape);

async function configuration(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options } = readParameters(request, context.agent);
  const record = await context.agent.autopilot.configuration(options);
  return jsonReply(configurationJson(record), isPretty(request, context.agent));
}

/** Accepts a duration in Go's format or a number of nanoseconds. The result is in milliseconds. */
const duration = customUnmarshaler(any, (value) => {
  if (value === null || value === undefined) return 0;
  if (typeof value === "number") return millisOfNanoseconds(value);
  if (typeof value !== "string") {
    throw new JsonError(strconvFailure("ParseFloat", JSON.stringify(value), "syntax").error);
  }
  const parsed = parseDuration(value);
  if (parsed.kind === "invalid") throw new JsonError(parsed.error);
  return parsed.millis;
});

const configurationType = goTypeOfTable(autopilotShape, { scalars: { millis: duration } });
const readSettings = jsonReader(withoutIndexes(autopilotShape));

/** The durations are in milliseconds, as in a decoded body. */
const defaults = { CleanupDeadServers: true, LastContactThreshold: 200, MaxTrailingLogs: 250, ServerStabilizationTime: 10_000 };

/** Replaces all settings. Missing fields get Consul's defaults, not the agent's configuration. */
async function configure(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { agent } = context;
  const where = parseWriteOptions(request, agent);
  const settings = readSettings({ ...defaults, ...(await readBody(request)) });
  const { query } = request;
  const pretty = isPretty(request, agent);
  if (!query.has("cas")) {
    await context.agent.autopilot.configure(settings, where);
    return booleanReply(true, pretty);
  }
  const index = parseUint64(query.get("cas"), 10);
  if ("error" in index) throw new HttpError(400, `Bad request: Error parsing cas value: ${index.error}`);

  const isApplied = await context.agent.autopilot.configure(settings, { ...where, index: Number(index.value) });
  if (!isApplied && request.audit !== undefined) request.audit.errorCode = "conflict";
  return booleanReply(isApplied, pretty);
}

async function readBody(request: HttpRequest): Promise<DecodedFields> {
  try {
    const parsed = parseLiteralJsonBody(await request.body(jsonBodyBytesMax));
    return asStruct(decodeAs(configurationType, parsed, { unknownFields: "refuse" })) ?? {};
  } catch (error) {
    if (error instanceof JsonError) throw new HttpError(400, `Bad request: Error parsing autopilot config: ${error.message}`);
    throw error;
  }
}

/**
 * Answers with status 429 if a server is not healthy, because load balancers look only at the
 * status. Consul does not declare that reply as JSON.
 */
async function health(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options } = readParameters(request, context.agent);
  const pretty = isPretty(request, context.agent);
  const found = await context.agent.autopilot.health(options);
  const json = healthJson(found);
  if (found.healthy) return jsonReply(json, pretty);
  return { ...textReply(429, "-"), body: jsonBody(json, pretty) };
}

async function state({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const { options } = readParameters(request, agent);
  const { healthy, failureTolerance, servers = [] } = await agent.autopilot.health(options);
  const nodes = await agent.store.read<"nodes">({ kind: "nodes" }, options);

  const metaById = new Map(nodes.result.map(({ id, meta }) => [id, meta]));
  const sorted = servers.toSorted((left, right) => compareAsUtf8(left.id, right.id));
  const states = sorted.map((server) => [server.id, { ...server, meta: metaById.get(server.id) ?? {} }]);
  const json = stateJson({
    healthy,
    failureTolerance,
    // Only the zones of Consul Enterprise make the two tolerances differ.
    optimisticFailureTolerance: failureTolerance,
    servers: Object.fromEntries(states),
    leader: sorted.find((server) => server.leader)?.id ?? "",
    voters: servers.filter((server) => server.voter).map((server) => server.id),
    readReplicas: sorted.filter((server) => server.readReplica).map((server) => server.id),
  });
  return jsonReply(json, isPretty(request, agent));
}
