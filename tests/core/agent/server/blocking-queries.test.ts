import { QueryCache, type QueryCacheOptions } from "../../../../core/agent/server/blocking-queries.ts";
import { utf8 } from "../../../../core/base/bytes.ts";
import type { SharedRead } from "../../../../core/interfaces/api/store.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { constantRandom, eventLoopClock, settle, VirtualClock } from "../../../support/virtual-clock.ts";

interface Page {
  readonly shown: string;
  readonly bytes: number;
}

class World {
  readonly catalog = new Catalog();
  readonly clock: VirtualClock;
  readonly queryCache: QueryCache;
  lastContact = 0;
  rendered = 0;
  #index = 0;

  constructor(limits: Partial<QueryCacheOptions["limits"]> = {}, jitter = 0, clock = new VirtualClock()) {
    this.clock = clock;
    this.queryCache = new QueryCache({
      catalog: this.catalog,
      clock: this.clock,
      random: constantRandom(jitter),
      limits: { defaultWait: 300_000, maxWait: 600_000, ...limits },
      meta: (index) => ({ index, knownLeader: true, lastContact: this.lastContact }),
    });
  }

  set(key: string, value: string): void {
    this.catalog.apply(++this.#index, { kind: "kv", op: { op: "set", key, value: utf8(value), flags: 0 }, now: 0 });
    this.catalog.watches.flush();
  }

  key(key: string, bytes = 100): SharedRead<"kvGet", Page> {
    return {
      key: `kv/${key}`,
      query: { kind: "kvGet", key },
      options: { consistency: "default" },
      render: (record) => {
        this.rendered++;
        return { shown: record === undefined ? "missing" : `${record.value.length} bytes at ${record.modifyIndex}`, bytes };
      },
    };
  }

  /** Begins a read that may block, and returns its state. */
  begin(request: SharedRead<"kvGet", Page>, minIndex: number, options: { wait?: number; cancel?: AbortSignal } = {}) {
    const state: { page?: Page; index?: number; error?: unknown; at?: number } = {};
    const blocking =
      options.cancel === undefined
        ? { minIndex, wait: options.wait ?? 0 }
        : { minIndex, wait: options.wait ?? 0, cancel: options.cancel };
    this.queryCache.read(request, blocking).then(
      ({ rendered, meta }) => {
        state.page = rendered;
        state.index = meta.index;
        state.at = this.clock.monotonic();
      },
      (error: unknown) => {
        state.error = error;
      },
    );
    return state;
  }
}

const nothingHeld = { entries: 0, waiters: 0, rendered: 0, renderedBytes: 0 };

describe("QueryCache", () => {
  it("QueryCache encodes a result once for all reads between two changes", async () => {
    const world = new World();
    world.set("k", "v");
    const first = await world.queryCache.read(world.key("k"));
    const second = await world.queryCache.read(world.key("k"));
    assert.equal(first, second);
    assert.equal(world.queryCache.now("kv/k"), first);
    assert.equal(world.rendered, 1);
    world.set("k", "vv");
    assert.equal(world.queryCache.now("kv/k"), undefined);
    assert.equal((await world.queryCache.read(world.key("k"))).rendered.shown, "2 bytes at 2");
    assert.equal(world.rendered, 2);
  });

  it("QueryCache returns the current lastContact with a cached response", async () => {
    const world = new World();
    world.set("k", "v");
    const first = await world.queryCache.read(world.key("k"));
    world.lastContact = 7;
    const second = world.queryCache.now<Page>("kv/k");
    assert.equal(second?.meta.lastContact, 7);
    assert.equal(second?.rendered, first.rendered);
  });

  it("QueryCache wakes 2,000 blocking queries on one key with one encoded response", async () => {
    const world = new World();
    world.set("k", "v");
    const reads = Array.from({ length: 2000 }, () => world.begin(world.key("k"), 1));
    await settle();
    assert.equal(world.rendered, 0);
    assert.equal(world.queryCache.counts.waiters, 2000);
    world.set("k", "vv");
    await settle();
    assert.equal(world.rendered, 1);
    assert.equal(new Set(reads.map((read) => read.page)).size, 1);
    assert.equal(reads[0]?.index, 2);
    assert.equal(world.queryCache.counts.waiters, 0);
    assert.equal(world.catalog.watches.size, 1);
  });

  it("QueryCache yields to the event loop after every 128 blocking queries that it wakes", async () => {
    const turns: (() => void)[] = [];
    const clock = Object.assign(new VirtualClock(), { soon: (turn: () => void) => void turns.push(turn) });
    const world = new World({}, 0, clock);
    world.set("k", "v");
    const reads = Array.from({ length: 300 }, () => world.begin(world.key("k"), 1));
    await settle();
    world.set("k", "vv");
    const completed: number[] = [];
    for (;;) {
      await settle();
      completed.push(reads.filter((read) => read.page !== undefined).length);
      const iteration = turns.splice(0);
      if (iteration.length === 0) break;
      world.set("k", "what is written meanwhile is not what they were woken for");
      for (const callback of iteration) callback();
    }
    assert.deepEqual(completed, [128, 256, 300]);
    assert.deepEqual(new Set(reads.map((read) => read.page?.shown)), new Set(["2 bytes at 2"]));
    assert.equal(world.queryCache.counts.waiters, 0);
  });

  it("QueryCache does not wake blocking queries on other keys", async () => {
    const world = new World();
    world.set("a", "v");
    const read = world.begin(world.key("a"), 1);
    const missing = world.begin(world.key("missing"), 1);
    await settle();
    world.set("b", "v");
    await settle();
    assert.equal(read.page, undefined);
    assert.equal(missing.page, undefined);
    assert.equal(world.rendered, 0);
  });

  it("QueryCache gives a new read of a missing key the table's index without waking blocking queries", async () => {
    const world = new World();
    world.set("a", "v");
    await world.queryCache.read(world.key("missing"));
    const waiting = world.begin(world.key("missing"), 1);
    await settle();
    world.set("b", "v");
    assert.equal(world.queryCache.now("kv/missing"), undefined);
    assert.equal((await world.queryCache.read(world.key("missing"))).meta.index, 2);
    assert.equal(world.rendered, 2);
    world.set("missing", "v");
    await settle();
    assert.equal(waiting.page?.shown, "1 bytes at 3");
  });

  it("QueryCache returns the current result when a blocking query with a too high index times out", async () => {
    const world = new World();
    world.set("k", "v");
    const read = world.begin(world.key("k"), 1000, { wait: 2000 });
    await world.clock.advance(1999);
    assert.equal(read.page, undefined);
    await world.clock.advance(1);
    assert.equal(read.index, 1);
    assert.equal(world.clock.pending, 0);
  });

  it("QueryCache waits for the requested or default time, capped at the maximum, plus jitter", async () => {
    const world = new World({}, 0.5);
    world.set("k", "v");
    const pending = world.begin(world.key("k"), 1, { wait: 16_000 });
    const none = world.begin(world.key("k"), 1);
    const long = world.begin(world.key("k"), 1, { wait: 9_000_000 });
    await world.clock.advance(1_000_000);
    assert.deepEqual([pending.at, none.at, long.at], [16_500, 309_375, 618_750]);
  });

  it("QueryCache keeps a blocking query waiting until the index exceeds its own", async () => {
    const world = new World();
    world.set("k", "v");
    const early = world.begin(world.key("k"), 1);
    const late = world.begin(world.key("k"), 2);
    await settle();
    world.set("k", "vv");
    await settle();
    assert.equal(early.index, 2);
    assert.equal(late.index, undefined);
    world.set("k", "vvv");
    await settle();
    assert.equal(late.index, 3);
  });

  it("QueryCache frees a blocking query immediately when it is cancelled", async () => {
    const world = new World();
    world.set("k", "v");
    const client = new AbortController();
    const read = world.begin(world.key("k"), 1, { cancel: client.signal });
    await settle();
    client.abort();
    await settle();
    assert.equal((read.error as { code?: string }).code, "cancelled");
    assert.deepEqual(world.queryCache.counts, nothingHeld);
    assert.equal(world.catalog.watches.topicCount, 0);
    const gone = world.begin(world.key("k"), 1, { cancel: client.signal });
    await settle();
    assert.equal((gone.error as { code?: string }).code, "cancelled");
    assert.deepEqual(world.queryCache.counts, nothingHeld);
  });

  it("QueryCache removes its abort listener when a blocking query returns", async () => {
    const world = new World();
    world.set("k", "v");
    let listeners = 0;
    const cancel = {
      aborted: false,
      reason: undefined,
      addEventListener: () => {
        listeners++;
      },
      removeEventListener: () => {
        listeners--;
      },
    };
    const read = world.queryCache.read(world.key("k"), { minIndex: 1, wait: 1000, cancel });
    await settle();
    assert.equal(listeners, 1);
    world.set("k", "vv");
    await read;
    assert.equal(listeners, 0);
  });

  it("QueryCache drops an invalidated entry that has no waiters", async () => {
    const world = new World();
    world.set("k", "v");
    await world.queryCache.read(world.key("k"));
    assert.equal(world.queryCache.counts.entries, 1);
    world.set("k", "vv");
    assert.deepEqual(world.queryCache.counts, nothingHeld);
    assert.equal(world.catalog.watches.topicCount, 0);
  });

  it("QueryCache keeps cached responses within its count and byte limits", async () => {
    const world = new World({ renderedMax: 3, renderedBytesMax: 10_000 });
    const readTwice = async (key: string, bytes = 100) => {
      for (const _ of [1, 2]) await world.queryCache.read(world.key(key, bytes));
    };
    for (const key of ["a", "b", "c", "d"]) await readTwice(key);
    assert.equal(world.queryCache.counts.rendered, 3);
    world.queryCache.now("kv/b");
    await readTwice("e");
    await readTwice("f");
    assert.ok(world.queryCache.counts.entries <= 3);
    await readTwice("large", 8500);
    assert.ok(world.queryCache.counts.renderedBytes <= 10_000);
    await readTwice("larger than all", 50_000);
    assert.equal(world.queryCache.counts.rendered, 1);
  });

  it("QueryCache keeps 128 responses that were read once, beside those read again and those with waiters", async () => {
    const world = new World();
    const scan = async (prefix: string): Promise<void> => {
      for (let at = 0; at < 1000; at++) {
        world.set(`${prefix}${at}`, "v");
        await world.queryCache.read(world.key(`${prefix}${at}`));
      }
    };
    world.set("watched", "old");
    const { meta } = await world.queryCache.read(world.key("watched"));
    const waiting = world.queryCache.read(world.key("watched"), { minIndex: meta.index, wait: 0 });
    await scan("a");
    await world.queryCache.read(world.key("a500"));
    await scan("b");
    assert.deepEqual([world.queryCache.counts.rendered, world.queryCache.counts.entries], [129, 130]);
    assert.ok(world.queryCache.now("kv/a500"));
    world.set("watched", "new");
    assert.ok((await waiting).meta.index > meta.index);
  });

  it("QueryCache answers the first read of a key in a scan without an entry, and caches the second", async () => {
    const world = new World();
    for (let at = 0; at < 200; at++) await world.queryCache.read(world.key(`k${at}`));
    world.set("new", "v");

    const first = await world.queryCache.read(world.key("new"));
    assert.deepEqual([first.rendered.shown, first.meta.index], ["1 bytes at 1", 1]);
    assert.equal(world.queryCache.now("kv/new"), undefined);
    assert.deepEqual(await world.queryCache.read(world.key("new")), first);
    assert.deepEqual(world.queryCache.now("kv/new"), first);
  });

  it("QueryCache keeps recent negative results, and a flood of them evicts no other result", async () => {
    const world = new World({ renderedMax: 300 });
    await world.queryCache.read(world.key("k"));
    for (let at = 0; at < 400; at++)
      for (const _ of ["A", "AAAA"]) await world.queryCache.read({ ...world.key(`none${at}`), isNegative: () => true });
    assert.equal(world.queryCache.counts.entries, 257);
    assert.ok(world.queryCache.now("kv/k") && world.queryCache.now("kv/none399"));
    world.set("none399", "v");
    assert.equal(world.queryCache.now("kv/none399"), undefined);
  });

  it("QueryCache rejects a query with an invalid filter and caches nothing", async () => {
    const world = new World();
    const request: SharedRead<"nodes", Page> = {
      key: "nodes?filter=x",
      query: { kind: "nodes", filter: "x" },
      options: { consistency: "default" },
      render: () => ({ shown: "", bytes: 0 }),
    };
    await assert.rejects(world.queryCache.read(request), { code: "rejected" });
    await assert.rejects(world.queryCache.read(request, { minIndex: 5, wait: 0 }), { code: "rejected" });
    assert.deepEqual(world.queryCache.counts, nothingHeld);
  });

  it("QueryCache rejects the waiters of a query whose encoding throws, and still serves others", async () => {
    const world = new World();
    world.set("k", "v");
    world.set("m", "v");
    const broken = { ...world.key("k"), key: "broken", render: () => assert.fail("cannot render") };
    const failing = world.begin(broken, 1);
    const sound = world.begin(world.key("m"), 2);
    await settle();
    world.catalog.apply(3, { kind: "kv", op: { op: "set", key: "k", value: utf8("x"), flags: 0 }, now: 0 });
    world.catalog.apply(4, { kind: "kv", op: { op: "set", key: "m", value: utf8("x"), flags: 0 }, now: 0 });
    world.catalog.watches.flush();
    await settle();
    assert.match(String(failing.error), /cannot render/);
    assert.equal(sound.index, 4);
  });

  it("QueryCache wakes blocking queries after a snapshot restore, even at a lower index", async () => {
    const world = new World();
    const other = new World();
    other.set("k", "old");
    for (const value of ["v", "vv", "vvv"]) world.set("k", value);
    const read = world.begin(world.key("k"), 3);
    await settle();
    const restore = world.catalog.restore();
    for (const chunk of other.catalog.snapshot()) restore.push(chunk);
    restore.finish();
    world.catalog.watches.flush();
    await settle();
    assert.equal(read.index, 1);
  });

  it("QueryCache.stop rejects blocking queries and releases all entries, timers and watches", async () => {
    const world = new World();
    world.set("k", "v");
    const read = world.begin(world.key("k"), 1);
    await settle();
    world.queryCache.stop();
    await settle();
    assert.equal((read.error as { code?: string }).code, "closed");
    assert.deepEqual(world.queryCache.counts, nothingHeld);
    assert.equal(world.clock.pending, 0);
    assert.equal(world.catalog.watches.topicCount, 0);
  });
});

describe("a cluster that has begun with a snapshot", () => {
  it("QueryCache answers a query that is ahead of its result after a second, but only until the given deadline", async () => {
    const world = new World();
    world.set("a", "restored");
    world.queryCache.limitFutureIndexWaits(world.clock.monotonic() + 1000);
    const ahead = world.begin(world.key("a"), 2);
    const current = world.begin(world.key("a"), 1);
    await world.clock.advance(999);
    assert.equal(ahead.page, undefined);
    await world.clock.advance(1);
    const late = world.begin(world.key("a"), 2);
    await world.clock.advance(60_000);
    assert.deepEqual([ahead.index, current.index, late.index], [1, undefined, undefined]);
  });
});

it("after a write, a caller's blocking query does not wait for 50 expensive ones of another caller", async () => {
  const world = new World({}, 0, eventLoopClock());
  world.set("a", "1");
  const order: string[] = [];
  const watch = (source: string, key: string): void => {
    const render = (): Page => {
      world.clock.skip(10);
      order.push(source);
      return { shown: key, bytes: 1 };
    };
    void world.queryCache.read({ ...world.key("a"), key, render }, { minIndex: 1, wait: 0, source });
  };
  for (let number = 0; number < 50; number++) watch("greedy", `filter ${number}`);
  watch("modest", "plain");

  world.set("a", "2");
  world.set("a", "3");
  assert.deepEqual(order, ["greedy"]);
  await world.clock.advance(1000);
  assert.deepEqual([order.indexOf("modest"), order.length, world.queryCache.counts.waiters], [2, 51, 0]);
});
