/**
 * node:fs over the simulator's disk, so that the real file store can lose power. Each folder is a
 * disk of its own: syncing one says nothing about another, or about the folder's own name.
 *
 * A call takes effect in one `step`, and returns in a later one. Steps come in random order.
 */
import { constants } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { FileSystem } from "../../adapters/ports/node-api/storage/file-system.ts";
import type { Bytes } from "../../core/base/bytes.ts";
import { type Random, randomBelow } from "../../core/ports/random.ts";
import { type SimFile, SimFiles } from "../simulator/files.ts";

export class SimulatedFileSystem {
  /** So many of 100 changes and syncs fail. */
  failurePercent = 0;
  readonly #random: Random;
  readonly #folders = new Map<string, { readonly files: SimFiles; isDurable: boolean }>();
  #steps: (() => void)[] = [];

  /** `root` and its parent exist. */
  constructor(random: Random, root: string) {
    this.#random = random;
    for (const path of [dirname(root), root]) this.#folders.set(path, { files: new SimFiles(random), isDurable: true });
  }

  /** Returns false if no call is under way. */
  step(): boolean {
    if (this.#steps.length === 0) return false;
    this.#steps.splice(randomBelow(this.#random, this.#steps.length), 1)[0]?.();
    return true;
  }

  /** The calls under way never return. */
  kill(): void {
    this.#steps = [];
  }

  powerFailure(): void {
    this.kill();
    for (const [path, { files, isDurable }] of this.#folders)
      if (isDurable && this.#folders.has(dirname(path))) files.powerFailure();
      else this.#folders.delete(path);
  }

  readonly calls = {
    // It never fails with EIO, because `makeMissingDirectories` would then look at the real disk.
    mkdir: (path: string) =>
      this.#call(() => {
        this.#filesIn(dirname(path));
        if (!this.#folders.has(path)) this.#folders.set(path, { files: new SimFiles(this.#random), isDurable: false });
      }),
    readdir: (path: string) =>
      this.#call(() => [
        ...Array.from(this.#filesIn(resolve(path)).list(), (name) => ({ name, isDirectory: () => false })),
        ...this.#foldersIn(resolve(path)).map(([folder]) => ({ name: basename(folder), isDirectory: () => true })),
      ]),
    inDirectory: (_directory: string, use: () => Promise<unknown>) => use(),
    readSmall: (path: string) => this.#call(() => this.#holderOf(path).read(basename(path))),
    rename: (from: string, to: string) => this.#change(() => this.#holderOf(from).rename(basename(from), basename(to))),
    unlink: (path: string) => this.#change(() => this.#holderOf(path).remove(basename(path))),
    open: (path: string, flags: number | "r" | "r+") =>
      this.#change(() => {
        if (typeof flags === "string") return this.#openedFolder(path);
        const files = this.#filesIn(dirname(path));
        return this.#openedFile(files, files.create(basename(path)), (flags & constants.O_DSYNC) !== 0);
      }),
  } as unknown as FileSystem;

  #openedFolder(path: string): object {
    const files = this.#filesIn(path);
    const sync = (): void => {
      files.syncNames();
      for (const [, folder] of this.#foldersIn(path)) folder.isDurable = true;
    };
    return { sync: () => this.#change(sync), close: async () => {} };
  }

  #openedFile(files: SimFiles, file: SimFile, syncsWrites: boolean): object {
    return {
      write: (bytes: Bytes, offset: number, length: number) =>
        this.#change(() => {
          files.write(file, file.seen.length, bytes.subarray(offset, offset + length));
          if (syncsWrites) files.sync(file);
          return { bytesWritten: length };
        }),
      sync: () => this.#change(() => files.sync(file)),
      close: async () => {},
    };
  }

  #foldersIn(path: string) {
    return [...this.#folders].filter(([folder]) => folder !== path && dirname(folder) === path);
  }

  #filesIn(folder: string): SimFiles {
    return this.#folders.get(folder)?.files ?? fail("ENOENT");
  }

  #holderOf(path: string): SimFiles {
    const files = this.#filesIn(dirname(path));
    return files.find(basename(path)) === undefined ? fail("ENOENT") : files;
  }

  #change<Result>(act: () => Result): Promise<Result> {
    return this.#call(() => (randomBelow(this.#random, 100) < this.failurePercent ? fail("EIO") : act()));
  }

  async #call<Result>(act: () => Result): Promise<Result> {
    await new Promise<void>((proceed) => this.#steps.push(proceed));
    try {
      return act();
    } finally {
      await new Promise<void>((proceed) => this.#steps.push(proceed));
    }
  }
}

function fail(code: string): never {
  throw Object.assign(new Error(code), { code });
}
