/** Config entries and their parts on the wire, and in Consul's snapshots. */
import type { ConfigEntryRecord } from "../../catalog/model/connect-records.ts";
import { Fields } from "../../codec/fields.ts";
import { type Encodable, Float, Malformed, type Value } from "../../codec/msgpack.ts";
import { decodeEntry, decodeStruct } from "../../connect/entry-decode.ts";
import { entryShapes, type Shape, type StructShape, zeroOf } from "../../connect/entry-schema.ts";
import { parseDuration } from "../../go/duration.ts";
import { packed, Unpacker } from "../../rpc/packed.ts";
import { AgentError, assert } from "../../types/errors.ts";
import type { Json, JsonObject } from "../../types/json.ts";
import { decodeJson, encodeJson, nanoseconds, type Struct } from "./values.ts";

export function encodeEntryRecord({ entry, createIndex, modifyIndex }: ConfigEntryRecord): Encodable {
  const struct = { ...encodeShaped(entryShapes[entry.Kind], entry), CreateIndex: createIndex, ModifyIndex: modifyIndex };
  return entry.Kind === "proxy-defaults" ? packed(struct) : struct;
}

/** `kind` overrides the entry's own, which a request may leave empty. Throws `Malformed`. */
export function decodeEntryRecord(value: Value, kind?: string): ConfigEntryRecord {
  const fields = new Fields(value instanceof Uint8Array ? new Unpacker(value).next() : value);
  const json = { ...(decodeJson(fields.map) as JsonObject), Kind: kind ?? fields.text("Kind") };
  return {
    entry: orMalformed(() => decodeEntry(json, "agent")),
    createIndex: fields.unsigned("CreateIndex"),
    modifyIndex: fields.unsigned("ModifyIndex"),
  };
}

/** The entry of an unpacked structs.ConfigEntryRequest. Throws `Malformed`. */
export function requestedEntry(args: Fields): ConfigEntryRecord {
  return decodeEntryRecord(args.value("Entry"), args.text("EntryKind"));
}

/** `value` is in the stored form. The wire has the empty fields, too. */
export function encodeShaped({ fields }: StructShape, value: JsonObject): Struct {
  return Object.fromEntries(Object.entries(fields).map(([name, shape]) => [name, encodeField(shape, value[name])]));
}

/** Returns the stored form. Throws `Malformed`. */
export function decodeShaped(shape: StructShape, value: Value): JsonObject {
  return orMalformed(() => decodeStruct(shape, decodeJson(value), "agent"));
}

function encodeField(shape: Shape, value: Json = zeroOf(shape)): Encodable {
  if (value === null) return null;
  switch (shape.kind) {
    case "struct":
      return encodeShaped(shape, value as JsonObject);
    case "list":
      return (value as readonly Json[]).map((item) => encodeField(shape.of, item));
    case "map":
      return new Map(Object.entries(value as JsonObject).map(([key, item]) => [key, encodeField(shape.of, item)]));
    case "duration": {
      const parsed = parseDuration(value as string);
      assert(parsed.kind === "duration", "a stored duration is valid");
      return nanoseconds(parsed.millis);
    }
    case "float32":
      return new Float(value as number);
    case "any":
      return encodeJson(value);
    default:
      return value;
  }
}

function orMalformed<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    throw error instanceof AgentError ? new Malformed(error.message) : error;
  }
}
