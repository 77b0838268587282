/**
 * The JSON in which Consul's agents keep their registrations. We write the same, so that either
 * program starts on the directory of the other. Readers throw if the content is wrong.
 */

import { isObject, withoutEmpty } from "../../base/objects/json.ts";
import type { EpochMillis } from "../../base/types/ids.ts";
import type { Json, JsonObject } from "../../base/types/json.ts";
import { checkDefinition, serviceDefinition } from "../../config/definitions/defaults.ts";
import type { CheckDefinition, ServiceDefinition } from "../../config/definitions/definitions.ts";
import { checkDefinitionTable } from "../../config/definitions/tables.ts";
import { Fields } from "../../formats/codec/fields.ts";
import { decode, type Encodable, encode, Malformed, type TextOrValue, type Value } from "../../formats/codec/msgpack.ts";
import { mapFields, shapeVariant } from "../../formats/schema/table.ts";
import { wireReader } from "../../interfaces/endpoints/wire/record-codec.ts";
import {
  decodeCheck,
  decodeService,
  encodeCheck,
  encodeServiceSinceConsul122,
  findNonDefaultTenancyField,
  requireNoPeer,
} from "../../interfaces/endpoints/wire/records.ts";
import { recordKind, recordKinds, unknownFields } from "../../interfaces/endpoints/wire/unknown-fields.ts";
import { msgpackValueToJson } from "../../interfaces/endpoints/wire/values.ts";
import type { CheckRecord } from "../../state/catalog/model/records.ts";
import type { ServiceConfig } from "../../state/connect/service-config.ts";
import { serviceFields } from "./definition.ts";

/** The content of one file. */
export interface PersistedItem<Item> {
  readonly id: string;
  readonly item: Item;
  /** Names the fields that a later Consul has written, and that `item` lacks. */
  readonly unknownFields?: readonly string[];
  /** The content that must replace the file, because Consul would not start with it. */
  readonly corrected?: JsonObject | undefined;
}

/** Consul has the same structs in these files and on the wire, so the wire's codecs serve both. */
const asFields = (json: Json | undefined): Fields => new Fields(asValue(json ?? null, structDepthMax) as Value);
const asJson = (struct: Encodable): Json => msgpackValueToJson(decode(encode(struct)));

/** Deeper data is free-form, and the codec limits its depth. */
const structDepthMax = 3;

/** `Fields` also reads strings in a map, so a start need not encode and decode each struct. */
function asValue(json: Json, depthLeft: number): TextOrValue {
  if (typeof json !== "object" || json === null) return json;
  if (!isObject(json) || depthLeft === 0) return decode(encode(json));
  const map = new Map<string, TextOrValue>();
  for (const name in json) map.set(name, asValue(json[name] ?? null, depthLeft - 1));
  return map as Value;
}

function localFields(json: Json | undefined): Fields {
  const fields = requireNoPeer(asFields(json));
  if (findNonDefaultTenancyField(fields) !== undefined)
    throw new Malformed("namespaces and partitions are Consul Enterprise features");
  return fields;
}

/** Each check has its own file, and so has the sidecar. */
export function serviceFileJson(definition: ServiceDefinition): JsonObject {
  return {
    Token: definition.token,
    Service: asJson(encodeServiceSinceConsul122(serviceFields(definition))),
    Source: "remote",
    // Without the second flag, Consul adds its default checks to those that the sidecar has.
    ...(definition.isSidecar && { LocallyRegisteredAsSidecar: true, DisableSidecarDefaultChecks: true }),
  };
}

export function parseServiceFile({ Service: given, ...others }: JsonObject): PersistedItem<ServiceDefinition> {
  const service = localFields(given);
  const { service: name, ports = [], createIndex: _create, modifyIndex: _modify, ...fields } = decodeService(service);
  if (name === "") throw new Malformed("the service has no name");
  const file = asFields(others);
  const id = fields.id || name;
  const isSidecar = file.flag("LocallyRegisteredAsSidecar");
  const item = serviceDefinition({ ...fields, id, name, ports, token: file.text("Token"), ...(isSidecar && { isSidecar }) });
  const hasBothPortFields = ports.length > 0 && isObject(given) && Boolean(given["Port"]);
  const corrected = hasBothPortFields ? { ...others, Service: { ...given, Port: 0 } } : undefined;
  return { id, item, corrected, unknownFields: unknownFields(recordKinds.services, service) };
}

/** Consul's `ChkType`. The file has the other fields beside it. */
const checkType = shapeVariant(checkDefinitionTable, { ID: null, ServiceID: null, Token: null, Status: null, Settings: null });
/** The `Check` beside it has the first four of these fields, and an agent computes the others. */
const checkTypeKind = recordKind("checks", checkType, "CheckID Name Status Notes ProxyHTTP ProxyGRPC");
const readCheckType = wireReader(checkType);
/** Rounding must not carry the longest duration beyond Go's 64 bits. */
const nanosecondsMax = 9.223372036e18;

/** `record` is the check as the agent shows it. */
export function checkFileJson(definition: CheckDefinition, record: CheckRecord): JsonObject {
  const runs = mapFields(checkType, ({ kind, key }) => {
    const value = definition[key as keyof CheckDefinition] ?? null;
    return kind === "millis" ? Math.min(Math.round(Number(value) * 1e6), nanosecondsMax) : value;
  });
  const isMaintenance = record.type === "maintenance";
  return {
    Check: asJson(encodeCheck(record)),
    ChkType: isMaintenance ? null : withoutEmpty(runs),
    Token: definition.token,
    Source: isMaintenance || definition.isLocal ? "local" : "remote",
    // Beside `ChkType`, whose codec could not read back deeply nested settings.
    ...(definition.settings && { Settings: definition.settings }),
  };
}

export function parseCheckFile({ Check: given, Settings: settings, ...others }: JsonObject): PersistedItem<CheckDefinition> {
  const { checkId: id, name, notes, serviceId } = decodeCheck(localFields(given));
  if (id === "") throw new Malformed("the check has no ID");
  const file = asFields(others);
  const runs = readCheckType(file.fields("ChkType"));
  const isLocal = runs.type !== undefined && file.text("Source") === "local";
  const item = checkDefinition({
    ...runs,
    ...(isObject(settings) && { settings }),
    ...(isLocal && { isLocal }),
    id,
    name,
    notes,
    serviceId,
    token: file.text("Token"),
  });
  return { id, item, unknownFields: unknownFields(checkTypeKind, file.fields("ChkType")) };
}

export interface PersistedTtlState {
  readonly status: "passing" | "warning" | "critical";
  readonly output: string;
  readonly expires: EpochMillis;
  /** 0.1.0 stored the time of the update instead. Only the running check knows its TTL. */
  readonly savedAt?: EpochMillis;
}

export function ttlStateFileJson(checkId: string, status: string, output: string, expires: EpochMillis): JsonObject {
  return { CheckID: checkId, Output: output, Status: status, Expires: Math.floor(expires / 1000) };
}

export function parseTtlStateFile(content: JsonObject): PersistedItem<PersistedTtlState> {
  const file = asFields(content);
  const status = file.text("Status");
  if (status !== "passing" && status !== "warning" && status !== "critical")
    throw new Malformed("the persisted check state has an invalid Status");
  const times = { expires: file.float("Expires") * 1000, ...(file.has("SavedAt") && { savedAt: file.float("SavedAt") }) };
  return { id: file.text("CheckID"), item: { status, output: file.text("Output"), ...times } };
}

/** The central defaults of the service `name`, as the proxy `id` got them last. */
export interface PersistedServiceDefaults {
  readonly id: string;
  /** "" if Consul wrote the file, which does not name the service. */
  readonly name: string;
  readonly config: ServiceConfig;
}

export function serviceDefaultsFileJson({ id, name, config }: PersistedServiceDefaults): JsonObject {
  return { ServiceID: id, ServiceName: name, Defaults: config };
}

export function parseServiceDefaultsFile({ Defaults: given, ...others }: JsonObject): PersistedItem<PersistedServiceDefaults> {
  if (!isObject(given)) throw new Malformed("the persisted service config has no Defaults object");
  const file = asFields(others);
  // In Consul 1.8, `UpstreamConfigs` is a map that only older agents read.
  const { UpstreamConfigs: upstreams = null } = given;
  const config = withoutEmpty({ ...given, UpstreamConfigs: Array.isArray(upstreams) ? upstreams : null });
  const id = file.text("ServiceID");
  return { id, item: { id, name: file.text("ServiceName"), config } };
}
