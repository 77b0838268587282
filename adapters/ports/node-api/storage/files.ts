/**
 * Small files that survive a crash, on node:fs.
 *
 * A new file is durable when its content *and* its directory have been synced. A replacement is
 * written under another name, synced, and renamed over the old file; then the directory is synced,
 * once for all changes that are made in it together.
 * A failed sync is never repeated, because afterwards nobody knows what the disk holds.
 */
import type { Dirent } from "node:fs";
import { dirname, join } from "node:path";
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { FileStore } from "../../../../core/ports/storage.ts";
import { tempFileSuffix } from "../../portable/storage/directory.ts";
import { checkedFileName } from "../../portable/storage/file-name.ts";
import { errnoOf } from "../system/go-errors.ts";
import {
  type FileHandle,
  type FileSystem,
  makeDurableDirectory,
  nodeFileSystem,
  openRegularFile,
  storageFailed,
  syncDirectory,
  syncWriteFlag,
  withFileHandle,
} from "./file-system.ts";
import { isLivenessSocketName } from "./liveness-socket.ts";

/** The maximum size of a file. A larger one was not written by the agent. */
const fileBytesMax = 64 * 1024 * 1024;
/** Names of the files that `replaceFile` leaves behind if its process is killed. */
const unfinishedPattern = /\.proconsul-\d+-\d+\.tmp$/;

/** Writes a whole file under another name, syncs it, and renames it over the old one. */
async function replaceFile(fileSystem: FileSystem, path: string, content: Bytes): Promise<void> {
  const temporary = `${path}.proconsul-${process.pid}-${++temporaries}${tempFileSuffix}`;
  try {
    await withFileHandle(await openRegularFile(fileSystem, temporary, "new", syncWriteFlag), async (handle) => {
      await writeAll(handle, content);
      if (syncWriteFlag === undefined || content.length === 0) await handle.sync();
    });
    await fileSystem.rename(temporary, path);
  } catch (error) {
    await fileSystem.unlink(temporary).catch(() => undefined); // the first error is the one to report
    throw error;
  }
}
let temporaries = 0;

async function writeAll(handle: FileHandle, content: Bytes): Promise<void> {
  for (let done = 0; done < content.length;)
    done += (await handle.write(content, done, content.length - done, null)).bytesWritten;
}

/** Small files below one directory. */
export class NodeFileStore implements FileStore {
  readonly #root: string;
  readonly #fileSystem: FileSystem;
  /** Directories that exist and are durable. */
  readonly #made = new Set<string>();
  /** Files and directories that belong to other components, and are neither listed nor changed. */
  readonly #reserved: ReadonlySet<string>;
  /**
   * The last unfinished change of each name. Changes of the same name are made one after the other.
   */
  readonly #pending = new Map<string, Promise<void>>();
  /** For each directory, the changes that wait for the same sync, while others may still join. */
  readonly #groups = new Map<string, { readonly changes: Promise<void>[]; readonly synced: Promise<void> }>();
  /** The sweep of each directory. Undefined while this store does not sweep. */
  #swept: Map<string, Promise<void>> | undefined;

  constructor(root: string, reserved: readonly string[], fileSystem: FileSystem = nodeFileSystem) {
    this.#root = root;
    this.#fileSystem = fileSystem;
    this.#reserved = new Set(reserved);
  }

  async get(name: string): Promise<Bytes | undefined> {
    const path = this.#path(name);
    await this.#sweepOnce(dirname(path));
    await this.#pending.get(name);
    try {
      return await this.#fileSystem.readSmall(path, fileBytesMax);
    } catch (error) {
      const code = errnoOf(error);
      if (code === "ENOENT" || code === "ENOTDIR" || code === "EISDIR") return undefined;
      throw storageFailed(`read ${path}`, error);
    }
  }

  put(name: string, content: Bytes): Promise<void> {
    // Copy the content now, because the caller may change it while earlier changes of this name are
    // still being made.
    const copy = content.slice();
    return this.#inTurn(name, "write", async (path) => {
      await this.#makeFolderOf(path);
      await this.#changeName(path, replaceFile(this.#fileSystem, path, copy));
    });
  }

  append(name: string, content: Bytes, { sync = false }: { readonly sync?: boolean } = {}): Promise<void> {
    const copy = content.slice();
    return this.#inTurn(name, "write", async (path) => {
      await this.#makeFolderOf(path);
      await withFileHandle(await openRegularFile(this.#fileSystem, path, "append"), async (handle) => {
        await writeAll(handle, copy);
        if (sync) await handle.sync();
      });
      if (sync) await syncDirectory(this.#fileSystem, dirname(path));
    });
  }

  delete(name: string): Promise<void> {
    // The directory is synced even if the file is missing, because an earlier removal may have
    // failed to sync it.
    return this.#inTurn(name, "remove", (path) =>
      this.#changeName(path, this.#fileSystem.unlink(path).catch(ignoreMissing)).catch(ignoreMissing),
    );
  }

  async list(prefix: string): Promise<readonly string[]> {
    const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    if (folder !== "") checkedFileName(folder.slice(0, -1));
    await Promise.all(this.#pending.values());
    await this.#sweepOnce(join(this.#root, folder, "."));
    const names: string[] = [];
    await this.#collect(folder, prefix, names);
    return names.sort();
  }

  /**
   * Call this first, and only while holding the data directory's lock. From then on, each directory
   * is swept before its first use. Other directories, such as `lost+found` or a backup, are never
   * opened.
   */
  async sweep(): Promise<void> {
    this.#swept = new Map();
    await this.#sweepOnce(join(this.#root, "."));
  }

  /** Waits until all changes are finished. */
  async close(): Promise<void> {
    await Promise.all(this.#pending.values());
  }

  /**
   * Removes unfinished files of processes that were killed, and syncs the names that they have
   * changed, because this process builds on them. Errors are ignored, so that an agent with a
   * broken disk still starts.
   */
  #sweepOnce(folder: string): Promise<void> | undefined {
    if (this.#swept === undefined) return undefined;
    const fileSystem = this.#fileSystem;
    const sweep = async (): Promise<void> => {
      for (const name of await fileSystem.readdir(folder))
        if (unfinishedPattern.test(name)) await fileSystem.unlink(join(folder, name)).catch(() => undefined);
      await syncDirectory(fileSystem, folder);
    };
    const swept = this.#swept.get(folder) ?? sweep().catch(() => undefined);
    this.#swept.set(folder, swept);
    return swept;
  }

  /**
   * Adds the names that start with `prefix` and lie below `folder`, which is "" or ends in "/". A
   * symbolic link is listed and not followed. So is a subdirectory that this user may not read,
   * whose name then ends in "/".
   */
  async #collect(folder: string, prefix: string, names: string[]): Promise<void> {
    const directory = join(this.#root, folder);
    let found: Dirent[];
    try {
      found = await this.#fileSystem.readdir(directory, { withFileTypes: true });
    } catch (error) {
      const code = errnoOf(error);
      if (code === "EACCES" && !prefix.startsWith(folder)) names.push(folder);
      else if (code !== "ENOENT" && code !== "ENOTDIR") throw storageFailed(`list ${directory}`, error);
      return;
    }
    for (const entry of found) {
      const name = folder + entry.name;
      if (!name.startsWith(prefix) || this.#reserved.has(name)) continue;
      if (entry.isDirectory()) await this.#collect(`${name}/`, prefix, names);
      else if (!isLivenessSocketName(entry.name) && !name.endsWith(tempFileSuffix)) names.push(name);
    }
  }

  async #inTurn(name: string, act: string, change: (path: string) => Promise<void>): Promise<void> {
    const path = this.#path(name);
    const before = this.#pending.get(name);
    const done = (async () => {
      await before?.catch(() => undefined); // its own caller gets this error
      await this.#sweepOnce(dirname(path));
      try {
        await this.#fileSystem.inDirectory(dirname(path), () => change(path));
      } catch (error) {
        throw storageFailed(`${act} ${path}`, error);
      }
    })();
    const settled = done.catch(() => undefined);
    this.#pending.set(name, settled);
    await settled;
    if (this.#pending.get(name) === settled) this.#pending.delete(name);
    return done;
  }

  /**
   * Resolves when `change` is done and its directory is synced. The sync also covers all changes
   * that begin in the directory before this one finishes.
   */
  async #changeName(path: string, change: Promise<void>): Promise<void> {
    const folder = dirname(path);
    let group = this.#groups.get(folder);
    if (group === undefined) {
      const changes: Promise<void>[] = [];
      const sync = async (): Promise<void> => {
        this.#groups.delete(folder);
        const outcomes = await Promise.allSettled(changes);
        if (outcomes.some(({ status }) => status === "fulfilled")) await syncDirectory(this.#fileSystem, folder);
      };
      group = { changes, synced: change.then(sync, sync) };
      this.#groups.set(folder, group);
    }
    group.changes.push(change);
    await Promise.all([change, group.synced]);
  }

  async #makeFolderOf(path: string): Promise<void> {
    const folder = dirname(path);
    if (this.#made.has(folder)) return;
    await makeDurableDirectory(this.#fileSystem, folder, this.#root);
    this.#made.add(folder);
  }

  #path(name: string): string {
    // Windows and macOS ignore case.
    const checked = checkedFileName(name).toLowerCase();
    for (const reserved of this.#reserved) {
      const clashes = checked === reserved || checked.startsWith(`${reserved}/`) || reserved.startsWith(`${checked}/`);
      if (!clashes) continue;
      throw new AgentError("bad-request", { message: `Invalid file name: ${JSON.stringify(name)} is reserved for Raft storage` });
    }
    return join(this.#root, name);
  }
}

function ignoreMissing(error: unknown): void {
  const code = errnoOf(error);
  if (code !== "ENOENT" && code !== "ENOTDIR") throw error;
}
