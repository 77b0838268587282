/** The contract of storage, and what a crash may leave on a disk, on the current runtime. */
import { constants } from "node:fs";
import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createCrypto } from "../../../adapters/ports/node-api/crypto.ts";
import { NodeDirectory } from "../../../adapters/ports/node-api/storage/directory.ts";
import { type FileHandle, type FileSystem, nodeFileSystem } from "../../../adapters/ports/node-api/storage/file-system.ts";
import { openStorage } from "../../../adapters/ports/node-api/storage/storage.ts";
import { createClock } from "../../../adapters/ports/node-api/system/clock.ts";
import { memoryStorage } from "../../../adapters/ports/portable/storage/memory.ts";
import { WalRaftStore } from "../../../adapters/ports/portable/storage/raft-store.ts";
import { collect, entry, stream } from "../../../adapters/testing/test-data.ts";
import { testStorage } from "../../../adapters/testing/unstable.ts";
import { utf8 } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { LogEntry, RaftWrite, Storage } from "../../../core/ports/storage.ts";
import { assert, describe, it, itExceptOn } from "../../support/harness.ts";
import { silent } from "../../support/raft-driver.ts";
import { stride } from "../../support/repetitions.ts";
import { waitFor } from "../../support/wait-limit.ts";

const clock = createClock();
const crypto = createCrypto();
const temporary = () => mkdtemp(join(tmpdir(), "proconsul-storage-"));
const openAt = (dataDirectory: string) => openStorage({ dataDirectory, clock, crypto, logger: silent });

describe("the storage of memory", () => {
  testStorage(it, async () => ({ open: async () => memoryStorage(), persistent: false, dispose: async () => {} }));
});

describe("the storage of node:fs", () => {
  testStorage(it, async () => {
    const directory = await temporary();
    return { open: () => openAt(directory), dispose: () => rm(directory, { recursive: true }) };
  });
});

async function inTemporary(body: (directory: string) => Promise<void>): Promise<void> {
  const directory = await temporary();
  try {
    await body(directory);
  } finally {
    await rm(directory, { recursive: true });
  }
}

const seededBytes = (length: number) => new Uint8Array(length).fill(7);

async function openLog(
  directory: string,
  segmentBytes = 4096,
): Promise<{ store: WalRaftStore; entries: readonly LogEntry[]; term: number; torn: number }> {
  let torn = -1;
  const store = new WalRaftStore({
    directory: new NodeDirectory(directory),
    randomBytes: seededBytes,
    segmentBytes,
    onTornTail: (_, offset) => {
      torn = offset;
    },
  });
  try {
    const { entries, hardState } = await store.load();
    return { store, entries, term: hardState.term, torn };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Removes the note of how far the log is durable, which a killed process does not write. */
const killed = (directory: string) => rm(join(directory, "durable"), { force: true });

const segments = async (directory: string) => (await readdir(directory)).filter((name) => name.endsWith(".wal")).sort();

describe("the WAL on disk", () => {
  it("the WAL and the snapshots keep a term above 2^32, as it is after a move from Consul", () =>
    inTemporary(async (directory) => {
      const term = 5_120_000_007_171;
      const first = await openAt(directory);
      await first.raft.load();
      await first.raft.write({ hardState: { term, votedFor: "x" }, entries: [entry(1, term, "a")] });
      await first.snapshots.save({ index: 1, term, configuration: utf8("c"), configurationIndex: 1 }, stream());
      await first.close();
      const second = await openAt(directory);
      const { hardState, entries } = await second.raft.load();
      const snapshot = await second.snapshots.latest();
      await second.close();
      assert.deepEqual([hardState.term, entries[0]?.term, snapshot?.term], [term, term, term]);
    }));

  it("the WAL rolls over to new segments, and compaction deletes the obsolete ones", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      await store.write({ hardState: { term: 4, votedFor: "x" }, entries: [] });
      for (let index = 1; index <= 60; index++) await store.write({ entries: [entry(index, 4, "y".repeat(300))] });
      const before = await segments(directory);
      assert.ok(before.length >= 4, `${before.length} segments`);
      await store.compact(50);
      const after = await segments(directory);
      assert.ok(after.length < before.length);
      await store.close();
      const again = await openLog(directory);
      assert.deepEqual(
        again.entries.map(({ index }) => index),
        [51, 52, 53, 54, 55, 56, 57, 58, 59, 60],
      );
      assert.equal(again.term, 4);
      await again.store.close();
    }));

  it("the WAL stores a batch that is larger than a segment", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      await store.write({ entries: [entry(1, 1, "z".repeat(20_000))] });
      await store.write({ entries: [entry(2, 1)] });
      await store.close();
      const again = await openLog(directory);
      assert.deepEqual(
        again.entries.map(({ data }) => data.length),
        [20_000, 3],
      );
      await again.store.close();
    }));

  it("the WAL accepts writes after a failed one, unless acknowledged records are missing from the file", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      const huge: RaftWrite = { entries: [entry(1, 1, new Uint8Array(70 * 1024 * 1024))] };
      await assert.rejects(store.write(huge));
      await store.write({ entries: [entry(1, 1)] });
      await assert.rejects(store.write(huge));
      await truncate(join(directory, (await segments(directory))[0] as string), 512);
      await assert.rejects(store.write({ entries: [entry(2, 1)] }), { code: "wal-corrupt", message: /it ends before record 1/ });
      await store.close();
    }));

  it("WAL recovery after a crash keeps a prefix of the entries wherever the file is truncated", () =>
    inTemporary(async (directory) => {
      const written = await smallLog(directory);
      const [name] = await segments(directory);
      const path = join(directory, name as string);
      const whole = await readFile(path);
      const used = whole.findLastIndex((byte) => byte !== 0) + 1;
      for (let length = 512; length <= used; length += 3 * stride) {
        await writeFile(path, whole);
        await truncate(path, length);
        await killed(directory);
        const { store, entries } = await openLog(directory);
        assert.deepEqual(entries, written.slice(0, entries.length), `cut at ${length}`);
        await store.write({ entries: [entry(entries.length + 1, 9, "after")] });
        await store.close();
        const again = await openLog(directory);
        assert.equal(again.torn, -1);
        assert.equal(again.entries.length, entries.length + 1, `cut at ${length}`);
        assert.equal(again.entries.at(-1)?.term, 9);
        await again.store.close();
      }
    }));

  it("WAL recovery of a segment with flipped bits reports the corrupt file, or loses no entry", () =>
    inTemporary(async (directory) => {
      const written = await smallLog(directory);
      const [name] = await segments(directory);
      const path = join(directory, name as string);
      const whole = await readFile(path);
      const used = whole.findLastIndex((byte) => byte !== 0) + 1;
      for (let at = 0; at < used; at += stride) {
        if (at >= 64 && at < 512) at = 512; // these bytes are empty, and are not read
        const damaged = Buffer.from(whole);
        damaged[at] = (damaged[at] as number) ^ (1 << (at % 8));
        await writeFile(path, damaged);
        try {
          const { store, entries } = await openLog(directory);
          await store.close();
          // The padding at a record's end may contain anything.
          assert.deepEqual(entries, written, `byte ${at}`);
        } catch (error) {
          assert.ok(error instanceof AgentError && error.code === "wal-corrupt", `byte ${at}: ${String(error)}`);
          assert.match(error.message, new RegExp(`${name} is corrupt at byte \\d+: .*Keep the data directory`));
        }
      }
    }));

  it("WAL recovery erases the remains of a torn record", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      await store.write({ entries: [entry(1, 1)] });
      await store.write({ entries: [entry(2, 1, "a".repeat(1024)), entry(3, 1, "b".repeat(64))] });
      await store.close();
      const [name] = await segments(directory);
      const path = join(directory, name as string);
      const bytes = await readFile(path);
      bytes.fill(0, 1024, 1536); // as if one of its sectors had not been written
      await writeFile(path, bytes);
      await killed(directory);
      const torn = await openLog(directory);
      assert.equal(torn.entries.length, 1);
      assert.ok(torn.torn > 0);
      await torn.store.close();
      assert.equal((await readFile(path)).indexOf("bbbb"), -1);
    }));

  const reason = "only Linux makes a write durable with this flag";
  // Deno writes through another descriptor, and syncs apart.
  if (!("Deno" in globalThis))
    itExceptOn({ win32: reason, darwin: reason }, "the WAL opens its segments with O_DSYNC", () =>
      inTemporary(async (directory) => {
        const handles: FileHandle[] = [];
        const open: FileSystem["open"] = async (path, flags, mode) => {
          const handle = await nodeFileSystem.open(path, flags, mode);
          if (String(path).includes(".wal")) handles.push(handle);
          return handle;
        };
        const options = { randomBytes: seededBytes, onTornTail: () => {} };
        for (const boot of ["new", "again"]) {
          const store = new WalRaftStore({
            ...options,
            directory: new NodeDirectory(directory, directory, { ...nodeFileSystem, open }),
          });
          await store.load();
          const written = handles.at(-1) as FileHandle;
          const flags = /^flags:\s*([0-7]+)$/m.exec(await readFile(`/proc/self/fdinfo/${written.fd}`, "utf8"))?.[1] ?? "";
          assert.ok((Number.parseInt(flags, 8) & constants.O_DSYNC) !== 0, `${boot}: ${flags}`);
          await store.close();
        }
      }),
    );

  it("WAL recovery fails when records that were marked durable are missing", () =>
    inTemporary(async (directory) => {
      const fired: (() => void)[] = [];
      const store = new WalRaftStore({
        directory: new NodeDirectory(directory),
        randomBytes: seededBytes,
        onTornTail: () => {},
        clock: {
          after: (_, fire) => {
            fired.push(fire);
            return { cancel: () => {} };
          },
        },
      });
      await store.load();
      await store.write({ entries: [entry(1, 1)] });
      fired.shift()?.();
      const markPath = join(directory, "durable");
      const readMark = () => readFile(markPath).catch(() => new Uint8Array());
      const mark = await waitFor(readMark, ({ length }) => length > 0);
      await store.close();
      // A killed process leaves the mark that the timer wrote, and not the one that close() writes.
      await writeFile(markPath, mark);
      const path = join(directory, "0000000000000001.wal");
      const bytes = await readFile(path);
      await writeFile(path, bytes.fill(0, 512));
      await assert.rejects(openLog(directory), {
        code: "wal-corrupt",
        message:
          /0000000000000001\.wal is corrupt at byte 512: it ends before record 1, although records up to 1 were synced to disk\. Keep the data directory/,
      });
    }));

  it("WAL recovery fails when a middle segment is missing", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      for (let index = 1; index <= 40; index++) await store.write({ entries: [entry(index, 1, "y".repeat(300))] });
      await store.close();
      const names = await segments(directory);
      await rm(join(directory, names[1] as string));
      await assert.rejects(openLog(directory), { code: "wal-corrupt", message: /does not continue segment/ });
    }));

  it("the WAL keeps the term when a crash loses a new segment's first record and the old one is compacted", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory, 1024);
      await store.write({ hardState: { term: 4, votedFor: "x" }, entries: [entry(1, 4, "y".repeat(300))] });
      await store.write({ entries: [entry(2, 4, "y".repeat(300))] });
      await store.close();
      const second = join(directory, (await segments(directory))[1] as string);
      await truncate(second, 512);
      await killed(directory);
      const again = await openLog(directory, 1024);
      assert.equal(again.entries.length, 1);
      await again.store.write({ entries: [entry(2, 4)] });
      await again.store.compact(1);
      await again.store.close();
      const last = await openLog(directory, 1024);
      assert.deepEqual([last.term, last.entries.length, (await segments(directory)).length], [4, 1, 1]);
      await last.store.close();
    }));

  it("WAL recovery removes an unfinished temporary segment", () =>
    inTemporary(async (directory) => {
      const { store } = await openLog(directory);
      await store.write({ entries: [entry(1, 1)] });
      await store.close();
      await writeFile(join(directory, "0000000000000002.wal.tmp"), "half");
      const again = await openLog(directory);
      assert.equal(again.entries.length, 1);
      assert.deepEqual((await readdir(directory)).sort(), ["0000000000000001.wal", "durable"]);
      await again.store.close();
    }));
});

describe("a snapshot on disk", () => {
  it("SnapshotStore.latest() falls back to the previous snapshot when the newest is corrupt or truncated", () =>
    inTemporary(async (directory) => {
      const storage = await openAt(directory);
      const head = (index: number) => ({ index, term: 1, configuration: utf8("m"), configurationIndex: 1 });
      await storage.snapshots.save(head(1), stream(utf8("older")));
      const newest = await storage.snapshots.save(head(2), stream(utf8("newer content")));
      await storage.close();
      const path = join(directory, "raft", "snapshots", newest.id);
      const whole = await readFile(path);
      for (let at = 0; at < whole.length; at += stride) {
        const damaged = Buffer.from(whole);
        damaged[at] = (damaged[at] as number) ^ 16;
        for (const content of [damaged, whole.subarray(0, at)]) {
          await writeFile(path, content);
          const again = await openAt(directory);
          const latest = await again.snapshots.latest();
          assert.equal(latest?.index, 1, `byte ${at}`);
          await again.close();
        }
      }
      await writeFile(path, Buffer.concat([whole, Buffer.from("x")]));
      const again = await openAt(directory);
      assert.equal((await again.snapshots.latest())?.index, 1);
      await assert.rejects(collect(again.snapshots.read(newest)), { code: "snapshot-corrupt" });
      await again.close();
    }));

  it("SnapshotStore.removeOlder() frees the older snapshot, unless the newest is corrupt", () =>
    inTemporary(async (directory) => {
      const storage = await openAt(directory);
      const head = (index: number) => ({ index, term: 1, configuration: utf8("m"), configurationIndex: 1 });
      const save = (index: number) => storage.snapshots.save(head(index), stream(new Uint8Array(index * 100_000)));
      const sizes = async () => {
        const { usedBytes = 0, reclaimableBytes = 0 } = (await storage.measureSpace?.()) ?? {};
        return [usedBytes, reclaimableBytes].map((bytes) => Math.round(bytes / 100_000));
      };
      await save(1);
      await save(2);
      assert.deepEqual(await sizes(), [3, 1]);
      await storage.snapshots.removeOlder?.();
      assert.deepEqual(await sizes(), [2, 0]);
      const newest = await save(3);
      await storage.close();
      await truncate(join(directory, "raft", "snapshots", newest.id), 10);
      const again = await openAt(directory);
      await again.snapshots.removeOlder?.();
      assert.equal((await again.snapshots.latest())?.index, 2);
      await again.close();
    }));

  it("SnapshotStore.latest() rejects with snapshot-corrupt when no snapshot is intact", () =>
    inTemporary(async (directory) => {
      const storage = await openAt(directory);
      const saved = await storage.snapshots.save(
        { index: 1, term: 1, configuration: utf8(""), configurationIndex: 0 },
        stream(utf8("x")),
      );
      await storage.close();
      await truncate(join(directory, "raft", "snapshots", saved.id), 10);
      const again = await openAt(directory);
      await assert.rejects(again.snapshots.latest(), { code: "snapshot-corrupt" });
      await again.close();
    }));
});

describe("a data directory", () => {
  it("openStorage() rejects a data directory that is already open", () =>
    inTemporary(async (directory) => {
      const storage = await openAt(directory);
      await assert.rejects(openAt(directory), { code: "storage-failed", message: /in use by process \d+/ });
      await storage.close();
      await (await openAt(directory)).close();
    }));

  it("closing a data directory twice does not affect the lock of its next user", () =>
    inTemporary(async (directory) => {
      const first = await openAt(directory);
      await first.close();
      const second = await openAt(directory);
      await first.close();
      await second.close();
      await (await openAt(directory)).close();
    }));

  it("openStorage() takes over a stale or malformed lock file", () =>
    inTemporary(async (directory) => {
      for (const holder of ["999999999 boot:1", `${process.pid} boot:1`, "1 no-such-boot:1", "", "rubbish"]) {
        await writeFile(join(directory, "proconsul.lock"), holder);
        await (await openAt(directory)).close();
      }
    }));

  it("the data directory's FileStore neither lists nor writes the files of the WAL", () =>
    inTemporary(async (directory) => {
      const storage = await openAt(directory);
      await storage.raft.load();
      await storage.files.put("node-id", utf8("x"));
      assert.deepEqual(await storage.files.list(""), ["node-id"]);
      await assert.rejects(storage.files.put("raft/wal/x", utf8("x")), { code: "bad-request" });
      await storage.close();
    }));

  it("openStorage() rejects with a readable error when the data directory cannot be created", () =>
    inTemporary(async (directory) => {
      await writeFile(join(directory, "file"), "");
      await assert.rejects(openAt(join(directory, "file", "below")), {
        code: "storage-failed",
        message: /Cannot use .* as data directory: (not a directory|file exists)/,
      });
    }));
});

describe("a data directory that was opened on a read-only disk", () => {
  /** Makes the disk writable while a write is failing to take the lock, and then calls `act`. */
  async function recoverDuringWrite(directory: string, act: (storage: Storage) => Promise<unknown>): Promise<void> {
    let isReadOnly = true;
    let onFailure = () => {};
    // The last step of taking the directory is to write its format.
    const rename: FileSystem["rename"] = async (from, to) => {
      if (!isReadOnly) return nodeFileSystem.rename(from, to);
      onFailure();
      throw Object.assign(new Error("EROFS"), { code: "EROFS" });
    };
    const fileSystem = { ...nodeFileSystem, rename };
    const storage = await openStorage({ dataDirectory: directory, clock, crypto, logger: silent, fileSystem });
    const acted = new Promise((resolve) => {
      onFailure = () => {
        isReadOnly = false;
        resolve(act(storage));
      };
    });
    await Promise.all([assert.rejects(storage.files.delete("before"), /read-only file system/), acted]);
    await storage.close();
  }

  it("a write that begins after the disk has recovered does not get the error of an earlier write", () =>
    inTemporary(async (directory) => {
      await writeFile(join(directory, "after"), "x");
      await recoverDuringWrite(directory, (storage) => storage.files.delete("after"));
      await assert.rejects(readFile(join(directory, "after")), { code: "ENOENT" });
    }));

  it("a write that waits for the lock fails if the data directory is closed meanwhile", () =>
    inTemporary(async (directory) => {
      await recoverDuringWrite(directory, async (storage) => {
        const closed = storage.close();
        // close() waits for earlier writes, so this one begins a turn later.
        await new Promise((resolve) => setImmediate(resolve));
        await assert.rejects(storage.files.delete("after"), /the data directory is closed/);
        await closed;
      });
      await (await openAt(directory)).close();
    }));
});

/** Writes six entries in three batches. */
async function smallLog(directory: string): Promise<readonly LogEntry[]> {
  const { store } = await openLog(directory);
  const written = [1, 2, 3, 4, 5, 6].map((index) => entry(index, 1, `entry number ${index}`));
  for (let at = 0; at < 6; at += 2)
    await store.write({ hardState: { term: 1, votedFor: "me" }, entries: written.slice(at, at + 2) });
  await store.close();
  return written;
}
