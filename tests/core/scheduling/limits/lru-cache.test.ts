import type { Memory } from "../../../../core/ports/memory.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import { LruCache, type LruCacheOptions } from "../../../../core/scheduling/limits/lru-cache.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

/** Each letter of `keys` becomes an entry of 100 bytes. */
function fill(cache: LruCache<string, string>, keys: string): LruCache<string, string> {
  for (const key of keys) cache.set(key, key, 99);
  return cache;
}

const keysOf = (cache: LruCache<string, string>): string => cache.values().join("");

function memoryOf(total: number, heap = Number.POSITIVE_INFINITY): Memory {
  return { limits: () => ({ heap, total }), used: () => ({ heap: 0, total: 0 }), collect() {} };
}

function startedBudget(memory: Memory): CacheBudget {
  const budget = new CacheBudget({ clock: new VirtualClock(), memory });
  budget.start();
  return budget;
}

function with2Q(options: LruCacheOptions<string> = {}) {
  const clock = new VirtualClock();
  const cache = new LruCache<string, string>(100, { budget: new CacheBudget({ clock }), newEntriesMax: 2, ...options });
  const fillAfter = (millis: number, keys: string): string => {
    clock.skip(millis);
    return keysOf(fill(cache, keys));
  };
  return { cache, fillAfter };
}

/** Reads the keys from 0 to `count` - 1, sets those that miss, and returns the number of hits. */
function readInTurn(cache: LruCache<string, string>, count: number): number {
  let hits = 0;
  for (let at = 0; at < count; at++) {
    const key = `/v1/kv/k/${at}`;
    if (cache.get(key) === undefined) cache.set(key, key);
    else hits++;
  }
  return hits;
}

describe("LruCache", () => {
  it("LruCache evicts in the order of last use, which a replacement does not affect", () => {
    const evicted: string[] = [];
    const cache = fill(new LruCache<string, string>(3, { onEvicted: (value) => evicted.push(value) }), "abc");
    cache.get("a");
    fill(cache, "bdef");
    assert.deepEqual([evicted, cache.bytes], [["b", "c", "a"], 300]);
  });

  it("LruCache.evict skips pinned entries, and returns false if only those remain", () => {
    const cache = fill(new LruCache(3), "ab");
    const evict = () => cache.evict((value) => value === "a");
    assert.deepEqual([evict(), evict(), keysOf(cache)], [true, false, "a"]);
  });

  it("LruCache with 2Q keeps only the newest keys of a scan, however often each was hit meanwhile", () => {
    const { cache } = with2Q();
    for (const key of "abcdef") fill(cache, key).get(key);
    cache.get("e");
    assert.equal(keysOf(fill(cache, "g")), "fg");
  });

  it("LruCache with 2Q keeps only the newest of large entries that were read once, and admits one that returns", () => {
    const { cache } = with2Q({ newEntriesMax: 50 });
    const setLarge = (keys: string): string => {
      for (const key of keys) cache.set(key, key, 1_000_000);
      return keysOf(cache);
    };
    assert.deepEqual([setLarge("abc"), setLarge("ade")], ["c", "ae"]);
  });

  it("LruCache with 2Q admits a key that returns after its eviction, until it has been idle for 15 minutes", () => {
    const { fillAfter } = with2Q();
    assert.equal(fillAfter(0, "abc"), "bc");
    assert.deepEqual([fillAfter(0, "a"), fillAfter(899_999, "de"), fillAfter(1, "fg")], ["bca", "ade", "fg"]);
  });

  it("LruCache with 2Q admits a key again after its invalidation, but not one that was never admitted", () => {
    const { cache } = with2Q();
    cache.set("a", "a", 0, true);
    fill(cache, "b").clear();
    assert.equal(keysOf(fill(cache, "abcd")), "acd");
  });

  it("LruCache with 2Q answers the third pass over a working set that is 20 times as large as A1in", () => {
    const cache = new LruCache<string, string>(20_000, { newEntriesMax: 500 });
    assert.deepEqual([readInTurn(cache, 10_000), cache.size], [0, 500]);
    readInTurn(cache, 10_000);
    assert.ok(readInTurn(cache, 10_000) > 9900);
  });

  it("LruCache.admits refuses the first use of a key only after A1in has overflowed", () => {
    const { cache } = with2Q();
    assert.ok(fill(cache, "ab").admits("x"));
    assert.deepEqual([..."xxac"].map(fill(cache, "c").admits, cache), [false, true, true, true]);
  });

  it("LruCache with 2Q admits a refused key if it returns late, and keeps it in A1in if it returns at once", () => {
    const cache = fill(with2Q().cache, "abc");
    for (const key of "x0123456789y") cache.admits(key);
    assert.equal(keysOf(fill(cache, "xydef")), "xef");
    assert.equal(keysOf(fill(cache, "yghi")), "xyhi");
  });

  it("LruCache with 2Q forgets a key that was evicted long ago, so that A1out stays small", () => {
    const { cache } = with2Q();
    readInTurn(fill(cache, "a"), 10_000);
    assert.equal(keysOf(fill(cache, "abc")), "bc");
  });

  it("LruCache with 2Q keeps needed entries beyond the limit of A1in, and evicts them afterwards", () => {
    let isNeeded = true;
    const { cache } = with2Q({ isNeeded: () => isNeeded });
    assert.equal(keysOf(fill(cache, "abcd")), "abcd");
    isNeeded = false;
    assert.equal(keysOf(fill(cache, "ef")), "ef");
  });

  it("LruCache with 2Q moves an entry that skipped A1in there when it is replaced without isAdmitted", () => {
    const { cache } = with2Q();
    cache.set("a", "a", 0, true);
    assert.deepEqual([keysOf(fill(cache, "bcd")), keysOf(fill(cache, "aef"))], ["acd", "ef"]);
  });
});

describe("CacheBudget", () => {
  it("CacheBudget is an eighth of the memory, or a quarter of the heap if that is less", () => {
    assert.deepEqual([startedBudget(memoryOf(8000)).bytesMax, startedBudget(memoryOf(8000, 2000)).bytesMax], [1000, 500]);
  });

  it("CacheBudget evicts from the largest cache, whichever one grows", () => {
    const budget = startedBudget(memoryOf(8 * 600));
    const small = fill(new LruCache(100, { budget }), "a");
    const large = fill(new LruCache(100, { budget }), "bcdefgh");
    assert.deepEqual([keysOf(fill(small, "i")), keysOf(large)], ["ai", "efgh"]);
  });

  it("CacheBudget leaves a quarter to the other caches beside an entry that exceeds it", () => {
    const budget = startedBudget(memoryOf(8 * 1200));
    const tokens = fill(new LruCache(100, { budget }), "abcd");
    new LruCache(100, { budget }).set("large", "", 2000);
    assert.deepEqual([keysOf(tokens), keysOf(fill(tokens, "e"))], ["bcd", "cde"]);
  });

  it("CacheBudget is shared by the agents with the same memory, until they stop", () => {
    const memory = memoryOf(8 * 400);
    const first = startedBudget(memory);
    const second = startedBudget(memory);
    const older = fill(new LruCache(100, { budget: first }), "abcd");
    const newer = fill(new LruCache(100, { budget: second }), "ef");
    assert.equal(keysOf(older), "cd");
    first.stop();
    assert.equal(keysOf(fill(newer, "gh")), "efgh");
  });
});
