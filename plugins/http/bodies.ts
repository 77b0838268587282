/** Request bodies: Go's structs as {@link GoType}s, and the errors of decoding them. */
import { defaultPort } from "../../core/catalog/model/ports.ts";
import { formatDuration, millisOfNanoseconds, parseDuration } from "../../core/go/duration.ts";
import { setOwn } from "../../core/go/text.ts";
import type { CheckFields, ServiceAddress, ServiceFields, Weights } from "../../core/catalog/model/records.ts";
import { type JsonObject, type StringMap, withoutEmpty } from "../../core/types/json.ts";
import { laterCheck, laterNode, laterRegistration, laterService, tenancy } from "../../core/definitions/later-fields.ts";
import type { HttpRequest } from "./route.ts";
import {
  any,
  bool,
  custom,
  type Decoded,
  type DecodedFields,
  decodeAs,
  float64,
  type GoType,
  int,
  lenient,
  map,
  slice,
  string,
  struct,
  uint64,
} from "../../core/go/json-decode.ts";
import { JsonError, readJson } from "../../core/go/json.ts";
import { proxyRecord } from "../../core/connect/proxy-shape.ts";
import { localityField, localityType, proxyType } from "./registration/proxy.ts";
import { HttpError } from "./reply.ts";
import type { Bytes } from "../../core/types/bytes.ts";

/** The maximum size of a JSON body. Transactions have their own limit. */
export const jsonBodyBytesMax = 1 << 20;

export interface BodyRules {
  readonly unknownFields: "refuse" | "ignore";
}

/** Decodes the body. Throws 400 with the text `Request decode failed: …`. */
export async function readBody(request: HttpRequest, type: GoType, rules: BodyRules): Promise<DecodedFields> {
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
export function decodeBody(body: Bytes, type: GoType, rules: BodyRules): DecodedFields {
  return decodeOrRefuse(() => (decodeAs(type, readJson(body), rules) ?? {}) as DecodedFields);
}

/** Runs a decoder, and turns its errors into Consul's 400. */
export function decodeOrRefuse<Value>(act: () => Value): Value {
  try {
    return act();
  } catch (error) {
    if (error instanceof JsonError) throw new HttpError(400, `Request decode failed: ${enterpriseHint(error.message)}`);
    throw error;
  }
}

/** Adds Consul's hint if the unknown field is one of the Enterprise version. */
function enterpriseHint(problem: string): string {
  return /unknown field "(?:Namespace|NodeNamespace|SourceNamespace)"$/i.test(problem)
    ? `${problem} - Namespaces are a Consul Enterprise feature`
    : problem;
}

const weights = struct("structs.Weights", { Passing: int, Warning: int });
const serviceAddress = struct("structs.ServiceAddress", { Address: string, Port: int });
const connect = lenient(struct("structs.ServiceConnect", { Native: bool, SidecarService: any }));

export const nodeService = struct(
  "structs.NodeService",
  {
    Kind: string,
    ID: string,
    Service: string,
    Tags: slice(string),
    Address: string,
    TaggedAddresses: map(serviceAddress),
    Meta: map(string),
    Port: int,
    Ports: slice(struct("structs.ServicePort", { Name: string, Port: int, Default: bool })),
    Weights: weights,
    EnableTagOverride: bool,
    SocketPath: string,
    Locality: localityType,
    Proxy: proxyType,
    Connect: connect,
    CreateIndex: uint64,
    ModifyIndex: uint64,
  },
  laterService,
);

/**
 * Converts a number of nanoseconds, or a duration in Go's format, to milliseconds. Returns 0 for
 * anything else, as Consul does.
 */
function millisOf(value: Decoded): number {
  if (typeof value === "number") return millisOfNanoseconds(value);
  if (typeof value !== "string") return 0;
  const parsed = parseDuration(value);
  if (parsed.kind === "invalid") throw new JsonError(parsed.problem);
  return parsed.millis;
}

/** A duration as Go prints it. "" for 0. */
const durationText = custom(any, (value) => (millisOf(value) === 0 ? "" : formatDuration(millisOf(value))));
/** The only duration of a check's definition that replies show as a number. */
const durationNanoseconds = custom(any, (value) => Math.round(millisOf(value) * 1e6));

const definition = lenient(
  struct("structs.HealthCheckDefinition", {
    HTTP: string,
    TLSSkipVerify: bool,
    Header: map(slice(string)),
    Method: string,
    Body: string,
    TCP: string,
    Interval: durationText,
    OutputMaxSize: { kind: "uint64", safe: true },
    Timeout: durationText,
    DeregisterCriticalServiceAfter: durationText,
    ScriptArgs: slice(string),
    DockerContainerID: string,
    Shell: string,
    GRPC: string,
    GRPCUseTLS: bool,
    AliasNode: string,
    AliasService: string,
    TTL: durationNanoseconds,
    TLSServerName: string,
    DisableRedirects: bool,
    TCPUseTLS: bool,
    UDP: string,
    H2PING: string,
    H2PingUseTLS: bool,
    OSService: string,
    SessionName: string,
    IntervalDuration: any,
    TimeoutDuration: any,
    DeregisterCriticalServiceAfterDuration: any,
  }),
);

export const healthCheck = struct(
  "structs.HealthCheck",
  {
    Node: string,
    CheckID: string,
    Name: string,
    Status: string,
    Notes: string,
    Output: string,
    ServiceID: string,
    ServiceName: string,
    ServiceTags: slice(string),
    Type: string,
    Interval: string,
    Timeout: string,
    ExposedPort: int,
    Definition: definition,
    CreateIndex: uint64,
    ModifyIndex: uint64,
  },
  laterCheck,
);

/** A node in a transaction. */
export const txnNode = struct(
  "api.Node",
  {
    ID: string,
    Node: string,
    Address: string,
    Datacenter: string,
    TaggedAddresses: map(string),
    Meta: map(string),
    Locality: localityType,
    CreateIndex: uint64,
    ModifyIndex: uint64,
  },
  laterNode,
);

export const registerRequest = struct(
  "structs.RegisterRequest",
  {
    Datacenter: string,
    ID: string,
    Node: string,
    Address: string,
    TaggedAddresses: map(string),
    NodeMeta: map(string),
    Locality: localityType,
    Service: nodeService,
    Check: healthCheck,
    Checks: slice(healthCheck),
    SkipNodeUpdate: bool,
  },
  laterRegistration,
);

export const deregisterRequest = custom(
  struct("", { Datacenter: string, Node: string, ServiceID: string, CheckID: string, Address: string }, laterRegistration),
);

export const coordinateUpdate = struct(
  "structs.CoordinateUpdateRequest",
  {
    Datacenter: string,
    Node: string,
    Segment: string,
    Coord: struct("coordinate.Coordinate", { Vec: slice(float64), Error: float64, Adjustment: float64, Height: float64 }),
  },
  tenancy,
);

export const textOf = (value: Decoded): string => (typeof value === "string" ? value : "");
export const flag = (value: Decoded): boolean => value === true;
export const number = (value: Decoded): number => (typeof value === "number" || typeof value === "bigint" ? Number(value) : 0);
export const textsOf = (value: Decoded): readonly string[] =>
  Array.isArray(value) ? (value as readonly Decoded[]).map(textOf) : [];
export const fields = (value: Decoded): DecodedFields | undefined =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array)
    ? (value as DecodedFields)
    : undefined;
export const list = (value: Decoded): readonly DecodedFields[] =>
  Array.isArray(value) ? (value as readonly Decoded[]).map((item) => fields(item) ?? {}) : [];
/**
 * Returns undefined for an absent map, because replies show `null` for that, and `{}` for an empty
 * map.
 */
export function stringMap(value: Decoded): StringMap | undefined {
  const given = fields(value);
  if (given === undefined) return undefined;
  const out: Record<string, string> = {};
  for (const [key, item] of Object.entries(given)) setOwn(out, key, textOf(item));
  return out;
}

/** Reads a service from the body of /v1/catalog/register or of a transaction. */
export function serviceFields(given: DecodedFields): ServiceFields {
  const addresses = fields(given["TaggedAddresses"]);
  const id = textOf(given["ID"]);
  const service = textOf(given["Service"]);
  const ports = list(given["Ports"]).map((port) => ({
    name: textOf(port["Name"]),
    port: number(port["Port"]),
    isDefault: flag(port["Default"]),
  }));
  return {
    kind: textOf(given["Kind"]),
    id: id === "" ? service : id,
    service,
    tags: textsOf(given["Tags"]),
    address: textOf(given["Address"]),
    taggedAddresses: addresses === undefined ? undefined : serviceAddresses(addresses),
    meta: stringMap(given["Meta"]),
    port: number(given["Port"]) || defaultPort(ports),
    ...(ports.length > 0 && { ports }),
    ...(given["SocketPath"] ? { socketPath: textOf(given["SocketPath"]) } : {}),
    ...localityField(given["Locality"]),
    weights: weightsOf(fields(given["Weights"])),
    enableTagOverride: flag(given["EnableTagOverride"]),
    proxy: proxyRecord(given["Proxy"]),
    connectNative: flag(fields(given["Connect"])?.["Native"]),
  };
}

/** If one of the weights is invalid, both get their defaults. */
function weightsOf(given: DecodedFields | undefined): Weights {
  const passing = number(given?.["Passing"]);
  const warning = number(given?.["Warning"]);
  return passing < 1 || warning < 0 ? { passing: 1, warning: 1 } : { passing, warning };
}

function serviceAddresses(given: DecodedFields): Readonly<Record<string, ServiceAddress>> {
  const out: Record<string, ServiceAddress> = {};
  for (const [name, value] of Object.entries(given))
    setOwn(out, name, { address: textOf(fields(value)?.["Address"]), port: number(fields(value)?.["Port"]) });
  return out;
}

/** Reads a check from the body of /v1/catalog/register or of a transaction. */
export function checkFields(given: DecodedFields): CheckFields {
  const definition = (fields(given["Definition"]) ?? {}) as JsonObject;
  return {
    checkId: textOf(given["CheckID"]),
    name: textOf(given["Name"]),
    status: textOf(given["Status"]),
    notes: textOf(given["Notes"]),
    output: textOf(given["Output"]),
    serviceId: textOf(given["ServiceID"]),
    type: textOf(given["Type"]),
    interval: textOf(given["Interval"]) || undefined,
    timeout: textOf(given["Timeout"]) || undefined,
    exposedPort: number(given["ExposedPort"]) || undefined,
    definition: withoutEmpty(definition),
  };
}
