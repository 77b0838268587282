/**
 * Injects faults at every call that the storage makes to its disk. The call fails once; or the disk
 * is full or read-only from then on; or the process ends there. Afterwards, everything that was
 * acknowledged must be there. An unfinished step must be there as a whole or not at all.
 */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createCrypto } from "../../adapters/ports/node-api/crypto.ts";
import { NodeDirectory } from "../../adapters/ports/node-api/storage/directory.ts";
import { type FileSystem, nodeFileSystem } from "../../adapters/ports/node-api/storage/file-system.ts";
import { NodeFileStore } from "../../adapters/ports/node-api/storage/files.ts";
import { openStorage } from "../../adapters/ports/node-api/storage/storage.ts";
import { createClock } from "../../adapters/ports/node-api/system/clock.ts";
import { WalRaftStore } from "../../adapters/ports/portable/storage/raft-store.ts";
import { SnapshotFiles } from "../../adapters/ports/portable/storage/snapshot-files.ts";
import { collect, entry, stream } from "../../adapters/testing/test-data.ts";
import { type Bytes, text, utf8 } from "../../core/base/bytes.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { FileStore, HardState, RaftWrite, SnapshotStore } from "../../core/ports/storage.ts";
import { type Fault, FaultyFileSystem, faults, wellFileSystem } from "../support/faulty-file-system.ts";
import { assert, describe, it } from "../support/harness.ts";
import { silent } from "../support/raft-driver.ts";
import { temporaryFolder } from "../support/system.ts";

const clock = createClock();
const crypto = createCrypto();

/**
 * Runs `body` once for each call that it makes to the disk, with the fault at that call, and a last
 * time without a fault.
 */
async function atEveryCall(
  fault: Fault,
  body: (disk: FaultyFileSystem, directory: string, where: string) => Promise<void>,
): Promise<void> {
  for (let call = 1; ; call++) {
    const directory = await mkdtemp(join(tmpdir(), "proconsul-faults-"));
    const disk = new FaultyFileSystem(fault, call);
    try {
      await body(disk, directory, `${fault} at call ${call}`);
      if (disk.calls < call) {
        assert.ok(call > 20, `only ${call} calls`);
        return;
      }
    } finally {
      await disk.closeAll();
      await rm(directory, { recursive: true });
    }
  }
}

/**
 * How a step ended: it was done, it failed with a message, or it never ended because the process is
 * dead.
 */
async function outcome(disk: FaultyFileSystem, act: () => Promise<unknown>): Promise<"done" | "failed" | "quiet"> {
  const done = act().then(
    () => "done" as const,
    (error: unknown) => {
      assert.ok(error instanceof AgentError, String(error));
      if (error.code !== "storage-failed" && error.code !== "closed") throw error;
      assert.match(
        error.message,
        /^Cannot .+: (.* )?(input\/output error|no space left on device|read-only file system|the log is closed)/,
      );
      return "failed" as const;
    },
  );
  return Promise.race([done, disk.died.then(() => "quiet" as const)]);
}

interface Log {
  readonly hardState: HardState;
  readonly indexes: readonly number[];
}

function openLog(directory: string, fileSystem: FileSystem): WalRaftStore {
  return new WalRaftStore({
    directory: new NodeDirectory(join(directory, "wal"), directory, fileSystem),
    randomBytes: (length) => new Uint8Array(length).fill(7),
    onTornTail: () => {},
    segmentBytes: 1536,
    extendBytes: 1024,
  });
}

async function loaded(store: WalRaftStore): Promise<Log> {
  const { hardState, entries, compacted = 0 } = await store.load();
  return { hardState, indexes: entries.map(({ index }) => index).filter((index) => index > compacted) };
}

const writes: readonly RaftWrite[] = [
  { hardState: { term: 1, votedFor: "a" }, entries: [entry(1, 1, "x".repeat(300)), entry(2, 1)] },
  { entries: [entry(3, 1, "x".repeat(700))] },
  { hardState: { term: 2, votedFor: undefined }, entries: [] },
  { truncateFrom: 3, entries: [entry(3, 2, "y".repeat(600))] },
];

describe("the WAL under injected disk faults", () => {
  it("the WAL stays writable while another program has an old segment open, and deletes it later", async () => {
    const directory = temporaryFolder();
    const held = "0000000000000001.wal";
    let isHeld = true;
    const busy = Object.assign(new Error("busy"), { code: "EBUSY" });
    const store = openLog(directory, {
      ...nodeFileSystem,
      unlink: (path) => (isHeld && String(path).endsWith(held) ? Promise.reject(busy) : nodeFileSystem.unlink(path)),
    });
    await store.load();
    for (const write of writes) await store.write(write);
    for (const index of [4, 5]) {
      await store.write({ entries: [entry(index, 2)] });
      await store.compact(3);
      assert.equal((await readdir(join(directory, "wal"))).includes(held), isHeld);
      isHeld = false;
    }
    await store.close();
    const again = openLog(directory, wellFileSystem());
    assert.deepEqual((await loaded(again)).indexes, [4, 5]);
    await again.close();
  });

  for (const fault of faults)
    it(`the WAL keeps acknowledged writes and recovers after disk fault "${fault}" at any call`, () =>
      atEveryCall(fault, async (disk, directory, where) => {
        const store = openLog(directory, disk);
        /**
         * The states that may be found later: the state after the last acknowledged step, or after
         * the one that followed it.
         */
        let mayBe: Log[] = [{ hardState: { term: 0, votedFor: undefined }, indexes: [] }];
        const steps: readonly (readonly [() => Promise<unknown>, (log: Log) => Log])[] = [
          [() => store.load(), (log) => log],
          ...writes.map(
            (write) =>
              [
                () => store.write(write),
                (log: Log): Log => ({
                  hardState: write.hardState ?? log.hardState,
                  indexes: [
                    ...log.indexes.filter((index) => index < (write.truncateFrom ?? Number.POSITIVE_INFINITY)),
                    ...write.entries.map(({ index }) => index),
                  ],
                }),
              ] as const,
          ),
          [() => store.compact(2), (log) => ({ ...log, indexes: log.indexes.filter((index) => index > 2) })],
        ];
        let well = true;
        for (const [at, [act, then]] of steps.entries()) {
          const write = writes[at - 1];
          const truncateFrom = write?.entries[0]?.index;
          const again = write && (() => store.write({ ...write, ...(truncateFrom && { truncateFrom }) }));
          const before = mayBe[0] as Log;
          let became = await outcome(disk, act);
          // The same batch may be written again, if it replaces what the failure may have left.
          if (became === "failed" && fault === "once" && again !== undefined) {
            became = await outcome(disk, again);
            assert.equal(became, "done", where);
          }
          mayBe = became === "done" ? [then(before)] : [before, then(before)];
          if (became === "done") continue;
          well = false;
          break;
        }
        if (!disk.dies) {
          await store.close().catch(() => assert.ok(!disk.isWell, where));
          assert.equal(disk.stillOpen, 0, `${where}: a file stays open`);
        }
        const again = openLog(directory, wellFileSystem());
        const found = await loaded(again);
        assert.ok(
          mayBe.some((log) => JSON.stringify(log) === JSON.stringify(found)),
          `${where}: ${JSON.stringify(found)} is none of ${JSON.stringify(mayBe)}`,
        );
        assert.equal(well, mayBe.length === 1);
        const next = (found.indexes.at(-1) ?? 2) + 1;
        await again.write({ entries: [entry(next, 5)] });
        await again.close();
        const last = openLog(directory, wellFileSystem());
        assert.deepEqual((await loaded(last)).indexes, [...found.indexes, next], where);
        await last.close();
        const names = await readdir(join(directory, "wal"));
        assert.ok(
          names.every((name) => name.endsWith(".wal") || name === "durable"),
          `${where}: ${names}`,
        );
      }));
});

const head = (index: number) => ({ index, term: 1, configuration: utf8("m"), configurationIndex: 1 });

interface Stores {
  readonly files: FileStore;
  readonly snapshots: SnapshotStore;
}

/** Changes small files and snapshots. Returns what each of them may contain afterwards. */
async function exercise({ files, snapshots }: Stores, disk: FaultyFileSystem): Promise<Map<string, Set<string | undefined>>> {
  const may = new Map<string, Set<string | undefined>>();
  const known = (name: string) => may.get(name) ?? new Set([undefined]);
  const change = async (
    name: string,
    act: () => Promise<unknown>,
    next: (held: string | undefined) => readonly (string | undefined)[],
  ) => {
    const before = known(name);
    const after = new Set([...before].flatMap((held) => next(held).slice(-1)));
    const meanwhile = new Set([...before, ...[...before].flatMap((held) => [...next(held)])]);
    may.set(name, (await outcome(disk, act)) === "done" ? after : meanwhile);
  };
  /** An unfinished append may have added a part. */
  const grown = (added: string) => (held: string | undefined) =>
    Array.from({ length: added.length + 1 }, (_, length) => (held ?? "") + added.slice(0, length));
  await change(
    "node-id",
    () => files.put("node-id", utf8("one")),
    () => ["one"],
  );
  await change("serf/local", () => files.append("serf/local", utf8("12")), grown("12"));
  await change("serf/local", () => files.append("serf/local", utf8("34"), { sync: true }), grown("34"));
  await change(
    "snapshot",
    () => snapshots.save(head(1), stream(utf8("first"))),
    () => ["first"],
  );
  await change(
    "node-id",
    () => files.put("node-id", utf8("two")),
    () => ["two"],
  );
  await change(
    "serf/local",
    () => files.delete("serf/local"),
    () => [undefined],
  );
  await change(
    "snapshot",
    () => snapshots.save(head(2), stream(utf8("second"))),
    () => ["second"],
  );
  await change(
    "snapshot",
    () => snapshots.save(head(3), stream(utf8("third"))),
    () => ["third"],
  );
  await outcome(disk, () => files.get("node-id"));
  await outcome(disk, () => files.list(""));
  return may;
}

async function held({ files, snapshots }: Stores): Promise<Map<string, string | undefined>> {
  const textOf = (bytes: Bytes | undefined) => (bytes === undefined ? undefined : text(bytes));
  const latest = await snapshots.latest();
  return new Map([
    ["node-id", textOf(await files.get("node-id"))],
    ["serf/local", textOf(await files.get("serf/local"))],
    ["snapshot", latest === undefined ? undefined : text(await collect(snapshots.read(latest)))],
  ]);
}

function compare(
  found: ReadonlyMap<string, string | undefined>,
  may: ReadonlyMap<string, ReadonlySet<string | undefined>>,
  where: string,
): void {
  for (const [name, one] of found) {
    const possible = may.get(name) ?? new Set([undefined]);
    assert.ok(possible.has(one), `${where}: ${name} holds ${one}, and not one of ${[...possible].join(", ")}`);
  }
}

async function unfinished(directory: string): Promise<readonly string[]> {
  const names = await readdir(directory, { recursive: true });
  return names.filter((name) => /\.(tmp|new|stale|lock)$/.test(name));
}

describe("small files and snapshots on a disk with faults", () => {
  for (const fault of ["once", "full", "readonly"] as const)
    it(`storage keeps acknowledged files and snapshots, and reopens after disk fault "${fault}" at any call`, () =>
      atEveryCall(fault, async (disk, directory, where) => {
        const options = { dataDirectory: join(directory, "data"), clock, crypto, logger: silent };
        let storage: Awaited<ReturnType<typeof openStorage>> | undefined;
        const opened = await outcome(disk, async () => {
          storage = await openStorage({ ...options, fileSystem: disk });
        });
        let may: Map<string, Set<string | undefined>> = new Map();
        if (opened === "done" && storage !== undefined) {
          await outcome(disk, () => (storage as NonNullable<typeof storage>).raft.load());
          may = await exercise(storage, disk);
          await storage.close().catch(() => assert.ok(!disk.isWell, where));
        }
        assert.equal(disk.stillOpen, 0, `${where}: a file stays open`);
        const again = await openStorage({ ...options, fileSystem: wellFileSystem() });
        await again.raft.load();
        compare(await held(again), may, where);
        await again.close();
        // Unfinished files are removed from a full disk. On a read-only disk, that is impossible.
        if (fault === "full") assert.deepEqual(await unfinished(directory), [], where);
      }));

  it("storage keeps acknowledged files and snapshots, and removes temporary files, after a kill at any call", () =>
    atEveryCall("killed", async (disk, directory, where) => {
      const stores = (fileSystem: FileSystem) => ({
        files: new NodeFileStore(directory, ["snapshots"], fileSystem),
        snapshots: new SnapshotFiles({
          directory: new NodeDirectory(join(directory, "snapshots"), directory, fileSystem),
          clock,
          onDamaged: (path) => assert.fail(`${where}: ${path} is corrupt`),
        }),
      });
      const may = await exercise(stores(disk), disk);
      const again = stores(wellFileSystem());
      await again.files.sweep();
      compare(await held(again), may, where);
      assert.deepEqual(await unfinished(directory), [], where);
    }));
});

describe("concurrent NodeFileStore writes", () => {
  /** Notes each rename, and each sync of `folder`, which fails if `isBroken`. */
  async function watched(body: (files: FileStore, calls: string[]) => Promise<void>, isBroken = false): Promise<void> {
    const folder = await mkdtemp(join(tmpdir(), "proconsul-faults-"));
    const well = wellFileSystem();
    const calls: string[] = [];
    const open: FileSystem["open"] = (path, ...rest) => {
      if (path !== folder) return well.open(path, ...rest);
      calls.push("sync");
      return isBroken ? Promise.reject(Object.assign(new Error("planted"), { code: "EIO" })) : well.open(path, ...rest);
    };
    const rename: FileSystem["rename"] = (from, to) => well.rename(from, to).then(() => void calls.push("rename"));
    // The real check of the directory takes time, in which another write could already finish.
    const inDirectory: FileSystem["inDirectory"] = (_, operation) => operation();
    const files = new NodeFileStore(folder, [], { ...well, open, rename, inDirectory });
    await files.put("first", utf8("makes the folder")).catch(() => {});
    calls.length = 0;
    await body(files, calls).finally(() => rm(folder, { recursive: true }));
  }

  it("concurrent NodeFileStore.put() calls share one directory fsync after the last rename", () =>
    watched(async (files, calls) => {
      await Promise.all(["a", "b", "c"].map((name) => files.put(name, utf8(name)).then(() => calls.push("done"))));
      assert.equal(calls.join(" "), "rename rename rename sync done done done");
    }));

  it("concurrent NodeFileStore writes all fail when their shared directory fsync fails", () =>
    watched(async (files) => {
      const changes = [files.put("a", utf8("a")), files.put("b", utf8("b")), files.delete("first")];
      await Promise.all(changes.map((change) => assert.rejects(change, { code: "storage-failed" })));
    }, true));
});
