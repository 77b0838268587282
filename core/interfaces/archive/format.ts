/**
 * The archive that `consul snapshot` saves: the state of the servers in one file, with checksums.
 *
 *   gzip( tar( meta.json, state.bin, SHA256SUMS ) )                      Consul 1.8, snapshot/archive.go
 *
 * Consul and Proconsul restore each other's archives. consul-records.ts describes `state.bin`.
 *
 * Archives are written and read as streams. The caller compresses and decompresses them with what
 * its platform offers. This file handles the bytes inside, and reports errors with Consul's texts.
 */

import { type ByteContent, type Bytes, concat, emptyBytes, equalBytes, fromHex, text, utf8 } from "../../base/bytes.ts";
import { AgentError, messageOf, rejected } from "../../base/errors/errors.ts";
import type { JsonObject } from "../../base/types/json.ts";
import { splitIntoChunks } from "../../formats/codec/byte-transform.ts";
import type { Compression } from "../../ports/compression.ts";
import type { Crypto } from "../../ports/crypto.ts";
import { type TarEntry, TarError, TarReader, tarEnd, tarHeader, tarPadding } from "./tar.ts";

/** The largest compressed archive file. The server that restores it holds it in memory. */
export const archiveBytesMax = 512 * 1024 * 1024;
/** The largest state. Its records repeat their field names, so it is larger than its rows. */
export const stateBytesMax = 4 * 1024 * 1024 * 1024;
const metaBytesMax = 1024 * 1024;
/** Consul has the same limit for this list. */
const sumsBytesMax = 10_000;

/** The content of meta.json, as Consul's Raft library writes it. */
export interface ArchiveMeta {
  readonly version: number;
  /** "TERM-INDEX-MILLIS". */
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly servers: readonly { readonly id: string; readonly address: string; readonly voter: boolean }[];
  /** The size of state.bin in bytes. */
  readonly size: number;
  /** The release of Proconsul that wrote the archive. Absent if Consul wrote it. */
  readonly release?: string;
  /** The last entry of Proconsul's log in the state. After a restore, `index` is higher. */
  readonly logIndex?: number;
  /**
   * The term of the cluster's last leader, and its commit index when it had stepped down. Only
   * `consul migrate save` writes it.
   */
  readonly lastCommit?: { readonly term: number; readonly index: number };
}

/**
 * Yields the archive, not yet compressed. `sha256` is the hash of the state, and `modified` the
 * time in seconds since 1970. The caller has to read the state twice, because a tar file contains
 * the size of a file before its content. Throws if `state` does not have the size that `meta`
 * gives.
 */
export async function* writeArchive(
  crypto: Crypto,
  meta: ArchiveMeta,
  sha256: Bytes,
  modified: number,
  state: AsyncIterable<Bytes>,
): AsyncGenerator<Bytes> {
  const metaJson = utf8(formatMeta(meta));
  const sums = utf8(`${crypto.sha256().update(metaJson).digest().toHex()}  meta.json\n${sha256.toHex()}  state.bin\n`);
  yield concat([
    tarHeader({ name: "meta.json", size: metaJson.length }, modified),
    metaJson,
    tarPadding(metaJson.length),
    tarHeader({ name: "state.bin", size: meta.size }, modified),
  ]);
  let size = 0;
  for await (const piece of state) {
    size += piece.length;
    yield piece;
  }
  if (size !== meta.size)
    throw new AgentError("snapshot-corrupt", { message: "Cannot archive the state: its size changed between two reads" });
  yield concat([
    tarPadding(size),
    tarHeader({ name: "SHA256SUMS", size: sums.length }, modified),
    sums,
    tarPadding(sums.length),
    tarEnd,
  ]);
}

export interface ReadArchiveOptions {
  /**
   * Called with each piece of the state while the archive is being read. Whether the archive is
   * intact is known only at its end.
   */
  readonly onState?: (piece: Bytes) => void | Promise<void>;
  readonly stateBytesMax?: number;
}

/**
 * Reads an archive to its end. Throws `rejected` with Consul's text if the archive is corrupt, and
 * whatever `onState` throws.
 */
export async function readArchive(
  crypto: Crypto,
  archive: AsyncIterable<Bytes>,
  options: ReadArchiveOptions = {},
): Promise<ArchiveMeta> {
  const reader = new TarReader(archive);
  try {
    const meta = await readEntries(crypto, reader, options).catch((error: unknown) => {
      throw error instanceof ArchiveError ? rejected(`failed to read snapshot file: ${error.message}`) : error;
    });
    // Errors after the last entry, such as a wrong gzip checksum, are reported without a prefix.
    await withErrorContext(
      (message) => message,
      () => reader.drain(),
    );
    return meta;
  } catch (error) {
    throw error instanceof ArchiveError || error instanceof GzipError ? rejected(error.message) : error;
  } finally {
    await reader.close().catch(() => {});
  }
}

async function readEntries(
  crypto: Crypto,
  reader: TarReader,
  { onState, stateBytesMax = Number.POSITIVE_INFINITY }: ReadArchiveOptions,
): Promise<ArchiveMeta> {
  const digests: Record<string, Bytes> = {};
  const seen = new Set<string>();
  let meta: ArchiveMeta | undefined;
  let sums = emptyBytes;
  for (;;) {
    const entry = await withErrorContext(
      (message) => `failed reading snapshot: ${message}`,
      () => reader.next(),
    );
    if (entry === undefined) break;
    if (seen.has(entry.name)) throw new ArchiveError(`unexpected file ${JSON.stringify(entry.name)} in snapshot`);
    seen.add(entry.name);
    switch (entry.name) {
      case "meta.json": {
        const json = await withErrorContext(
          (message) => `failed to read snapshot metadata: ${message}`,
          () => readWhole(reader, entry, metaBytesMax),
        );
        digests[entry.name] = crypto.sha256().update(json).digest();
        meta = parseMeta(json);
        break;
      }
      case "state.bin": {
        const hash = crypto.sha256();
        const content = reader.content(entry);
        if (entry.size > stateBytesMax)
          throw new ArchiveError(
            `failed to read or write snapshot data: ${entry.size} bytes exceed the limit of ${stateBytesMax}`,
          );
        for (;;) {
          const piece = await withErrorContext(
            (message) => `failed to read or write snapshot data: ${message}`,
            () => content.next(),
          );
          if (piece.done === true) break;
          hash.update(piece.value);
          await onState?.(piece.value);
        }
        digests[entry.name] = hash.digest();
        break;
      }
      case "SHA256SUMS":
        sums = await withErrorContext(
          (message) => `failed to read snapshot hashes: ${message}`,
          () => readWhole(reader, entry, sumsBytesMax),
        );
        break;
      default:
        throw new ArchiveError(`unexpected file ${JSON.stringify(entry.name)} in snapshot`);
    }
  }
  const error = validateSums(text(sums), digests);
  if (error !== undefined) throw new ArchiveError(`failed checking integrity of snapshot: ${error}`);
  return meta as ArchiveMeta;
}

/**
 * Compares the listed hashes with `digests`. Returns undefined if both files are listed and match.
 */
function validateSums(sums: string, digests: Readonly<Record<string, Bytes>>): string | undefined {
  const names = ["meta.json", "state.bin"];
  const seen = new Set<string>();
  for (const line of sums.split("\n")) {
    if (line === "") continue;
    const [, hex = "", name = ""] = /^([0-9a-f]+) +(\S+)$/.exec(line) ?? [];
    const listed = fromHex(hex);
    if (name === "" || listed === undefined) return "no hex data for %x string";
    if (!names.includes(name)) return `list missing hash for ${JSON.stringify(name)}`;
    const digest = digests[name];
    if (digest === undefined || !equalBytes(listed, digest)) return `hash check failed for ${JSON.stringify(name)}`;
    seen.add(name);
  }
  const missing = names.find((name) => !seen.has(name));
  return missing === undefined ? undefined : `file missing for ${JSON.stringify(missing)}`;
}

async function readWhole(reader: TarReader, entry: TarEntry, bytesMax: number): Promise<Bytes> {
  if (entry.size > bytesMax) throw new TarError(`${entry.name} exceeds ${bytesMax} bytes`);
  const pieces: Bytes[] = [];
  for await (const piece of reader.content(entry)) pieces.push(piece.slice());
  return concat(pieces);
}

function formatMeta(meta: ArchiveMeta): string {
  const { release, logIndex, lastCommit } = meta;
  const extensions = {
    Proconsul: release,
    LogIndex: logIndex,
    LastCommitTerm: lastCommit?.term,
    LastCommitIndex: lastCommit?.index,
  };
  return `${JSON.stringify({ ...raftMeta(meta), ...extensions })}\n`;
}

/** The fields by which Consul's Raft library describes a snapshot. */
export function raftMeta(meta: ArchiveMeta): JsonObject {
  return {
    Version: meta.version,
    ID: meta.id,
    Index: meta.index,
    Term: meta.term,
    // An older form of the server list, from before servers had IDs. Readers use Configuration
    // instead.
    Peers: "",
    Configuration: {
      Servers: meta.servers.map(({ id, address, voter }) => ({ Suffrage: voter ? 0 : 1, ID: id, Address: address })),
    },
    ConfigurationIndex: 1,
    Size: meta.size,
  };
}

export function parseMeta(json: Bytes): ArchiveMeta {
  let value: unknown;
  try {
    value = JSON.parse(text(json));
  } catch (error) {
    const reason =
      /unexpected end|EOF|end of/i.test(messageOf(error)) || json.length === 0
        ? "unexpected end of JSON input"
        : messageOf(error);
    throw new ArchiveError(`failed to decode snapshot metadata: ${reason}`);
  }
  const fields = (typeof value === "object" && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
  const whole = (name: string): number =>
    Number.isSafeInteger(fields[name]) && (fields[name] as number) >= 0 ? (fields[name] as number) : 0;
  const configuration = fields["Configuration"] as { readonly Servers?: unknown } | null | undefined;
  const servers = Array.isArray(configuration?.Servers)
    ? (configuration.Servers as readonly (Readonly<Record<string, unknown>> | null)[])
    : [];
  return {
    version: whole("Version"),
    id: textOrEmpty(fields["ID"]),
    index: whole("Index"),
    term: whole("Term"),
    servers: servers.map((server) => ({
      id: textOrEmpty(server?.["ID"]),
      address: textOrEmpty(server?.["Address"]),
      voter: server?.["Suffrage"] === 0,
    })),
    size: whole("Size"),
    ...(typeof fields["Proconsul"] === "string" && { release: fields["Proconsul"] }),
    ...(whole("LogIndex") > 0 && { logIndex: whole("LogIndex") }),
    ...(whole("LastCommitIndex") > 0 && { lastCommit: { term: whole("LastCommitTerm"), index: whole("LastCommitIndex") } }),
  };
}

function textOrEmpty(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** An error in an archive. The message is the part of Consul's text that is known so far. */
class ArchiveError extends Error {}

/** An error in the compressed stream. Thrown by {@link decompressArchive}. */
class GzipError extends Error {}

async function withErrorContext<Result>(addContext: (message: string) => string, act: () => Promise<Result>): Promise<Result> {
  try {
    return await act();
  } catch (error) {
    // The gzip checksum is compared after all content was read. Its error concerns the whole file,
    // not the entry that is being read, and so gets no prefix here.
    if (error instanceof GzipError && error.message !== invalidChecksum) throw new ArchiveError(addContext(error.message));
    if (error instanceof TarError) throw new ArchiveError(addContext(error.message));
    throw error;
  }
}

/** Passes a compressed file on. Throws `too-large` instead of the piece that exceeds the limit. */
export async function* limitArchiveSize(file: AsyncIterable<Bytes>, bytesMax: number = archiveBytesMax): AsyncGenerator<Bytes> {
  let length = 0;
  for await (const piece of file) {
    length += piece.length;
    if (length > bytesMax) throw new AgentError("too-large", { message: `the snapshot exceeds ${bytesMax} bytes` });
    yield piece;
  }
}

const gzipHeaderBytes = 10;
const gzipLengthBytes = 4;
const invalidChecksum = "gzip: invalid checksum";

/**
 * Decompresses a gzip file, and reports errors of the platform's decompression with Go's texts.
 * Throws `rejected` if the first bytes are not those of a gzip file, and whatever `file` throws.
 */
export async function* decompressArchive(file: ByteContent, gunzip: Compression["gunzip"]): AsyncGenerator<Bytes> {
  let head = emptyBytes;
  let tail = emptyBytes;
  /** An error of the file's source or header, which is rethrown instead of the platform's error. */
  let failure: { readonly error: unknown } | undefined;
  async function* checked(): AsyncGenerator<Bytes> {
    try {
      for await (const piece of splitIntoChunks(file)) {
        tail = concat([tail, piece.subarray(-gzipLengthBytes)]).subarray(-gzipLengthBytes);
        if (head.length >= gzipHeaderBytes) yield piece;
        else {
          head = concat([head, piece]);
          if (head.length >= gzipHeaderBytes) yield requireGzipHeader(head);
        }
      }
      requireGzipHeader(head);
    } catch (error) {
      failure = { error };
      throw error;
    }
  }
  let length = 0;
  try {
    for await (const piece of gunzip(checked())) {
      length += piece.length;
      yield piece;
    }
  } catch (error) {
    throw failure === undefined ? new GzipError(gzipText(messageOf(error), length === claimedLength(tail))) : failure.error;
  }
}

/** The length of the content modulo 2^32, as the last four bytes of a gzip file state it. */
function claimedLength(tail: Bytes): number {
  return new DataView(tail.buffer, tail.byteOffset, tail.length).getUint32(0, true);
}

function requireGzipHeader(head: Bytes): Bytes {
  if (head.length >= gzipHeaderBytes && head[0] === 0x1f && head[1] === 0x8b && head[2] === 8) return head;
  const reason = head.length === 0 ? "EOF" : head.length < gzipHeaderBytes ? "unexpected EOF" : "gzip: invalid header";
  throw rejected(`failed to decompress snapshot: ${reason}`);
}

/**
 * Translates the platform's error text, which is mostly zlib's, into one of Go's three texts.
 * `complete` means that all content was decompressed.
 */
function gzipText(message: string, complete: boolean): string {
  if (/incorrect (data|length) check/.test(message) || (complete && message.includes("checksum"))) return invalidChecksum;
  // Bytes after the end look like a second gzip file with a corrupt header. Go reports them as
  // "unexpected EOF".
  return /end of file|incomplete|checksum|header check|whole buffer|junk/.test(message)
    ? "unexpected EOF"
    : "flate: corrupt input";
}
