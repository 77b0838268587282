/** Raft logs of both programs, and a stopped server in memory, for tests of `consul migrate`. */
import { join } from "node:path";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { type Bytes, concat, emptyBytes, text, utf8 } from "../../core/base/bytes.ts";
import type { AgentConfig } from "../../core/config/config.ts";
import { type Encodable, encode } from "../../core/formats/codec/msgpack.ts";
import type { ArchiveMeta } from "../../core/interfaces/archive/format.ts";
import { type Address, formatAddress } from "../../core/ports/net.ts";
import type { Command } from "../../core/state/catalog/model/commands.ts";
import { CommandError } from "../../plugins/cli/command.ts";
import { runCommandLine } from "../../plugins/cli/command-line.ts";
import type { CliContext, DataDirectoryAccess } from "../../plugins/cli/context.ts";
import { encodeEmptyLog } from "../../plugins/cli/migrate/bolt.ts";
import type { ConsulOrProconsul, Disk } from "../../plugins/cli/migrate/logs.ts";
import { migrateDataDirectory } from "../../plugins/cli/migrate/move.ts";
import { SnapshotInventory } from "../../plugins/cli/migrate/report.ts";
import { assert } from "./harness.ts";
import { root } from "./system.ts";

const runtime = createRuntime();

/** The content of files, by their path within the data directory. */
export type Files = Readonly<Record<string, string | Bytes>>;

/** The path of a snapshot that Consul 1.21 has saved. */
export const recorded = (name: string): string => join(root, `tests/vectors/consul-1.21/snapshots/1.21-${name}.snap`);

/** The server with the ID "a" is at 10.0.0.1, "b" at 10.0.0.2, and so on. */
export const serverOf = (id: string, voter = true) => ({ id, address: `10.0.0.${id.charCodeAt(0) - 96}:8300`, voter });
export const serversOf = (...ids: string[]) => ids.map((id) => serverOf(id));

/** An entry of Consul's log. */
export type Entry = readonly [term: number, type: number, data: Bytes];

export function command(type: number, value: Encodable, term = 2): Entry {
  return [term, 0, concat([Uint8Array.of(type), encode(value)])];
}

export function configuration(servers: ArchiveMeta["servers"]): Entry {
  const Servers = servers.map(({ id, address, voter }) => ({ ID: id, Address: address, Suffrage: voter ? 0 : 1 }));
  return [2, 5, encode({ Servers })];
}

export const write = command(2, { Op: "set" });
export const noop = (term: number): Entry => [term, 1, emptyBytes];
export const voters = (...ids: string[]): Entry => configuration(serversOf(...ids));
/** Agents send this metadata with every registration. */
export const NodeMeta = { "consul-network-segment": "" };

const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)]);

/** The parts of a segment, as the README of hashicorp/raft-wal describes them. */
export const wal = {
  header: [0x0d, 0x6b, 0xeb, 0x58, ...new Uint8Array(28)],
  commit: [3, 0, 0, 0, 9, 9, 9, 9],
  frame(type: number, content: readonly number[]): number[] {
    const { length } = content;
    return [type, 0, 0, 0, length & 255, length >> 8, 0, 0, ...content, ...new Uint8Array(-length & 7)];
  },
  entry(index: number, [term, type, data]: Entry): number[] {
    return wal.frame(1, [...[index, term, type, data.length].flatMap(varint), ...data, 0]);
  },
  path: (first: number, id: number) => `raft/wal/${String(first).padStart(20, "0")}-${String(id).padStart(16, "0")}.wal`,
};

export function segment(first: number, id: number, entries: readonly Entry[]): Files {
  const frames = entries.flatMap((entry, at) => [...wal.entry(first + at, entry), ...wal.commit]);
  return { [wal.path(first, id)]: Uint8Array.of(...wal.header, ...frames, ...new Uint8Array(64)) };
}

export function consulLog(first: number, entries: readonly Entry[]): Files {
  return { "raft/wal/wal-meta.db": "", ...segment(first, 0, entries) };
}

/** An entry of Proconsul's log. Without any field, it is a chunk of a large command. */
export interface ProconsulEntry {
  readonly index?: number;
  readonly term?: number;
  readonly isNoop?: boolean;
  readonly command?: Command;
  readonly servers?: ArchiveMeta["servers"];
}

export const userWrite: ProconsulEntry = { command: { kind: "kvHistorySet", prefix: "a", isEnabled: true } };

/** Only {@link StoppedServer} can read this form of the log. */
export function proconsulLog(entries: readonly ProconsulEntry[]): Files {
  return { "raft/wal/0000000000000001.wal": JSON.stringify(entries.map((entry, at) => ({ index: at + 1, term: 2, ...entry }))) };
}

/** Returns the same files in another directory than `raft`. */
export function renamedTo(name: string, files: Files): Files {
  return Object.fromEntries(Object.entries(files).map(([path, content]) => [path.replace(/^raft/, name), content]));
}

/** The logs of the cluster "a", "b", "c". The default snapshot ends just before `later`. */
export const ofConsul = (...later: Entry[]): Files => consulLog(24, [voters("a", "b", "c"), write, ...later]);
export const ofProconsul = (...later: ProconsulEntry[]): Files =>
  proconsulLog([{ servers: serversOf("a", "b", "c") }, userWrite, userWrite, ...later]);

export type Row = readonly [table: string, row: object];

export function agentRows(id: string, status = "passing"): Row[] {
  return [
    ["nodes", { id, node: `node-${id}`, datacenter: "dc1" }],
    ["checks", { node: `node-${id}`, checkId: "serfHealth", status }],
  ];
}

export function inventoryOf(rows: readonly Row[]): SnapshotInventory {
  const inventory = new SnapshotInventory();
  for (const row of rows) inventory.add(row);
  return inventory;
}

export interface Migration {
  /** The default is "Proconsul". */
  readonly to?: ConsulOrProconsul;
  readonly content?: string;
  readonly meta?: { readonly [Key in keyof ArchiveMeta]?: ArchiveMeta[Key] | undefined };
  readonly rows?: readonly Row[];
  readonly config?: Partial<AgentConfig>;
  readonly address?: string;
  readonly isForced?: boolean;
  readonly isDryRun?: boolean;
}

export interface Outcome {
  readonly code: number;
  readonly output: string;
}

/** A server with the node ID "a" and the data directory /data, whose files are in memory. */
export class StoppedServer {
  /** By their absolute path. */
  readonly files = new Map<string, { readonly content: Bytes; readonly mode?: number | undefined }>();
  /** The changes to files, in order. */
  readonly changes: string[] = [];
  readonly probedAddresses: string[] = [];
  /** This many further changes succeed, and the following ones fail. */
  changesLeft = Number.POSITIVE_INFINITY;
  port: "open" | "closed" | "unreachable" = "closed";
  access: Partial<DataDirectoryAccess> = {};
  contextChanges: object = {};
  readonly #directories = new Set<string>();
  #output = "";

  constructor(...files: Files[]) {
    this.add({ "node-id": "a" }, ...files);
  }

  add(...all: Files[]): this {
    for (const [name, content] of all.flatMap((files) => Object.entries(files)))
      this.files.set(name.startsWith("/") ? name : `/data/${name}`, {
        content: typeof content === "string" ? utf8(content) : content,
      });
    return this;
  }

  remove(name: string): this {
    assert.ok(this.files.delete(`/data/${name}`));
    return this;
  }

  read(name: string): Bytes {
    return this.#contentOf(`/data/${name}`);
  }

  /** The names in the data directory that begin with "raft". */
  raftDirectories(): string[] {
    return this.#list("/data").filter((name) => name.startsWith("raft"));
  }

  /** The files of one directory, named as if that were `raft`. */
  contentOf(name: string): Files {
    const prefix = `/data/${name}/`;
    const inside = [...this.files].filter(([path]) => path.startsWith(prefix));
    return Object.fromEntries(inside.map(([path, { content }]) => [`raft/${path.slice(prefix.length)}`, content]));
  }

  async consul(...argv: string[]): Promise<Outcome> {
    this.#output = "";
    const code = await runCommandLine({ ...this.disk().context, argv } as CliContext);
    return { code, output: this.#output };
  }

  undo(...flags: string[]): Promise<Outcome> {
    return this.consul("migrate", "undo", "-data-dir=/data", ...flags);
  }

  /** The part of `migrate in` and `migrate back` after they have verified the snapshot. */
  async migrate(migration: Migration = {}): Promise<Outcome> {
    const { to = "Proconsul", content = "snapshot", isForced = false, isDryRun = false, config, address } = migration;
    const { rows = ["a", "b", "c"].flatMap((id) => agentRows(id)) } = migration;
    const { context, host } = this.disk();
    const meta = {
      ...{ version: 1, id: "2-25-0", index: 25, term: 2, size: 1000, servers: serversOf("a", "b", "c") },
      ...(to === "Consul" && { release: "1.0.0", logIndex: 3 }),
      ...migration.meta,
    } as ArchiveMeta;
    const settings = {
      dataDir: "/data",
      keys: [],
      ...(config && { config: { datacenter: "dc1", ...config } as AgentConfig }),
      ...(address !== undefined && { address }),
    };
    const fill = async (folder: string): Promise<void> => {
      await host.writeFile(`${folder}/snapshot`, utf8(content));
      if (to === "Consul") await host.writeFile(`${folder}/raft.db`, encodeEmptyLog(1));
    };
    const snapshot = { content: utf8(content), meta, inventory: inventoryOf(rows) };

    this.#output = "";
    try {
      await migrateDataDirectory(context, { to, settings, snapshot, isForced, isDryRun, fill });
      return { code: 0, output: this.#output };
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return { code: 1, output: this.#output + error.message };
    }
  }

  disk(): Disk {
    const host = { ...runtime.host, ...this.#fileMethods() } as unknown as Disk["host"];
    const files: DataDirectoryAccess = {
      lock: async () => ({ release: async () => {} }),
      isLocked: async () => false,
      lockHolder: async () => undefined,
      isForeign: async () => false,
      isMountPoint: async () => false,
      freeBytes: async () => 2 ** 30,
      readSnapshotServers: async (path) => JSON.parse(text(this.#contentOf(path))),
      readPart: async (path, at, length) => this.#contentOf(path).subarray(at, at + length),
      readLog: async (path, after) =>
        JSON.parse(text(this.#contentOf(`${path}/0000000000000001.wal`))).filter(({ index }: { index: number }) => index > after),
      ...this.access,
    };
    const connect = async (address: Address) => {
      this.probedAddresses.push(formatAddress(address));
      if (this.port === "open") return { abort: () => {} };
      throw new Error(this.port === "closed" ? "connection refused" : "i/o timeout");
    };
    const context = { ...runtime, host, streams: { connect }, dataFiles: async () => files, ...this.contextChanges };
    return { context: context as unknown as CliContext, host, files };
  }

  #fileMethods() {
    const { files } = this;
    const print = (written: string): void => {
      this.#output += written;
    };
    const writeFile = async (path: string, content: Bytes, mode?: number) => {
      this.#change(`write ${path}`, path);
      files.set(path, { content, mode });
    };
    return {
      stdout: print,
      stderr: print,
      writeFile,
      createFile: writeFile,
      removeFile: async (path: string) => void files.delete(path),
      readDirectory: async (path: string) => this.#list(path),
      stat: async (path: string) => {
        if (files.has(path)) return { kind: "file", size: this.#contentOf(path).length };
        return this.#isDirectory(path) ? { kind: "directory", size: 0 } : undefined;
      },
      readFile: async (path: string, options?: { readonly checksLinks?: boolean }) => {
        // Without the check, root could be tricked into printing one of its own files.
        assert.notEqual(options?.checksLinks, false, `${path} was read without checking for links`);
        return this.#contentOf(path);
      },
      async *readPieces(path: string) {
        yield files.get(path)?.content;
      },
      appendFile: async (path: string, more: Bytes) => {
        this.#change(`append ${path}`, path);
        files.set(path, { ...files.get(path), content: concat([files.get(path)?.content ?? emptyBytes, more]) });
      },
      makeDirectory: async (path: string) => {
        this.#change(`mkdir ${path}`);
        this.#directories.add(path);
      },
      renameFile: async (from: string, to: string) => this.#rename(from, to),
    };
  }

  #rename(from: string, to: string): void {
    assert.ok(this.files.has(from) || this.#isDirectory(from), `${from} does not exist`);
    assert.ok(!this.#isDirectory(to), `${to} exists`);
    this.#change(`rename ${from} ${to}`);
    const isMoved = (path: string): boolean => `${path}/`.startsWith(`${from}/`);

    for (const [path, file] of [...this.files].filter(([each]) => isMoved(each))) {
      this.files.delete(path);
      this.files.set(to + path.slice(from.length), file);
    }
    for (const path of [...this.#directories].filter(isMoved)) {
      this.#directories.delete(path);
      this.#directories.add(to + path.slice(from.length));
    }
  }

  #change(description: string, writtenPath?: string): void {
    if (writtenPath !== undefined) {
      const parent = writtenPath.slice(0, writtenPath.lastIndexOf("/"));
      assert.ok(this.#isDirectory(parent), `${parent} does not exist`);
    }
    if (this.changesLeft === 0) throw new Error("power failure");
    this.changesLeft--;
    this.changes.push(description);
  }

  #contentOf(path: string): Bytes {
    return this.files.get(path)?.content ?? assert.fail(`${path} does not exist`);
  }

  #isDirectory(path: string): boolean {
    return this.#directories.has(path) || this.#list(path).length > 0;
  }

  #list(directory: string): string[] {
    const inside = [...this.files.keys(), ...this.#directories].filter((path) => path.startsWith(`${directory}/`));
    return [...new Set(inside.map((path) => path.slice(directory.length + 1).replace(/\/.*/, "")))].sort();
  }
}

export function assertAccepted({ code, output }: Outcome): string {
  assert.equal(code, 0, output);
  return output;
}

/** Asserts that `run` fails with this message, and changes no file. */
export async function assertRefused(server: StoppedServer, run: () => Promise<Outcome>, message: RegExp): Promise<string> {
  const changesBefore = server.changes.length;
  const { code, output } = await run();
  assert.match(output, message);
  assert.deepEqual([code, server.changes.slice(changesBefore)], [1, []]);
  return output;
}
