/** Reads the state inside an archive and verifies it, for a restore and for the command line. */

import { type ByteContent, type Bytes, piecesOf, readWhole } from "../../base/bytes.ts";
import { messageOf, rejected } from "../../base/errors/errors.ts";
import type { LogIndex } from "../../base/types/ids.ts";
import { Pipe } from "../../formats/codec/pipe.ts";
import type { ByteSource } from "../../formats/codec/value-stream.ts";
import type { Compression } from "../../ports/compression.ts";
import type { Clock, Crypto, Runtime } from "../../ports/mod.ts";
import type { StateSize } from "../../state/capacity/state-size.ts";
import { SnapshotReader } from "../../state/catalog/snapshot/snapshot.ts";
import { SnapshotWriter } from "../../state/catalog/snapshot/writer.ts";
import { Tables } from "../../state/catalog/tables/tables.ts";
import { Watches } from "../../state/catalog/tables/watch.ts";
import { entryUnsupportedByConsul18 } from "./consul-entries.ts";
import type { Row } from "./consul-records.ts";
import { type ArchiveMeta, decompressArchive, readArchive, stateBytesMax, writeArchive } from "./format.ts";
import { type StoredRecord, visitRecords } from "./inspect.ts";
import { migrateState } from "./migrate-state.ts";
import { type StateSummary, scanState, translateState, withSecretHash } from "./read-state.ts";
import { KeysUnreadableByConsul } from "./unreadable-keys.ts";

export { KeysUnreadableByConsul };

/** Returns the uncompressed archive from its start, each time that it is called. */
export type ArchiveSource = () => AsyncIterable<Bytes>;

/** A file in memory, or a function that reads it from its start. It is compressed with gzip. */
export type ArchiveFile = Bytes | (() => ByteContent);

/** The archive in a file. */
export function openArchive(file: ArchiveFile, compression: Compression): ArchiveSource {
  return () => decompressArchive(typeof file === "function" ? file() : file, (content) => compression.gunzip(content));
}

/** An archive whose checksums are right. */
export interface VerifiedArchive {
  readonly meta: ArchiveMeta;
  /** Undefined if the state cannot be restored. */
  readonly summary: StateSummary | undefined;
  /** Why the state cannot be restored. The archive may still be a good backup of Consul. */
  readonly restoreError?: unknown;
}

/** Reads an archive to its end. Throws `rejected` with Consul's text if it is corrupt. */
export async function verifyArchive(
  crypto: Crypto,
  archive: ArchiveSource,
  onRow?: Parameters<typeof scanState>[1],
): Promise<VerifiedArchive> {
  const { meta, result } = await readStoredState(crypto, archive(), async (source) => {
    // An error of the whole archive takes precedence over an error in its state. So the archive is
    // always read to its end.
    const found = await scanState(migrateState(source, crypto), onRow).then(
      (summary) => ({ summary }),
      (restoreError: unknown) => ({ summary: undefined, restoreError }),
    );
    while ((await source.read()) !== undefined);
    return found;
  });
  return { meta, ...result };
}

/**
 * Verifies the checksums and the structure of a file of `consul snapshot save`, in constant memory.
 * `error` says why a restore would refuse the file. `meta` is undefined if the file is corrupt.
 * Rejects only if `file` throws, because a file that cannot be read now may be intact.
 */
export async function verifySnapshotFile(
  { crypto, compression }: Pick<Runtime, "crypto" | "compression">,
  file: ByteContent,
): Promise<{ readonly meta: ArchiveMeta | undefined; readonly error: string | undefined }> {
  if (compression === undefined) return { meta: undefined, error: "this runtime cannot decompress it" };
  let isUnreadable = false;
  async function* read(): AsyncGenerator<Bytes> {
    try {
      yield* piecesOf(file);
    } catch (error) {
      isUnreadable = true;
      throw error;
    }
  }
  try {
    const { meta, restoreError } = await verifyArchive(crypto, openArchive(read, compression));
    return { meta, error: restoreError === undefined ? undefined : messageOf(restoreError) };
  } catch (error) {
    if (isUnreadable) throw error;
    return { meta: undefined, error: messageOf(error) };
  }
}

/**
 * Throws `rejected` unless the whole state can be restored, or with `partial` a safe part of it.
 */
export function requireRestorable({ summary, restoreError }: VerifiedArchive, partial: boolean, partialFlag: string): void {
  if (summary === undefined) throw restoreError;
  if (partial || summary.dropped.size === 0) return;
  throw rejected(
    `Cannot restore the snapshot: it contains records that Proconsul does not support: ${formatDroppedRecords(summary)}. Remove them in Consul and save again, or leave them behind (${partialFlag})`,
  );
}

export function formatDroppedRecords({ dropped }: StateSummary): string {
  return [...dropped].map(([name, count]) => `${name} (${count})`).join(", ");
}

/** Reads the archive again, and gives its state to `consume` as a snapshot of the catalog. */
export async function readAsCatalogSnapshot<Result>(
  crypto: Crypto,
  archive: ArchiveSource,
  { summary, restoreError, onRow }: VerifiedArchive & { readonly onRow?: ((row: Row) => void) | undefined },
  consume: (frames: AsyncIterable<Bytes>) => Promise<Result>,
): Promise<Result> {
  if (summary === undefined) throw restoreError;
  return (await readState(crypto, archive(), (source) => consume(translateState(source, summary, crypto, onRow)))).result;
}

/**
 * Applies the checks of a restore to every row, without a server. Throws what a restore would.
 * Returns the config entries that Consul 1.8 crashes on, as "KIND/NAME". Adds the state to `size`.
 */
export async function dryRunRestore(
  crypto: Crypto,
  archive: ArchiveSource,
  verified: VerifiedArchive,
  visit?: (row: Row) => void,
  size?: StateSize,
): Promise<readonly string[]> {
  const entries = new EntriesUnsupportedByConsul18();
  const onRow = (row: Row): void => {
    visit?.(row);
    size?.add(row);
    entries.add(row);
  };
  await readAsCatalogSnapshot(crypto, archive, { ...verified, onRow }, async (frames) => {
    const reader = new SnapshotReader(new Tables(new Watches()), "check-only");
    for await (const frame of frames) {
      reader.push(frame);
      if (size !== undefined) size.snapshotBytes += frame.length;
    }
    reader.finish();
  });
  return entries.names(verified.summary);
}

export interface CheckedBackup {
  readonly meta: ArchiveMeta;
  /** The config entries that Consul 1.8 crashes on, as "KIND/NAME". */
  readonly unsupportedEntries: readonly string[];
  readonly unreadableKeys: KeysUnreadableByConsul;
}

/**
 * Verifies an archive, and its rows as a restore would, in one pass. Of a file that Consul wrote,
 * only the checksums count: it is a good backup of Consul, even if Proconsul cannot restore it.
 */
export async function verifyBackup(crypto: Crypto, archive: ArchiveSource, visit?: (row: Row) => void): Promise<CheckedBackup> {
  const reader = new SnapshotReader(new Tables(new Watches()), "check-only");
  const entries = new EntriesUnsupportedByConsul18();
  const unreadableKeys = new KeysUnreadableByConsul();
  const check = (row: Row, lastIndex: LogIndex): void => {
    unreadableKeys.add(row);
    reader.pushRow(row[0], withSecretHash(row, crypto), lastIndex);
    visit?.(row);
    entries.add(row);
  };

  // Only these rows can come before one that they name, which is their auth method.
  const deferred: Row[] = [];
  const { meta, summary, restoreError } = await verifyArchive(crypto, archive, (row, lastIndex) => {
    if (row[0] === "tokens" || row[0] === "bindingRules") deferred.push(row);
    else check(row, lastIndex);
  });
  if (meta.release === undefined) return { meta, unsupportedEntries: [], unreadableKeys: new KeysUnreadableByConsul() };
  if (summary === undefined) throw restoreError;

  // These parts are complete only at the end of the file.
  reader.push(new SnapshotWriter().begin(summary));
  for (const index of summary.indexes) check(["indexes", index], summary.lastIndex);
  for (const row of summary.firstRows) if (row[0] === "ca") check(row, summary.lastIndex);
  for (const row of deferred) check(row, summary.lastIndex);
  return { meta, unsupportedEntries: entries.names(summary), unreadableKeys };
}

class EntriesUnsupportedByConsul18 {
  readonly #names = new Set<string>();
  #hasIntentions = false;

  add(row: Row): void {
    const name = entryUnsupportedByConsul18(row);
    if (name !== undefined) this.#names.add(name);
    this.#hasIntentions ||= row[0] === "intentions";
  }

  names(summary: StateSummary | undefined): readonly string[] {
    const hasIntentionEntries = this.#hasIntentions && summary?.hasSystemMetadata === true;
    return this.#names.size === 0 && hasIntentionEntries ? ["service-intentions"] : [...this.#names];
  }
}

/** Calls `visit` with each record as it is stored. The checksums are compared only at the end. */
export async function visitArchiveRecords(
  crypto: Crypto,
  archive: ArchiveSource,
  visit: (record: StoredRecord) => void,
): Promise<void> {
  await readState(crypto, archive(), (state) => visitRecords(state, visit));
}

/** Returns a snapshot file with the same state, and with `changes` in its meta.json. */
export async function rewriteArchiveMeta(
  { crypto, compression, clock }: { readonly crypto: Crypto; readonly compression: Compression; readonly clock: Clock },
  file: Bytes,
  changes: Partial<ArchiveMeta>,
): Promise<Bytes> {
  const archive = openArchive(file, compression);
  const hash = crypto.sha256();
  const meta = await readArchive(crypto, archive(), { onState: (piece) => void hash.update(piece) });
  const { result } = await readStoredState(crypto, archive(), async (state) => {
    const content = writeArchive(crypto, { ...meta, ...changes }, hash.digest(), clock.wall() / 1000, allOf(state));
    return readWhole(compression.gzip(content));
  });
  return result;
}

/** Like {@link readStoredState}, but the state has today's format. */
function readState<Result>(
  crypto: Crypto,
  archive: AsyncIterable<Bytes>,
  consume: (state: ByteSource) => Promise<Result>,
): Promise<{ readonly meta: ArchiveMeta; readonly result: Result }> {
  return readStoredState(crypto, archive, (state) => consume(migrateState(state, crypto)));
}

/**
 * Reads an archive while `consume` reads the state inside it. Rejects with the first error of the
 * two.
 */
async function readStoredState<Result>(
  crypto: Crypto,
  archive: AsyncIterable<Bytes>,
  consume: (state: ByteSource) => Promise<Result>,
): Promise<{ readonly meta: ArchiveMeta; readonly result: Result }> {
  const pipe = new Pipe();
  const consumed = consume(pipe);
  consumed.catch((error: unknown) => pipe.abandon(error));
  try {
    const meta = await readArchive(crypto, archive, { stateBytesMax, onState: (piece) => pipe.write(piece) });
    pipe.end();
    return { meta, result: await consumed };
  } catch (error) {
    pipe.fail(error);
    await consumed.catch(() => undefined); // `error` came first, so a later one is ignored
    throw error;
  }
}

async function* allOf(source: ByteSource): AsyncGenerator<Bytes> {
  for (let piece = await source.read(); piece !== undefined; piece = await source.read()) yield piece;
}
