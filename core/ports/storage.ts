import type { Bytes } from "../types/bytes.ts";
import type { LogIndex, NodeId, Term } from "../types/ids.ts";

/** The facts that Raft must store besides the log. */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
}

/** One log entry. `type` determines how `data` is read; see core/raft/messages.ts. */
export interface LogEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: number;
  readonly data: Bytes;
}

export interface RaftWrite {
  readonly hardState?: HardState;
  /**
   * Before appending, remove the entry at this index and all after it. 1 empties the log, which may
   * then continue at any index.
   */
  readonly truncateFrom?: LogIndex;
  readonly entries: readonly LogEntry[];
}

/** The content of a {@link RaftStore} at the start. */
export interface StoredLog {
  readonly hardState: HardState;
  readonly entries: readonly LogEntry[];
  /**
   * The last entry that was dropped for a snapshot. It keeps an empty log from being taken for a
   * new one. A store that cannot lose a snapshot may leave it out.
   */
  readonly compacted?: LogIndex;
  /** An index that `noteCommitted` was given before the start, not necessarily the last one. */
  readonly committed?: LogIndex;
  /**
   * Why the store cannot be written, if it could only be read. Its content then counts as durable
   * only after a `write` has succeeded.
   */
  readonly writeFailure?: string;
}

/**
 * Vote and log share one interface because their order matters: a vote must not be stored before an
 * earlier entry.
 */
export interface RaftStore {
  /**
   * Returns everything that is needed to resume. Called once, at the start. An incomplete write at
   * the end of the log is removed; corruption before that rejects with `wal-corrupt`.
   */
  load(): Promise<StoredLog>;
  /**
   * Resolves when the batch is durable. After a crash, either all of it is there or nothing. Not
   * called again before it has settled. A write may take several syncs, for example when it begins
   * a new file. The store calls `onProgress` after each of them, so that a slow disk can be told
   * from one that hangs.
   *
   * After a rejection with `storage-failed`, the store holds all of the batch or nothing of it, and
   * may be written again. The next batch must be right in both cases. Any other error is final.
   */
  write(batch: RaftWrite, onProgress?: () => void): Promise<void>;
  /**
   * Drops the entries up to and including `index`, which a snapshot now covers. `onProgress` is as
   * in `write`.
   */
  compact(index: LogIndex, onProgress?: () => void): Promise<void>;
  /**
   * Says that the entries up to `index` are committed and durable. The store keeps this if it can,
   * without a sync, for a server that starts when no leader can be elected.
   */
  noteCommitted?(index: LogIndex): void;
  close(): Promise<void>;
}

export interface SnapshotMeta {
  readonly id: string;
  readonly index: LogIndex;
  readonly term: Term;
  /** The membership at `index`, encoded by core/raft/membership.ts. */
  readonly configuration: Bytes;
  readonly configurationIndex: LogIndex;
  readonly size: number;
}

export interface SnapshotStore {
  latest(): Promise<SnapshotMeta | undefined>;
  /** Rejects with `snapshot-corrupt` when the checksum fails. */
  read(meta: SnapshotMeta): AsyncIterable<Bytes>;
  /**
   * A snapshot becomes visible only when all of it is stored and synced. A save that fails leaves
   * no trace.
   */
  save(meta: Omit<SnapshotMeta, "size" | "id">, content: AsyncIterable<Bytes>): Promise<SnapshotMeta>;
  /** Removes the snapshots before the one that `latest` returns, if it can. Never rejects. */
  removeOlder?(): Promise<void>;
}

/** The file system that holds the log and the snapshots. */
export interface DiskSpace {
  readonly totalBytes: number;
  /** The space that this process may still use. */
  readonly freeBytes: number;
  /** The size of the log and of all snapshots, unfinished ones included. */
  readonly usedBytes: number;
  /** The part of `usedBytes` that snapshots other than the newest complete one take. */
  readonly reclaimableBytes: number;
}

/**
 * Small files below the data directory. Names are relative paths with `/` and without `..`. A name
 * that Windows forbids is refused on every system. Two names must differ in more than their case.
 */
export interface FileStore {
  get(name: string): Promise<Bytes | undefined>;
  /**
   * Replaces a file atomically. Once this has resolved, a crash leaves the new content; before
   * that, the old one.
   */
  put(name: string, content: Bytes): Promise<void>;
  /**
   * Adds to the end of a file, which is created if it is missing. With `sync`, the whole file is
   * durable when this resolves. Without it, a power failure may take any part of what was added
   * since the last `sync` or `put`. If the process is killed or the disk is full, only the
   * beginning of `content` may have been written.
   */
  append(name: string, content: Bytes, options?: { readonly sync?: boolean }): Promise<void>;
  /** Harmless when the file is missing. */
  delete(name: string): Promise<void>;
  /** Names that start with `prefix`, sorted. */
  list(prefix: string): Promise<readonly string[]>;
}

/** The `cause` of the `storage-failed` for a data directory that another process has open. */
export const directoryInUseCause = "directory-in-use";

/** The three stores of one data directory. A lock keeps it from being opened twice. */
export interface Storage {
  readonly raft: RaftStore;
  readonly snapshots: SnapshotStore;
  readonly files: FileStore;
  /**
   * Absent, or resolves with undefined, if the space is not known. May reject, and never settles on
   * a disk that hangs. Not called again before it has settled.
   */
  readonly measureSpace?: (() => Promise<DiskSpace | undefined>) | undefined;
  close(): Promise<void>;
}
