/**
 * Shows the records of a state as they are stored (consul-records.ts), for `consul snapshot
 * inspect` and `decode`. Unlike a restore, it accepts records of every type.
 */

import { type Bytes, strictText } from "../../base/bytes.ts";
import { formatLocalTimestamp, utc } from "../../base/dates/time-zone.ts";
import type { ExactJson } from "../../base/types/json.ts";
import { Fields } from "../../formats/codec/fields.ts";
import { decode, isMap, Malformed, type Value } from "../../formats/codec/msgpack.ts";
import { type ByteSource, ValueReader } from "../../formats/codec/value-stream.ts";
import { unpackArgs } from "../../protocols/rpc/packed.ts";
import { timeField } from "../endpoints/wire/values.ts";
import { aclRecordType, extensionField, recordType } from "./consul-records.ts";
import { recordBytesMax, recordLimits } from "./read-state.ts";

export interface StoredRecord {
  readonly typeName: string;
  /** Its bytes in the state. As in Consul, the state's header counts towards the first record. */
  readonly size: number;
  /** Undefined unless the record is a KV pair. */
  kvKey(): string | undefined;
  json(): ExactJson;
}

/** Holds only the records that have arrived together. Throws `Malformed`. */
export async function visitRecords(state: ByteSource, visit: (record: StoredRecord) => void): Promise<void> {
  const reader = new ValueReader(state);
  await reader.encoded(recordBytesMax);
  let headerBytes = reader.taken;
  for (;;) {
    const records = await reader.taggedValues(recordBytesMax);
    if (records.length === 0) return;
    for (const record of records) {
      visit(storedRecordOf(record, headerBytes + record.length));
      headerBytes = 0;
    }
  }
}

function storedRecordOf(record: Bytes, size: number): StoredRecord {
  const type = record[0] as number;
  return {
    typeName: typeNames[type] ?? `Unknown(${type})`,
    size,
    kvKey: () => (type === recordType.kv ? new Fields(decode(record.subarray(1), recordLimits)).text("Key") : undefined),
    json: () => recordToJson(type, record.subarray(1)),
  };
}

/** Consul's names for the types that occur in snapshots. */
const typeNames: Readonly<Record<number, string>> = {
  [recordType.register]: "Register",
  [recordType.kv]: "KVS",
  [recordType.session]: "Session",
  [recordType.tombstone]: "Tombstone",
  [recordType.coordinates]: "CoordinateBatchUpdate",
  [recordType.preparedQuery]: "PreparedQuery",
  [recordType.autopilot]: "Autopilot",
  [recordType.intention]: "Intention",
  [recordType.caRoot]: "ConnectCA",
  [recordType.caKey]: "ConnectCAProviderState",
  [recordType.caConfiguration]: "ConnectCAConfig",
  [recordType.index]: "Index",
  [recordType.configEntry]: "ConfigEntry",
  [recordType.systemMetadata]: "SystemMetadata",
  [aclRecordType.tokens]: "ACLToken",
  [aclRecordType.policies]: "ACLPolicy",
  [aclRecordType.roles]: "ACLRole",
  [aclRecordType.bindingRules]: "ACLBindingRule",
  [aclRecordType.authMethods]: "ACLAuthMethod",
  4: "ACL",
  10: "Area",
  11: "ACLBootstrap",
  21: "ConnectCALeaf",
  29: "ChunkingState",
  30: "FederationState",
  32: "ServiceVirtualIP",
  33: "FreeVirtualIP",
  34: "KindServiceName",
  35: "Peering",
  38: "PeeringTrustBundle",
  40: "PeeringSecret",
  42: "Resource",
};

/** A record that JSON cannot express, such as a map with numbers as keys, stays base64. */
function recordToJson(type: number, msgpack: Bytes): ExactJson {
  try {
    const value = decode(msgpack, recordLimits);
    if (type === recordType.configEntry) return { Entry: entryToJson(new Fields(unpackArgs(value))) };
    // Peerings and resources are messages of Protocol Buffers.
    if (value instanceof Uint8Array) return value.toBase64();
    return toJson(value, type === recordType.kv ? ["Value"] : ["Hash", "IP", extensionField]);
  } catch (error) {
    if (error instanceof Malformed) return msgpack.toBase64();
    throw error;
  }
}

/** Some kinds are packed once more, and some have no field for their kind. */
function entryToJson(request: Fields): ExactJson {
  const entry = request.value("Entry");
  const { map } = new Fields(entry instanceof Uint8Array ? decode(entry, recordLimits) : entry);
  return toJson(new Map(map).set("Kind", request.value("EntryKind")));
}

const timeFields =
  /^(?:CreateTime|ExpirationTime|NotBefore|NotAfter|(?:Created|Updated|RotatedOut)At|Legacy\w+Time|LastTransitionTime)$/;
const zeroTime = "0001-01-01T00:00:00Z";

/** Consul's msgpack has one type for text, bytes and times, so the name of a field decides. */
function toJson(value: Value, binaryFields: readonly string[] = []): ExactJson {
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) return strictText(value) ?? value.toBase64();
  if (!isMap(value)) return value.map((item) => toJson(item));
  const fieldToJson = (name: string, item: Value): ExactJson => {
    if (!(item instanceof Uint8Array)) return toJson(item);
    // A virtual IP is IPv4, which Go may store in 16 bytes.
    if (binaryFields.includes(name)) return name === "IP" ? item.subarray(-4).join(".") : item.toBase64();
    // A key of metadata may have such a name, too. An encoded time begins with its version.
    if (item[0] !== 1 || !timeFields.test(name)) return toJson(item);
    const time = timeField(new Fields(value), name);
    return time === undefined ? zeroTime : formatLocalTimestamp(Math.floor(time), utc);
  };
  return Object.fromEntries([...value].map(([name, item]) => [name, fieldToJson(name, item)]));
}
