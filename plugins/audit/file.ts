/**
 * Appends lines to the files of one sink. With rotation, the path "dir/audit.json" stands for the
 * files "dir/audit-NANOSECONDS.json", as in Consul Enterprise.
 *
 * The file is opened for each batch of lines. So another program may move or delete it, and nothing
 * has to be closed when the agent stops. Only one operation runs at a time, so a disk that hangs
 * takes only one of the runtime's threads.
 */
import { Buffer } from "node:buffer";
import { constants, mkdir, open, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, extname, join } from "node:path";

export interface FileSettings {
  readonly path: string;
  readonly mode: number;
  /** For each of these three, 0 means no limit. */
  readonly rotateBytes: number;
  /** In milliseconds. */
  readonly rotateDuration: number;
  /** How many files are kept besides the current one. */
  readonly rotateMaxFiles: number;
}

/** The limit for the lines that wait for the disk. */
export const queueBytesMax = 8 * 1024 * 1024;
const directoryMode = 0o750;

interface QueuedLine {
  readonly bytes: Buffer;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

interface CurrentFile {
  readonly path: string;
  /** Milliseconds since 1970. */
  readonly createdAt: number;
  size: number;
}

export class AuditFile {
  readonly #settings: FileSettings;
  readonly #directory: string;
  readonly #prefix: string;
  readonly #extension: string;
  readonly #queue: QueuedLine[] = [];
  #queueBytes = 0;
  #isWriting = false;
  #current: CurrentFile | undefined;

  constructor(settings: FileSettings) {
    this.#settings = settings;
    this.#directory = dirname(settings.path);
    this.#extension = extname(settings.path);
    this.#prefix = `${basename(settings.path, this.#extension)}-`;
  }

  /** Resolves when the line is written. Rejects if that fails, or if the queue is full. */
  append(line: string): Promise<void> {
    const bytes = Buffer.from(line);
    if (this.#queueBytes + bytes.length > queueBytesMax)
      return Promise.reject(new Error(`writes to ${this.#settings.path} hang or are too slow`));

    this.#queueBytes += bytes.length;
    return new Promise((resolve, reject) => {
      this.#queue.push({ bytes, resolve, reject });
      if (!this.#isWriting) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isWriting = true;
    while (this.#queue.length > 0) {
      let batch: readonly QueuedLine[] | undefined;
      try {
        const file = await this.#fileToWrite();
        batch = this.#takeBatch(this.#roomIn(file));
        file.size = await appendWholeLines(file.path, Buffer.concat(batch.map(({ bytes }) => bytes)), this.#settings.mode);
        for (const line of batch) line.resolve();
      } catch (error) {
        // The directory may have been deleted, so the next attempt starts from the beginning.
        this.#current = undefined;
        for (const line of batch ?? this.#takeBatch(Number.POSITIVE_INFINITY)) line.reject(error);
      }
    }
    this.#isWriting = false;
  }

  /** Takes lines until they have filled `room`, and at least one. */
  #takeBatch(room: number): readonly QueuedLine[] {
    let count = 0;
    let bytes = 0;
    for (const line of this.#queue) {
      count++;
      bytes += line.bytes.length;
      if (bytes >= room) break;
    }
    this.#queueBytes -= bytes;
    return this.#queue.splice(0, count);
  }

  #roomIn({ size }: CurrentFile): number {
    const { rotateBytes } = this.#settings;
    return rotateBytes > 0 ? rotateBytes - size : Number.POSITIVE_INFINITY;
  }

  async #fileToWrite(): Promise<CurrentFile> {
    this.#current ??= await this.#findCurrent();
    if (!this.#isDueForRotation(this.#current)) return this.#current;

    // An old file that cannot be removed must not stop the log. The next rotation tries again.
    await this.#removeOldFiles().catch(() => {});
    this.#current = this.#newFile(Math.max(Date.now(), this.#current.createdAt + 1));
    return this.#current;
  }

  /** Continues the newest file, so that repeated restarts cannot rotate the older ones away. */
  async #findCurrent(): Promise<CurrentFile> {
    const { path, rotateBytes, rotateDuration } = this.#settings;
    await mkdir(this.#directory, { recursive: true, mode: directoryMode });
    if (rotateBytes === 0 && rotateDuration === 0) return { path, createdAt: 0, size: 0 };

    const newest = (await this.#listFiles()).at(-1);
    return newest === undefined ? this.#newFile(Date.now()) : { ...newest, size: (await stat(newest.path)).size };
  }

  /** An empty file is kept in use. Otherwise a full disk would replace all files by empty ones. */
  #isDueForRotation(file: CurrentFile): boolean {
    const { rotateDuration } = this.#settings;
    const isOld = rotateDuration > 0 && Date.now() - file.createdAt >= rotateDuration;
    return file.size > 0 && (isOld || this.#roomIn(file) <= 0);
  }

  #newFile(createdAt: number): CurrentFile {
    return { path: join(this.#directory, `${this.#prefix}${createdAt}000000${this.#extension}`), createdAt, size: 0 };
  }

  async #removeOldFiles(): Promise<void> {
    const { rotateMaxFiles } = this.#settings;
    if (rotateMaxFiles === 0) return;
    const oldFiles = (await this.#listFiles()).slice(0, -rotateMaxFiles);
    // The newest go first, so that one file that cannot be removed does not keep all later ones.
    for (const { path } of oldFiles.reverse()) await rm(path, { force: true });
  }

  /** The files of this sink, oldest first. */
  async #listFiles(): Promise<readonly Omit<CurrentFile, "size">[]> {
    const names = (await readdir(this.#directory)).sort();
    return names.flatMap((name) => {
      const stamp = name.slice(this.#prefix.length, name.length - this.#extension.length);
      const isOurs = name.startsWith(this.#prefix) && name.endsWith(this.#extension) && /^\d{19}$/.test(stamp);
      return isOurs ? [{ path: join(this.#directory, name), createdAt: Number(stamp.slice(0, -6)) }] : [];
    });
  }
}

/** Returns the new size of the file. After an error, the file has none of `content`. */
async function appendWholeLines(path: string, content: Buffer, mode: number): Promise<number> {
  // A link that somebody has planted must not redirect the log.
  const noFollow = constants.O_NOFOLLOW ?? 0;
  const handle = await open(path, constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | noFollow, mode);
  try {
    const before = await handle.stat();
    // The umask has been applied to the mode of a new file. Some file systems have no modes.
    if (before.isFile() && before.size === 0) await handle.chmod(mode).catch(() => {});
    try {
      await handle.writeFile(content);
    } catch (error) {
      if (before.isFile()) await handle.truncate(before.size).catch(() => {});
      throw error;
    }
    return before.size + content.length;
  } finally {
    await handle.close();
  }
}
