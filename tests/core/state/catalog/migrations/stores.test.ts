/** The stores of earlier releases. tests/program/data-format.test.ts uses real processes. */
import { X509Certificate } from "node:crypto";
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { nodeFileSystem, writeGatedFileSystem } from "../../../../../adapters/ports/node-api/storage/file-system.ts";
import { openStorage } from "../../../../../adapters/ports/node-api/storage/storage.ts";
import { openKeyValueStorage } from "../../../../../adapters/ports/portable/storage/key-value-storage.ts";
import type { KeyValueStore } from "../../../../../adapters/ports/portable/storage/key-value-store.ts";
import { SqlAlarms } from "../../../../../adapters/runtimes/edge/sql-alarms.ts";
import { createRuntime } from "../../../../../adapters/runtimes/node/runtime.ts";
import { createRecordStore, frameRecord } from "../../../../../core/agent/bootstrap/record.ts";
import { decodeCommand } from "../../../../../core/agent/server/raft/fsm.ts";
import { text, utf8 } from "../../../../../core/base/bytes.ts";
import { encode } from "../../../../../core/formats/codec/cbor.ts";
import type { Storage } from "../../../../../core/ports/storage.ts";
import { entryCommand } from "../../../../../core/protocols/raft/messages.ts";
import { Catalog } from "../../../../../core/state/catalog/catalog.ts";
import { encodeSnapshotFrame, snapshotMagic } from "../../../../../core/state/catalog/snapshot/snapshot.ts";
import {
  type Cells,
  databasePath,
  readCells,
  samplesOf,
  startBrowserAgent,
  startDurableObject,
  storageOver,
  storeOver,
  unpack,
} from "../../../../data-formats/samples.ts";
import { readViews } from "../../../../data-formats/views.ts";
import { createAgent } from "../../../../support/embedded.ts";
import { assert, describe, it, itWithCleanup } from "../../../../support/harness.ts";
import { root } from "../../../../support/system.ts";

const runtime = createRuntime();
const logger = { ...runtime.logger, log: () => {} };
const openDirectory = (dataDirectory: string, fileSystem = nodeFileSystem) =>
  openStorage({ ...runtime, logger, dataDirectory, fileSystem });
const openCells = (store: KeyValueStore) => openKeyValueStorage(async () => store, "data");

/** All that an agent would find in the store. Closes it. */
async function contentOf(opening: Promise<Storage>) {
  const { raft, files, close } = await opening;
  try {
    const { hardState, entries } = await raft.load();
    const names = (await files.list("")).filter((name) => !name.startsWith("proconsul."));
    const contents = await Promise.all(names.map(async (name) => [name, await files.get(name)] as const));
    return { hardState, entries, files: new Map(contents) };
  } finally {
    await close();
  }
}

/** Returns a function that throws at its call number `count + 1`, and at each later one. */
function failingAfter(count: number): () => void {
  let calls = 0;
  return () => {
    calls++;
    if (calls > count) throw new Error("interrupted");
  };
}

/** Calls `attempt` with 0, 1, 2 and so on, until it returns true. Returns that number. */
async function interruptEverywhere(attempt: (fail: () => void) => Promise<boolean>): Promise<number> {
  let count = 0;
  while (!(await attempt(failingAfter(count)))) count++;
  return count;
}

const succeeds = (promise: Promise<unknown>): Promise<boolean> => promise.then(() => true).catch(() => false);

const ballot = { round: 1, by: "a" };
const attempt = { number: 1, by: "a", servers: [{ id: "a", address: "10.0.0.1:8300", voter: true }] };
const earlyRecord = frameRecord({ highest: 1, claimed: [], enrolment: { founding: attempt, promised: ballot } });

describe("the stores of earlier releases", () => {
  for (const sample of samplesOf("browser"))
    it(`an agent in a browser has all the data of ${sample}, also after a restart`, async () => {
      const { folder, expected } = await unpack(sample);
      const cells = readCells(folder);
      for (const start of ["first", "second"]) {
        const agent = await startBrowserAgent(cells);
        const views = await readViews(agent.get, Object.keys(expected.server)).finally(() => agent.stop());
        assert.deepEqual(views, expected.server, `${start} start`);
      }
    });

  for (const sample of samplesOf("edge"))
    it(`a Durable Object has all the data of ${sample}`, async () => {
      const { folder, expected } = await unpack(sample);
      const object = startDurableObject(new DatabaseSync(databasePath(folder)));
      assert.deepEqual(await readViews(object.get, Object.keys(expected.server)), expected.server);
    });

  itWithCleanup("the keys of 0.1.0, which all had a history, keep it", async (test) => {
    const agent = await startBrowserAgent(readCells((await unpack("browser-0.1.0")).folder));
    test.after(() => agent.stop());
    for (const key of ["hist/snap", "hist/log"]) assert.equal((await agent.get(`kv/${key}?history`)).length, 2);
  });

  for (const name of ["raft/founding", "raft/bootstrap"])
    itWithCleanup(`a server keeps the promise in an early file ${name}`, async (test) => {
      const storage = await openCells(storeOver(new Map([[`file/${name}`, earlyRecord]])));
      test.after(() => storage.close());
      assert.deepEqual((await createRecordStore(storage.files).load()).enrollment, {
        attempt,
        promised: ballot,
        accepted: undefined,
      });
    });

  it("the services of an early client agent are converted even if 1.0.0-rc.4 has marked its directory", async () => {
    const client = join((await unpack("agents-9ab988cd")).folder, "client");
    writeFileSync(join(client, "proconsul.version"), "data format 1 by Proconsul 1.0.0-rc.4\n");
    const { files } = await contentOf(openDirectory(client));
    const services = [...files].filter(([name]) => name.startsWith("services/"));
    const names = services.map(([, content]) => JSON.parse(text(content ?? utf8("{}"))).Service.Service);
    assert.deepEqual(names.sort(), ["maint", "maint", "web", "web"]);
  });

  it("a CA without dates gets those of its certificate, from a command and from a snapshot", () => {
    const cert = readFileSync(join(root, "tests/cases/tls/ca.pem"), "utf8");
    const early = { root: { id: "aa", keyId: "bb", clusterId: "cc", cert }, key: "k" };
    const fromCommand = new Catalog();
    fromCommand.apply(1, decodeCommand(encode({ kind: "caCreate", ...early })));
    const fromSnapshot = new Catalog();
    const restoring = fromSnapshot.restore();
    for (const frame of [
      [snapshotMagic, 1, 1, 0],
      ["ca", [{ ...early, createIndex: 1, modifyIndex: 1 }]],
      ["end", 2],
    ])
      restoring.push(encodeSnapshotFrame(frame));
    restoring.finish();

    const { serialNumber, validFrom, validTo } = new X509Certificate(cert);
    const { serial, notBefore, notAfter } = fromCommand.ca?.root ?? {};
    const expected = [String(BigInt(`0x${serialNumber.slice(-16)}`)), Date.parse(validFrom), Date.parse(validTo)];
    assert.deepEqual([serial, notBefore, notAfter], expected);
    assert.deepEqual(fromSnapshot.ca, fromCommand.ca);
  });
});

describe("a directory of an earlier release without the directory raft", () => {
  const start = (dataDir: string) => createAgent({ listen: "none", dataDir });
  async function withoutRaft(sample: string, agent: "server" | "client"): Promise<string> {
    const directory = join((await unpack(sample)).folder, agent);
    rmSync(join(directory, "raft"), { recursive: true, force: true });
    return directory;
  }

  for (const sample of ["agents-0.2.0", "agents-rc.4"])
    it(`a server of ${sample} that has lost its directory raft does not start empty`, async () => {
      const directory = await withoutRaft(sample, "server");
      await assert.rejects(
        start(directory).then((agent) => agent.stop()),
        /the log is lost/,
      );
    });

  it("the directory of an earlier client agent can become that of a new server", async () => {
    await using agent = await start(await withoutRaft("agents-rc.4", "client"));
    assert.equal((await agent.fetch("/v1/kv/a", { method: "PUT" })).status, 200);
  });

  it("the directory of a Consul server without its log can become that of a new server", async () => {
    const directory = await withoutRaft("agents-rc.4", "server");
    rmSync(join(directory, "proconsul.version"));
    await using agent = await start(directory);
    assert.equal((await agent.fetch("/v1/kv/a", { method: "PUT" })).status, 200);
  });
});

describe("the entries of an early log", () => {
  const isMarked = ({ data }: { data: Uint8Array }) => Buffer.from(data).includes("earlyFormat");

  it("entries that this release adds to an early log keep today's rules", async () => {
    const store = storeOver(readCells((await unpack("browser-0.2.0")).folder));
    const storage = await openCells(store);
    const last = (await storage.raft.load()).entries.at(-1) ?? assert.fail();
    const added = { index: last.index + 1, term: last.term + 1, type: entryCommand, data: encode({ kind: "barrier" }) };
    await storage.raft.write({ entries: [added] });
    await storage.close();

    const { entries } = await contentOf(openCells(store));
    assert.deepEqual(entries.slice(-2).map(isMarked), [true, false]);
  });

  it("a new log in the place of an early one keeps today's rules", async () => {
    const server = join((await unpack("agents-0.2.0")).folder, "server");
    assert.ok((await contentOf(openDirectory(server))).entries.some(isMarked));
    rmSync(join(server, "raft/wal"), { recursive: true });

    const storage = await openDirectory(server);
    await storage.raft.load();
    await storage.raft.write({ entries: [{ index: 1, term: 1, type: entryCommand, data: encode({ kind: "barrier" }) }] });
    await storage.close();
    assert.deepEqual((await contentOf(openDirectory(server))).entries.map(isMarked), [false]);
  });

  it("a snapshot within an early log keeps the time at which a lock-delay ends", () => {
    const catalog = new Catalog();
    const restoring = catalog.restore();
    for (const frame of [
      [snapshotMagic, 1, 1, 0],
      ["lockDelays", [["a", 5000]]],
      ["end", 2],
    ])
      restoring.push(encodeSnapshotFrame(frame));
    restoring.finish();
    const copy = new Catalog();
    const copying = copy.restore();
    for (const frame of catalog.snapshot()) copying.push(frame);
    copying.finish();

    const delaysAt = (now: number) => {
      copy.apply(copy.lastIndex + 1, decodeCommand(encode({ kind: "kv", op: { op: "delete", key: "b" }, now, earlyFormat: 4 })));
      return copy.lockDelays.all().length;
    };
    assert.deepEqual([4999, 5000].map(delaysAt), [1, 0]);
  });
});

describe("an interrupted migration", () => {
  it("a server's directory ends up the same, whichever write is the last before a crash", async () => {
    const original = join((await unpack("agents-e491ee91")).folder, "server");
    writeFileSync(join(original, "raft/founding"), earlyRecord);
    function copy(): string {
      const directory = join(original, "../copy");
      rmSync(directory, { recursive: true, force: true });
      cpSync(original, directory, { recursive: true });
      return directory;
    }
    const expected = await contentOf(openDirectory(copy()));

    const writes = await interruptEverywhere(async (fail) => {
      const directory = copy();
      const isComplete = await succeeds(
        contentOf(
          openDirectory(
            directory,
            writeGatedFileSystem(nodeFileSystem, async () => fail()),
          ),
        ),
      );
      assert.deepEqual(await contentOf(openDirectory(directory)), expected);
      return isComplete;
    });
    assert.ok(writes > 20, `${writes} writes`);
  });

  it("a browser's store ends up the same, whichever change is the last before a crash", async () => {
    const original = readCells((await unpack("browser-0.1.0")).folder);
    const expected = await contentOf(openCells(storeOver(new Map(original))));

    const changes = await interruptEverywhere(async (fail) => {
      const store = storeOver(new Map(original));
      const change: KeyValueStore["change"] = async (changed) => {
        fail();
        await store.change(changed);
      };
      const isComplete = await succeeds(contentOf(openCells({ ...store, change })));
      assert.deepEqual(await contentOf(openCells(store)), expected);
      return isComplete;
    });
    assert.ok(changes > 10, `${changes} changes`);
  });

  for (const [sample, table] of [
    ["edge-0.1.0", "agenda"],
    ["edge-rc.2", "alarms"],
  ] as const)
    it(`a Durable Object keeps the deadlines of ${sample}, whichever statement fails`, async () => {
      const database = new DatabaseSync(databasePath((await unpack(sample)).folder));
      const deadlinesIn = (name: string) => database.prepare(`SELECT name, item FROM ${name} ORDER BY name`).all();
      const expected = deadlinesIn(table);

      await interruptEverywhere((fail) => succeeds(Promise.try(() => new SqlAlarms(storageOver(database, fail)))));
      assert.notEqual(expected.length, 0);
      assert.deepEqual(deadlinesIn("deadlines"), expected);
      database.close();
    });

  it("an early directory on a full disk is refused, because its services would be missing", async () => {
    const client = join((await unpack("agents-0.1.0")).folder, "client");
    const full = writeGatedFileSystem(nodeFileSystem, () =>
      Promise.reject(Object.assign(new Error("ENOSPC"), { code: "ENOSPC" })),
    );
    await assert.rejects(openDirectory(client, full), /no space left on device/);
  });
});

describe("corrupt data of an earlier release", () => {
  it("a migration leaves a corrupt registration as it is, for the agent to report", async () => {
    const contents = [
      '{"Service":{"name":"web"',
      '{"Service":{"name":"web","id":"web","tags":7}}',
      '{"Service":{"name":""}}',
      "null",
    ];
    const cells: Cells = new Map(contents.map((content, at) => [`file/services/${String(at).repeat(32)}`, utf8(content)]));
    const { files } = await contentOf(openCells(storeOver(cells)));
    assert.deepEqual(
      [...files.values()].map((content) => content && text(content)),
      contents,
    );
  });

  itWithCleanup("a corrupt early bootstrap record is reported", async (test) => {
    const storage = await openCells(storeOver(new Map([["file/raft/founding", earlyRecord.slice(0, -1)]])));
    test.after(() => storage.close());
    await assert.rejects(createRecordStore(storage.files).load(), /raft\/bootstrap in the data directory is corrupt/);
  });

  it("a corrupt record in a segment of the first layout is reported, and the directory gets no version", async () => {
    const server = join((await unpack("agents-e491ee91")).folder, "server");
    const path = join(server, "raft/wal/0000000000000001.wal");
    const segment = readFileSync(path);
    segment[90] = 0xff - (segment[90] ?? 0);
    writeFileSync(path, segment);

    await assert.rejects(openDirectory(server), { code: "wal-corrupt", message: /is corrupt at byte 64/ });
    assert.ok(readFileSync(path).equals(segment));
    assert.ok(!existsSync(join(server, "proconsul.version")));
  });

  it("a corrupt note about an early log is reported", async () => {
    const cells: Cells = new Map([["file/raft/early-format.json", utf8('{"format":')]]);
    await assert.rejects(openCells(storeOver(cells)), /raft\/early-format.json in the data directory is corrupt/);
  });
});
