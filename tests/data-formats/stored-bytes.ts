/** What this release stores for fixed inputs, in each of its stores. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { openKeyValueStorage } from "../../adapters/ports/portable/storage/key-value-storage.ts";
import { MemoryFileStore } from "../../adapters/ports/portable/storage/memory.ts";
import { encodeHead, FrameHeaderEncoder, snapshotMagic } from "../../adapters/ports/portable/storage/snapshot-file.ts";
import { encodeRecord, encodeSegmentHeader } from "../../adapters/ports/portable/storage/wal.ts";
import { encodeBatch } from "../../adapters/ports/portable/storage/wal-batch.ts";
import { encodeDurableMark } from "../../adapters/ports/portable/storage/wal-mark.ts";
import { SqlAlarms } from "../../adapters/runtimes/edge/sql-alarms.ts";
import { createSqlStore } from "../../adapters/runtimes/edge/sql-store.ts";
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { createRecordStore } from "../../core/agent/bootstrap/record.ts";
import { PersistedStatuses } from "../../core/agent/checks/persisted-status.ts";
import { initialCheckFields } from "../../core/agent/local/definition.ts";
import { createLocalPersistence } from "../../core/agent/local/persisted.ts";
import { encodeCommand } from "../../core/agent/server/raft/fsm.ts";
import { type Bytes, text, utf8 } from "../../core/base/bytes.ts";
import { checkDefinition, serviceDefinition } from "../../core/config/definitions/defaults.ts";
import { writeState } from "../../core/interfaces/archive/write-state.ts";
import { encodeConfiguration } from "../../core/protocols/raft/membership.ts";
import { entryCommand, entryConfiguration, entryNoop, entryPiece } from "../../core/protocols/raft/messages.ts";
import { splitIntoPieces } from "../../core/protocols/raft/pieces.ts";
import type { Command } from "../../core/state/catalog/model/commands.ts";
import { dataFormat } from "../../core/version.ts";
import { fileStorage } from "../../plugins/auto-join/rendezvous/file-storage.ts";
import { aclAndTlsConfigFromGrant } from "../../plugins/join-codes/security.ts";
import { catalogFor, sampleCommands } from "../core/state/catalog/sample-commands.ts";
import { otherAgentRecords, writeAgentFiles } from "./agent-files.ts";
import { rendezvousRecords } from "./rendezvous-records.ts";
import { type Cells, samplesDirectory, storageOver, storeOver } from "./samples.ts";
import { writeStateFiles } from "./state-files.ts";

export const storedBytesPath = join(samplesDirectory, `stored-bytes-${dataFormat}.json`);

/** Text is kept as it is, and other bytes as a hash. */
type Fingerprints = Record<string, string>;

/** Their names matter, but their texts are for people and may be reworded. */
const noticeFiles = ["raft/peers.info", "raft/raft.db/README"];

const runtime = createRuntime();
const servers = [{ id: "a", address: "10.0.0.1:8300", voter: true }];
const configuration = encodeConfiguration({ servers });
const head = { index: 4, term: 2, configuration, configurationIndex: 1 };
const entries = [entryConfiguration, entryNoop, entryCommand, entryPiece].map((type, at) => {
  return { index: at + 1, term: 2, type, data: utf8("data") };
});
const batch = { hardState: { term: 2, votedFor: "a" }, truncateFrom: 1, entries };

function hash(pieces: Iterable<Uint8Array>): string {
  const sha256 = createHash("sha256");
  for (const piece of pieces) sha256.update(piece);
  return sha256.digest("hex").slice(0, 16);
}

export async function storedBytes(): Promise<Fingerprints> {
  return {
    ...commands(),
    ...logAndSnapshotFiles(),
    ...(await smallFiles()),
    ...(await cells()),
    ...durableObject(),
    ...(await rendezvousRecords()),
    ...(await otherAgentRecords()),
  };
}

/** The snapshots show the rows of each table, and also whether a command's effect has changed. */
function commands(): Fingerprints {
  const found: Fingerprints = {};
  for (const [kind, samples] of Object.entries(sampleCommands)) {
    const catalogs = samples.map((command) => {
      const catalog = catalogFor(kind as Command["kind"]);
      catalog.apply(catalog.lastIndex + 1, command);
      return catalog;
    });
    found[`command ${kind}`] = hash(samples.map(encodeCommand));
    found[`Raft snapshot after ${kind}`] = hash(catalogs.flatMap((catalog) => [...catalog.snapshot()]));
  }
  return found;
}

function logAndSnapshotFiles(): Fingerprints {
  const header = { number: 1, firstSequence: 1, salt: utf8("saltsalt"), sectorBytes: 512 };
  const frames = new FrameHeaderEncoder();
  const contents = [encodeHead(head), utf8("content"), utf8("")];
  return {
    "log segment": hash([
      encodeSegmentHeader(header),
      encodeRecord(encodeBatch({ ...batch, compactTo: 0 }).slice(), 1, 512, header),
    ]),
    "log mark": hash([encodeDurableMark({ segment: 1, salt: header.salt, nextSequence: 2, committed: 3 })]),
    "pieces of a command": hash(splitIntoPieces(utf8("a command in pieces"), 16)),
    "Raft snapshot file": hash([snapshotMagic, ...contents.flatMap((content) => [frames.header(content), content])]),
    "snapshot file": hash(writeState(catalogFor("kv").snapshot("operator"), runtime.crypto)),
  };
}

async function smallFiles(): Promise<Fingerprints> {
  const files = new MemoryFileStore();
  const local = createLocalPersistence({ ...runtime, files });
  const check = checkDefinition({ id: "c", name: "c", serviceId: "web", http: "http://web", interval: 1000, token: "t" });
  const record = { ...initialCheckFields(check), node: "n", serviceName: "web", serviceTags: [], createIndex: 0, modifyIndex: 0 };
  await local.saveService(serviceDefinition({ name: "web", port: 80, tags: ["a"], token: "t" }), "web");
  await local.saveCheck(check, record);
  await local.saveTtlState("c", "passing", "output", 1.8e12);
  await local.saveDefaults("web", { id: "web", name: "web", config: { ProxyConfig: { protocol: "http" } } });

  const ballot = { round: 1, by: "a" };
  const enrollment = {
    attempt: { number: 1, by: "a", servers },
    promised: ballot,
    accepted: { ballot, outcome: "found" as const },
  };
  await createRecordStore(files).save({ highest: 1, claimed: ["a"], enrollment });
  await fileStorage(files, "rendezvous").put("tokens/a", "{}");
  await writeStateFiles(files);
  await writeAgentFiles(files);

  const found: Fingerprints = { "settings in a join code's record": JSON.stringify(joinSettings()) };
  for (const name of await files.list("")) {
    const content = (await files.get(name)) as Bytes;
    const fingerprint = name.startsWith("raft/") ? hash([content]) : text(content);
    found[`file ${name}`] = noticeFiles.includes(name) ? "" : fingerprint;
  }
  return found;
}

function joinSettings(): object[] {
  const acl = { defaultPolicy: "deny", primaryDatacenter: "dc1", issuesAgentTokens: true, agentToken: "t" };
  const grant = { acl, tls: { domain: "consul", verifyServerHostname: true, signs: true } } as never;
  return [false, true].map((isServer) => aclAndTlsConfigFromGrant(grant, { isServer, wantsCertificate: true } as never, "n"));
}

async function cells(): Promise<Fingerprints> {
  async function* content(): AsyncGenerator<Bytes> {
    yield utf8("content");
  }
  const stored: Cells = new Map();
  const storage = await openKeyValueStorage(async () => storeOver(stored), "data");
  await storage.raft.load();
  await storage.raft.write(batch);
  await storage.snapshots.save(head, content());
  await storage.files.put("name", utf8("content"));
  await storage.close();

  // It names the release.
  stored.delete("format/proconsul.version");
  return Object.fromEntries([...stored].map(([name, bytes]) => [`record ${name}`, hash([bytes])]));
}

function durableObject(): Fingerprints {
  using database = new DatabaseSync(":memory:");
  const storage = storageOver(database);
  createSqlStore(storage);
  const alarms = new SqlAlarms(storage);
  alarms.set("a", { due: 1 });
  alarms.set("a", { due: 2 }, 2);
  const clock = { wall: () => 1000, monotonic: () => 0 };
  const status = { status: "passing", output: "", expires: 5, criticalSince: undefined, due: 5 } as const;
  new PersistedStatuses(alarms as never, clock as never).set("c", status, false);

  const dump = (query: string) => JSON.stringify(database.prepare(query).all());
  return {
    "SQL tables": dump("SELECT sql FROM sqlite_master WHERE type = 'table' ORDER BY name"),
    "SQL deadlines": dump("SELECT * FROM deadlines"),
    "SQL checkpoint": dump("SELECT * FROM checkpoint"),
  };
}
