/**
 * Consul's service ConfigEntry. Its replies are packed (core/rpc/packed.ts), each in its own way:
 *
 *   Get                    kind, entry, meta      or "", meta
 *   List                   count, kind, struct
 *   ListAll                count, (kind, entry)…, meta
 *   ResolveServiceConfig   struct
 */
import type { Command, CommandResult } from "../catalog/model/commands.ts";
import type { QueryOf } from "../catalog/model/queries.ts";
import { type ConfigEntryRecord, type ConnectCommandOf, unlessHidden } from "../catalog/model/connect-records.ts";
import { Fields, textOf } from "../codec/fields.ts";
import { type Encodable, Encoded, encode, encodePieces, itemsOf, Malformed } from "../codec/msgpack.ts";
import { type ConfigEntry, storedName } from "../connect/config-entries.ts";
import { entryKindOf } from "../connect/entry-decode.ts";
import { checkedEntry } from "../connect/entry-rules.ts";
import { serviceConfigShape } from "../connect/entry-schema.ts";
import { packed } from "../rpc/packed.ts";
import type { RpcCall } from "../rpc/server.ts";
import { shortRowsMax } from "../types/work-limits.ts";
import { decodeEntryRecord, decodeShaped, encodeEntryRecord, encodeShaped, requestedEntry } from "./wire/config-entry.ts";
import { type Call, type HandlerContext, type NamedHandler, write, writeCall } from "./dispatch/method.ts";
import { type ReadMethod, readHandlers } from "./dispatch/read-method.ts";
import { type Struct, structs } from "./wire/values.ts";
import { rejected } from "../types/errors.ts";

export function configEntryHandlers(served: HandlerContext): readonly NamedHandler[] {
  const took = async (command: Command, args: Fields, call: RpcCall): Promise<boolean> => {
    const result = await write(served, command, args, call);
    return result.kind === "took" && result.effect;
  };
  return [
    ...readHandlers(served, entriesOfKind),
    ["ConfigEntry.Apply", async (args, call) => took(decodePut(args), args, call)],
    ["ConfigEntry.Delete", async (args, call) => took(decodeDelete(args), args, call).then(() => ({}))],
    ["ConfigEntry.DeleteCAS", async (args, call) => took(decodeDelete(args), args, call)],
  ];
}

export function putEntryCall({ entry, index }: ConnectCommandOf<"configEntryPut">): Call<CommandResult> {
  return entryCall("ConfigEntry.Apply", "upsert", entry, index);
}

/** Consul 1.8 would ignore the condition and delete, so a condition takes a method of our own. */
export function deleteEntryCall({ entryKind, name, index }: ConnectCommandOf<"configEntryDelete">): Call<CommandResult> {
  const method = index === undefined ? "ConfigEntry.Delete" : "ConfigEntry.DeleteCAS";
  return entryCall(method, "delete", { Kind: entryKind, Name: name }, index);
}

function entryCall(method: string, op: "upsert" | "delete", entry: ConfigEntry, index: number | undefined): Call<CommandResult> {
  const Entry = encodeEntryRecord({ entry, createIndex: 0, modifyIndex: index ?? 0 });
  const args = { Op: index === undefined ? op : `${op}-cas`, EntryKind: entry.Kind, Entry };
  return writeCall(method, args, (reply) => ({ kind: "took", effect: reply !== false }));
}

function decodePut(args: Fields): Command {
  const { entry, modifyIndex: index } = requestedEntry(args);
  return { kind: "configEntryPut", entry: checkedEntry(entry), ...(args.text("Op") === "upsert-cas" && { index }) };
}

function decodeDelete(args: Fields): Command {
  const { entry, modifyIndex: index } = requestedEntry(args);
  const name = storedName(entry.Kind, entry.Name);
  return { kind: "configEntryDelete", entryKind: entry.Kind, name, ...(args.text("Op") === "delete-cas" && { index }) };
}

export const configEntry: ReadMethod<"configEntry"> = {
  method: "ConfigEntry.Get",
  kind: "configEntry",
  encode: ({ entryKind, name }) => ({ Kind: entryKind, Name: name }),
  decode: (fields) => ({ kind: "configEntry", entryKind: entryKindOf(fields.text("Kind")), name: fields.text("Name") }),
  encodeAnswer(answer) {
    const found = unlessHidden(answer);
    return { Entry: found === undefined ? "" : withKind(found) };
  },
  pack: ({ Entry }, meta) => packed(Entry as Encoded, meta),
  *unpack(values) {
    const Entry = textOf(values.next(), "the kind") === "" ? null : values.next();
    yield;
    return new Map(new Fields(values.next()).map).set("Entry", Entry);
  },
  decodeAnswer: (fields) => (fields.value("Entry") === null ? undefined : decodeEntryRecord(fields.value("Entry"))),
};

/** Our agents use this method for one kind, too. Servers of Consul 1.8 ignore `Kind`. */
export const configEntries: ReadMethod<"configEntries"> = {
  ...listing(withKind),
  method: "ConfigEntry.ListAll",
  pack({ Entries }, meta) {
    const { length, items } = itemsOf(Entries as Encoded);
    return packed(length, items, meta);
  },
  *unpack(values, { entryKind }) {
    const count = values.next();
    if (typeof count !== "number") throw new Malformed("the count of entries is no number");
    const entries: Encoded[] = [];
    for (let at = 0; at < count; at++) {
      const [kind, entry] = [textOf(values.next(), "the kind"), values.next()];
      if (entryKind === "" || kind === entryKind) entries.push(new Encoded([encode(entry)]));
      yield;
    }
    return new Map<string, Encodable>(new Fields(values.next()).map).set("Entries", entries);
  },
};

/** Only Consul's agents call this method. */
const entriesOfKind: ReadMethod<"configEntries"> = {
  ...listing(encodeEntryRecord),
  method: "ConfigEntry.List",
  pack: ({ Entries }, meta, { entryKind: Kind }) => packed(itemsOf(Entries as Encoded).length, Kind, { ...meta, Kind, Entries }),
};

function listing(encodeItem: (record: ConfigEntryRecord) => Encodable): Omit<ReadMethod<"configEntries">, "method"> {
  return {
    kind: "configEntries",
    encode: ({ entryKind }) => ({ Kind: entryKind }),
    decode(fields) {
      const kind = fields.text("Kind");
      return { kind: "configEntries", entryKind: kind === "" ? "" : entryKindOf(kind), filter: fields.text("Filter") };
    },
    encodeAnswer: (records) => ({ Entries: records.map(encodeItem) }),
    decodeAnswer: (fields) => fields.list("Entries").map((entry) => decodeEntryRecord(entry)),
    list: { field: "Entries", encodeItem, decodeItem: decodeEntryRecord },
  };
}

function withKind(record: ConfigEntryRecord): Encoded {
  return new Encoded(encodePieces(record.entry.Kind, encodeEntryRecord(record)));
}

export const serviceConfig: ReadMethod<"serviceConfig"> = {
  method: "ConfigEntry.ResolveServiceConfig",
  kind: "serviceConfig",
  encode: ({ name, upstreams }): Struct => ({ Name: name, UpstreamIDs: upstreams.map((ID) => ({ ID })) }),
  decode(fields): QueryOf<"serviceConfig"> {
    if (fields.list("UpstreamIDs").length > shortRowsMax) throw rejected(`A proxy may have at most ${shortRowsMax} upstreams`);
    const upstreams = structs(fields, "UpstreamIDs").map((upstream) => upstream.text("ID"));
    return { kind: "serviceConfig", name: fields.text("Name"), upstreams };
  },
  encodeAnswer: (answer) => encodeShaped(serviceConfigShape, answer),
  pack: (fields, meta) => packed({ ...meta, ...fields }),
  *unpack(values) {
    yield;
    return values.next();
  },
  decodeAnswer: (fields) => decodeShaped(serviceConfigShape, fields.map),
};
