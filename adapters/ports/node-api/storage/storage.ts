/**
 * All durable data, below one data directory. It uses node:fs, which Node, Bun and Deno share.
 *
 *   DATA/proconsul.*.alive          the lock, a socket of the process that uses the directory: directory-lock.ts
 *   DATA/proconsul.flock            a second lock, where the file system may be shared or have no sockets
 *   DATA/proconsul.lock             the ID of that process
 *   DATA/proconsul.version          the format of all the rest: adapters/ports/portable/storage/data-format.ts
 *   DATA/raft/wal/*.wal             the log, the term and the vote: adapters/ports/portable/storage/raft-store.ts
 *   DATA/raft/snapshots/*.snap      the newest two snapshots: adapters/ports/portable/storage/snapshot-files.ts
 *   DATA/raft/peers.json …          an operator's list of the group's members, and other small files: files.ts
 */

import { join, resolve } from "node:path";
import { withEarlyEntriesMarked } from "../../../../core/agent/migrations/log.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import type { WarningSink } from "../../../../core/base/warnings/warnings.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { Crypto } from "../../../../core/ports/crypto.ts";
import { directoryInUseCause, type Storage } from "../../../../core/ports/storage.ts";
import type { Logger } from "../../../../core/ports/telemetry.ts";
import { dataFormatFile, migrateDataFormat, type VersionedStore } from "../../portable/storage/data-format.ts";
import { isDiskFailure } from "../../portable/storage/directory.ts";
import { memoryStorage } from "../../portable/storage/memory.ts";
import { WalRaftStore } from "../../portable/storage/raft-store.ts";
import { SnapshotFiles } from "../../portable/storage/snapshot-files.ts";
import { segmentPattern } from "../../portable/storage/wal-log.ts";
import { decodeDurableMark, durableMarkFileName } from "../../portable/storage/wal-mark.ts";
import { errnoOf } from "../system/go-errors.ts";
import { ExhaustionRetrier } from "../system/resource-exhaustion.ts";
import { NodeDirectory } from "./directory.ts";
import { type DirectoryLock, fileLockName, lockDirectory, lockName } from "./directory-lock.ts";
import { diskSpaceMeter } from "./disk-space.ts";
import {
  type FileSystem,
  makeDurableDirectory,
  nodeFileSystem,
  retryingFileSystem,
  storageFailed,
  writeGatedFileSystem,
} from "./file-system.ts";
import { NodeFileStore } from "./files.ts";

export interface OpenStorageOptions {
  /** Created if it is missing. Undefined: everything is kept in memory. */
  readonly dataDirectory: string | undefined;
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  /** Default: node:fs. */
  readonly fileSystem?: FileSystem;
}

/**
 * Rejects with `storage-failed` if the directory cannot be used, if another agent is using it, or
 * if it has the format of a later release. A directory on a disk that has no room for the lock, or
 * is read-only, is opened without it. Each write then tries to take the lock first.
 */
export async function openStorage(options: OpenStorageOptions): Promise<Storage> {
  const { dataDirectory, clock, crypto, logger, warnings } = options;
  if (dataDirectory === undefined) return memoryStorage();
  const root = resolve(dataDirectory);
  const unguarded = retryingFileSystem(options.fileSystem ?? nodeFileSystem, new ExhaustionRetrier(clock, logger, warnings));
  const lock = new DirectoryClaim(root, unguarded, options);
  try {
    let fileSystem = unguarded;
    try {
      await lock.take();
    } catch (error) {
      if (!isDiskFailure(error)) throw error;
      // Only the version file can wait. Data that needs a migration cannot be read without it.
      const readOnly = versionedStore(
        root,
        writeGatedFileSystem(unguarded, () => Promise.reject(error)),
      );
      await migrateDataFormat({ ...readOnly, versions: { get: (name) => readOnly.files.get(name), put: async () => {} } });
      logger.log("warn", "the data directory is not writable; opening it read-only", { error: messageOf(error) });
      fileSystem = writeGatedFileSystem(unguarded, () => lock.take());
    }
    const raft = new WalRaftStore({
      directory: new NodeDirectory(join(root, "raft", "wal"), root, fileSystem),
      clock,
      randomBytes: (length) => crypto.randomBytes(length),
      onTornTail: (path, offset) =>
        logger.log("warn", "truncated an incomplete record at the end of the Raft log", { path, offset }),
    });
    const snapshots = new SnapshotFiles({
      directory: new NodeDirectory(join(root, "raft", "snapshots"), root, fileSystem),
      clock,
      onDamaged: (path, error) => logger.log("error", "skipping a corrupt snapshot", { path, error: error.message }),
    });
    const files = new NodeFileStore(root, ["raft/wal", "raft/snapshots", lockName, fileLockName, dataFormatFile], fileSystem);
    await files.sweep();
    return {
      raft: await withEarlyEntriesMarked(raft, files),
      snapshots,
      files,
      measureSpace: diskSpaceMeter({ root, log: join(root, "raft", "wal"), snapshots: join(root, "raft", "snapshots") }),
      close: async () => {
        try {
          await raft.close();
          await files.close();
        } finally {
          await lock.release();
        }
      },
    };
  } catch (error) {
    await lock.release();
    throw error instanceof AgentError ? error : storageFailed(`open the data directory ${root}`, error);
  }
}

/** The right to write to a data directory: it exists, is locked, and has this release's format. */
class DirectoryClaim {
  readonly #root: string;
  readonly #fileSystem: FileSystem;
  readonly #options: Pick<OpenStorageOptions, "clock" | "logger">;
  #lock: DirectoryLock | undefined;
  #taken: Promise<void> | undefined;
  #isReleased = false;

  constructor(root: string, fileSystem: FileSystem, options: Pick<OpenStorageOptions, "clock" | "logger">) {
    this.#root = root;
    this.#fileSystem = fileSystem;
    this.#options = options;
  }

  /** May be called again after it has rejected. Concurrent callers share their attempts. */
  take(): Promise<void> {
    // An attempt in progress may have failed before this call, on a disk that has recovered since.
    return this.#taken === undefined ? this.#sharedAttempt() : this.#sharedAttempt().catch(() => this.#sharedAttempt());
  }

  /** Every `take` that has not resolved yet rejects. */
  async release(): Promise<void> {
    this.#isReleased = true;
    await this.#taken?.catch(() => undefined); // its callers get the error
    await this.#lock?.release();
  }

  async #sharedAttempt(): Promise<void> {
    if (!this.#isReleased) {
      this.#taken ??= this.#attempt().catch((error: unknown) => {
        this.#taken = undefined;
        throw error;
      });
      await this.#taken;
    }
    if (this.#isReleased) throw new AgentError("closed", { message: "Cannot write: the data directory is closed" });
  }

  async #attempt(): Promise<void> {
    const root = this.#root;
    const fileSystem = this.#fileSystem;
    const { clock, logger } = this.#options;
    // Try the lock before reporting this error, because another agent may be using the directory.
    const unmade = await makeDurableDirectory(fileSystem, root).catch((error: unknown) =>
      storageFailed(`use ${root} as data directory`, error),
    );
    if (unmade !== undefined && !isDiskFailure(unmade)) throw unmade;
    this.#lock ??= await lockDirectory(root, {
      clock,
      fileSystem,
      onTakenOver: (holder) => {
        logger.log("warn", "took over the data directory of a process that is gone", { path: root, pid: holder });
      },
    }).catch((error: unknown) =>
      Promise.reject(error instanceof AgentError && error.cause === directoryInUseCause ? error : (unmade ?? error)),
    );
    if (unmade !== undefined) throw unmade;
    await migrateDataFormat(versionedStore(root, fileSystem));
  }
}

function versionedStore(root: string, fileSystem: FileSystem): VersionedStore {
  const files = new NodeFileStore(root, [], fileSystem);
  return {
    path: root,
    versions: files,
    files,
    hasLog: () => hasLog(root, fileSystem),
    // Both of these files came later than the version file.
    async predatesVersions() {
      const mark = await files.get(`raft/wal/${durableMarkFileName}`);
      const hasCurrentMark = mark !== undefined && decodeDurableMark(mark) !== undefined;
      return !hasCurrentMark && (await files.get("boot-id")) === undefined;
    },
  };
}

/** Consul may also have a raft/wal directory, but its segments have different names. */
async function hasLog(root: string, fileSystem: FileSystem): Promise<boolean> {
  const path = join(root, "raft", "wal");
  try {
    return (await fileSystem.readdir(path)).some((name) => segmentPattern.test(name));
  } catch (error) {
    if (errnoOf(error) === "ENOENT" || errnoOf(error) === "ENOTDIR") return false;
    throw storageFailed(`read ${path}`, error);
  }
}
