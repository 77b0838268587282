/**
 * Ring and head under a real writer that never rests. The simulator cannot show such races, because
 * it changes threads only between turns.
 */
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { Head, headBytes } from "../../core/threads/head.ts";
import { RingReader, ringMemoryBytes } from "../../core/threads/ring.ts";
import { assert, describe, it } from "../support/harness.ts";
import type { RaceMemory } from "./ring-race.thread.ts";

/** The race lasts for both: so many milliseconds, and until the reader was overtaken so often. */
const raceMin = 500;
const overtakingsMin = 10;
const takesPerTurn = 1000;

describe("a reader that races the writer", () => {
  it("gets whole heads, and whole records without a gap, or learns that it is overtaken", async () => {
    const shared = (bytes: number) => new SharedArrayBuffer(bytes);
    const memory: RaceMemory = { ring: shared(ringMemoryBytes(4096)), head: shared(headBytes), stop: shared(4) };
    const writer = new Worker(new URL("./ring-race.thread.mjs", import.meta.url), { workerData: memory });
    const ended = once(writer, "exit");
    const head = new Head(memory.head);
    let reader: RingReader | undefined;
    let [next, records, overtakings] = [0, 0, 0];

    const take = (): void => {
      const standing = head.read();
      if (standing === undefined) return;
      const { leaseUntil: newest, leaseLead: position, lastLed, isLeader } = standing;
      assert.ok(lastLed === newest + position && isLeader === (newest % 2 === 1), "the head is of one write");
      if (reader === undefined) [reader, next] = [new RingReader(memory.ring, position), newest];
      assert.ok(reader.end() > position, "the ring has what the head vouches for");
      const taken = reader.take();
      for (const { index, data } of taken ?? [])
        assert.ok(
          index === next++ && data.length === index % 1000 && data.every((byte) => byte === index % 256),
          "a whole record",
        );
      records += taken?.length ?? 0;
      if (taken === undefined) [reader, overtakings] = [undefined, overtakings + 1];
    };
    try {
      while (head.read() === undefined) await setImmediate();
      for (const end = performance.now() + raceMin; performance.now() < end || overtakings < overtakingsMin || records === 0; ) {
        for (let count = 0; count < takesPerTurn; count++) take();
        await setImmediate();
      }
    } finally {
      Atomics.store(new Int32Array(memory.stop), 0, 1);
      await ended;
    }
    console.log(`${records} records were read, and the reader was overtaken ${overtakings} times`);
  });
});
