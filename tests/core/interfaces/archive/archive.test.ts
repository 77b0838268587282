/**
 * How a server saves and restores archives: limits, failures in the middle of an operation, and
 * leaving restores of earlier leaders behind.
 */
import { compression } from "../../../../adapters/ports/node-api/compression.ts";
import { createCrypto } from "../../../../adapters/ports/node-api/crypto.ts";
import type { Leader } from "../../../../core/agent/leader/leader.ts";
import type { ServerStore } from "../../../../core/agent/server/server-store.ts";
import { type Bytes, concat, piecesOf, readWhole, utf8 } from "../../../../core/base/bytes.ts";
import { AgentError, messageOf } from "../../../../core/base/errors/errors.ts";
import type { SavedSnapshot } from "../../../../core/interfaces/api/archive.ts";
import { Archiver, LocalSnapshotApi } from "../../../../core/interfaces/archive/archive.ts";
import { verifyBackup } from "../../../../core/interfaces/archive/verify.ts";
import type { Logger } from "../../../../core/ports/telemetry.ts";
import { heldResponseBytesMax, turnMax } from "../../../../core/scheduling/limits/work-limits.ts";
import { transferStallMax, transferTimeMax } from "../../../../core/scheduling/time/transfer.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../../../core/state/catalog/model/commands.ts";
import { parseEntry } from "../../../../core/state/connect/entry-rules.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { createLeader } from "../../../support/leader.ts";
import { registration, serviceFields } from "../../../support/registration.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

const logger: Logger = { log: () => {}, enabled: () => false, child: () => logger };
const set = (key: string, value: string): Command => ({
  kind: "kv",
  op: { op: "set", key, value: utf8(value), flags: 0 },
  now: 0,
});

class World {
  readonly clock = new VirtualClock();
  readonly catalog = new Catalog();
  readonly written: Command[] = [];
  readonly leader: Leader;
  readonly snapshots: Archiver;
  /** Called before each write. It refuses the write by throwing. */
  allow: (command: Command) => void = () => {};
  progressReports = 0;
  hasNewerConsulInWan = false;
  #index = 100;
  #ids = 0;

  constructor() {
    const write = async (command: Command): Promise<CommandResult> => {
      this.allow(command);
      return this.apply(command);
    };
    this.leader = createLeader({ ...this, write }).leader;
    const store = {
      write,
      read: async () => ({ meta: { index: 1, knownLeader: true, lastContact: 0 }, result: undefined }),
      meta: (index: number) => ({ index, knownLeader: false, lastContact: 5000 }),
    } as unknown as ServerStore;
    this.snapshots = new Archiver({
      catalog: this.catalog,
      store,
      raft: { term: 3, appliedIndex: 0, servers: () => [] },
      clock: this.clock,
      crypto: { ...createCrypto(), randomBytes: (length) => new Uint8Array(length).fill(++this.#ids) },
      logger,
      onRestoreProgress: () => this.progressReports++,
      hasNewerConsulInWan: () => this.hasNewerConsulInWan,
    });
  }

  apply(command: Command): CommandResult {
    this.written.push(command);
    const result = this.catalog.apply(++this.#index, command);
    this.leader.onApplied(command, result);
    this.catalog.watches.flush();
    return result;
  }

  async archive(): Promise<Bytes> {
    const saved = await this.snapshots.save({ stale: false });
    const parts: Bytes[] = [];
    for await (const part of saved.content) parts.push(part);
    saved.release();
    return concat(parts);
  }

  restore(archive: Bytes): Promise<void> {
    return this.snapshots.restore(
      async function* () {
        yield archive;
      },
      { partial: false },
    );
  }

  value(key: string): string | undefined {
    const record = this.catalog.evaluate({ kind: "kvGet", key }).result;
    return record === undefined ? undefined : new TextDecoder().decode(record.value);
  }
}

describe("snapshot save and restore", () => {
  it("fencing tokens continue above those of a lost cluster, also if it began with the same snapshot", async () => {
    let lost = new World();
    const archive = await lost.archive();
    for (const minute of [1, 2]) {
      for (let count = 0; count < 500; count++) lost.apply({ kind: "barrier" });
      const heir = new World();
      heir.clock.wallOffset = Date.UTC(2027, 0, 1, 0, minute) - heir.clock.wall();
      await heir.restore(archive);
      const { restoreIndex, fenceOffset } = heir.catalog;
      assert.ok(restoreIndex + fenceOffset > lost.catalog.lastIndex + lost.catalog.fenceOffset, `restore ${minute}`);
      assert.ok(restoreIndex < 2 ** 31);
      lost = heir;
    }
  });

  it("a snapshot has intentions without IDs as entries, and says so, only if a later Consul replicates them", async () => {
    const world = new World();
    const crypto = createCrypto();
    const entry = parseEntry({ Kind: "service-intentions", Name: "db", Sources: [{ Name: "web", Action: "deny" }] });
    world.apply({ kind: "configEntryPut", entry });
    const unsupportedByConsul18 = async () => {
      const archive = await world.archive();
      const source = async function* () {
        yield archive;
      };
      return (await verifyBackup(crypto, source)).unsupportedEntries;
    };
    assert.deepEqual(await unsupportedByConsul18(), []);
    world.hasNewerConsulInWan = true;
    assert.deepEqual(await unsupportedByConsul18(), ["service-intentions"]);
  });

  it("verifyBackup rejects a row that names a missing record, in a single pass over the archive", async () => {
    const world = new World();
    world.apply(registration("n1", { service: serviceFields("web") }));
    const takeSnapshot = world.catalog.snapshot.bind(world.catalog);
    world.catalog.snapshot = (reader) => {
      const snapshot = takeSnapshot(reader);
      return { ...snapshot, tables: { ...snapshot.tables, nodes: [] } };
    };
    const archive = await world.archive();
    let passes = 0;
    async function* source() {
      passes++;
      yield archive;
    }
    await assert.rejects(verifyBackup(createCrypto(), source), {
      message: /^Cannot restore the catalog: the row "n1" "web" of services names a node that does not exist/,
    });
    assert.equal(passes, 1);
  });

  it("a state that is too large to be held in memory is saved completely", async () => {
    const world = new World();
    for (let at = 0; at < 40; at++) world.apply(set(`key${at}`, "x".repeat(500_000)));
    const archive = await world.archive();
    async function* source() {
      yield archive;
    }
    assert.ok((await verifyBackup(createCrypto(), source)).meta.size > heldResponseBytesMax);
  });

  it("snapshot save allows three at a time and frees a slot on release", async () => {
    const world = new World();
    const open: SavedSnapshot[] = [];
    for (let at = 0; at < 3; at++) open.push(await world.snapshots.save({ stale: false }));
    await assert.rejects(world.snapshots.save({ stale: false }), /3 snapshots are already in progress/);
    for (let at = 0; at < 20; at++) {
      open.shift()?.release();
      open.push(await world.snapshots.save({ stale: false }));
    }
    for (const saved of open) {
      saved.release();
      saved.release();
    }
    // If a catalog snapshot had not been released, the catalog would refuse some of these.
    for (let at = 0; at < 8; at++) world.catalog.snapshot();
  });

  it("a snapshot save whose reader stalls gives up its slot, and its file never ends as if it were whole", async () => {
    const world = new World();
    const stalled = await Promise.all([1, 2, 3].map(() => world.snapshots.save({ stale: false })));
    await world.clock.advance(transferStallMax);
    await world.archive();
    for (const { content } of stalled) await assert.rejects(readWhole(content), /made no progress for 60 s/);
  });

  it("a snapshot save whose reader takes a piece now and then ends after an hour", async () => {
    const world = new World();
    for (let at = 0; at < 100; at++) world.apply(set(`key-${at}`, "x".repeat(40_000)));
    const { content } = await world.snapshots.save({ stale: false });
    const begun = world.clock.monotonic();
    await assert.rejects(async () => {
      for await (const _ of content) await world.clock.advance(transferStallMax - 1000);
    }, /took more than 60 minutes/);
    assert.ok(world.clock.monotonic() - begun >= transferTimeMax);
  });

  it("LocalSnapshotApi receives one file at a time, and stops receiving when the memory has no room", async () => {
    const world = new World();
    world.apply(set("a", "1"));
    const file = await readWhole(compression.gzip(piecesOf(await world.archive())));
    let blocks = 0;
    const api = new LocalSnapshotApi(world.snapshots, compression, () => {
      if (++blocks === 3) throw new AgentError("insufficient-memory", { message: "no room" });
    });
    async function* endless(): AsyncGenerator<Bytes> {
      for (;;) yield new Uint8Array(100_000);
    }
    const first = api.restore(endless());
    await assert.rejects(api.restore(file), /another is being restored/);
    await assert.rejects(first, /no room/);
    await api.restore(file);
  });

  it("snapshot restore yields to the event loop while it verifies an archive that is already in memory", async () => {
    const origin = new World();
    const target = new World();
    for (let at = 0; at < 10; at++) origin.apply(set(`key-${at}`, "x".repeat(100_000)));
    const archive = await origin.archive();
    let now = 0;
    let turns = 0;
    Object.assign(target.clock, {
      // Each piece of work takes a whole turn.
      monotonic: () => (now += turnMax),
      soon(fire: () => void) {
        if (target.written.length === 0) turns++;
        setImmediate(fire);
      },
    });
    await target.restore(archive);
    assert.ok(turns >= 10, `${turns} turns`);
    assert.equal(target.value("key-9")?.length, 100_000);
  });

  it("a stale snapshot save is rejected on an empty server, and otherwise reports the last contact", async () => {
    const world = new World();
    await assert.rejects(
      world.snapshots.save({ stale: true }),
      /^AgentError: Raft error when taking snapshot: nothing new to snapshot/,
    );
    world.apply({
      kind: "barrier",
      leadership: { leader: { node: "s", term: 1 }, time: 0, retention: world.catalog.past.retention },
    });
    const saved = await world.snapshots.save({ stale: true });
    assert.deepEqual(saved.meta, { index: 101, knownLeader: false, lastContact: 5000 });
    saved.release();
  });

  it("snapshot save and restore preserve KV history, its authors and lock-delays", async () => {
    const origin = new World();
    const target = new World();
    const session = { id: "5e551011-0000-0000-0000-000000000001", name: "", node: "n", lockDelay: 15_000, ttl: "" };
    const lock = { op: "acquire", key: "lock", value: utf8(""), flags: 0, session: session.id } as const;
    const commands: readonly Command[] = [
      { kind: "kvHistorySet", prefix: "a", isEnabled: true },
      { ...set("a", "1"), now: 1000, author: "ann" } as Command,
      { ...set("a", "2"), now: 2000, author: "bob" } as Command,
      registration("n"),
      {
        kind: "sessionCreate",
        now: 0,
        session: { ...session, behavior: "release", nodeChecks: [], serviceChecks: undefined, checks: undefined },
      },
      { kind: "kv", op: lock, now: 3000 },
      { kind: "sessionDestroy", id: session.id, now: 4000 },
    ];
    for (const command of commands) origin.apply(command);
    await target.restore(await origin.archive());
    for (const table of ["kv", "history", "historyRules", "lockDelays"]) {
      const [before, after] = [origin, target].map(({ catalog }) => {
        const snapshot = catalog.snapshot("operator");
        const rows = [...(snapshot.tables[table] ?? [])];
        snapshot.release();
        return rows;
      });
      assert.notDeepEqual([table, before], [table, []]);
      assert.deepEqual(after, before);
    }
  });

  it("snapshot restore reports its progress after each 256 KiB, in both passes over the archive", async () => {
    const world = new World();
    world.apply(set("a", "x".repeat(600_000)));
    await world.restore(await world.archive());
    assert.equal(world.progressReports, 4);
  });

  it("snapshot restore writes nothing to the Raft log for a corrupt archive", async () => {
    const world = new World();
    world.apply(set("a", "1"));
    const archive = await world.archive();
    const before = world.written.length;
    const broken = archive.slice();
    broken[1600] = 255;
    await assert.rejects(world.restore(broken), /^AgentError: failed to read snapshot file/);
    assert.equal(world.written.length, before);
    await world.restore(archive);
    assert.deepEqual(
      world.written.slice(before).map(({ kind }) => kind),
      ["restoreBegin", "restoreChunk", "restoreEnd"],
    );
  });

  it("a snapshot restore that fails midway is discarded and leaves the state unchanged", async () => {
    const world = new World();
    world.apply(set("a", "1"));
    const archive = await world.archive();
    world.apply(set("a", "2"));
    let lost = true;
    world.allow = ({ kind }) => {
      if (kind !== "restoreEnd" || !lost) return;
      lost = false;
      throw new AgentError("no-leader", { message: "No cluster leader" });
    };
    await assert.rejects(world.restore(archive), (error: unknown) => messageOf(error) === "No cluster leader");
    await settle();
    assert.equal(world.written.at(-1)?.kind, "restoreDiscard");
    assert.equal(world.catalog.restoringId, undefined);
    assert.equal(world.value("a"), "2");
    await world.restore(archive);
    assert.equal(world.value("a"), "1");
  });

  it("a snapshot restore that is refused for the size of its archive asks again with its exact size", async () => {
    const world = new World();
    const archive = await world.archive();
    const sizes: (number | undefined)[] = [];
    world.allow = (command) => {
      if (command.kind === "restoreBegin" && sizes.push(command.bytes) === 1)
        throw new AgentError("insufficient-storage", { message: "no room" });
    };
    await world.restore(archive);
    assert.equal(sizes[1], world.written.find((command) => command.kind === "restoreEnd")?.length);
  });

  it("a new leader discards an unfinished snapshot restore", async () => {
    const world = new World();
    world.apply({ kind: "restoreBegin", id: "of a leader that is gone" });
    world.snapshots.onLeading();
    await settle();
    assert.equal(world.catalog.restoringId, undefined);
  });

  it("snapshot restore restarts session TTLs and drops the timers of sessions that are gone", async () => {
    const world = new World();
    await world.leader.establish(() => {});
    const session = (id: string): Command => ({
      kind: "sessionCreate",
      session: {
        id,
        name: "",
        node: "n1",
        lockDelay: 0,
        behavior: "release",
        ttl: "10s",
        nodeChecks: [],
        serviceChecks: undefined,
        checks: undefined,
      },
      now: 0,
    });
    world.apply(registration("n1"));
    const old = "5e551011-0000-0000-0000-000000000001";
    world.apply(session(old));
    const archive = await world.archive();
    world.apply({ kind: "sessionDestroy", id: old, now: 0 });
    world.apply(session("5e551011-0000-0000-0000-000000000002"));
    await world.clock.advance(15_000);
    await world.restore(archive);
    const ended = (): string[] => world.written.flatMap((command) => (command.kind === "sessionDestroy" ? [command.id] : []));
    await world.clock.advance(19_000);
    assert.deepEqual(ended(), [old]);
    await world.clock.advance(2_000);
    assert.deepEqual(ended(), [old, old]);
    world.leader.resign();
  });

  it("tombstones are still reaped after restoring a snapshot with a higher index than the Raft log", async () => {
    const long = new World();
    for (let at = 0; at < 500; at++) long.apply(set("a", String(at)));
    const world = new World();
    await world.leader.establish(() => {});
    await world.restore(await long.archive());
    world.apply({ kind: "kv", op: { op: "delete", key: "a" }, now: 0 });
    const deleted = world.catalog.lastIndex;
    assert.ok(deleted > 600);
    assert.equal(world.catalog.sizes.tombstones, 1);
    await world.clock.advance(16 * 60_000);
    assert.equal(world.catalog.sizes.tombstones, 0);
    world.leader.resign();
  });
});
