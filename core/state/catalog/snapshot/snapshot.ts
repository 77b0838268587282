/**
 * The whole catalog as bytes, and back.
 *
 *   frame = length (4 bytes, big-endian) and a CBOR value
 *   ["proconsul-catalog", 1, lastIndex, kvIndex, offset]  [table, rows]…  ["end", frames before this one]
 *
 * `lastIndex` is the index that clients see: the log's plus `offset` (restore.ts).
 *
 * Taking a snapshot is O(1). Ordered tables are cloned copy-on-write, and the key-value table keeps
 * old records in an overlay, so that queries and commands continue while the frames are made one by
 * one. Frames are cut by size, and rows are in key order (tombstones in order of age), so equal
 * states give equal bytes. Anything that can be derived is left out, such as further indexes and
 * the keys that a session has locked.
 */

import { type Bytes, concat } from "../../../base/bytes.ts";
import { AgentError } from "../../../base/errors/errors.ts";
import { hasOwnSlab } from "../../../base/structures/packed-rows.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import { decodeZeroCopy, encode } from "../../../formats/codec/cbor.ts";
import { historyPrefixesMax, versionsPerKeyMax } from "../../../scheduling/limits/work-limits.ts";
import { migrateRows, migrateTables } from "../migrations/rows.ts";
import type { HistoryPoint, KvHistoryRule, RecordChange } from "../model/changes.ts";
import { sessionCheckIds } from "../model/check-ids.ts";
import type { JoinCodeRecord } from "../model/join-code-records.ts";
import type { CheckRecord, KvRecord, ServiceRecord, SessionRecord } from "../model/records.ts";
import { internCheckFields, internServiceFields } from "../model/shared-fields.ts";
import { sizeOf } from "../model/size.ts";
import { aclTableNames, putAclRecord } from "../tables/acl-tables.ts";
import { AuthorRunLengthCodec, type PackedAuthor, withAuthor } from "../tables/authors.ts";
import type { ChangeLogMetadata } from "../tables/change-log.ts";
import type { LoggedChange } from "../tables/change-queue.ts";
import { isDeletion, isHistoryEnabled, pointOf, sortByLongestPrefix } from "../tables/kv-history.ts";
import type { LockDelayRow } from "../tables/lock-delays.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";
import { validateRow } from "./rows.ts";
import { reuseEqual } from "./sharing.ts";

/** The first word of every snapshot. It identifies the content of an archive. */
export const snapshotMagic = "proconsul-catalog";
export const snapshotVersion = 1;
/**
 * A frame is complete when its rows reach this size: large enough to be efficient, small enough not
 * to block the event loop.
 */
export const frameBytesTarget = 64 * 1024;
export const frameRowsMax = 512;
/**
 * The maximum number of bytes of a frame that is read, since one row may be as large as a request.
 */
const frameBytesMax = 64 * 1024 * 1024;
/**
 * Highest index accepted from an operator's snapshot. No log reaches it, and a higher one could use
 * up the whole numbers that later indexes need.
 */
const untrustedIndexMax = 2 ** 48;
const lengthBytes = 4;

/** The tables whose rows are written as they are. A row comes after those that it names. */
const plainTables = [
  "nodes",
  "services",
  "checks",
  "sessions",
  "coordinates",
  "autopilot",
  "ca",
  "preparedQueries",
  "configEntries",
  "intentions",
] as const;

/** The large tables that the checks of other rows never read. */
const unreferencedTables: ReadonlySet<string> = new Set(["kv", "history", "checks", "coordinates"]);

/**
 * A snapshot that can be read once. It is released at its end, and when the reading loop is left
 * earlier. Otherwise call `release`.
 */
export interface CatalogSnapshot extends Iterable<Bytes> {
  readonly lastIndex: LogIndex;
  readonly kvIndex: LogIndex;
  /** The rows of each table, for a reader that does not want frames. It must call `release`. */
  readonly tables: Readonly<Record<string, Iterable<unknown>>>;
  /** May be called again. */
  release(): void;
}

type Header = readonly [name: string, version: unknown, lastIndex: unknown, kvIndex: unknown, offset?: unknown];
export type KvRow = readonly [
  key: string,
  value: Bytes,
  flags: number | bigint,
  lockIndex: number,
  session: string | undefined,
  create: LogIndex,
  modify: LogIndex,
  time?: number,
  author?: PackedAuthor,
];
type ChangeRow = readonly [
  index: LogIndex,
  position: number,
  time: number,
  bytes: number,
  kind: string,
  before: unknown,
  after: unknown,
  /** Only the changes of keys have this. */
  hasValues?: boolean,
];

/** The parts of a snapshot besides the tables. */
export interface SnapshotExtras {
  readonly lastIndex: LogIndex;
  readonly offset: number;
  /** The parts of an operator's snapshot that is being restored. */
  readonly restoring: readonly PendingRestoreChunkRow[];
  /**
   * Leaves out the latest changes, which mean nothing to the cluster that restores an archive, and
   * the join codes, because a restore would bring spent ones back. Also leaves out the history
   * that only dev mode keeps.
   */
  readonly isForArchive?: boolean;
}
export type PendingRestoreChunkRow = readonly [id: string, bytes: Bytes];

/** How far back the history is complete. Earlier releases ignore it in the head of the changes. */
interface HistoryStart {
  readonly forgottenUntil: HistoryPoint;
  readonly enabledAt: readonly (readonly [prefix: string, point: HistoryPoint])[];
}

export function takeSnapshot(tables: Tables, extras: SnapshotExtras, onRelease: () => void): CatalogSnapshot {
  const { lastIndex, offset, restoring } = extras;
  const { kvIndex, indexes } = tables.freezeIndexes();
  const kv = tables.kv.freeze();
  const history = tables.history.freeze();
  const { rules, forgottenUntil, enabledAt } = tables.history;
  const historyStart: HistoryStart = { forgottenUntil, enabledAt: [...enabledAt] };
  const log = extras.isForArchive === true ? undefined : tables.changes.freeze();
  const rows: CatalogSnapshot["tables"] = {
    indexes: indexes.entries(),
    ...Object.fromEntries(plainTables.map((name) => [name, tables[name].freeze().values()])),
    invites: extras.isForArchive === true ? [] : tables.joinCodes.freeze().values(),
    ...Object.fromEntries(aclTableNames.map((name) => [name, tables.acl[name].freeze().values()])),
    lockDelays: tables.lockDelays.entries().values(),
    tombstones: kv.tombstones(),
    kv: kvRows(kv.records()),
    historyRules: rules,
    history: kvRows(log === undefined ? enabledBy(rules, history.records()) : history.records()),
    changeLog: log === undefined ? [] : [{ ...log.head, historyStart }],
    changes: changeRows(log?.changes() ?? []),
    restoring,
  };
  let open = true;
  const release = (): void => {
    if (!open) return;
    open = false;
    kv.release();
    history.release();
    log?.release();
    onRelease();
  };

  function* frames(): Generator<Bytes> {
    try {
      yield encodeSnapshotFrame([snapshotMagic, snapshotVersion, lastIndex, kvIndex, offset]);
      let count = 1;
      for (const [name, table] of Object.entries(rows))
        for (const bytes of encodeRowFrames(name, table)) {
          count++;
          yield bytes;
        }
      yield encodeSnapshotFrame(["end", count]);
    } finally {
      release();
    }
  }
  return { lastIndex, kvIndex, tables: rows, release, [Symbol.iterator]: frames };
}

/** The bytes of a key's row besides its name and value, and those of a change without values. */
const keyRowBytes = 32;
const keyChangeBytes = 128;

/** Estimates the part of a snapshot that keys and their tombstones take. */
export function estimateKeyBytes({ kv }: Tables): number {
  return kv.valueBytes + kv.nameLength + (kv.size + kv.tombstoneCount) * keyRowBytes;
}

/** Estimates the size of a snapshot in O(1). It is close for keys, and too high for other rows. */
export function estimateSnapshotBytes(tables: Tables): number {
  const { history, changes, acl } = tables;
  let bytes = estimateKeyBytes(tables) + tables.joinCodes.bytes;
  for (const name of plainTables) bytes += tables[name].bytes;
  for (const name of aclTableNames) bytes += acl[name].bytes;
  // The change log counts the values of keys, but keeps them only if the history does.
  const keyChanges = changes.tracks.key.queue;
  const keepsValues = history.rules.length > 0 || changes.retention.isOnByDefault === true;
  return bytes + history.bytes + changes.bytes - (keepsValues ? 0 : keyChanges.bytes - keyChanges.length * keyChangeBytes);
}

function* enabledBy(rules: readonly KvHistoryRule[], versions: Iterable<KvRecord>): Generator<KvRecord> {
  for (const version of versions) if (isHistoryEnabled(rules, version.key) === true) yield version;
}

function* kvRows(records: Iterable<KvRecord>): Generator<KvRow> {
  const authors = new AuthorRunLengthCodec();
  for (const record of records) yield kvRow(record, authors);
}

function kvRow(
  { key, value, flags, lockIndex, session, createIndex, modifyIndex, time = 0, author }: KvRecord,
  authors: AuthorRunLengthCodec,
): KvRow {
  if (author !== undefined) return [key, value, flags, lockIndex, session, createIndex, modifyIndex, time, authors.pack(author)];
  return [key, value, flags, lockIndex, session, createIndex, modifyIndex, time];
}

function* changeRows(changes: Iterable<LoggedChange>): Generator<ChangeRow> {
  const authors = new AuthorRunLengthCodec();
  for (const [index, position, time, bytes, { kind, before, after }, hasValues] of changes) {
    if (kind === "key")
      yield [index, position, time, bytes, kind, before && kvRow(before, authors), after && kvRow(after, authors), hasValues];
    else yield [index, position, time, bytes, kind, before, after];
  }
}

/** Yields the rows as frames. */
export function* encodeRowFrames(table: string, rows: Iterable<unknown>): Generator<Bytes> {
  let batch: unknown[] = [];
  let size = 0;
  for (const row of rows) {
    const rowSize = sizeOf(row);
    // A row may be as large as a request. It then gets a frame of its own.
    if (batch.length === frameRowsMax || (batch.length > 0 && size + rowSize > frameBytesTarget)) {
      yield encodeSnapshotFrame([table, batch]);
      batch = [];
      size = 0;
    }
    batch.push(row);
    size += rowSize;
  }
  if (batch.length > 0) yield encodeSnapshotFrame([table, batch]);
}

/** Encodes one frame. */
export function encodeSnapshotFrame(value: unknown): Bytes {
  const encoded = encode(value);
  const bytes = new Uint8Array(lengthBytes + encoded.length);
  new DataView(bytes.buffer).setUint32(0, encoded.length);
  bytes.set(encoded, lengthBytes);
  return bytes;
}

/** Decodes one frame. Its byte strings are views of `bytes`. */
export function decodeSnapshotFrame(bytes: Bytes): unknown {
  return decodeZeroCopy(bytes.subarray(lengthBytes), "a frame of rows");
}

/**
 * The content of a snapshot, as {@link takeSnapshot} received it. Only the part that
 * {@link SnapshotReader.takeRestoring} returns is missing.
 */
export interface DecodedSnapshot extends Omit<SnapshotExtras, "restoring"> {
  readonly tables: Tables;
}

export type ReadFrame =
  | { readonly kind: "header"; readonly lastIndex: LogIndex; readonly kvIndex: LogIndex }
  | { readonly kind: "rows"; readonly table: string; readonly rows: readonly unknown[] };

/**
 * Fills empty tables from the bytes of a snapshot, which may be cut anywhere. Throws
 * `snapshot-corrupt`.
 */
export class SnapshotReader {
  readonly #tables: Tables;
  readonly #replaced: Tables | undefined;
  readonly #trusted: boolean;
  readonly #keepsAllRows: boolean;
  readonly #onFrame: ((frame: ReadFrame) => void) | undefined;
  readonly #authors = new AuthorRunLengthCodec();
  #parts: Bytes[] = [];
  #size = 0;
  /** Number of bytes that must be there before the next frame can be read. */
  #needed = lengthBytes;
  #frames = 0;
  #lastIndex: LogIndex = 0;
  #kvIndex: LogIndex = 0;
  #offset = 0;
  #restoring: PendingRestoreChunkRow[] = [];
  readonly #indexes: [string, LogIndex][] = [];
  /** Index of the last tombstone. Infinity once one was older than the one before it. */
  #lastTombstoneIndex: LogIndex = 0;
  #hasChanges = false;
  #historyStart: HistoryStart | undefined;
  #ended = false;

  /**
   * A server has written a `trusted` snapshot for itself. The rows of any other snapshot are
   * checked. `check-only` does the same, but saves time and memory: it does not keep the rows that
   * no other row names. New rows share memory with the equal ones in `replaced`. `onFrame` gets
   * each accepted frame.
   */
  constructor(
    emptyTables: Tables,
    source: "trusted" | "untrusted" | "check-only",
    replaced?: Tables,
    onFrame?: (frame: ReadFrame) => void,
  ) {
    this.#onFrame = onFrame;
    this.#replaced = replaced;
    this.#tables = emptyTables;
    this.#trusted = source === "trusted";
    this.#keepsAllRows = source !== "check-only";
  }

  push(chunk: Bytes): void {
    this.#parts.push(chunk);
    this.#size += chunk.length;
    if (this.#size < this.#needed) return;
    const bytes = this.#parts.length === 1 ? chunk : concat(this.#parts);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = 0;
    this.#needed = lengthBytes;
    while (bytes.length - at >= lengthBytes) {
      const length = view.getUint32(at);
      if (length > frameBytesMax) throw corrupt(`a frame of ${length} bytes exceeds the limit of ${frameBytesMax}`);
      if (bytes.length - at < lengthBytes + length) {
        this.#needed = lengthBytes + length;
        break;
      }
      this.#readFrame(bytes.subarray(at + lengthBytes, at + lengthBytes + length));
      at += lengthBytes + length;
    }
    this.#parts = at < bytes.length ? [bytes.slice(at)] : [];
    this.#size = bytes.length - at;
  }

  /** Takes a row that is in no frame. Its indexes must not exceed `lastIndex`. */
  pushRow(table: string, row: unknown, lastIndex: LogIndex): void {
    this.#lastIndex = lastIndex;
    this.#readRows(table, [row]);
  }

  /**
   * Returns what was read of an unfinished restore since the last call. It is not kept until the
   * end, because it can be as large as everything else.
   */
  takeRestoring(): readonly PendingRestoreChunkRow[] {
    const taken = this.#restoring;
    if (taken.length > 0) this.#restoring = [];
    return taken;
  }

  finish(): DecodedSnapshot {
    if (!this.#ended || this.#size > 0) throw corrupt("the snapshot is truncated or has trailing data");
    // Reaping needs the tombstones in order of age. The snapshots of this program have that order;
    // others may not.
    if (this.#lastTombstoneIndex === Number.POSITIVE_INFINITY) this.#tables.kv.sortTombstones();
    this.#tables.restoreIndexes(this.#kvIndex, this.#indexes);
    this.#tables.lastIndex = this.#lastIndex;
    if (!this.#hasChanges) this.#tables.changes.beginAt(this.#lastIndex);
    migrateTables(this.#tables);
    this.#tables.history.forgetUntil(this.#historyStart?.forgottenUntil ?? earliestCertainPoint(this.#tables));
    for (const [prefix, point] of this.#historyStart?.enabledAt ?? []) this.#tables.history.enabledAt.set(prefix, point);
    return { tables: this.#tables, lastIndex: this.#lastIndex, offset: this.#offset };
  }

  #readFrame(bytes: Bytes): void {
    if (this.#ended) throw corrupt("a frame follows the end");
    try {
      const value = decodeZeroCopy(bytes, `frame ${this.#frames} of a catalog snapshot`) as Header;
      if (this.#frames === 0) this.#readHeader(value);
      else if (value[0] === "end") {
        if (value[1] !== this.#frames) throw corrupt("frames are missing");
        this.#ended = true;
      } else this.#readRows(value[0], value[1]);
    } catch (cause) {
      if (cause instanceof AgentError && cause.code === "snapshot-corrupt") throw cause;
      throw corrupt(`frame ${this.#frames} cannot be read`, cause);
    }
    this.#frames++;
  }

  #readHeader([name, found, lastIndex, kvIndex, offset = 0]: Header): void {
    if (name !== snapshotMagic) throw corrupt("it is not a catalog snapshot");
    if (found !== snapshotVersion) throw corrupt(`its version ${String(found)} is not ${snapshotVersion}`);
    this.#lastIndex = wholeNumber(lastIndex);
    this.#kvIndex = wholeNumber(kvIndex);
    this.#offset = wholeNumber(offset);
    if (this.#trusted) return;
    if (this.#lastIndex > untrustedIndexMax || this.#kvIndex > this.#lastIndex) throw corrupt("its index is out of range");
    this.#onFrame?.({ kind: "header", lastIndex: this.#lastIndex, kvIndex: this.#kvIndex });
  }

  #readRows(table: string, stored: unknown): void {
    if (!Array.isArray(stored)) throw corrupt("rows are not a list");
    const value = migrateRows(table, stored);
    if (!this.#trusted) {
      for (const row of value) {
        const error = validateRow(table, row, this.#lastIndex, this.#tables);
        if (error !== undefined) throw corrupt(error);
      }
    }
    if (this.#keepsAllRows || !unreferencedTables.has(table)) this.#putRows(table, value);
    else if (table === "kv" || table === "history") for (const row of value as KvRow[]) kvRecordFromRow(row, this.#authors);
    this.#onFrame?.({ kind: "rows", table, rows: value });
  }

  #putRows(table: string, value: unknown[]): void {
    const tables = this.#tables;
    switch (table) {
      case "indexes":
        for (const [topic, index] of value as [string, LogIndex][]) this.#indexes.push([String(topic), wholeNumber(index)]);
        return;
      case "sessions":
        for (const row of value as SessionRecord[]) {
          tables.sessions.put(this.#reuseEqual("sessions", row));
          for (const checkId of sessionCheckIds(row)) tables.sessionChecks.put({ node: row.node, checkId, session: row.id });
        }
        return;
      case "invites":
        if (this.#trusted) for (const row of value as JoinCodeRecord[]) tables.joinCodes.put(row);
        return;
      case "policies":
      case "roles":
      case "authMethods":
      case "bindingRules":
      case "tokens":
        for (const row of value as Parameters<typeof putAclRecord>[2][])
          putAclRecord(tables.acl, table, reuseEqual(row, this.#replaced?.acl[table].held(row as never)));
        return;
      case "lockDelays":
        for (const [key, index, duration, expires] of value as LockDelayRow[])
          tables.lockDelays.add(String(key), { index: wholeNumber(index), duration: Number(duration) }, expires);
        return;
      case "tombstones":
        for (const [key, index] of value as [string, LogIndex][]) {
          tables.kv.addTombstone(String(key), wholeNumber(index));
          this.#lastTombstoneIndex = index >= this.#lastTombstoneIndex ? index : Number.POSITIVE_INFINITY;
        }
        return;
      case "kv":
        for (const row of value as KvRow[]) tables.kv.put(kvRecordFromRow(row, this.#authors));
        return;
      case "historyRules":
        tables.history.rules = sortByLongestPrefix([...tables.history.rules, ...(value as KvHistoryRule[])]);
        if (tables.history.rules.length > historyPrefixesMax) throw corrupt("the history has too many prefixes");
        return;
      case "history":
        for (const row of value as KvRow[])
          tables.history.add(keptRecord(row, this.#authors), versionsPerKeyMax, Number.POSITIVE_INFINITY);
        return;
      case "changeLog":
        this.#hasChanges = this.#trusted;
        if (this.#trusted) tables.changes.restoreHead(value[0] as ChangeLogMetadata);
        if (this.#trusted) this.#historyStart = (value[0] as { readonly historyStart?: HistoryStart }).historyStart;
        return;
      case "changes":
        if (this.#trusted)
          for (const row of value as ChangeRow[]) tables.changes.restoreChange(loggedChange(row, this.#authors, tables));
        return;
      case "restoring":
        // The frame's bytes may be reused, and these rows are the only ones that would keep them.
        for (const [id, bytes] of value as PendingRestoreChunkRow[]) this.#restoring.push([id, bytes.slice()]);
        return;
      default: {
        const name = plainTables.find((plain) => plain === table);
        if (name === undefined) throw corrupt(`table ${table} is unknown: it was made by a later version`);
        for (const row of value) tables[name].put(this.#reuseEqual(name, row) as never);
      }
    }
  }

  #reuseEqual<Row>(table: (typeof plainTables)[number], row: Row): Row {
    if (table === "services") {
      const service = row as ServiceRecord;
      internServiceFields(service, this.#tables.nodes.get(caseInsensitiveKey(service.node)));
    } else if (table === "checks") {
      const check = row as CheckRecord;
      internCheckFields(check, this.#tables.services.get(caseInsensitiveKey(check.node, check.serviceId)));
    }
    return reuseEqual(row, this.#replaced?.[table].held(row as never));
  }
}

/**
 * For a snapshot that does not say what its history has forgotten. The history drops its oldest
 * versions first, so it lacks no deletion that followed both its oldest version and its last new
 * rule.
 */
function earliestCertainPoint(tables: Tables): HistoryPoint {
  const { history, kv, changes } = tables;
  const lastRule = { index: tables.maxIndex(topics.historyRules), time: changes.lastTime };
  const key = history.oldestKey;
  if (key === undefined) return lastRule;

  const [oldest, next = kv.get(key)] = history.of(key).reverse();
  // A version enters the history when the next one replaces it.
  const cause = oldest !== undefined && isDeletion(oldest) ? oldest : next;
  if (cause === undefined) return { index: tables.lastIndex, time: changes.lastTime };
  return cause.modifyIndex > lastRule.index ? pointOf(cause) : lastRule;
}

export function kvRecordFromRow(
  [key, value, flags, lockIndex, session, createIndex, modifyIndex, time = 0, author]: KvRow,
  authors: AuthorRunLengthCodec,
): KvRecord {
  if (typeof key !== "string" || !(value instanceof Uint8Array)) throw corrupt("a key is malformed");
  return withAuthor(authors.unpack(author), {
    key,
    value,
    flags,
    lockIndex,
    session,
    createIndex: wholeNumber(createIndex),
    modifyIndex: wholeNumber(modifyIndex),
    time,
  });
}

/** Copies a value that retained-keys.ts would share, because the frame's bytes may be reused. */
function keptRecord(row: KvRow, authors: AuthorRunLengthCodec): KvRecord {
  const record = kvRecordFromRow(row, authors);
  return hasOwnSlab(record.value.length) ? { ...record, value: new Uint8Array(record.value) } : record;
}

const tableOfChange: Readonly<Record<string, (typeof plainTables)[number]>> = {
  node: "nodes",
  service: "services",
  check: "checks",
  output: "checks",
  session: "sessions",
};

function loggedChange(
  [index, position, time, bytes, kind, before, after, hasValues = false]: ChangeRow,
  authors: AuthorRunLengthCodec,
  tables: Tables,
): LoggedChange {
  const table = tableOfChange[kind];
  const recordOf = (row: unknown): unknown => {
    if (row === undefined) return undefined;
    return kind === "key" ? keptRecord(row as KvRow, authors) : reuseEqual(row, table && tables[table].held(row as never));
  };
  return [index, position, time, bytes, { kind, before: recordOf(before), after: recordOf(after) } as RecordChange, hasValues];
}

function wholeNumber(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw corrupt("an index is malformed");
  return value;
}

function corrupt(what: string, cause?: unknown): AgentError {
  return new AgentError("snapshot-corrupt", {
    message: `Cannot restore the catalog: ${what}. Use another snapshot`,
    cause,
  });
}

/**
 * A hash of 64 bits over the bytes of a snapshot without its last index, as 16 hex digits. It
 * detects servers that have diverged, but gives no protection against attacks.
 */
export function stateHash(tables: Tables, extras: Omit<SnapshotExtras, "lastIndex">): string {
  let low = 0x811c9dc5;
  let high = 0x9e3779b9;
  for (const bytes of takeSnapshot(tables, { ...extras, lastIndex: 0 }, () => {})) {
    for (const byte of bytes) {
      low = Math.imul(low ^ byte, 0x01000193);
      high = Math.imul(high ^ byte, 0x85ebca6b);
      high ^= low >>> 15;
    }
  }
  const hex = (lane: number): string => (lane >>> 0).toString(16).padStart(8, "0");
  return hex(high) + hex(low);
}
