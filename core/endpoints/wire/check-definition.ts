/**
 * The struct that defines a check. Its durations are nanoseconds on the wire and text in our
 * records, as in JSON.
 */
import { type Fields, textOf as textOfBytes } from "../../codec/fields.ts";
import { type Encodable, isMap, Malformed, type Value } from "../../codec/msgpack.ts";
import { type Json, type JsonObject, withoutEmpty } from "../../types/json.ts";
import { formatDuration, parseDuration } from "../../go/duration.ts";
import { numberOf, textOf } from "./proxy.ts";
import { millisField, nanoseconds } from "./values.ts";

/** Agents of Consul 1.8 do not know these fields, so they are sent only if they say something. */
const laterTexts = ["TLSServerName", "UDP", "H2PING", "OSService", "SessionName"] as const;
const laterFlags = ["DisableRedirects", "TCPUseTLS", "H2PingUseTLS"] as const;

export function encodeDefinition(definition: JsonObject): Encodable {
  return {
    AliasNode: textOf(definition["AliasNode"]),
    AliasService: textOf(definition["AliasService"]),
    Body: textOf(definition["Body"]),
    DeregisterCriticalServiceAfter: duration(definition["DeregisterCriticalServiceAfter"]),
    DockerContainerID: textOf(definition["DockerContainerID"]),
    GRPC: textOf(definition["GRPC"]),
    GRPCUseTLS: definition["GRPCUseTLS"] === true,
    HTTP: textOf(definition["HTTP"]),
    Header: encodeHeader(definition["Header"]),
    Interval: duration(definition["Interval"]),
    Method: textOf(definition["Method"]),
    OutputMaxSize: numberOf(definition["OutputMaxSize"]),
    ScriptArgs: texts(definition["ScriptArgs"]),
    Shell: textOf(definition["Shell"]),
    TCP: textOf(definition["TCP"]),
    TLSSkipVerify: definition["TLSSkipVerify"] === true,
    TTL: duration(definition["TTL"]),
    Timeout: duration(definition["Timeout"]),
    ...Object.fromEntries([...laterTexts, ...laterFlags].flatMap((name) => (definition[name] ? [[name, definition[name]]] : []))),
  };
}

/** Leaves out empty fields. Throws `Malformed`. */
export function decodeDefinition(fields: Fields): JsonObject {
  if (fields.isZero) return {};
  return withoutEmpty({
    Interval: durationText(fields, "Interval"),
    OutputMaxSize: fields.unsigned("OutputMaxSize"),
    Timeout: durationText(fields, "Timeout"),
    DeregisterCriticalServiceAfter: durationText(fields, "DeregisterCriticalServiceAfter"),
    HTTP: fields.text("HTTP"),
    TLSSkipVerify: fields.flag("TLSSkipVerify"),
    Header: decodeHeader(fields.value("Header")),
    Method: fields.text("Method"),
    Body: fields.text("Body"),
    TCP: fields.text("TCP"),
    ScriptArgs: fields.texts("ScriptArgs"),
    DockerContainerID: fields.text("DockerContainerID"),
    Shell: fields.text("Shell"),
    GRPC: fields.text("GRPC"),
    GRPCUseTLS: fields.flag("GRPCUseTLS"),
    AliasNode: fields.text("AliasNode"),
    AliasService: fields.text("AliasService"),
    // This is the only duration that Consul's JSON shows as a number.
    TTL: Math.round(millisField(fields, "TTL") * 1e6),
    ...Object.fromEntries(laterTexts.map((name) => [name, fields.text(name)])),
    ...Object.fromEntries(laterFlags.map((name) => [name, fields.flag(name)])),
  });
}

function duration(value: Json | undefined): number | bigint {
  if (typeof value === "number") return Math.trunc(value);
  const parsed = typeof value === "string" && value !== "" ? parseDuration(value) : undefined;
  return parsed?.kind === "duration" ? nanoseconds(parsed.millis) : 0;
}

function durationText(fields: Fields, name: string): string {
  const millis = millisField(fields, name);
  return millis === 0 ? "" : formatDuration(millis);
}

function texts(value: Json | undefined): Encodable {
  return Array.isArray(value) && value.length > 0 ? (value as readonly Json[]).map(textOf) : null;
}

function encodeHeader(value: Json | undefined): Encodable {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return null;
  return new Map(
    Object.entries(value as JsonObject).map(([name, items]) => [name, Array.isArray(items) ? items.map(textOf) : null]),
  );
}

function decodeHeader(value: Value): Json {
  if (value === null) return null;
  if (!isMap(value)) throw new Malformed("Header is not a map");
  const headers: [string, readonly string[] | null][] = [];
  for (const [name, items] of value) {
    if (items !== null && !Array.isArray(items)) throw new Malformed("Header is not a map of lists");
    headers.push([name, (items as readonly Value[] | null)?.map((item) => textOfBytes(item, "Header")) ?? null]);
  }
  return Object.fromEntries(headers);
}
