import { CacheBudget } from "../../../core/limits/cache-budget.ts";
import { LruCache } from "../../../core/limits/lru-cache.ts";
import type { Memory } from "../../../core/ports/memory.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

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

function withProbation() {
  const clock = new VirtualClock();
  const cache = new LruCache<string, string>(100, { budget: new CacheBudget({ clock }), probationMax: 2 });
  const fillAfter = (millis: number, keys: string): string => {
    clock.skip(millis);
    return keysOf(fill(cache, keys));
  };
  return { cache, clock, fillAfter };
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

  it("LruCache keeps a burst of new keys for ten seconds, and then shrinks to its probation limit", () => {
    const { fillAfter } = withProbation();
    assert.deepEqual([fillAfter(0, "abcd"), fillAfter(9999, "e"), fillAfter(1, "f")], ["abcd", "abcde", "ef"]);
  });

  it("LruCache keeps entries on probation that were read during a long time without insertions", () => {
    const { cache, clock, fillAfter } = withProbation();
    fillAfter(0, "abcd");
    clock.skip(30_000);
    for (const key of "abc") cache.get(key);
    assert.equal(fillAfter(1000, "e"), "abce");
  });

  it("LruCache protects a key that returns after probation, until it has been idle for 15 minutes", () => {
    const { fillAfter } = withProbation();
    fillAfter(0, "a");
    assert.equal(fillAfter(10_000, "bc"), "bc");
    assert.deepEqual([fillAfter(0, "a"), fillAfter(600_000, "de"), fillAfter(300_000, "fg")], ["bca", "ade", "fg"]);
  });

  it("LruCache puts a protected entry on probation when it is replaced without protection", () => {
    const { cache, fillAfter } = withProbation();
    cache.set("a", "a", 0, true);
    assert.deepEqual([fillAfter(10_000, "bca"), fillAfter(10_000, "de")], ["abc", "de"]);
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
    const [first, second] = [startedBudget(memory), startedBudget(memory)];
    const older = fill(new LruCache(100, { budget: first }), "abcd");
    const newer = fill(new LruCache(100, { budget: second }), "ef");
    assert.equal(keysOf(older), "cd");
    first.stop();
    assert.equal(keysOf(fill(newer, "gh")), "efgh");
  });
});
