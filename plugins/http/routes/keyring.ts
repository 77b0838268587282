/** /v1/operator/keyring: the keys that encrypt gossip, in the pools of all datacenters. */

import { AgentError } from "../../../core/base/errors/errors.ts";
import { bool, type DecodedFields, string, struct, uint8 } from "../../../core/formats/go/json-decode.ts";
import { jsonArray } from "../../../core/formats/go/json-write.ts";
import { atoi, parseBool } from "../../../core/formats/go/numbers.ts";
import { formatMultiError } from "../../../core/formats/go/text.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import type { KeyringRequest, KeyringResponse } from "../../../core/interfaces/api/keyring.ts";
import { keyringResponseShape } from "../../../core/state/catalog/model/operator-shapes.ts";
import { readBody } from "../bodies.ts";
import type { ApiContext } from "../context.ts";
import type { HttpReply, HttpRequest, Route } from "../extension.ts";
import { isPretty, readToken } from "../query.ts";
import { emptyReply, HttpError, jsonReply } from "../reply.ts";

export function keyringRoutes(context: ApiContext): readonly Route[] {
  return [
    {
      path: "/v1/operator/keyring",
      methods: ["GET", "POST", "PUT", "DELETE"],
      body,
      handle: (request) => keyring(context, request),
    },
  ];
}

const responseJson = jsonWriter(keyringResponseShape);
const relayFactorMax = 5;

/** Consul's struct agent.keyringArgs. */
const body = struct("agent.keyringArgs", { Key: string, Token: string, RelayFactor: uint8, LocalOnly: bool });

async function keyring({ agent }: ApiContext, request: HttpRequest): Promise<HttpReply> {
  const responses = await run(agent, await readRequest(request));
  const errors = responses.filter((response) => response.error !== "").flatMap(errorsOf);
  if (errors.length > 0) throw new AgentError("rejected", { message: formatMultiError(errors) });
  return request.method === "GET" ? jsonReply(jsonArray(responses, responseJson), isPretty(request, agent)) : emptyReply();
}

/** Throws {@link HttpError}. */
async function readRequest(request: HttpRequest): Promise<KeyringRequest> {
  const operation = operationOf(request.method);
  const given = operation === "list" ? {} : await bodyOf(request);
  const relayFactor = readRelayFactor(request) ?? (given["RelayFactor"] as number | undefined) ?? 0;
  const localOnly = readLocalOnly(request) && operation === "list";
  const token = readToken(request);
  return { operation, key: (given["Key"] as string | undefined) ?? "", relayFactor, localOnly, ...(token && { token }) };
}

function operationOf(method: string): KeyringRequest["operation"] {
  switch (method) {
    case "POST":
      return "install";
    case "PUT":
      return "use";
    case "DELETE":
      return "remove";
    default:
      return "list";
  }
}

async function bodyOf(request: HttpRequest): Promise<DecodedFields> {
  try {
    return await readBody(request, body, { unknownFields: "refuse" });
  } catch (error) {
    throw error instanceof HttpError ? new HttpError(error.status, `Bad request: ${error.message}`) : error;
  }
}

/** Returns undefined if the query string does not have the parameter. */
function readRelayFactor(request: HttpRequest): number | undefined {
  const text = request.query.get("relay-factor");
  if (text === "") return undefined;
  const parsed = atoi(text);
  if ("error" in parsed) throw new HttpError(400, `Bad request: Error parsing relay factor: ${parsed.error}`);
  if (parsed.value < 0 || parsed.value > relayFactorMax)
    throw new HttpError(400, `Bad request: Invalid relay-factor: Relay factor must be in range: [0, ${relayFactorMax}]`);
  return Number(parsed.value);
}

function readLocalOnly(request: HttpRequest): boolean {
  const text = request.query.get("local-only");
  if (text === "") return false;
  const parsed = parseBool(text);
  if ("error" in parsed) throw new HttpError(400, `Bad request: Error parsing local-only: ${parsed.error}`);
  if (parsed.value && request.method !== "GET")
    throw new HttpError(400, "Bad request: Invalid use of local-only: local-only can only be set for list requests");
  return parsed.value;
}

function run({ keyring }: ApiContext["agent"], request: KeyringRequest): Promise<readonly KeyringResponse[]> {
  if (keyring === undefined) throw new AgentError("rejected", { message: "keyring operations must run against a server node" });
  return keyring.run(request);
}

/** Lists the error of the pool first, then the errors of its members. */
function errorsOf({ wan, datacenter, segment, error, messages }: KeyringResponse): readonly string[] {
  const pool = (wan ? "WAN" : `${datacenter} (LAN)`) + (segment === "" ? "" : ` [${segment}]`);
  const names = Object.keys(messages).sort();
  return [`${pool} error: ${error}`, ...names.map((name) => `${name}: ${messages[name]}`)];
}
