/** /v1/connect/ca/: the roots and the configuration of the servers' certificate authority. */
import { writeRoots } from "../../../core/api/ca-roots.ts";
import type { Answers } from "../../../core/catalog/queries.ts";
import { stateIsReadOnly } from "../../../core/connect/ca-settings.ts";
import { any, bool, custom, map, string, struct, uint64 } from "../../../core/go/json-decode.ts";
import { jsonInOrder, jsonString, jsonValue } from "../../../core/go/json-write.ts";
import { parseBool } from "../../../core/go/numbers.ts";
import { utf8 } from "../../../core/types/bytes.ts";
import { messageOf } from "../../../core/types/errors.ts";
import type { JsonObject } from "../../../core/types/json.ts";
import { fields, flag, readBody, stringMap, text } from "../bodies.ts";
import { type ApiContext, serveShared } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readParameters, writeOptions } from "../query.ts";
import { emptyReply, jsonBody, jsonReply, Refusal } from "../reply.ts";
import { rendered } from "../shared.ts";
import { timeJson } from "../times.ts";

export function connectCaRoutes(context: ApiContext): readonly Route[] {
  return [
    { path: "/v1/connect/ca/roots", methods: ["GET"], needs: "store", handle: (request) => roots(context, request) },
    {
      path: "/v1/connect/ca/configuration",
      methods: ["GET", "PUT"],
      needs: "inside",
      handle: (request) => (request.method === "GET" ? configuration(context, request) : configure(context, request)),
    },
  ];
}

function roots(context: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const parameters = readParameters(request, context.agent);
  const asked = parseBool(request.query.get("pem") || "false");
  if ("error" in asked) throw new Refusal(400, "Bad request: The 'pem' query parameter must be a boolean value");
  const isPem = asked.value;
  return serveShared<"caRoots">(context, request, {
    query: { kind: "caRoots" },
    layout: isPem ? "pem" : "",
    parameters,
    showConsistency: false,
    errorsCarryIndex: true,
    render(answer, meta, pretty) {
      if (!isPem) return rendered(200, jsonBody(rootsJson(answer), pretty), meta, undefined);
      const pem = answer.roots.flatMap(({ cert, intermediates }) => [cert, ...intermediates]).join("");
      return rendered(200, utf8(pem), meta, undefined, ["Content-Type", "application/pem-certificate-chain"]);
    },
  });
}

export function rootsJson(roots: Answers["caRoots"]): string {
  return jsonInOrder(writeRoots(roots, timeJson));
}

async function configuration({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const found = await agent.ca.configuration(readParameters(request, agent).options);
  const json =
    `{"Provider":${jsonString(found.provider)},"Config":${jsonValue(found.config)},"State":${jsonValue(found.state ?? null)},` +
    `"ForceWithoutCrossSigning":${found.isForced},"CreateIndex":${found.createIndex},"ModifyIndex":${found.modifyIndex}}`;
  return jsonReply(json, isPretty(request, agent));
}

const configurationType = custom(
  struct("", {
    Provider: string,
    Config: map(any),
    State: map(string),
    ForceWithoutCrossSigning: bool,
    force_without_cross_signing: bool,
    CreateIndex: uint64,
    ModifyIndex: uint64,
  }),
);

async function configure({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const given = await readBody(request, configurationType, { unknownFields: "refuse" }).catch((error: unknown) => {
    throw error instanceof Refusal && error.status === 400 ? new Refusal(400, `Bad request: ${error.message}`) : error;
  });
  const wanted = {
    provider: text(given["Provider"]),
    config: (fields(given["Config"]) ?? {}) as JsonObject,
    state: stringMap(given["State"]),
    isForced: flag(given["ForceWithoutCrossSigning"]) || flag(given["force_without_cross_signing"]),
  };
  await agent.ca.configure(wanted, writeOptions(request, agent)).catch((error: unknown) => {
    if (messageOf(error) !== stateIsReadOnly) throw error;
    throw new Refusal(400, "Bad request: Provider State is read-only. It must be omitted or identical to the current value");
  });
  return emptyReply();
}
