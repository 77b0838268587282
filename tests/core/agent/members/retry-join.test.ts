/** Joining at start: how often, what is said, when it is given up. */
import { joinOnce, RetryJoin } from "../../../../core/agent/members/retry-join.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

interface Trying {
  /** So many tries find nobody. */
  readonly failures: number;
  readonly retriesMax?: number;
  readonly pool?: "lan" | "wan";
  /** Addresses that answer from then on; default: all do. */
  readonly isReachable?: (address: string) => boolean;
  readonly hasPeers?: () => boolean;
  readonly wantsAll?: boolean;
}

async function attempt(options: Trying) {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const logger = {
    log: (level: string, message: string, fields?: { readonly error?: string }) =>
      void lines.push(`${level}: ${message}${level === "error" ? `: ${fields?.error}` : ""}`),
    child: () => logger,
  } as never;
  const calls: number[] = [];
  const attempts: string[] = [];
  let exhausted = 0;
  let joined = 0;
  const { pool = "lan", isReachable = () => true } = options;
  const join = async (addresses: readonly string[]): Promise<number> => {
    calls.push(clock.monotonic());
    attempts.push(addresses.join(""));
    const joined = calls.length <= options.failures ? 0 : addresses.filter(isReachable).length;
    if (joined === 0) throw new Error("refused");
    return joined;
  };
  const retryJoin = new RetryJoin({
    pool,
    clock,
    logger,
    addresses: ["a", "b"],
    interval: 30_000,
    retriesMax: options.retriesMax ?? 0,
    join: (addresses) => joinOnce(addresses, { pool, logger, join: () => join(addresses) }),
    joinQuietly: join,
    hasPeers: options.hasPeers ?? (() => true),
    wantsAll: options.wantsAll ?? true,
    onExhausted: () => exhausted++,
    onJoined: () => joined++,
  });
  retryJoin.start();
  await settle();
  return { clock, lines, calls, attempts, join: retryJoin, exhausted: () => exhausted, joined: () => joined };
}

describe("retry_join", () => {
  it("retry_join logs Consul's messages and stops after a successful join", async () => {
    const { clock, lines, calls, joined } = await attempt({ failures: 0 });
    await clock.advance(100_000);
    assert.equal(joined(), 1);
    assert.equal(calls.length, 1);
    assert.deepEqual(lines, [
      "info: Joining cluster...",
      "info: (LAN) joining",
      "info: (LAN) joined",
      "info: Join cluster completed. Synced with initial agents",
    ]);
  });

  it("retry_join makes unlogged attempts with growing backoff between the logged ones", async () => {
    const { clock, calls, lines, joined } = await attempt({ failures: Number.POSITIVE_INFINITY });
    await clock.advance(600_000);
    assert.equal(joined(), 0);
    assert.deepEqual(calls.slice(0, 4), [0, 250, 500, 750]);
    const pauses = calls.slice(1).map((at, before) => at - (calls[before] as number));
    for (const [before, pause] of pauses.entries())
      assert.ok(pause < 1 + Math.max(250, (calls[before] as number) / 40), `${pause} ms`);
    assert.ok(calls.length < 300, `${calls.length} tries`);
    assert.equal(lines.filter((line) => line === "warn: Join cluster failed, will retry").length, 21);
  });

  it("retry_join gives up after retry_max logged retries", async () => {
    const { clock, exhausted, lines } = await attempt({ failures: Number.POSITIVE_INFINITY, retriesMax: 2 });
    await clock.advance(59_000);
    assert.equal(exhausted(), 0);
    await clock.advance(2000);
    assert.equal(exhausted(), 1);
    assert.equal(lines.at(-1), "error: Retry join failed: agent: max join LAN retry exhausted, exiting");
    assert.equal(clock.pending, 0);
  });

  it("retry_join keeps trying the remaining addresses after a partial join, without logs or retry_max", async () => {
    let isUp = false;
    const { clock, attempts, lines, exhausted } = await attempt({
      failures: 0,
      retriesMax: 1,
      isReachable: (address) => address === "a" || isUp,
      hasPeers: () => isUp,
    });
    await clock.advance(200_000);
    assert.equal(lines.length, 4);
    isUp = true;
    await clock.advance(10_000);
    assert.deepEqual([attempts.slice(0, 3), attempts.at(-1), exhausted()], [["ab", "a", "b"], "b", 0]);
    const tries = attempts.length;
    await clock.advance(100_000);
    assert.equal(attempts.length, tries);
  });

  it("retry_join, once joined, drops an unresponsive address after an hour on a server, at once on a client", async () => {
    const onlyFirst = { failures: 0, isReachable: (address: string) => address === "a" };
    const server = await attempt(onlyFirst);
    await server.clock.advance(3_500_000);
    await server.clock.advance(400_000);
    const last = server.calls.at(-1) as number;
    assert.ok(server.attempts.at(-1) === "b" && last > 3_500_000 && last <= 3_600_000, `the last try was at ${last} ms`);
    const client = await attempt({ ...onlyFirst, wantsAll: false });
    await client.clock.advance(1000);
    assert.deepEqual(client.attempts, ["ab"]);
  });

  it("retry_join restarts with backoff and ignores retry_max whenever the servers are lost", async () => {
    let hasServers = true;
    const { clock, calls, lines, exhausted } = await attempt({ failures: 0, retriesMax: 1, hasPeers: () => hasServers });
    for (const lostAt of [0, 200_000]) {
      calls.length = 0;
      hasServers = false;
      await clock.advance(100_000);
      assert.deepEqual(
        calls.map((at) => (at - lostAt) / 1000),
        [2, 4, 8, 16, 32, 62, 92],
      );
      hasServers = true;
      await clock.advance(100_000);
      assert.equal(calls.length, 7);
      assert.deepEqual(lines.slice(-2), [
        "warn: Lost contact with the servers; trying the join addresses again",
        "info: Rejoined the cluster",
      ]);
    }
    assert.equal(exhausted(), 0);
  });

  it("retry_join makes no attempt after stop", async () => {
    const { clock, join, calls } = await attempt({ failures: Number.POSITIVE_INFINITY });
    await clock.advance(1000);
    join.stop();
    const before = calls.length;
    await clock.advance(100_000);
    assert.equal(calls.length, before);
  });
});

describe("retry_join_wan", () => {
  it("retry_join_wan logs Consul's WAN messages and gives up after its retry limit", async () => {
    const { clock, lines, exhausted } = await attempt({ failures: Number.POSITIVE_INFINITY, retriesMax: 1, pool: "wan" });
    await clock.advance(31_000);
    assert.equal(exhausted(), 1);
    assert.deepEqual(lines, [
      "info: Joining cluster...",
      "info: (WAN) joining",
      "warn: (WAN) couldn't join",
      "warn: Join cluster failed, will retry",
      "info: (WAN) joining",
      "warn: (WAN) couldn't join",
      "error: Retry join failed: agent: max join WAN retry exhausted, exiting",
    ]);
  });
});

describe("a single join", () => {
  it("joinOnce makes a single attempt and logs its outcome", async () => {
    const lines: string[] = [];
    const logger = { log: (level: string, text: string) => lines.push(`${level}: ${text}`), child: () => logger } as never;
    assert.equal(await joinOnce(["a"], { pool: "lan", logger, join: async () => 2 }), 2);
    const failing = { pool: "wan", logger, join: () => Promise.reject(new Error("no")) } as const;
    await assert.rejects(joinOnce(["a"], failing), { message: "no" });
    assert.deepEqual(lines, ["info: (LAN) joining", "info: (LAN) joined", "info: (WAN) joining", "warn: (WAN) couldn't join"]);
  });
});
