/**
 * Small files that survive a crash, on node:fs.
 *
 * A new file is durable when its content *and* its directory have been synced. A replacement is
 * written under another name, synced, and renamed over the old file; then the directory is synced,
 * once for all changes that are made in it together.
 * A failed sync is never repeated, because afterwards nobody knows what the disk holds.
 */
import { dirname, join, relative, sep } from "node:path";
import type { FileStore } from "../../core/ports/storage.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import { unfinishedSuffix } from "../shared/directory.ts";
import { checkedFileName } from "../shared/file-name.ts";
import { isBeaconName } from "./liveness-socket.ts";
import {
  closing,
  type FileHandle,
  type FileSystem,
  makeDirectory,
  nodeFileSystem,
  openFile,
  storageFailed,
  syncDirectory,
  syncedWrites,
} from "./file-system.ts";
import { errnoOf } from "./go-errors.ts";

/** Most bytes of a file. A larger one was not written by the agent. */
const fileBytesMax = 64 * 1024 * 1024;
/** Names of the files that `replaceFile` leaves behind if its process is killed. */
const unfinishedPattern = /\.\d+-\d+\.tmp$/;

/** Writes a whole file under another name, syncs it, and renames it over the old one. */
async function replaceFile(fileSystem: FileSystem, path: string, content: Bytes): Promise<void> {
  const temporary = `${path}.${process.pid}-${++temporaries}${unfinishedSuffix}`;
  try {
    await closing(await openFile(fileSystem, temporary, "new", syncedWrites), async (handle) => {
      await writeAll(handle, content);
      if (syncedWrites === undefined || content.length === 0) await handle.sync();
    });
    await fileSystem.rename(temporary, path);
  } catch (error) {
    await fileSystem.unlink(temporary).catch(() => undefined); // the first error is the one to report
    throw error;
  }
}
let temporaries = 0;

async function writeAll(handle: FileHandle, content: Bytes): Promise<void> {
  for (let done = 0; done < content.length; )
    done += (await handle.write(content, done, content.length - done, null)).bytesWritten;
}

/** Small files below one directory. */
export class NodeFileStore implements FileStore {
  readonly #root: string;
  readonly #fileSystem: FileSystem;
  /** Folders that exist and are durable. */
  readonly #made = new Set<string>();
  /** Files and folders that are neither listed nor changed here, because they belong to others. */
  readonly #reserved: ReadonlySet<string>;
  /**
   * The last unfinished change of each name. Changes of the same name are made one after the other.
   */
  readonly #pending = new Map<string, Promise<void>>();
  /** By folder, the changes that wait for the same sync, while others may still join them. */
  readonly #groups = new Map<string, { readonly changes: Promise<void>[]; readonly synced: Promise<void> }>();

  constructor(root: string, reserved: readonly string[], fileSystem: FileSystem = nodeFileSystem) {
    this.#root = root;
    this.#fileSystem = fileSystem;
    this.#reserved = new Set(reserved);
  }

  async get(name: string): Promise<Bytes | undefined> {
    const path = this.#path(name);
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
      await closing(await openFile(this.#fileSystem, path, "append"), async (handle) => {
        await writeAll(handle, copy);
        if (sync) await handle.sync();
      });
      if (sync) await syncDirectory(this.#fileSystem, dirname(path));
    });
  }

  delete(name: string): Promise<void> {
    // The folder is synced even if the file is missing, because an earlier removal may have failed
    // to do so.
    return this.#inTurn(name, "remove", (path) =>
      this.#changeName(path, this.#fileSystem.unlink(path).catch(ignoreMissing)).catch(ignoreMissing),
    );
  }

  async list(prefix: string): Promise<readonly string[]> {
    const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    if (folder !== "") checkedFileName(folder.slice(0, -1));
    await Promise.all(this.#pending.values());
    const names: string[] = [];
    await this.#collect(join(this.#root, folder), names, (name) => !name.endsWith(unfinishedSuffix));
    return names.filter((name) => name.startsWith(prefix)).sort();
  }

  /**
   * Removes unfinished files of processes that were killed, and syncs the names that they have
   * changed, because this process builds on them. Errors are ignored, so that an agent with a
   * broken disk still starts.
   */
  async sweep(): Promise<void> {
    const names: string[] = [];
    const folders = await this.#collect(this.#root, names, (name) => unfinishedPattern.test(name));
    for (const name of names) await this.#fileSystem.unlink(join(this.#root, name)).catch(() => undefined);
    for (const folder of folders) await syncDirectory(this.#fileSystem, folder).catch(() => undefined);
  }

  /** Waits until all changes are finished. */
  async close(): Promise<void> {
    await Promise.all(this.#pending.values());
  }

  /**
   * Adds the names of the files below a directory. A symbolic link is a name of its own and is not
   * followed. Returns the directories that it has read.
   */
  async #collect(directory: string, names: string[], wanted: (name: string) => boolean): Promise<readonly string[]> {
    let found: Awaited<ReturnType<typeof readTyped>>;
    try {
      found = await readTyped(this.#fileSystem, directory);
    } catch (error) {
      const code = errnoOf(error);
      if (code === "ENOENT" || code === "ENOTDIR") return [];
      throw storageFailed(`list ${directory}`, error);
    }
    const folder = relative(this.#root, directory).split(sep).join("/");
    const read = [directory];
    for (const entry of found) {
      const name = folder === "" ? entry.name : `${folder}/${entry.name}`;
      if (this.#reserved.has(name)) continue;
      if (entry.isDirectory()) read.push(...(await this.#collect(join(directory, entry.name), names, wanted)));
      else if (!isBeaconName(entry.name) && wanted(entry.name)) names.push(name);
    }
    return read;
  }

  async #inTurn(name: string, act: string, change: (path: string) => Promise<void>): Promise<void> {
    const path = this.#path(name);
    const before = this.#pending.get(name);
    const done = (async () => {
      await before?.catch(() => undefined); // its own caller gets this error
      try {
        await change(path);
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
   * Resolves when `change` is done and its folder is synced. The sync also serves all changes that
   * begin in the folder before this one ends.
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
    await makeDirectory(this.#fileSystem, folder, this.#root);
    this.#made.add(folder);
  }

  #path(name: string): string {
    const checked = checkedFileName(name);
    for (const reserved of this.#reserved) {
      const clashes = checked === reserved || checked.startsWith(`${reserved}/`) || reserved.startsWith(`${checked}/`);
      if (!clashes) continue;
      throw new AgentError("bad-request", { message: `Not for files: ${JSON.stringify(name)} belongs to the log` });
    }
    return join(this.#root, checked);
  }
}

function ignoreMissing(error: unknown): void {
  const code = errnoOf(error);
  if (code !== "ENOENT" && code !== "ENOTDIR") throw error;
}

function readTyped(fileSystem: FileSystem, directory: string) {
  return fileSystem.readdir(directory, { withFileTypes: true });
}
