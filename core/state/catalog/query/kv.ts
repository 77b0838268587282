/**
 * The queries about keys. A long listing reads a frozen table, which takes O(1) to make, so it
 * shows one state while commands are applied.
 */
import type { LogIndex } from "../../../base/types/ids.ts";
import { type Evaluation, nonZeroIndex, type QueryOf, type StreamedEvaluation, type Topic } from "../model/queries.ts";
import type { KvRecord } from "../model/records.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import type { FrozenKv } from "../tables/kv-table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

/** After this many rows that show nothing, other work gets its turn. */
const silentRowsMax = 256;

const none: readonly Topic[] = [];
const anyKey: readonly Topic[] = [topics.kv];
/** Touched when tombstones are added, and when they are reaped. */
const anyTombstone: readonly Topic[] = [topics.tombstones];

export function kvGet(tables: Tables, key: string): Evaluation<KvRecord | undefined> {
  const result = tables.kv.get(key);
  const watchTopics = [topics.kvKey(key)];
  if (result === undefined) return { index: nonZeroIndex(tables.kvIndex), result, watchTopics, invalidationTopics: anyKey };
  return { index: result.modifyIndex, result, watchTopics, invalidationTopics: none };
}

export function kvList(
  tables: Tables,
  { prefix }: QueryOf<"kvList">,
  resultFilter?: ResultFilter,
): Evaluation<readonly KvRecord[]> {
  const result: KvRecord[] = [];
  let latest = 0;
  tables.kv.scan(prefix, (record) => {
    if (resultFilter?.key(record.key, record.modifyIndex) !== false) result.push(record);
    if (record.modifyIndex > latest) latest = record.modifyIndex;
  });
  return kvListing(tables, prefix, latest, result);
}

export function kvKeys(tables: Tables, query: QueryOf<"kvKeys">, resultFilter?: ResultFilter): Evaluation<readonly string[]> {
  const result: string[] = [];
  const names = keyNames(tables.kv, query, { resultFilter });
  let next = names.next();
  for (; next.done !== true; next = names.next()) if (next.value !== undefined) result.push(next.value);
  return kvListing(tables, query.prefix, next.value, result);
}

/** Sorts after all other characters, so a scan from there skips the rest of a folder. */
const lastCharacter = "\u{10ffff}";

/**
 * Yields the names that a listing shows, or undefined for a pause. With a separator, the keys of a
 * folder are shown once, up to the separator. Returns the latest ModifyIndex of the keys that it
 * has visited, which are all unless `skipsFolders` is set.
 */
function* keyNames(
  table: Pick<FrozenKv, "scanKeys">,
  { prefix, separator }: QueryOf<"kvKeys">,
  { resultFilter, skipsFolders = false }: { readonly resultFilter: ResultFilter | undefined; readonly skipsFolders?: boolean },
): Generator<string | undefined, LogIndex> {
  const names: string[] = [];
  let latest = 0;
  let visited = 0;
  let folder: string | undefined;
  /** Where the next scan begins. Undefined after the last key. */
  let from: string | undefined = prefix;

  const visit = (key: string, modifyIndex: LogIndex): boolean => {
    // Keys come in order, so the keys of a folder follow one another.
    const isInFolder = folder !== undefined && key.startsWith(folder);
    if (isInFolder && skipsFolders && !key.startsWith(folder + lastCharacter)) from = folder + lastCharacter;
    else if (++visited % silentRowsMax === 0) from = key;
    if (from !== undefined) return false;

    if (modifyIndex > latest) latest = modifyIndex;
    if (resultFilter?.key(key, modifyIndex) === false || isInFolder) return true;
    const end = separator === "" ? -1 : key.indexOf(separator, prefix.length);
    folder = end < 0 ? undefined : key.slice(0, end + separator.length);
    names.push(folder ?? key);
    return true;
  };

  while (from !== undefined) {
    const start: string = from;
    from = undefined;
    table.scanKeys(prefix, visit, start);
    yield* names.splice(0);
    yield undefined;
  }
  return latest;
}

function kvListing<Result>(tables: Tables, prefix: string, latest: LogIndex, result: Result): Evaluation<Result> {
  const watchTopics = [topics.kvPrefix(prefix)];
  if (prefix === "") return { index: nonZeroIndex(tables.kvIndex), result, watchTopics, invalidationTopics: none };
  const deletion = tables.kv.lastDeletion(prefix); // `withDeletions` follows the same rule
  if (deletion > latest) return { index: deletion, result, watchTopics, invalidationTopics: anyTombstone };
  if (latest === 0) return { index: nonZeroIndex(tables.kvIndex), result, watchTopics, invalidationTopics: anyKey };
  return { index: latest, result, watchTopics, invalidationTopics: anyTombstone };
}

export function longKvList(tables: Tables, { prefix }: QueryOf<"kvList">, resultFilter?: ResultFilter): StreamedEvaluation {
  return listing(tables, prefix, (frozen) => records(frozen, prefix, resultFilter));
}

export function longKvKeys(tables: Tables, query: QueryOf<"kvKeys">, resultFilter?: ResultFilter): StreamedEvaluation {
  const tracked = query.separator === "" ? undefined : tables.kv.prefixIndexes.track(query.prefix);
  // Later writes raise the tracked index, but are not in this answer.
  const known = tracked?.isComplete === true ? tracked.latest : undefined;
  // A filter must count each key that its reader may see, to find the index for that reader.
  const skipsFolders = known !== undefined && resultFilter === undefined;
  return listing(tables, query.prefix, function* (frozen) {
    const latest = yield* keyNames(frozen, query, { resultFilter, skipsFolders });
    if (tracked !== undefined) {
      tracked.latest = Math.max(tracked.latest, latest);
      tracked.isComplete = true;
    }
    return known ?? latest;
  });
}

/** `read` yields the items, and returns the latest ModifyIndex among them. */
function listing(tables: Tables, prefix: string, read: (frozen: FrozenKv) => Generator<unknown, LogIndex>): StreamedEvaluation {
  const frozen = tables.kv.freeze();
  const { kvIndex } = tables;
  return {
    watchTopics: [topics.kvPrefix(prefix)],
    invalidationTopics: prefix === "" ? [] : [topics.tombstones],
    *items() {
      const latest = yield* read(frozen);
      return prefix === "" ? nonZeroIndex(kvIndex) : yield* withDeletions(frozen, prefix, latest);
    },
    release: () => frozen.release(),
  };
}

function* records(frozen: FrozenKv, prefix: string, resultFilter?: ResultFilter): Generator<unknown, LogIndex> {
  let latest = 0;
  for (const record of frozen.records(prefix)) {
    if (record.modifyIndex > latest) latest = record.modifyIndex;
    yield resultFilter?.key(record.key, record.modifyIndex) === false ? undefined : record;
  }
  return latest;
}

function* withDeletions(frozen: FrozenKv, prefix: string, latest: LogIndex): Generator<undefined, LogIndex> {
  let last = latest;
  let seen = 0;
  for (const deletion of frozen.deletions(prefix)) {
    if (deletion > last) last = deletion;
    if (++seen % silentRowsMax === 0) yield undefined;
  }
  return last;
}
