/** The records of the CA on the wire. Consul's snapshots hold the same structs. */
import type { CaRootRecord } from "../catalog/model/ca-records.ts";
import type { QueryResults } from "../catalog/model/queries.ts";
import type { Indexed } from "../catalog/model/records.ts";
import type { Fields } from "../codec/fields.ts";
import type { CaConfiguration } from "../connect/ca-settings.ts";
import type { EpochMillis } from "../types/ids.ts";
import { isObject } from "../values/json.ts";
import type { ReadMethod } from "./dispatch/read-method.ts";
import { encodeTime, msgpackValueToJson, stringMapField, structsField, timeField } from "./wire/values.ts";

type Roots = QueryResults["caRoots"];

export const caRoots: ReadMethod<"caRoots"> = {
  method: "ConnectCA.Roots",
  kind: "caRoots",
  encode: ({ existing }) => ({ ...(existing && { Existing: true }) }),
  decode: (fields) => ({ kind: "caRoots", ...(fields.flag("Existing") && { existing: true }) }),
  encodeResult: (roots) => caRootsToStruct(roots, encodeTime),
  decodeResult: decodeRoots,
};

type RootStruct<Time> = Readonly<Record<string, Time | string | number | bigint | boolean | readonly string[] | null>>;

interface RootsStruct<Time> {
  readonly [field: string]: string | readonly RootStruct<Time>[];
}

/** The roots of the CA as Consul's struct, for JSON and for RPC. */
export function caRootsToStruct<Time>(
  { roots, activeId, trustDomain }: Roots,
  time: (time: EpochMillis) => Time,
): RootsStruct<Time> {
  return { ActiveRootID: activeId, TrustDomain: trustDomain, Roots: roots.map((root) => caRootToStruct(root, activeId, time)) };
}

export function caRootToStruct<Time>(root: CaRootRecord, activeId: string, time: (time: EpochMillis) => Time): RootStruct<Time> {
  return {
    ID: root.id,
    Name: root.name,
    SerialNumber: BigInt(root.serial),
    SigningKeyID: root.keyId,
    ExternalTrustDomain: root.clusterId,
    NotBefore: time(root.notBefore),
    NotAfter: time(root.notAfter),
    RootCert: root.cert,
    IntermediateCerts: root.intermediates.length === 0 ? null : root.intermediates,
    Active: root.id === activeId,
    PrivateKeyType: root.keyKind.type,
    PrivateKeyBits: root.keyKind.bits,
    CreateIndex: root.createIndex,
    ModifyIndex: root.modifyIndex,
  };
}

export function decodeRoots(fields: Fields): Roots {
  const roots = structsField(fields, "Roots").map(decodeRoot);
  return { roots, activeId: fields.text("ActiveRootID"), trustDomain: fields.text("TrustDomain") };
}

export function decodeRoot(fields: Fields): CaRootRecord {
  return {
    id: fields.text("ID"),
    name: fields.text("Name"),
    serial: String(fields.uint64("SerialNumber")),
    keyId: fields.text("SigningKeyID"),
    clusterId: fields.text("ExternalTrustDomain"),
    notBefore: timeField(fields, "NotBefore") ?? 0,
    notAfter: timeField(fields, "NotAfter") ?? 0,
    cert: fields.text("RootCert"),
    intermediates: fields.texts("IntermediateCerts"),
    keyKind: { type: fields.text("PrivateKeyType"), bits: fields.unsigned("PrivateKeyBits") },
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

export function decodeCaConfiguration(fields: Fields): CaConfiguration & Indexed {
  const config = msgpackValueToJson(fields.value("Config"));
  return {
    provider: fields.text("Provider"),
    config: isObject(config) ? config : {},
    state: stringMapField(fields, "State"),
    isForced: fields.flag("ForceWithoutCrossSigning"),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}
