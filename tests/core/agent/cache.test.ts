/** The cache of a client agent in virtual time, against servers that the test scripts. */
import { AgentCache } from "../../../core/agent/cache/cache.ts";
import { AgentError, type ErrorCode } from "../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../core/config/acl.ts";
import { disabledAclApi } from "../../../core/interfaces/api/acl.ts";
import type { BlockingOptions, StoreApi } from "../../../core/interfaces/api/store.ts";
import { noMetrics } from "../../../core/ports/telemetry.ts";
import { CacheBudget } from "../../../core/scheduling/limits/cache-budget.ts";
import { cacheBytesMax, cacheEntriesMax, cacheKeyLengthMax } from "../../../core/scheduling/limits/work-limits.ts";
import { CancelSource } from "../../../core/scheduling/time/cancel-source.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { constantRandom, eventLoopClock, settle, VirtualClock } from "../../support/virtual-clock.ts";

interface Call {
  readonly token: string | undefined;
  readonly minIndex: number | undefined;
  respond(index: number, knownLeader?: boolean): void;
  fail(code: ErrorCode): void;
}

const hour = 3_600_000;
const failure = (code: ErrorCode) => new AgentError(code, { message: code });

function setUp({ fetchRate = Number.POSITIVE_INFINITY, server = false, hasAcls = false, clock = new VirtualClock() } = {}) {
  const acl = { isEnabled: hasAcls, tokenTtl: 30_000, policyTtl: 30_000, roleTtl: 30_000 } as AclConfig;
  const calls = new Set<Call>();
  const readShared: StoreApi["readShared"] = (request, blocking) =>
    new Promise((resolve, reject) => {
      const call: Call = {
        token: request.options.token,
        minIndex: blocking?.minIndex,
        respond(index, knownLeader = true) {
          const meta = { index, knownLeader, lastContact: 0 };
          calls.delete(call);
          resolve({ meta, rendered: request.render([] as never, meta) });
        },
        fail(code) {
          calls.delete(call);
          reject(failure(code));
        },
      };
      calls.add(call);
      blocking?.cancel?.addEventListener("abort", () => call.fail("cancelled"));
    });
  const tokens = { secret: "", get: (): string => tokens.secret };
  const config = {
    server,
    acl,
    datacenter: "dc1",
    defaultQueryTime: 300_000,
    maxQueryTime: 600_000,
    cache: { fetchRate, fetchMaxBurst: 2 },
  };
  const store = { readShared, sharedNow: () => undefined };
  /** The secrets that the agent has checked, and the outcome of the next check. */
  const checks = { secrets: [] as unknown[], failure: undefined as ErrorCode | undefined };
  const resolve = async (secret: string | undefined) => {
    checks.secrets.push(secret);
    if (checks.failure !== undefined) throw failure(checks.failure);
    return disabledAclApi.resolve(secret);
  };
  const cache = new AgentCache(
    {
      store,
      clock,
      tokens,
      random: constantRandom(),
      acl: { resolve },
      metrics: noMetrics,
      config: () => config,
    },
    new CacheBudget({ clock }),
  );
  /** Resolves with "HIT index age", "MISS index", or the code of the error. */
  const read = ({ key = "a", token = "", bytes = 1, datacenter = "" } = {}, blocking?: BlockingOptions): Promise<string> =>
    cache
      .readShared(
        {
          key,
          query: { kind: "nodes" },
          options: { consistency: "stale", token, datacenter },
          render: () => ({ bytes }),
          isNegative: () => bytes === 0,
        },
        blocking,
      )
      .then(
        ({ isHit, meta, age }) => (isHit ? `HIT ${meta.index} ${age}` : `MISS ${meta.index}`),
        (error: AgentError) => error.code,
      );
  const last = (): Call => [...calls].at(-1) ?? assert.fail("no call is open");
  /** Ends the newest call with an index or an error. */
  const reply = (outcome: number | ErrorCode, knownLeader = true): Promise<void> => {
    if (typeof outcome === "number") last().respond(outcome, knownLeader);
    else last().fail(outcome);
    return settle();
  };
  const fill = (request: Parameters<typeof read>[0] = {}): Promise<string> => {
    const found = read(request);
    last().respond(7);
    return found;
  };
  return { cache, clock, calls, tokens, checks, read, last, reply, fill };
}

describe("AgentCache.readShared", () => {
  it("AgentCache makes one RPC for concurrent misses and one blocking query for all waiters", async () => {
    const { read, reply, calls, last, clock } = setUp();
    assert.equal(clock.pending, 0);
    const first = [read(), read()];
    await reply(7);
    assert.deepEqual(await Promise.all([...first, read(), read({}, { minIndex: 6, wait: 0 })]), [
      "MISS 7",
      "MISS 7",
      "HIT 7 0",
      "HIT 7 0",
    ]);
    const waiting = [read({}, { minIndex: 7, wait: 10 }), read({}, { minIndex: 7, wait: 0 }), read({}, { minIndex: 8, wait: 0 })];
    assert.deepEqual([calls.size, last().minIndex], [1, 7]);
    await clock.advance(10);
    await reply(8);
    await reply(9);
    assert.deepEqual(await Promise.all([...waiting, read()]), ["MISS 7", "MISS 8", "MISS 9", "HIT 9 0"]);
  });

  it("with ACLs, AgentCache reads once more beside a blocking query that outlasts the token's TTL", async () => {
    const { fill, reply, calls, clock } = setUp({ hasAcls: true });
    const openIndexes = () => [...calls].map(({ minIndex }) => minIndex);
    await fill();
    await clock.advance(30_000);
    assert.deepEqual(openIndexes(), [7, 0]);

    await reply(7);
    await clock.advance(200_000);
    assert.deepEqual(openIndexes(), [7]);
  });

  for (const outcome of [6, "rate-limited"] as const)
    it(`AgentCache starts its watch again if the read beside its blocking query gets ${outcome}`, async () => {
      const { fill, read, reply, calls, clock } = setUp({ hasAcls: true });
      await fill();
      await clock.advance(30_000);
      await reply(outcome);
      await clock.advance(100);
      assert.deepEqual(
        [...calls].map(({ minIndex }) => minIndex),
        [0],
      );

      await reply(6);
      assert.equal(await read(), "HIT 6 0");
    });

  it("AgentCache returns the first result even if the wait time expires before it arrives", async () => {
    const { read, reply, clock } = setUp();
    const found = read({}, { minIndex: 7, wait: 1 });
    await clock.advance(50);
    await reply(7);
    assert.equal(await found, "MISS 7");
  });

  it("an AgentCache entry ages while the servers fail and resets to age 0 when they respond", async () => {
    const { read, reply, fill, clock, last } = setUp();
    await fill();
    for (let round = 0; round < 20; round++) {
      await reply("no-leader");
      await clock.advance(8000);
    }
    assert.deepEqual([await read(), last().minIndex], ["HIT 7 160000", 0]);
    await reply(7);
    assert.equal(await read(), "HIT 7 0");
  });

  it("AgentCache keeps an entry during an outage only while the agent still accepts its token", async () => {
    const { cache, fill, reply, checks, clock, calls } = setUp();
    await fill({ token: "team" });
    await reply(8);
    assert.deepEqual(checks.secrets, ["team", "team"], "extend-cache needs a token that stayed in use until the outage");
    for (const outcome of [undefined, "rate-limited", "permission-denied"] as const) {
      assert.ok(cache.sharedNow("a", "team"));
      checks.failure = outcome;
      await reply("no-leader");
      await clock.advance(20_000);
    }
    assert.deepEqual([cache.sharedNow("a", "team"), calls.size], [undefined, 0]);
  });

  it("AgentCache accepts a lower index after a restore, but not from a server without a leader", async () => {
    const { read, reply, fill, clock } = setUp();
    await fill();
    const waiting = read({}, { minIndex: 7, wait: 0 });
    await reply(2, false);
    await clock.advance(1000);
    assert.equal(await read(), "HIT 7 1000");
    await reply(3);
    assert.deepEqual([await waiting, await read()], ["MISS 3", "HIT 3 0"]);
  });

  it("AgentCache does not refetch immediately when a server returns an unchanged index", async () => {
    const { reply, fill, calls } = setUp();
    await fill();
    await reply(7);
    assert.equal(calls.size, 0);
  });

  it("AgentCache fetches no more often than entry_fetch_rate allows", async () => {
    const { reply, fill, calls, clock } = setUp({ fetchRate: 0.5 });
    await fill();
    await reply(8);
    await clock.advance(1999);
    assert.equal(calls.size, 0);
    await clock.advance(1);
    assert.equal(calls.size, 1);
  });

  it("AgentCache keeps separate entries per token, also when the default token changes", async () => {
    const { cache, fill, tokens, calls } = setUp();
    await fill();
    tokens.secret = "mighty";
    assert.equal(await fill(), "MISS 7");
    assert.equal(cache.sharedNow("a", "other"), undefined);
    assert.deepEqual(
      [...calls].map(({ token }) => token),
      ["anonymous", "mighty"],
    );
  });

  it("AgentCache drops an entry on a denial, a failed or cancelled first fetch, or stop", async () => {
    const { cache, read, reply, fill, calls, clock } = setUp();
    const endsWith = async (code: ErrorCode, end: (cancel: CancelSource) => unknown) => {
      const cancel = new CancelSource();
      const waiting = read({}, { minIndex: 7, wait: 0, cancel });
      await end(cancel);
      assert.deepEqual([await waiting, cache.sharedNow("a"), calls.size], [code, undefined, 0]);
    };
    await fill();
    await endsWith("permission-denied", () => reply("permission-denied"));
    await endsWith("no-datacenter", () => reply("no-datacenter"));
    await endsWith("cancelled", (cancel) => cancel.abort());
    await fill();
    await endsWith("closed", () => cache.stop());
    assert.equal(clock.pending, 0);
  });

  it("AgentCache on a server watches only queries for other datacenters", async () => {
    const { fill, calls } = setUp({ server: true });
    await fill({ datacenter: "dc1" });
    assert.equal(calls.size, 0);
    await fill({ datacenter: "dc2" });
    assert.equal(calls.size, 1);
  });
});

describe("AgentCache limits", () => {
  it("AgentCache keeps an entry that is in use during a flood of new keys", async () => {
    const { cache, fill, calls } = setUp();
    await fill();
    for (let name = 0; name < cacheEntriesMax + 50; name++) {
      await fill({ key: String(name) });
      assert.ok(cache.sharedNow("a"));
    }
    assert.equal(calls.size, cacheEntriesMax);
  });

  it("AgentCache keeps 128 watches of empty results that were read once, and all of other results", async () => {
    const { cache, fill, calls } = setUp();
    await fill();
    for (let name = 0; name < 200; name++) await fill({ key: String(name), bytes: 0 });
    assert.ok(cache.sharedNow("a"));
    assert.equal(calls.size, 1 + 128);
  });

  it("AgentCache starts no watch for an oversized key or token", async () => {
    const { fill, calls } = setUp();
    const long = "a".repeat(cacheKeyLengthMax);
    assert.deepEqual([await fill({ key: long }), await fill({ token: long }), calls.size], ["MISS 7", "MISS 7", 0]);
  });

  it("AgentCache evicts by size and still serves a blocking query whose result is too large to keep", async () => {
    const { cache, read, reply, fill } = setUp();
    for (const key of ["a", "b", "c"]) await fill({ key, bytes: cacheBytesMax * 0.4 });
    const waiting = read({ key: "d", bytes: cacheBytesMax }, { minIndex: 7, wait: 0 });
    await reply(7);
    await reply(8);
    assert.equal(await waiting, "MISS 8");
    assert.deepEqual(
      ["a", "b", "c", "d"].filter((key) => cache.sharedNow(key)),
      ["b", "c"],
    );
  });

  it("AgentCache ends a watch three days after its last use", async () => {
    const { read, fill, calls, clock } = setUp();
    await fill();
    for (let round = 0; round < 2; round++) {
      await clock.advance(72 * hour);
      assert.equal(await read(), "HIT 7 0");
    }
    await clock.advance(73 * hour);
    assert.deepEqual([calls.size, clock.pending], [0, 0]);
  });
});

describe("AgentCache.follow", () => {
  it("AgentCache.follow delivers results and errors, also after a denial, until it is stopped", async () => {
    const { cache, reply, clock, calls } = setUp();
    const received: unknown[] = [];
    const end = cache.follow(
      { kind: "nodes" },
      { consistency: "default" },
      ({ meta }) => received.push(meta.index),
      (error) => received.push((error as AgentError).code),
    );
    await reply("permission-denied");
    await clock.advance(1000);
    await reply(7);
    await reply(8);
    end();
    await clock.advance(hour);
    assert.deepEqual([received, calls.size], [["permission-denied", 7, 8], 0]);
  });
});

describe("AgentCache.fetch", () => {
  it("AgentCache.fetch loads once per token, and again when the value is older than maxAge", async () => {
    const { cache, clock } = setUp();
    let loads = 0;
    const load = async () => ++loads;
    await Promise.all([cache.fetch("a", {}, load), cache.fetch("a", {}, load)]);
    await clock.advance(2000);
    assert.deepEqual(await cache.fetch("a", { maxAge: 3000 }, load), { value: 1, isHit: true, age: 2000 });
    assert.deepEqual(await cache.fetch("a", { maxAge: 1000 }, load), { value: 2, isHit: false, age: 0 });
    assert.equal((await cache.fetch("a", { maxAge: 0 }, load)).value, 3);
    assert.equal((await cache.fetch("a", { token: "other" }, load)).value, 4);
  });

  it("AgentCache.fetch resumes the callers that share a load one turn at a time", async () => {
    const { cache, clock } = setUp({ clock: eventLoopClock() });
    const loading = Promise.withResolvers<string>();
    let resumed = 0;
    for (let count = 0; count < 5; count++) void cache.fetch("a", {}, () => loading.promise).then(() => resumed++);
    await settle();

    loading.resolve("value");
    await settle();
    assert.equal(resumed, 2);
    await clock.advance(0);
    assert.equal(resumed, 5);
  });

  it("AgentCache.fetch returns a stale value on an outage within stale-if-error, never after a denial", async () => {
    const { cache, clock } = setUp();
    const failing = (code: ErrorCode, staleIfError: number) =>
      cache.fetch("a", { maxAge: 0, staleIfError }, () => Promise.reject(failure(code)));
    await cache.fetch("a", {}, async () => "old");
    await clock.advance(2000);
    await assert.rejects(failing("no-leader", 1000), /no-leader/);
    assert.deepEqual(await failing("no-leader", 3000), { value: "old", isHit: true, age: 2000 });
    await assert.rejects(failing("permission-denied", 3000), /permission-denied/);
    await assert.rejects(failing("no-leader", 3000), /no-leader/);
  });

  it("AgentCache.fetch keeps an idle value that was loaded with staleIfError among 200 others", async () => {
    const { cache, clock } = setUp();
    const options = { maxAge: 0, staleIfError: hour };
    await cache.fetch("a", options, async () => "old");
    await clock.advance(10_000);
    for (let name = 0; name < 200; name++) await cache.fetch(String(name), {}, async () => "other");
    assert.equal((await cache.fetch("a", options, () => Promise.reject(failure("no-leader")))).value, "old");
  });

  it("AgentCache.fetch keeps a value for staleIfError, also if another caller loaded it", async () => {
    const { cache, clock } = setUp();
    await cache.fetch("a", {}, async () => "old");
    await cache.fetch("a", { staleIfError: hour }, async () => "unused");
    await cache.fetch("a", { maxAge: 0 }, async () => "old");
    await clock.advance(10_000);
    for (let name = 0; name < 200; name++) await cache.fetch(String(name), {}, async () => "other");
    const failing = () => Promise.reject(failure("no-leader"));
    assert.equal((await cache.fetch("a", { maxAge: 0, staleIfError: hour }, failing)).value, "old");
  });

  it("AgentCache.fetch forgets missing values that were read once, even with staleIfError", async () => {
    const { cache, clock } = setUp();
    const fetchMissing = (key: string) => cache.fetch(key, { staleIfError: hour }, async () => undefined);
    await fetchMissing("a");
    await clock.advance(10_000);
    for (let name = 0; name < 200; name++) await fetchMissing(String(name));
    assert.equal((await fetchMissing("a")).isHit, false);
  });

  it("AgentCache.fetch returns a stale value after waitMax, then immediately until a load succeeds", async () => {
    const { cache, clock } = setUp();
    const loads: ((outcome: string | Promise<string>) => void)[] = [];
    const load = () => new Promise<string>((resolve) => loads.push(resolve));
    const fetchCached = async (wait: number, staleIfError = hour) => {
      const request = cache.fetch("a", { maxAge: 0, staleIfError, waitMax: 500 }, load);
      const response = request.then(({ value }) => value, String);
      await settle();
      await clock.advance(wait);
      return Promise.race([response, settle().then(() => "waits")]);
    };
    await cache.fetch("a", {}, async () => "old");
    assert.deepEqual(
      [await fetchCached(499), await fetchCached(1), await fetchCached(0), await fetchCached(9000, 100)],
      ["waits", "old", "old", "waits"],
    );
    loads[0]?.(Promise.reject(failure("no-leader")));
    await settle();
    assert.deepEqual([await fetchCached(0), loads.length], ["old", 2]);
    loads[1]?.("new");
    await settle();
    assert.deepEqual([await fetchCached(499), await fetchCached(1)], ["waits", "new"]);
  });
});
