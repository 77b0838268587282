import { LruCache } from "../../../core/structures/lru-cache.ts";
import { assert, describe, it } from "../../support/harness.ts";

function filled() {
  const evicted: string[] = [];
  const cache = new LruCache<string>((entry) => evicted.push(entry));
  for (const entry of "abcde") cache.set(entry, 10);
  return { cache, evicted };
}

describe("LruCache", () => {
  it("LruCache evicts in the order of last use, which a change of size does not affect", () => {
    const { cache, evicted } = filled();
    for (const entry of "accx") cache.touch(entry);
    cache.set("b", 25);
    cache.delete("d");
    assert.equal(cache.bytes, 55);
    assert.ok(cache.evictWhile(() => cache.bytes > 0));
    assert.deepEqual([evicted.join(""), cache.size], ["beac", 0]);
  });

  it("LruCache.evictWhile skips pinned entries, and returns false if only those remain", () => {
    const { cache, evicted } = filled();
    const isPinned = (entry: string) => "ad".includes(entry);
    assert.ok(!cache.evictWhile(() => true, isPinned));
    assert.deepEqual([evicted.join(""), cache.bytes], ["bce", 20]);
  });
});
