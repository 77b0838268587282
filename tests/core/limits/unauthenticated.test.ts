/** The slots and the time that callers get before they have proved anything. */

import { meteredHandshake } from "../../../core/limits/metered-handshake.ts";
import { TimeBudget, UnauthenticatedSlots, unauthenticatedSlotsOf } from "../../../core/limits/unauthenticated.ts";
import type { ByteStream } from "../../../core/ports/streams.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";

describe("the slots of unauthenticated callers", () => {
  function evictedAfter(slotsMax: number, arrivals: string): string {
    const slots = new UnauthenticatedSlots(slotsMax);
    const evicted: string[] = [];
    for (const name of arrivals.split(" ")) {
      const leave = slots.take(name.charAt(0), () => void evicted.push(name));
      if (name.endsWith("!")) for (let times = 0; times < 2; times++) leave();
    }
    return evicted.join(" ");
  }

  it("UnauthenticatedSlots evicts the oldest connection for a new one when full", () =>
    assert.equal(evictedAfter(2, "a b c d"), "a b"));
  it("UnauthenticatedSlots evicts from the source that holds the most slots", () =>
    assert.equal(evictedAfter(3, "m x1 x2 x3 x4 y"), "x1 x2 x3"));
  it("UnauthenticatedSlots frees a released slot, and tolerates a second release", () =>
    assert.equal(evictedAfter(2, "m! n! a b c"), "a"));
  it("unauthenticatedSlotsOf gives unauthenticated connections an eighth of the file descriptor limit", () => {
    assert.deepEqual([1024, 65_536, undefined].map(unauthenticatedSlotsOf), [128, 8192, 1024]);
  });
});

describe("the time budget of unauthenticated callers", () => {
  function budget() {
    const clock = new VirtualClock();
    const logged: string[] = [];
    const time = new TimeBudget(clock, 0.1, { log: (message) => logged.push(message) > 0 });
    const served: string[] = [];
    const call = (source: string, cost: number, isMember = false): Promise<unknown> =>
      time
        .spend(source, 100, async (charge) => {
          served.push(source);
          await charge.measure(() => new Promise<void>((resolve) => (cost === 0 ? resolve() : void clock.after(cost, resolve))));
          if (isMember) charge.refund();
        })
        .catch((error: Error) => error.message);
    return { clock, served, logged, call };
  }

  for (const cost of [5, 100])
    it(`TimeBudget limits unauthenticated requests of ${cost} ms to their tenth of the time`, async () => {
      const { clock, served, call } = budget();
      for (let caller = 0; caller < 8; caller++)
        void (async () => {
          while (clock.monotonic() < 20_000) await call(`x${caller}`, cost);
        })();
      await clock.advance(20_000);
      const spent = served.length * cost;
      assert.ok(spent >= 2000 && spent <= 2300, `${spent} ms`);
    });

  it("TimeBudget serves sources round-robin and rejects requests that waited too long", async () => {
    const { clock, served, logged, call } = budget();
    const flood = Array.from({ length: 50 }, () => call("x", 100));
    void call("new", 1);
    await clock.advance(5000);
    assert.ok(served.slice(0, 5).includes("new"), served.join());
    assert.equal(await flood.at(-1), "Rate limit reached, try again later");
    assert.match(logged[0] ?? "", /share of the CPU time\. No setting raises this limit/);
  });

  it("TimeBudget lets an authenticated source skip the queue until it fails to authenticate", async () => {
    const { clock, served, call } = budget();
    await call("member", 0, true);
    for (let times = 0; times < 50; times++) void call("x", 100);
    await clock.advance(10);
    for (const isMember of [true, false, true]) {
      void call("member", 0, isMember);
      await clock.advance(10);
    }
    assert.equal(served.filter((source) => source === "member").length, 3);
  });
});

describe("metered TLS handshakes", () => {
  /** The peer sends as much as it can. Its handshake ends when `end` is called. */
  function flood(time: TimeBudget, source: string) {
    const peer = { bytes: 0, end: () => {} };
    const stream = { read: async () => new Uint8Array(10_000) } as ByteStream;
    const handshake = async (metered: ByteStream): Promise<void> => {
      const readOn = async (): Promise<void> => {
        while (peer.bytes < 100_000) {
          const chunk = await metered.read();
          peer.bytes += chunk?.length ?? 0;
        }
      };
      readOn().catch(() => {});
      await new Promise<void>((resolve) => (peer.end = resolve));
    };
    void time.spend(source, 2, (charge) => meteredHandshake(stream, charge, handshake)).catch(() => {});
    return peer;
  }

  it("meteredHandshake reads at most 16 KiB during a TLS handshake and loses no later bytes", async () => {
    const clock = new VirtualClock();
    const peer = flood(new TimeBudget(clock, 0.2, { log: () => true }), "a");
    await clock.advance(1000);
    assert.equal(peer.bytes, 16 * 1024);
    peer.end();
    await clock.advance(1);
    assert.equal(peer.bytes, 100_000);
  });

  it("meteredHandshake throttles concurrent TLS handshakes by one shared time budget", async () => {
    const clock = new VirtualClock();
    const time = new TimeBudget(clock, 0.2, { log: () => true });
    const peers = Array.from({ length: 100 }, (_, at) => flood(time, `x${at}`));
    await clock.advance(1000);
    const bytes = peers.reduce((sum, peer) => sum + peer.bytes, 0);
    assert.ok(bytes > 50_000 && bytes < 110_000, `${bytes} bytes`);
  });
});
