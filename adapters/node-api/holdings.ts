/**
 * Counts in shared memory what clients hold, so that their limits apply to the whole process.
 *
 *   slot 0 │ descriptors: total, buckets, buckets │ HTTP connections: … │ request bytes: … │
 *   slot 1 │ …
 *
 * A thread writes only its own row. So there is no lock that a killed thread could keep, and its
 * row is simply cleared. A client counts in two buckets, chosen by two hashes with secret seeds,
 * and the smaller sum is taken. That is never too little, and too much only if both buckets have
 * other clients (Cormode and Muthukrishnan, "The Count-Min Sketch").
 */
import type { Random } from "../../core/ports/random.ts";
import type { Elsewhere } from "../../core/types/places.ts";
import type { Holdings } from "./admission.ts";

const bucketBits = 12;
const buckets = 1 << bucketBits;
const sketchCells = 1 + 2 * buckets;
const rowCells = 3 * sketchCells;

/** Can be sent to another thread. */
export interface HoldingsTable {
  readonly memory: SharedArrayBuffer;
  readonly seeds: readonly [number, number];
}

export function createHoldingsTable(slots: number, random: Random): HoldingsTable {
  return {
    memory: new SharedArrayBuffer(slots * rowCells * Int32Array.BYTES_PER_ELEMENT),
    seeds: [random.uint32(), random.uint32()],
  };
}

/** The table as the thread in `slot` sees it. */
export function holdingsFor(table: HoldingsTable, slot: number): Holdings {
  return {
    descriptors: sketch(table, { slot, first: 0 }),
    httpConnections: sketch(table, { slot, first: sketchCells }),
    requestBytes: sketch(table, { slot, first: 2 * sketchCells }),
  };
}

/** Gives back everything that was held in a thread that has ended. */
export function clearHoldings({ memory }: HoldingsTable, slot: number): void {
  new Int32Array(memory).fill(0, slot * rowCells, (slot + 1) * rowCells);
}

/** `first` is the sketch's first cell within a row, which has the total. */
function sketch({ memory, seeds }: HoldingsTable, { slot, first }: { readonly slot: number; readonly first: number }): Elsewhere {
  const cells = new Int32Array(memory);
  const ownRow = slot * rowCells;
  const cellOf = (client: string, hash: 0 | 1): number => first + 1 + hash * buckets + bucketOf(client, seeds[hash]);
  const sumOfOthers = (cell: number): number => {
    let sum = 0;
    for (let row = 0; row < cells.length; row += rowCells) if (row !== ownRow) sum += Atomics.load(cells, row + cell);
    return sum;
  };
  return {
    heldBy: (client) => Math.min(sumOfOthers(cellOf(client, 0)), sumOfOthers(cellOf(client, 1))),
    heldByAll: () => sumOfOthers(first),
    note(client, change) {
      for (const cell of [first, cellOf(client, 0), cellOf(client, 1)]) Atomics.add(cells, ownRow + cell, change);
    },
  };
}

/** Knuth's multiplicative hashing, with 2^32 divided by the golden ratio. */
function bucketOf(client: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < client.length; at++) hash = Math.imul(hash ^ (hash >>> 15) ^ client.charCodeAt(at), 0x9e3779b1);
  return hash >>> (32 - bucketBits);
}
