/**
 * An operator's snapshot that arrives through the log. It has the same result on every server, and
 * no index is used twice.
 */

import { type Bytes, concat, emptyBytes, utf8 } from "../../../../core/base/bytes.ts";
import { termAfterMove } from "../../../../core/config/migration.ts";
import { encode } from "../../../../core/formats/codec/cbor.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command, CommandResult } from "../../../../core/state/catalog/model/commands.ts";
import { fenceFloorAt } from "../../../../core/state/catalog/model/lineage.ts";
import { putPolicy, putToken } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { checkFields } from "../../../support/registration.ts";
import { anyCommand } from "./random-commands.ts";

const set = (key: string, value: string): Command => ({
  kind: "kv",
  op: { op: "set", key, value: utf8(value), flags: 0 },
  now: 0,
});

const history = fc.array(anyCommand, { maxLength: 60 });

/** A server: a catalog and its position in the log. */
class Server {
  readonly catalog = new Catalog();
  index: number;

  constructor(index = 0) {
    this.index = index;
  }

  apply(...commands: readonly Command[]): CommandResult {
    let result: CommandResult = { kind: "done" };
    for (const command of commands) result = this.catalog.apply(++this.index, command);
    this.catalog.watches.flush();
    return result;
  }

  /** A new server that starts from a snapshot of this one. */
  restarted(): Server {
    const server = new Server(this.index);
    const restoring = server.catalog.restore();
    for (const chunk of this.catalog.snapshot()) restoring.push(chunk);
    restoring.finish();
    return server;
  }

  backup(): Bytes {
    return concat([...this.catalog.snapshot("operator")]);
  }

  value(key: string): string | undefined {
    const record = this.catalog.evaluate({ kind: "kvGet", key }).result;
    return record === undefined ? undefined : new TextDecoder().decode(record.value);
  }
}

/** The commands that restore a snapshot, `size` bytes at a time. */
function restoring(backup: Bytes, id = "r1", size = 1000): Command[] {
  const commands: Command[] = [{ kind: "restoreBegin", id }];
  for (let at = 0; at < backup.length; at += size)
    commands.push({ kind: "restoreChunk", id, at, bytes: backup.slice(at, at + size) });
  return [...commands, { kind: "restoreEnd", id, length: backup.length }];
}

const rejected = (result: CommandResult): string =>
  result.kind === "rejected" ? result.message : `not rejected: ${result.kind}`;

describe("restoring an operator's snapshot", () => {
  it("a snapshot restore brings back saved keys and removes newer ones", () => {
    const server = new Server();
    server.apply(set("a", "1"), set("b", "2"));
    const backup = server.backup();
    server.apply(set("a", "changed"), set("c", "3"));
    assert.deepEqual(server.apply(...restoring(backup)), { kind: "done" });
    assert.deepEqual([server.value("a"), server.value("b"), server.value("c")], ["1", "2", undefined]);
  });

  it("Catalog.aclLogIndex is the log position of the last restore or change of ACLs, also after a restart", () => {
    const origin = new Server(5000);
    origin.apply(putToken("old"));
    const server = new Server();
    for (const commands of [[putToken("first")], restoring(origin.backup()), [putPolicy("later")]]) {
      server.apply(...commands);
      const changedAt = server.index;
      server.apply(set("a", "1"));
      assert.deepEqual([server.catalog.aclLogIndex, server.restarted().catalog.aclLogIndex], [changedAt, changedAt]);
    }
  });

  it("an onlyIfNew snapshot restore is rejected if a leader is established before any of its steps", () => {
    const origin = new Server();
    origin.apply(set("a", "old"));
    const steps = restoring(origin.backup()).map((step): Command => ({ ...step, onlyIfNew: true }) as Command);
    const { retention } = origin.catalog.past;
    const begun: Command = { kind: "barrier", leadership: { leader: { node: "s", term: 2 }, time: 0, retention } };
    for (let at = 0; at < steps.length; at++) {
      const server = new Server();
      const result = server.apply(...steps.slice(0, at), begun, set("a", "new"), ...steps.slice(at));
      assert.deepEqual([rejected(result), server.value("a")], ["Cannot restore: the cluster has state already", "new"]);
    }
    assert.deepEqual(new Server().apply(...steps), { kind: "done" });
  });

  it("a snapshot restore reproduces any random catalog state, for any chunk size", async () => {
    await fc.assert(
      fc.property(history, history, fc.integer({ min: 1, max: 300 }), (before, after, size) => {
        const old = new Server();
        old.apply(...before);
        const server = new Server();
        server.apply(...after);
        assert.deepEqual(server.apply(...restoring(old.backup(), "r", size)), { kind: "done" });
        for (const kind of ["sessions", "coordinates", "nodes", "services"] as const)
          assert.deepEqual(server.catalog.evaluate({ kind }).result, old.catalog.evaluate({ kind }).result);
        assert.deepEqual(
          server.catalog.evaluate({ kind: "kvList", prefix: "" }).result,
          old.catalog.evaluate({ kind: "kvList", prefix: "" }).result,
        );
      }),
      { numRuns: 60 },
    );
  });

  it("restoring a snapshot with a higher index raises the catalog's index, also across a restart", () => {
    const long = new Server(1000);
    long.apply(set("a", "1"));
    const fresh = new Server();
    fresh.apply(...restoring(long.backup()));
    assert.equal(fresh.catalog.lastIndex, 1001);
    fresh.apply(set("b", "2"));
    assert.equal(fresh.catalog.evaluate({ kind: "kvGet", key: "b" }).result?.modifyIndex, 1002);
    const again = fresh.restarted();
    again.apply(set("c", "3"));
    assert.equal(again.catalog.evaluate({ kind: "kvGet", key: "c" }).result?.modifyIndex, 1003);
  });

  it("restoring an older snapshot of the same cluster does not lower the index", () => {
    const server = new Server();
    server.apply(set("a", "1"));
    const backup = server.backup();
    server.apply(set("a", "2"), ...restoring(backup), set("b", "3"));
    assert.equal(server.catalog.evaluate({ kind: "kvGet", key: "b" }).result?.modifyIndex, server.index);
    assert.equal(server.catalog.lastIndex, server.index);
  });

  it("a snapshot restore wakes watchers only when it completes", () => {
    const server = new Server();
    server.apply(set("a", "1"));
    const commands = restoring(server.backup());
    const woken: boolean[] = [];
    server.catalog.watches.watch(["nodes"], (abandoned) => woken.push(abandoned));
    server.apply(...commands.slice(0, -1));
    assert.deepEqual(woken, []);
    server.apply(commands.at(-1) as Command);
    assert.deepEqual(woken, [true]);
  });

  it("a snapshot restore gives the same state on a server that restarted in the middle of it", async () => {
    await fc.assert(
      fc.property(history, history, fc.integer({ min: 50, max: 500 }), fc.nat(40), (before, after, size, cut) => {
        const old = new Server(500);
        old.apply(...before);
        const commands = [...after, ...restoring(old.backup(), "r", size), set("z", "1")];
        const at = Math.min(commands.length, after.length + cut);
        const whole = new Server();
        const early = new Server();
        whole.apply(...commands);
        early.apply(...commands.slice(0, at));
        const late = early.restarted();
        assert.equal(late.catalog.hash(), early.catalog.hash());
        late.apply(...commands.slice(at));
        assert.equal(late.catalog.hash(), whole.catalog.hash());
        assert.equal(late.catalog.lastIndex, whole.catalog.lastIndex);
      }),
      { numRuns: 60 },
    );
  });

  it("a snapshot restore with a missing chunk is discarded and leaves the state unchanged", () => {
    const server = new Server();
    server.apply(set("a", "1"));
    const commands = restoring(server.backup(), "r1", 20);
    server.apply(set("a", "2"));
    const missing = server.apply(...commands.slice(0, 2), commands[3] as Command);
    assert.equal(rejected(missing), "Cannot restore: a part of the snapshot is missing");
    assert.equal(server.catalog.restoringId, undefined);
    assert.match(rejected(server.apply(commands.at(-1) as Command)), /^The restore was aborted/);
    assert.equal(server.value("a"), "2");
    const short = server.apply(commands[0] as Command, commands.at(-1) as Command);
    assert.equal(rejected(short), "Cannot restore: a part of the snapshot is missing");
    assert.equal(server.value("a"), "2");
  });

  it("a new snapshot restore supersedes one in progress", () => {
    const server = new Server();
    server.apply(set("a", "1"));
    const backup = server.backup();
    const first = restoring(backup, "r1", 20);
    server.apply(...first.slice(0, 3), { kind: "restoreBegin", id: "r2" });
    assert.match(rejected(server.apply(first[3] as Command)), /replaced by another restore/);
    assert.equal(server.catalog.restoringId, "r2");
    server.apply({ kind: "restoreDiscard", id: "r1" });
    assert.equal(server.catalog.restoringId, "r2");
    server.apply({ kind: "restoreDiscard", id: "r2" });
    assert.equal(server.catalog.restoringId, undefined);
  });

  it("a snapshot restore of corrupted bytes applies completely or not at all", async () => {
    const server = new Server();
    server.apply(set("a", "1"), set("b", "2"));
    const backup = server.backup();
    await fc.assert(
      fc.property(fc.nat(backup.length - 1), fc.integer({ min: 1, max: 255 }), (at, change) => {
        const target = new Server(10_000);
        target.apply(set("mine", "1"));
        const hash = target.catalog.hash();
        const broken = backup.slice();
        broken[at] = (broken[at] as number) ^ change;
        const result = target.apply(...restoring(broken));
        if (result.kind === "rejected") assert.equal(target.catalog.hash(), hash);
        else assert.equal(target.value("mine"), undefined);
        target.apply(set("after", "1"));
        assert.equal(target.value("after"), "1");
      }),
    );
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 300 }), (bytes) => {
        assert.equal(new Server().apply(...restoring(bytes)).kind, "rejected");
      }),
    );
  });
});

describe("snapshot validation", () => {
  const frame = (value: unknown): Bytes => {
    const encoded = encode(value);
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, encoded.length);
    return concat([length, encoded]);
  };
  const made = (table: string, row: unknown, header: readonly unknown[] = ["proconsul-catalog", 1, 9, 9, 0]): Bytes =>
    concat([frame(header), frame([table, [row]]), frame(["end", 2])]);
  const node = { id: "", node: "n", address: "a", datacenter: "dc1", taggedAddresses: undefined, meta: undefined };
  const session = {
    id: "5e551011-0000-0000-0000-000000000001",
    name: "",
    node: "n",
    lockDelay: 0,
    behavior: "release",
    ttl: "",
    nodeChecks: [],
    serviceChecks: undefined,
    checks: undefined,
  };
  const cases: readonly (readonly [string, Bytes, string])[] = [
    [
      "with a node whose name is a number",
      made("nodes", { ...node, node: 5, createIndex: 1, modifyIndex: 1 }),
      "a row of nodes has an invalid field node",
    ],
    [
      "with metadata that is a list",
      made("nodes", { ...node, meta: [], createIndex: 1, modifyIndex: 1 }),
      'the row "n" of nodes has an invalid field meta',
    ],
    [
      "with a node index above its last index",
      made("nodes", { ...node, createIndex: 1, modifyIndex: 10 }),
      'the row "n" of nodes has an index out of order',
    ],
    [
      "with a key index above its last index",
      made("kv", ["a", emptyBytes, 0, 0, undefined, 1, 10]),
      'the row "a" of kv has an index out of order',
    ],
    [
      "with a check from before 1970",
      made("checks", {
        ...checkFields("c"),
        node: "n",
        serviceName: "",
        serviceTags: [],
        since: -1,
        createIndex: 1,
        modifyIndex: 1,
      }),
      'the row "n" "c" of checks has an invalid field since',
    ],
    ["with a truncated KV row", made("kv", ["a", emptyBytes]), 'the row "a" of kv has an invalid field flags'],
    [
      "with a table index above its last index",
      made("indexes", ["nodes", 10]),
      'the row "nodes" of indexes has an index out of order',
    ],
    [
      "with a session on a missing node",
      made("sessions", { ...session, createIndex: 1, modifyIndex: 1 }),
      `the row "n" "${session.id}" of sessions names a node that does not exist`,
    ],
    [
      "with a lock held by a missing session",
      made("kv", ["a", emptyBytes, 0, 1, session.id, 1, 1]),
      'the row "a" of kv names a session that does not exist',
    ],
    ["with an unknown table", made("secrets", ["a"]), "table secrets is unknown: it was made by a later version"],
    ["with an out-of-range index", made("kv", [], ["proconsul-catalog", 1, 2 ** 52, 1, 0]), "its index is out of range"],
    ["of another program", made("kv", [], ["other", 1, 1, 1, 0]), "it is not a catalog snapshot"],
  ];
  for (const [what, backup, reason] of cases) {
    it(`the catalog refuses to restore a snapshot ${what}`, () => {
      const server = new Server();
      assert.equal(
        rejected(server.apply(...restoring(backup).slice(0, 2))),
        `Cannot restore the catalog: ${reason}. Use another snapshot`,
      );
      assert.equal(server.catalog.restoringId, undefined);
    });
  }
});

describe("query indexes after a restore", () => {
  it("query indexes after a restore exceed all earlier ones, except that a key keeps its ModifyIndex", () => {
    const server = new Server();
    server.apply(set("a", "saved"));
    const backup = server.backup();
    server.apply(set("a", "later"), set("b", "later"));
    const before = server.catalog.lastIndex;
    server.apply(...restoring(backup));
    for (const { catalog } of [server, server.restarted()]) {
      assert.ok(catalog.evaluate({ kind: "kvList", prefix: "a" }).index > before);
      assert.ok(catalog.evaluate({ kind: "kvGet", key: "b" }).index > before);
      assert.ok(catalog.evaluate({ kind: "nodeChecks", node: "n1" }).index > before);
      assert.equal(catalog.evaluate({ kind: "kvGet", key: "a" }).index, 1);
    }
  });
});

describe("the times of restores", () => {
  it("a restore gets the time of the next command that has one, and a restart keeps the last 16", () => {
    const server = new Server();
    const restoresAt = ({ catalog }: Server) =>
      catalog.evaluate({ kind: "changes" }).result.find((item) => item.kind === "horizon")?.restores;
    const backup = server.backup();
    for (let now = 1; now <= 20; now++) {
      server.apply(...restoring(backup), set("without a time", ""));
      assert.equal(restoresAt(server)?.at(-1), now === 1 ? undefined : now - 1);
      server.apply({ kind: "sessionDestroy", id: "none", now }, { kind: "sessionDestroy", id: "none", now: 99 });
    }
    assert.deepEqual(
      restoresAt(server.restarted()),
      Array.from({ length: 16 }, (_, at) => at + 5),
    );
  });
});

describe("fencing tokens after a restore or a recovery", () => {
  const floor = fenceFloorAt(Date.UTC(2027, 0, 1));
  const fenceOf = ({ catalog }: Server) => catalog.lastIndex + catalog.fenceOffset;

  function cluster(clusterId: string, index = 0): Server {
    const server = new Server(index);
    server.apply({ kind: "barrier", clusterId });
    return server;
  }

  function restore(server: Server, backup: Bytes, fenceMin: number): void {
    const commands = restoring(backup).map((command) => (command.kind === "restoreEnd" ? { ...command, fenceMin } : command));
    assert.deepEqual(server.apply(...commands), { kind: "done" });
  }

  it("a cluster that restores its own snapshot moves neither its indexes nor its fencing tokens", () => {
    const server = cluster("a");
    restore(server, server.backup(), floor);
    assert.deepEqual([server.catalog.lastIndex, fenceOf(server), server.catalog.clusterId], [server.index, server.index, "a"]);
  });

  it("another cluster's snapshot moves the fencing tokens to the floor, through restarts and rollbacks", () => {
    const server = cluster("b");
    restore(server, cluster("a").backup(), floor);
    assert.deepEqual([fenceOf(server), server.catalog.clusterId], [floor, "b"]);
    assert.ok(server.catalog.lastIndex < 2 ** 31);

    const restarted = server.restarted();
    assert.equal(restarted.catalog.hash(), server.catalog.hash());
    restore(restarted, server.backup(), 2 * floor);
    assert.equal(fenceOf(restarted), floor + restarted.index - server.index);
  });

  it("a leader whose clock is behind continues above the fencing tokens of the snapshot", () => {
    const lost = cluster("a");
    lost.apply({ kind: "barrier", fenceMin: floor, clusterId: "b" });
    const heir = cluster("c");
    restore(heir, lost.backup(), 1);
    assert.ok(fenceOf(heir) > fenceOf(lost));
  });

  it("a cluster whose indexes have jumped in data format 2 continues above them", () => {
    const server = cluster("a");
    server.apply({ kind: "barrier", indexMin: floor });
    restore(server, cluster("b").backup(), floor);
    assert.deepEqual([server.catalog.lastIndex > floor, server.catalog.fenceOffset], [true, 0]);
  });

  it("a recovery moves the fencing tokens to the floor, and replaces the cluster's ID", () => {
    const server = cluster("a");
    server.apply({ kind: "barrier", fenceMin: floor, clusterId: "b" }, { kind: "barrier", clusterId: "a" });
    assert.deepEqual([fenceOf(server), server.catalog.clusterId], [floor + 1, "b"]);
    assert.ok(server.catalog.lastIndex < 2 ** 31);
  });
});

describe("indexes after writes were lost in data format 2", () => {
  const indexMin = fenceFloorAt(Date.UTC(2050, 0, 1));

  it("a barrier with indexMin keeps the records, moves later indexes, and resets readers of changes", () => {
    const server = new Server();
    server.apply(set("old", "1"), { kind: "barrier", indexMin });
    const restarted = server.restarted();
    for (const each of [server, restarted]) {
      each.apply(set("new", "2"));
      const { catalog } = each;
      const indexes = ["old", "new"].map((key) => catalog.evaluate({ kind: "kvGet", key }).result?.modifyIndex);
      assert.deepEqual(indexes, [1, indexMin + 1]);
      const { result } = catalog.evaluate<"changes">({ kind: "changes", after: { index: 50 }, kinds: ["key"] });
      assert.ok(result.some(({ kind }) => kind === "reset"));
    }
    assert.equal(restarted.catalog.hash(), server.catalog.hash());
  });

  it("a barrier with a lower indexMin never moves the indexes back", () => {
    const server = new Server();
    server.apply({ kind: "barrier", indexMin }, { kind: "barrier", indexMin: 5 });
    assert.equal(server.catalog.lastIndex, indexMin + 1);
  });

  it("an index of the year 2050 has at most 14 digits, and gives a migration a term that Raft accepts", () => {
    assert.ok(indexMin < 1e14);
    assert.ok(termAfterMove({ term: 5, index: indexMin }) < 2 ** 43);
  });
});
