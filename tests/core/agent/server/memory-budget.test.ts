/** The budget of a server's memory, on a runtime whose garbage the test controls. */
import { MemoryBudget } from "../../../../core/agent/server/memory-budget.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import { type Logger, noMetrics } from "../../../../core/ports/mod.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import { LruCache } from "../../../../core/scheduling/limits/lru-cache.ts";
import { nodeFromRegistration } from "../../../../core/state/catalog/apply/nodes.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command, TxnKvVerb, TxnOp } from "../../../../core/state/catalog/model/commands.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { checkFields, registration, serviceFields } from "../../../support/registration.ts";
import { putDefaults, putIntention, putQuery } from "../../../support/routing-records.ts";

const mebibyte = 2 ** 20;
const rejection = { code: "insufficient-memory", message: /takes 90 MiB of the 100 MiB .* more memory/ };
const put = (key: string, value: string): Command => ({
  kind: "kv",
  op: { op: "set", key, value: utf8(value), flags: 0 },
  now: 0,
});
const remove: Command = { kind: "kv", op: { op: "delete", key: "a" }, now: 0 };
const web = (status: string, output: string) =>
  registration("n", { service: serviceFields("web"), checks: [checkFields("ping", { serviceId: "web", status, output })] });

/**
 * A container of 300 MiB, of which the data may take 100. Sizes are in MiB. With
 * `updatesAtCollection`, the runtime reports what was in use after its last collection, as Bun
 * does.
 */
function server({ updatesAtCollection = false, collectionMillis = 0 } = {}) {
  const state = { live: 10, garbage: 0, log: 0, connections: 0, overcharged: 0, now: 0, collections: 0, youngCollections: 0 };
  const levels: string[] = [];
  const catalog = new Catalog();
  const cacheBudget = new CacheBudget({ clock: { monotonic: () => state.now } });
  cacheBudget.start();
  const cache = new LruCache<number, string>(1000, { budget: cacheBudget, onEvicted: () => state.garbage++ });
  const usedBytes = () => (state.live + state.garbage + state.log + state.connections) * mebibyte + cache.bytes;
  let bytesAtCollection = usedBytes();
  const collect = () => {
    state.garbage = 0;
    state.collections++;
    state.now += collectionMillis;
    bytesAtCollection = usedBytes();
  };
  const budget = new MemoryBudget({
    memory: {
      limits: () => ({ heap: Number.POSITIVE_INFINITY, total: 300 * mebibyte }),
      used: () => ({ heap: 0, total: updatesAtCollection ? bytesAtCollection : usedBytes() }),
      collect,
      collectYoung: () => state.youngCollections++,
    },
    clock: { monotonic: () => state.now },
    logger: { log: (level: string) => void levels.push(level) } as unknown as Logger,
    metrics: noMetrics,
    catalog,
    cacheBudget,
    logBytes: () => state.log * mebibyte,
    connectionBytes: () => (state.connections + state.overcharged) * mebibyte,
  });
  const tickAfter = (millis: number) => {
    state.now += millis;
    budget.emitMetrics();
  };
  return { cache, state, levels, catalog, budget, collect, tickAfter };
}

describe("MemoryBudget", () => {
  it("MemoryBudget ends a frozen state that outgrows the budget by half, but not one of an overfull server", () => {
    const { state, budget, tickAfter } = server();
    const lacksMemoryAt = (live: number, lacksMemory: () => boolean): boolean => {
      state.live = live;
      tickAfter(10_000);
      return lacksMemory();
    };
    const early = budget.watchGrowth();
    assert.deepEqual([lacksMemoryAt(140, early), lacksMemoryAt(160, early)], [false, true]);
    assert.equal(lacksMemoryAt(170, budget.watchGrowth()), false);
  });

  it("MemoryBudget ends a growing frozen state early if connections have taken the memory that it would borrow", () => {
    const { state, budget, tickAfter } = server();
    state.live = 80;
    tickAfter(10_000);
    const lacksMemory = budget.watchGrowth();
    Object.assign(state, { connections: 75, log: 75 });
    tickAfter(10_000);
    assert.equal(lacksMemory(), false);
    state.live = 90;
    tickAfter(10_000);
    assert.equal(lacksMemory(), true);
  });

  it("MemoryBudget collects young garbage during a restore only if memory is scarce, and all after each 5 % of growth", () => {
    const { state, budget } = server();
    for (state.live = 50; state.live < 90; state.live++) budget.onRestoreProgress();
    assert.deepEqual([state.youngCollections, state.collections], [0, 0]);
    for (; state.live < 150; state.live++) budget.onRestoreProgress();
    assert.deepEqual([state.youngCollections, state.collections], [60, 4]);
  });

  it("MemoryBudget refuses an upload for a restore at three quarters of the memory", () => {
    const { state, budget } = server();
    state.live = 200;
    budget.admitUpload();
    state.live = 230;
    assert.throws(() => budget.admitUpload(), { code: "insufficient-memory" });
  });

  it("MemoryBudget neither rejects nor warns because of garbage or the Raft log", () => {
    const { state, levels, budget, tickAfter } = server();
    state.log = 80;
    for (let round = 0; round < 20; round++) {
      state.garbage = 120;
      budget.admit(put(`${round}`, ""), mebibyte);
      tickAfter(1000);
    }
    assert.deepEqual(levels, []);
  });

  it("MemoryBudget does not count the memory of connections as data", () => {
    const { state, budget, levels, tickAfter } = server();
    Object.assign(state, { live: 30, connections: 75 });
    tickAfter(5000);
    budget.admit(put("a", ""), mebibyte);
    assert.deepEqual(levels, []);
  });

  it("a full MemoryBudget stays full while connections are charged more memory than they use", () => {
    const { state, catalog, budget, tickAfter } = server();
    const value = "x".repeat(mebibyte);
    for (let key = 0; key < 44; key++) catalog.apply(catalog.lastIndex + 1, put(`${key}`, value));
    Object.assign(state, { live: 46, overcharged: 40 });
    tickAfter(2000);
    assert.throws(() => budget.admit(put("a", ""), 10), { code: "insufficient-memory" });
  });

  it("a full MemoryBudget stays full while a request arrives that the runtime's figure does not include yet", () => {
    const { state, budget, collect, tickAfter } = server({ updatesAtCollection: true });
    state.live = 86;
    collect();
    tickAfter(2000);
    state.connections = 2;
    assert.throws(() => budget.admit(put("a", ""), mebibyte), { code: "insufficient-memory" });
  });

  it("MemoryBudget rejects writes at 85% even if the runtime updates its figure only at a collection", () => {
    const { state, budget, collect, tickAfter } = server({ updatesAtCollection: true });
    state.live = 75;
    collect();
    tickAfter(2000);
    const fill = () => {
      for (; state.live < 120; state.live++, state.log++) budget.admit(put(`${state.live}`, ""), mebibyte);
    };
    assert.throws(fill, { code: "insufficient-memory" });
    assert.equal(state.live, 85);
  });

  it("MemoryBudget does not collect garbage for every large write while the runtime's figure is stale", () => {
    const { state, budget, collect, tickAfter } = server({ updatesAtCollection: true, collectionMillis: 100 });
    state.live = 80;
    collect();
    tickAfter(2000);
    state.collections = 0;
    for (let key = 0; key < 100; key++, state.now += 10) budget.admit(put(`${key}`, ""), mebibyte);
    assert.equal(state.collections, 1);
  });

  it("MemoryBudget evicts cached entries instead of rejecting a write, and keeps them while there is room", () => {
    const { cache, state, budget, tickAfter } = server();
    for (let key = 0; key < 30; key++) cache.set(key, "", mebibyte);
    state.live = 50;
    tickAfter(2000);
    assert.equal(cache.size, 30);
    state.live = 65;
    budget.admit(put("a", ""), mebibyte);
    assert.equal(cache.size, 0);
  });

  it("MemoryBudget evicts a large response that was cached last instead of rejecting a write", () => {
    const { cache, state, budget, tickAfter } = server();
    cache.set(0, "", 30 * mebibyte);
    state.live = 65;
    tickAfter(2000);
    budget.admit(put("a", ""), mebibyte);
    assert.equal(cache.size, 0);
  });

  it("MemoryBudget forces no garbage collection while memory use is low", () => {
    const { state, budget, tickAfter } = server();
    state.garbage = 50;
    for (let round = 0; round < 100; round++) budget.admit(put(`${round}`, ""), mebibyte);
    tickAfter(60_000);
    assert.equal(state.collections, 0);
  });

  it("MemoryBudget warns above 70%, rejects writes above 85%, and recovers after a deletion", () => {
    const { state, levels, budget, tickAfter } = server();
    state.live = 75;
    tickAfter(2000);
    budget.admit(put("a", ""), mebibyte);
    state.live = 90;
    assert.throws(() => budget.admit(put("a", ""), mebibyte), rejection);
    budget.admit(remove, 10);
    Object.assign(state, { live: 40, garbage: 55 });
    budget.admit(put("a", ""), 10);
    assert.deepEqual(levels, ["warn", "error", "info"]);
  });

  it("a full MemoryBudget advises waiting while a snapshot keeps deleted keys, and recovers when they are freed", () => {
    const { state, catalog, budget, tickAfter } = server();
    catalog.apply(1, put("tree/a", ""));
    const snapshot = catalog.snapshot();
    catalog.apply(2, { kind: "kv", op: { op: "deleteTree", prefix: "tree/" }, now: 0 });
    state.live = 90;
    tickAfter(10_000);
    assert.throws(() => budget.admit(put("a", ""), 10), { message: /refused\. Deleted keys count until .* so try again$/ });

    snapshot.release();
    catalog.sweep();
    Object.assign(state, { live: 40, garbage: 50 });
    budget.admit(put("a", ""), 10);
  });

  it("a full MemoryBudget admits only commands that add no data, and truncates failing check output", () => {
    const { state, catalog, budget, tickAfter } = server();
    for (const command of [put("a", "12"), web("passing", "ok")]) catalog.apply(catalog.lastIndex + 1, command);
    state.live = 90;
    tickAfter(2000);
    const allowed: Command[] = [
      remove,
      put("a", "34"),
      web("passing", "ok"),
      web("critical", "connection refused"),
      { kind: "deregister", node: "n", serviceId: "web", checkId: undefined, now: 0 },
      { kind: "sessionDestroy", id: "s", now: 0 },
    ];
    for (const command of allowed) budget.admit(command, 10);
    const refused = [put("b", ""), put("a", "123"), registration("m"), web("passing", "longer")];
    for (const command of refused) assert.throws(() => budget.admit(command, 10), rejection);
    const cut = `${"x".repeat(89)} ... (cut: the servers' memory is full)`;
    assert.deepEqual(budget.admit(web("critical", "x".repeat(4096)), 10), web("critical", cut));
  });

  it("MemoryBudget rejects KV writes that would exceed the snapshot size limit", () => {
    const { catalog, budget } = server();
    Object.defineProperty(catalog, "unsharedBytes", { value: { indexes: 0, values: 440 * mebibyte } });
    assert.throws(() => budget.admit(put("a", ""), 10), /would not fit into a snapshot/);
    budget.admit(remove, 10);
  });

  it("a full MemoryBudget admits a limited volume of ACL updates", () => {
    const { state, catalog, budget, tickAfter } = server();
    const record = { id: "p", name: "p", description: "", rules: "", datacenters: [], hash: utf8("") };
    const change = { kind: "aclPut", table: "policies", record } as unknown as Command;
    catalog.apply(1, change);
    const fillTo = (live: number) => {
      state.live = live;
      tickAfter(2000);
    };
    const changeOften = () => {
      for (let round = 0; round < 100; round++) budget.admit(change, mebibyte / 4);
    };
    fillTo(90);
    budget.admit(change, mebibyte / 4);
    assert.throws(changeOften, rejection);
    fillTo(75);
    changeOften();
    fillTo(90);
    budget.admit(change, mebibyte / 4);
  });

  it("MemoryBudget lets a restore use the reserve and rejects one that would exceed it", () => {
    const { state, budget } = server();
    const chunk: Command = { kind: "restoreChunk", id: "r", at: 0, bytes: utf8("") };
    Object.assign(state, { live: 200, garbage: 90 });
    budget.admit(chunk, 10);
    state.live = 260;
    assert.throws(() => budget.admit(chunk, 10), { code: "insufficient-memory", message: /restore into an empty cluster/ });
  });
});

describe("Catalog.unsharedBytes", () => {
  it("Catalog.unsharedBytes counts key names until their tombstones are reaped", () => {
    const catalog = new Catalog();
    const key = "k".repeat(5000);
    const counted = (command: Command) => {
      catalog.apply(catalog.lastIndex + 1, command);
      return Math.round(catalog.unsharedBytes.values / key.length);
    };
    assert.equal(counted(put(key, "")), 1);
    assert.equal(counted(put(key, "x")), 1);
    assert.equal(counted({ kind: "kv", op: { op: "delete", key }, now: 0 }), 1);
    assert.equal(counted({ kind: "tombstonesReap", index: catalog.lastIndex }), 0);
  });
});

describe("a catalog that is read from a snapshot", () => {
  it("a restored catalog shares row objects with its change log and with the state it replaces", () => {
    const catalog = new Catalog();
    catalog.apply(1, web("passing", "ok"));
    const restoredInto = (target: Catalog) => {
      const restore = target.restore();
      for (const chunk of catalog.snapshot()) restore.push(chunk);
      restore.finish();
      return target.rows.check("n", "ping");
    };
    const other = new Catalog();
    const check = restoredInto(other);
    const changes = other.evaluate<"changes">({ kind: "changes", kinds: ["check"] }).result;
    assert.ok(changes.some((change) => change.kind === "check" && change.after === check));
    assert.ok(restoredInto(other) === check);
  });
});

describe("a full MemoryBudget", () => {
  function fullWith(commands: readonly Command[]): MemoryBudget {
    const { state, catalog, budget, tickAfter } = server();
    for (const command of commands) catalog.apply(catalog.lastIndex + 1, command);
    state.live = 90;
    tickAfter(2000);
    return budget;
  }
  const txn = (...ops: TxnOp[]): Command => ({ kind: "txn", ops, now: 0 });
  const key = (verb: TxnKvVerb, value: string): TxnOp => ({
    on: "kv",
    verb,
    key: "a",
    value: utf8(value),
    flags: 0,
    index: 0,
    session: "",
  });
  const node = (name: string): TxnOp => ({
    on: "node",
    verb: "set",
    node: { ...nodeFromRegistration(registration(name)), modifyIndex: 0 },
  });
  const service = (id: string): TxnOp => ({
    on: "service",
    verb: "set",
    node: "n",
    service: { ...serviceFields(id), modifyIndex: 0 },
  });
  const check = (status: string, output: string): TxnOp => ({
    on: "check",
    verb: "set",
    node: "n",
    check: { ...checkFields("ping", { serviceId: "web", status, output }), modifyIndex: 0 },
  });

  it("a full MemoryBudget rejects a transaction if any one of its operations adds data", () => {
    const budget = fullWith([put("a", "12"), web("passing", "ok")]);
    const allowed = [key("set", "34"), key("delete", "ignored"), node("n"), service("web"), check("passing", "ok")];
    budget.admit(txn(...allowed), 10);
    const longer = (["set", "cas", "lock", "unlock"] as const).map((verb) => key(verb, "123"));
    for (const op of [...longer, node("m"), service("db"), check("passing", "longer")])
      assert.throws(() => budget.admit(txn(...allowed, op), 10), rejection);
  });

  it("a full MemoryBudget truncates the output of a check that fails in a transaction", () => {
    const budget = fullWith([web("passing", "ok")]);
    const failing = (output: string) => txn(service("web"), check("critical", output));
    const cut = `${"x".repeat(89)} ... (cut: the servers' memory is full)`;
    assert.deepEqual(budget.admit(failing("x".repeat(4096)), 10), failing(cut));
  });

  it("a full MemoryBudget admits a prepared query, config entry or intention only if it is stored already", () => {
    const id = "5e7a2c1e-0000-4000-8000-000000000001";
    for (const command of [putQuery(id), putDefaults("web"), putIntention(id, "web => db")]) {
      assert.throws(() => fullWith([]).admit(command, 10), rejection);
      fullWith([command]).admit(command, 10);
    }
  });

  it("a full MemoryBudget lets KV history be disabled but not enabled", () => {
    const budget = fullWith([]);
    budget.admit({ kind: "kvHistorySet", prefix: "", isEnabled: false }, 10);
    assert.throws(() => budget.admit({ kind: "kvHistorySet", prefix: "", isEnabled: true }, 10), rejection);
  });
});
