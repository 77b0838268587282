/**
 * The list of services: a map from each name to its tags. Its watchers get all of it whenever an
 * instance comes or goes, although only one entry differs. So neither side converts an unchanged
 * entry again.
 */
import type { ResultItemOf } from "../../catalog/model/queries.ts";
import { Fields, textsOf } from "../../codec/fields.ts";
import { LazyDecodedMap, decode, type Encodable, Encoded, encode, encodeAll, type Value } from "../../codec/msgpack.ts";
import { type Bytes, compareAsUtf8, equalBytes } from "../../types/bytes.ts";
import { markMemoizable, memoizeByRow } from "../../catalog/model/memoize-by-row.ts";

type Entry = ResultItemOf<"services">;

/** Returns the key and the value. */
export const encodeServiceTagsEntry: (entry: Entry) => readonly Encodable[] = memoizeByRow(({ service, tags }: Entry) => [
  new Encoded([encodeAll(service, tags)]),
]);

/** An entry is used only for the same bytes, so it does not matter whose reply it came from. */
const decoded = new Map<string, { readonly bytes: Bytes; readonly entry: Entry }>();
let decodedBytes = 0;
/** All entries are forgotten beyond this. That is enough for about 100,000 instances. */
const decodedBytesMax = 4 * 1024 * 1024;
const overheadBytes = 64;

/** Returns the entries in the order of the wire, with sorted tags. Throws `Malformed`. */
export function decodeServiceTagsMap(value: Value): readonly Entry[] {
  const { map } = new Fields(value);
  const entries: Entry[] = [];
  (map instanceof LazyDecodedMap ? map : (decode(encode(map)) as LazyDecodedMap)).forEachEncoded((bytes, service) => {
    const known = decoded.get(service);
    entries.push(known !== undefined && equalBytes(known.bytes, bytes) ? known.entry : decodeEntry(service, bytes));
  });
  return entries;
}

function decodeEntry(service: string, bytes: Bytes): Entry {
  const entry = { service, tags: [...textsOf(decode(bytes), "Services")].sort(compareAsUtf8) };
  const replaced = decoded.get(service);
  decodedBytes += bytes.length + (replaced === undefined ? service.length + overheadBytes : -replaced.bytes.length);
  if (decodedBytes <= decodedBytesMax) decoded.set(service, { bytes: new Uint8Array(bytes), entry: markMemoizable(entry) });
  else {
    decoded.clear();
    decodedBytes = 0;
  }
  return entry;
}
