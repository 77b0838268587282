/** The writer of ring-race.test.ts. Every byte and number that it writes follows from the index. */
import { workerData } from "node:worker_threads";
import { Head } from "../../core/threads/head.ts";
import { RingWriter } from "../../core/threads/ring.ts";

export type RaceMemory = Readonly<Record<"ring" | "head" | "stop", SharedArrayBuffer>>;

const memory = workerData as RaceMemory;
const [ring, head, stop] = [new RingWriter(memory.ring), new Head(memory.head), new Int32Array(memory.stop)];
const data = new Uint8Array(1000);
for (let index = 1; Atomics.load(stop, 0) === 0; index++) {
  const { position } = ring;
  ring.append(index, data.fill(index).subarray(0, index % data.length));
  const isOdd = index % 2 === 1;
  head.write({
    leaseUntil: index,
    leaseLead: position,
    lastLed: index + position,
    isLeader: isOdd,
    hasLeader: true,
    isCaughtUp: true,
  });
}
