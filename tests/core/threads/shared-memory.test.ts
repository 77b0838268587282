/** Ring, head, rate limit and memos within one thread. */
import { createCrypto } from "../../../adapters/node-api/crypto.ts";
import { Head, headBytes } from "../../../core/threads/head.ts";
import { ringMemoryBytes, RingReader, RingWriter } from "../../../core/threads/ring.ts";
import { memosBytes, SharedMemos } from "../../../core/threads/shared-memos.ts";
import { rateLimitBytes, SharedRateLimit } from "../../../core/threads/shared-rate-limit.ts";
import { RateLimit } from "../../../core/time/rate-limit.ts";
import { assert, describe, it } from "../../support/harness.ts";

function ringOf(capacity: number) {
  const memory = new SharedArrayBuffer(ringMemoryBytes(capacity));
  return { memory, writer: new RingWriter(memory), reader: new RingReader(memory, 0) };
}

const recordOf = (index: number, length: number) => ({ index, data: Uint8Array.from({ length }, (_, at) => index + at) });

describe("a ring", () => {
  it("returns each record, wherever the end of the memory cuts it", () => {
    const { writer, reader } = ringOf(101);
    for (let index = 2 ** 40; index < 2 ** 40 + 500; index++) {
      const record = recordOf(index, index % 38);
      writer.append(index, record.data);
      assert.deepEqual([reader.take(), reader.take()], [[record], []]);
    }
  });

  it("returns a backlog in batches, and a large record alone", () => {
    const { writer, reader } = ringOf(200_000);
    const records = [7000, 7000, 7000, 50_000, 1].map((length, index) => recordOf(index, length));
    for (const { index, data } of records) writer.append(index, data);
    for (const count of [2, 1, 1, 1, 0]) assert.deepEqual(reader.take(), records.splice(0, count));
  });

  it("overtakes a reader with the first byte too many", () => {
    const { memory, writer, reader } = ringOf(100);
    for (const index of [1, 2]) writer.append(index, new Uint8Array(38));
    assert.equal(reader.take()?.length, 2);
    writer.append(3, new Uint8Array(0));
    assert.equal(new RingReader(memory, 0).take(), undefined);
    assert.equal(reader.take()?.length, 1);
  });

  it("overtakes all readers with a record above half its size", () => {
    const { writer, reader } = ringOf(100);
    writer.append(1, new Uint8Array(39));
    assert.equal(reader.take(), undefined);
  });

  it("goes on beyond 2^32 bytes, and notices a reader that is exactly so far behind", () => {
    const { memory, writer, reader } = ringOf(2 ** 20 - 1);
    while (writer.position < 2 ** 32) writer.overtakeAll();
    assert.deepEqual([writer.position, reader.end(), reader.take()], [2 ** 32, Number.POSITIVE_INFINITY, undefined]);
    const late = new RingReader(memory, writer.position);
    writer.append(1, recordOf(1, 5).data);
    assert.deepEqual(late.take(), [recordOf(1, 5)]);
  });

  it("owes one wake-up to a reader that asked for it", () => {
    const { writer, reader } = ringOf(100);
    reader.askForWakeUp(64);
    assert.deepEqual(
      [1, 64, 64].map((slot) => writer.owesWakeUp(slot)),
      [false, true, false],
    );
  });
});

describe("a head", () => {
  it("shows the last write, and nothing before the first or in the middle of one", () => {
    const memory = new SharedArrayBuffer(headBytes);
    const [writer, reader] = [new Head(memory), new Head(memory)];
    assert.equal(reader.read(), undefined);
    let standing = {
      leaseUntil: Infinity,
      leaseLead: 0,
      lastLed: -Infinity,
      isLeader: false,
      hasLeader: false,
      isCaughtUp: false,
    };
    for (const change of [
      {},
      { leaseUntil: 1.5 },
      { leaseLead: 1.7e12 },
      { lastLed: 3 },
      { isLeader: true },
      { hasLeader: true },
      { isCaughtUp: true },
    ]) {
      standing = { ...standing, ...change };
      writer.write(standing);
      assert.deepEqual(reader.read(), standing);
    }
    Atomics.add(new Int32Array(memory), 0, 1);
    assert.equal(reader.read(), undefined);
  });
});

describe("a shared rate limit", () => {
  for (const rate of [0, 0.5, 4, Number.POSITIVE_INFINITY])
    it(`gives two threads together what one alone gets at a rate of ${rate}`, () => {
      const memory = new SharedArrayBuffer(rateLimitBytes);
      const threads = [new SharedRateLimit(memory), new SharedRateLimit(memory)];
      let now = 2 ** 32 - 100_000;
      const alone = new RateLimit(3, now);
      for (let call = 0; call < 2000; call++) {
        now += call % 50 === 0 ? 8000 : (call % 3) * 125;
        assert.equal(threads[call % 2]?.take(now, rate, 3), alone.take(now, rate, 3));
      }
    });

  it("gives nothing more to a thread whose time is behind", () => {
    const limit = new SharedRateLimit(new SharedArrayBuffer(rateLimitBytes));
    assert.deepEqual(
      [5000, 4990, 5999, 6000].map((now) => limit.take(now, 1, 1)),
      [true, false, false, true],
    );
  });
});

describe("shared memos", () => {
  const keys = [..."abcdefgh"];
  function filled() {
    const memory = new SharedArrayBuffer(memosBytes(keys.length));
    const [writer, reader] = [new SharedMemos(memory, createCrypto()), new SharedMemos(memory, createCrypto())];
    for (const [at, key] of keys.entries()) writer.set(key, [at]);
    return { memory, writer, reader, kept: () => [...keys, "i", "j"].filter((key) => reader.get(key) !== undefined).join("") };
  }

  it("reach another thread, and the one that was set longest ago makes room", () => {
    const { writer, reader, kept } = filled();
    writer.set("a", [2 ** 53, -1, 0.5]);
    writer.set("i", [1]);
    assert.deepEqual([reader.get("a"), kept()], [[2 ** 53, -1, 0.5, 0, 0], "acdefghi"]);
  });

  it("lose only the place at which a thread was killed in the middle of a write", () => {
    const { memory, writer, kept } = filled();
    Atomics.add(new Int32Array(memory), 1, 1);
    for (const key of "aij") writer.set(key, [1]);
    assert.equal(kept(), "defghij");
  });
});
