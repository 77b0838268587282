/** Request bodies: Go's structs as {@link GoType}s, and the errors of decoding them. */

import type { Bytes } from "../../core/base/bytes.ts";
import type { StringMap } from "../../core/base/types/json.ts";
import {
  tenancyFields,
  unsupportedCheckFields,
  unsupportedNodeFields,
  unsupportedRegistrationFields,
  unsupportedServiceFields,
} from "../../core/config/definitions/unsupported-fields.ts";
import { formatDuration, millisOfNanoseconds, parseDuration } from "../../core/formats/go/duration.ts";
import { JsonError, parseLiteralJsonBody } from "../../core/formats/go/json.ts";
import {
  allowUnknownFields,
  any,
  bool,
  customUnmarshaler,
  type Decoded,
  type DecodedFields,
  decodeAs,
  float64,
  type GoType,
  slice,
  string,
  struct,
} from "../../core/formats/go/json-decode.ts";
import { jsonReader } from "../../core/formats/schema/read.ts";
import { defaultPort } from "../../core/state/catalog/model/ports.ts";
import {
  checkFieldsShape,
  checkRecordShape,
  coordinateEntryShape,
  healthDefinitionShape,
  nodeRecordShape,
  registrationShape,
  serviceFieldsShape,
  serviceRecordShape,
} from "../../core/state/catalog/model/record-tables.ts";
import type { ServiceFields } from "../../core/state/catalog/model/records.ts";
import { goFieldsOfShape, proxyConfigGoType } from "./registration/go-types.ts";
import { HttpError } from "./reply.ts";
import type { HttpRequest } from "./route.ts";

/** The maximum size of a JSON body. Transactions have their own limit. */
export const jsonBodyBytesMax = 1 << 20;

export interface UnknownFieldsOption {
  readonly unknownFields: "refuse" | "ignore";
}

/** Decodes the body. Throws 400 with the text `Request decode failed: …`. */
export async function readBody(request: HttpRequest, type: GoType, rules: UnknownFieldsOption): Promise<DecodedFields> {
  return decodeBody(await request.body(jsonBodyBytesMax), type, rules);
}

/**
 * Reads a body that may be missing. Consul ignores it if it is chunked. A request from inside the
 * process has a body without a Content-Length, so that header cannot decide.
 */
export async function optionalBody(request: HttpRequest, bytesMax = jsonBodyBytesMax): Promise<Bytes | undefined> {
  if (/chunked/i.test(request.header("transfer-encoding") ?? "")) return undefined;
  const body = await request.body(bytesMax);
  return body.length === 0 ? undefined : body;
}

/** Throws {@link HttpError}. */
export function decodeBody(body: Bytes, type: GoType, rules: UnknownFieldsOption): DecodedFields {
  return decodeOrBadRequest(() => (decodeAs(type, parseLiteralJsonBody(body), rules) ?? {}) as DecodedFields);
}

/** Runs a decoder, and turns its errors into Consul's 400. */
export function decodeOrBadRequest<Value>(act: () => Value): Value {
  try {
    return act();
  } catch (error) {
    if (error instanceof JsonError) throw new HttpError(400, `Request decode failed: ${enterpriseHint(error.message)}`);
    throw error;
  }
}

/** Adds Consul's hint if the unknown field is one of the Enterprise version. */
function enterpriseHint(message: string): string {
  return /unknown field "(?:Namespace|NodeNamespace|SourceNamespace)"$/i.test(message)
    ? `${message} - Namespaces are a Consul Enterprise feature`
    : message;
}

const connect = allowUnknownFields(struct("structs.ServiceConnect", { Native: bool, SidecarService: any }));

export const nodeServiceGoType = struct(
  "structs.NodeService",
  { ...goFieldsOfShape(serviceRecordShape), Proxy: proxyConfigGoType, Connect: connect },
  unsupportedServiceFields,
);

/**
 * Converts a number of nanoseconds, or a duration in Go's format, to milliseconds. Returns 0 for
 * anything else, as Consul does.
 */
function millisOf(value: Decoded): number {
  if (typeof value === "number") return millisOfNanoseconds(value);
  if (typeof value !== "string") return 0;
  const parsed = parseDuration(value);
  if (parsed.kind === "invalid") throw new JsonError(parsed.error);
  return parsed.millis;
}

/** A duration as Go prints it. "" for 0. */
const durationText = customUnmarshaler(any, (value) => (millisOf(value) === 0 ? "" : formatDuration(millisOf(value))));
/** The only duration of a check's definition that replies show as a number. */
const durationNanoseconds = customUnmarshaler(any, (value) => Math.round(millisOf(value) * 1e6));

const definition = allowUnknownFields(
  struct("structs.HealthCheckDefinition", {
    ...goFieldsOfShape(healthDefinitionShape, { duration: durationText, uint: { kind: "uint64", safe: true } }),
    TTL: durationNanoseconds,
    IntervalDuration: any,
    TimeoutDuration: any,
    DeregisterCriticalServiceAfterDuration: any,
  }),
);

export const healthCheckGoType = struct(
  "structs.HealthCheck",
  { ...goFieldsOfShape(checkRecordShape), Definition: definition },
  unsupportedCheckFields,
);

/** A node in a transaction. */
export const txnNodeGoType = struct("api.Node", goFieldsOfShape(nodeRecordShape), unsupportedNodeFields);

export const registerRequestGoType = struct(
  "structs.RegisterRequest",
  {
    ...goFieldsOfShape(registrationShape),
    Service: nodeServiceGoType,
    Check: healthCheckGoType,
    Checks: slice(healthCheckGoType),
  },
  unsupportedRegistrationFields,
);

export const deregisterRequestGoType = customUnmarshaler(
  struct(
    "",
    { Datacenter: string, Node: string, ServiceID: string, CheckID: string, Address: string },
    unsupportedRegistrationFields,
  ),
);

export const coordinateUpdateGoType = struct(
  "structs.CoordinateUpdateRequest",
  { Datacenter: string, ...goFieldsOfShape(coordinateEntryShape, { float32: float64 }) },
  tenancyFields,
);

export const asString = (value: Decoded): string => (typeof value === "string" ? value : "");
export const asNumber = (value: Decoded): number => (typeof value === "number" || typeof value === "bigint" ? Number(value) : 0);
export const asStrings = (value: Decoded): readonly string[] =>
  Array.isArray(value) ? (value as readonly Decoded[]).map(asString) : [];
export const asStruct = (value: Decoded): DecodedFields | undefined =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
    ? (value as DecodedFields)
    : undefined;
export const asStructList = (value: Decoded): readonly DecodedFields[] =>
  Array.isArray(value) ? (value as readonly Decoded[]).map((item) => asStruct(item) ?? {}) : [];
/**
 * For a value that was decoded as `map(string)`. Returns undefined for an absent map, because
 * replies show `null` for that, and `{}` for an empty map.
 */
export function asStringMap(value: Decoded): StringMap | undefined {
  return asStruct(value) as StringMap | undefined;
}

const readService = jsonReader(serviceFieldsShape);

/** Reads a service from the body of /v1/catalog/register or of a transaction. */
export function readServiceFields(given: DecodedFields): ServiceFields {
  const service = readService(given);
  return { ...service, id: service.id || service.service, port: service.port || defaultPort(service.ports) };
}

/** Reads a check from the body of /v1/catalog/register or of a transaction. */
export const readCheckFields = jsonReader(checkFieldsShape);
