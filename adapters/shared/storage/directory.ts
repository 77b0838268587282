/**
 * A directory of plain files, as an operating system offers it. The log and the snapshots use only
 * this interface. So both run unchanged on a real disk (adapters/node-api/storage/directory.ts) and
 * on a simulated one (tests/simulator/directory.ts).
 *
 * It promises what POSIX does, and no more. Every reader sees written data at once, but they
 * survive a power failure only after `OpenFile.sync`. A name that was created, changed or removed
 * survives only after `Directory.sync`. Until then, any part of these changes may be lost, in any
 * order, and a write may be there in part.
 */
import type { Bytes } from "../../../core/types/bytes.ts";
import { type AgentError, messageOf } from "../../../core/types/errors.ts";

export interface OpenFile {
  size(): Promise<number>;
  /**
   * Fills `into` with the bytes from `at` on, and returns the filled part. Only at the end of the
   * file is that less than all of `into`.
   */
  read(at: number, into: Bytes): Promise<Bytes>;
  write(at: number, bytes: Bytes): Promise<void>;
  /**
   * Does {@link write}, and then {@link sync} for everything that was written through this file.
   * Both are one step if the file was opened for that.
   */
  writeSynced(at: number, bytes: Bytes): Promise<void>;
  /**
   * Makes the content and the length of the file durable. After a failure, nobody knows what the
   * disk holds.
   */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface Directory {
  /** Appears in messages. */
  readonly path: string;
  /** Creates the directory durably, unless it exists. */
  make(): Promise<void>;
  /** The names, in no particular order. */
  list(): Promise<readonly string[]>;
  /**
   * "create" makes a new, empty file, even if there was one. "change" and "read" fail if there is
   * none. `forSyncedWrites` means that most writes will be `writeSynced`. These may then be faster,
   * and `write` slower.
   */
  open(name: string, how: "create" | "change" | "read", forSyncedWrites?: boolean): Promise<OpenFile>;
  /** Replaces a file that already has the new name. Open files stay open. */
  rename(from: string, to: string): Promise<void>;
  /** Open files can still be read. */
  remove(name: string): Promise<void>;
  sync(): Promise<void>;
  /**
   * Words an error of this disk so that it helps an operator: "Cannot write the log …: no space
   * left on device".
   */
  failed(what: string, cause: unknown): AgentError;
}

/**
 * True for the error of a disk that is full, read-only or broken. That may pass while an agent
 * runs, unlike a wrong path or missing permissions. File errors have Go's words on every runtime.
 */
export function isDiskFailure(error: unknown): boolean {
  return /no space left on device|disk quota exceeded|file too large|read-only file system|input\/output error/.test(
    messageOf(error),
  );
}

/** The names of unfinished files end like this. They are removed when their directory is opened. */
export const tempFileSuffix = ".tmp";

/** The unfinished files among `names` whose final names match `pattern`. Others are not ours. */
export function tempFileNames(names: readonly string[], pattern: RegExp): readonly string[] {
  return names.filter((name) => name.endsWith(tempFileSuffix) && pattern.test(name.slice(0, -tempFileSuffix.length)));
}
