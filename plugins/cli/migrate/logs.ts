/** Reads the end of a stopped server's Raft log, which is Consul's or Proconsul's. */
import type { Command } from "../../../core/catalog/model/commands.ts";
import { Fields } from "../../../core/codec/fields.ts";
import { decode, Malformed } from "../../../core/codec/msgpack.ts";
import { type Bytes, emptyBytes } from "../../../core/types/bytes.ts";
import type { LogIndex, Term } from "../../../core/types/ids.ts";
import type { CliContext, DataDirectoryAccess } from "../context.ts";
import { readBucket, dataViewOf } from "./bolt.ts";

export type ConsulOrProconsul = "Consul" | "Proconsul";

export interface Disk {
  readonly host: CliContext["host"];
  readonly files: DataDirectoryAccess;
}

export interface LogQuery {
  /** The folder `raft`, under whichever name. */
  readonly folder: string;
  readonly after: LogIndex;
  /** The node IDs of the servers. */
  readonly servers: ReadonlySet<string>;
}

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  /**
   * False if nothing is lost with the entry. That includes what agents send again by themselves:
   * coordinates, and the registrations of a server's own node, which it repeats when it starts.
   */
  readonly isWrite: boolean;
}

const bookkeeping: ReadonlySet<string> = new Set<Command["kind"]>(["coordinates", "tombstonesReap"]);

/** Consul's two stores. It prefers the first, and locks the file while it runs. */
export const consulLogStoreFiles = ["raft.db", "wal/wal-meta.db"] as const;

/** Returns the program that has kept a log in `folder`, or undefined if none has. */
export async function detectLogOwner({ host }: Disk, folder: string): Promise<ConsulOrProconsul | undefined> {
  if ((await listDirectory(host, `${folder}/wal`)).some((name) => /^[0-9a-f]{16}\.wal$/.test(name))) return "Proconsul";
  for (const store of consulLogStoreFiles) if ((await host.stat(`${folder}/${store}`))?.kind === "file") return "Consul";
  return undefined;
}

/** Empty if `folder` is missing. */
export async function listDirectory(host: Disk["host"], folder: string): Promise<readonly string[]> {
  return (await host.stat(folder))?.kind === "directory" ? host.readDirectory(folder) : [];
}

/** Yields the entries after an index, in order. Throws if the log is corrupt. */
export async function* readLogEntries(disk: Disk, program: ConsulOrProconsul, query: LogQuery): AsyncGenerator<Entry> {
  const { folder, after, servers } = query;
  if (program === "Proconsul") {
    for (const { index, term, isNoop, command } of await disk.files.readLog(`${folder}/wal`, after)) {
      const isRepeated = command?.kind === "register" ? servers.has(command.id) : bookkeeping.has(command?.kind ?? "");
      yield { index, term, isWrite: !isNoop && !isRepeated };
    }
    return;
  }
  const isBolt = (await disk.host.stat(`${folder}/raft.db`))?.kind === "file";
  for await (const { index, term, type, data } of (isBolt ? boltEntries : walEntries)(disk, query))
    yield { index, term, isWrite: type === consulCommand && isConsulWrite(data, servers) };
}

/** `raft.Log` of hashicorp/raft. */
interface ConsulEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: number;
  readonly data: Bytes;
}

const consulCommand = 0;
/** The type of the command that registers a node, with its services and checks. */
const consulRegister = 0;
/**
 * Commands that change nothing that moves, or that are repeated: reaping tombstones, coordinates,
 * the index of leaf certificates, federation states, system metadata, and the checkpoints by which
 * servers compare their logs.
 */
const consulBookkeeping: ReadonlySet<number> = new Set([5, 6, 21, 30, 31, 41]);
/** A flag in the type of a command, which lets earlier versions skip it. */
const ignorable = 128;

/** A command is a type byte and a msgpack value. A chunk of a large command is neither. */
function isConsulWrite(command: Bytes, servers: ReadonlySet<string>): boolean {
  const type = (command[0] ?? 0) & ~ignorable;
  if (type !== consulRegister && !consulBookkeeping.has(type)) return true;
  try {
    const value = decode(command.subarray(1));
    return type === consulRegister && !servers.has(new Fields(value).text("ID"));
  } catch (error) {
    if (error instanceof Malformed) return true;
    throw error;
  }
}

/** The bucket `logs` maps an index, big-endian, to the entry in msgpack. */
async function* boltEntries({ files }: Disk, { folder, after }: LogQuery): AsyncGenerator<ConsulEntry> {
  const from = new Uint8Array(8);
  dataViewOf(from).setBigUint64(0, BigInt(after + 1));
  for await (const [, value] of readBucket((at, length) => files.readPart(`${folder}/raft.db`, at, length), "logs", from)) {
    const fields = new Fields(decode(value));
    const [index, term, type] = [fields.unsigned("Index"), fields.unsigned("Term"), fields.unsigned("Type")];
    yield { index, term, type, data: fields.bytes("Data") ?? emptyBytes };
  }
}

/**
 * Reads the segments of hashicorp/raft-wal, whose names are "FIRST-INDEX-ID.wal". When the end of
 * the log is truncated, the entries stay in their file, and a segment with a higher ID replaces
 * them.
 */
async function* walEntries({ host }: Disk, { folder, after }: LogQuery): AsyncGenerator<ConsulEntry> {
  const segments = (await listDirectory(host, `${folder}/wal`)).flatMap((name) => {
    const [, first, id] = /^(\d{20})-([0-9a-f]{16})\.wal$/.exec(name) ?? [];
    return id === undefined ? [] : [{ name, id, first: Number(first) }];
  });
  if (segments.length === 0) throw new Error("the folder wal has no segment");
  for (const { name, id } of segments) {
    const end = Math.min(...segments.filter((other) => other.id > id).map(({ first }) => first));
    if (end <= after + 1) continue;
    for (const entry of segmentEntries(name, await host.readFile(`${folder}/wal/${name}`)))
      if (entry.index > after && entry.index < end) yield entry;
  }
}

const segmentMagic = 0x58eb6b0d;
const segmentHeaderBytes = 32;
const frameHeaderBytes = 8;
const frameType = { none: 0, entry: 1, index: 2, commit: 3 } as const;

/**
 * A frame is a type byte, three reserved bytes, a length of four bytes, and its content, padded to
 * a multiple of eight bytes. A commit frame ends each batch, and has a checksum in place of the
 * length. Entries without one were not durable, so no leader has counted them.
 */
function* segmentEntries(name: string, segment: Bytes): Generator<ConsulEntry> {
  // The header is written with the first batch.
  if (segment.every((byte) => byte === 0)) return;
  const view = dataViewOf(segment);
  const isKnown = segment.length >= segmentHeaderBytes && view.getUint32(0, true) === segmentMagic && segment[7] === 0;
  if (!isKnown) throw new Error(`${name} has an unknown header`);
  const batch: Bytes[] = [];
  for (let at = segmentHeaderBytes; at + frameHeaderBytes <= segment.length && segment[at] !== frameType.none; ) {
    const type = view.getUint8(at);
    if (type > frameType.commit) throw new Error(`${name} has an unknown frame at byte ${at}`);
    const length = type === frameType.commit ? 0 : view.getUint32(at + 4, true);
    at += frameHeaderBytes;
    if (type === frameType.entry) batch.push(segment.subarray(at, at + length));
    if (type === frameType.commit) yield* batch.splice(0).map(decodeWalEntry);
    at += Math.ceil(length / 8) * 8;
  }
}

/** An entry begins with four varints: index, term, type, and the length of the data that follow. */
function decodeWalEntry(bytes: Bytes): ConsulEntry {
  let at = 0;
  const varint = (): number => {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = bytes[at++];
      if (byte === undefined) throw new Error("a Raft log entry is truncated");
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  };
  const [index, term, type, length] = [varint(), varint(), varint(), varint()];
  return { index, term, type, data: bytes.subarray(at, at + length) };
}
