/**
 * The main thread's standing in its group, in shared memory, under a sequence lock: the sequence is
 * odd during a write, and a reader trusts its copy only if the sequence has not moved meanwhile.
 * The writer never waits, so a reader that is killed holds nobody up.
 */
import type { Millis } from "../types/ids.ts";

/** Moments are those of the main thread's monotonic clock. */
export interface Standing {
  /** As in core/raft/reads.ts. -Infinity without a lease, Infinity for a sole voter. */
  readonly leaseUntil: Millis;
  readonly leaseLead: Millis;
  /** The moment of the last contact with a leader. */
  readonly lastLed: Millis;
  readonly isLeader: boolean;
  readonly hasLeader: boolean;
  /** Stale reads may be answered. */
  readonly isCaughtUp: boolean;
}

const [sequenceCell, editionCell, firstWordCell] = [0, 1, 2];
const numberCount = 4;
const wordCount = 2 * numberCount;
const [leaderBit, hasLeaderBit, caughtUpBit] = [1, 2, 4];
/** A write takes less time than so many attempts, unless the writer lost its core. */
const attemptsMax = 64;

export const headBytes = (firstWordCell + wordCount) * Int32Array.BYTES_PER_ELEMENT;

/** Each thread has its own object over the same memory. Only one of them writes. */
export class Head {
  readonly #cells: Int32Array;
  /** Atomics know no floats, so the numbers travel as pairs of words. */
  readonly #numbers = new Float64Array(numberCount);
  readonly #words = new Int32Array(this.#numbers.buffer);
  #sequence = 0;
  #standing: Standing | undefined;

  constructor(memory: SharedArrayBuffer) {
    this.#cells = new Int32Array(memory);
  }

  /** Counts the changes of the agent's settings. */
  get edition(): number {
    return Atomics.load(this.#cells, editionCell);
  }

  raiseEdition(): void {
    Atomics.add(this.#cells, editionCell, 1);
  }

  write({ leaseUntil, leaseLead, lastLed, isLeader, hasLeader, isCaughtUp }: Standing): void {
    const numbers = this.#numbers;
    const bits = (isLeader ? leaderBit : 0) | (hasLeader ? hasLeaderBit : 0) | (isCaughtUp ? caughtUpBit : 0);
    if (numbers[0] === leaseUntil && numbers[1] === leaseLead && numbers[2] === lastLed && numbers[3] === bits) return;
    numbers.set([leaseUntil, leaseLead, lastLed, bits]);
    Atomics.add(this.#cells, sequenceCell, 1);
    for (let at = 0; at < wordCount; at++) Atomics.store(this.#cells, firstWordCell + at, this.#words[at] ?? 0);
    Atomics.add(this.#cells, sequenceCell, 1);
  }

  /** Undefined before the first write, and while the writer is stuck in the middle of one. */
  read(): Standing | undefined {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const sequence = Atomics.load(this.#cells, sequenceCell);
      if (sequence === this.#sequence) return this.#standing;
      for (let at = 0; at < wordCount; at++) this.#words[at] = Atomics.load(this.#cells, firstWordCell + at);
      if (sequence % 2 !== 0 || sequence !== Atomics.load(this.#cells, sequenceCell)) continue;
      this.#sequence = sequence;
      this.#standing = standingOf(this.#numbers);
      return this.#standing;
    }
    return undefined;
  }
}

function standingOf([leaseUntil = 0, leaseLead = 0, lastLed = 0, bits = 0]: Float64Array): Standing {
  const has = (bit: number): boolean => (bits & bit) !== 0;
  return { leaseUntil, leaseLead, lastLed, isLeader: has(leaderBit), hasLeader: has(hasLeaderBit), isCaughtUp: has(caughtUpBit) };
}
