import type { Millis } from "../types/ids.ts";

export const rateLimitBytes = BigInt64Array.BYTES_PER_ELEMENT;

/** How far the time of one thread may be behind that of another. */
const skewMax: Millis = 60_000;
/** Each failed attempt means that another thread got a token. */
const attemptsMax = 1000;

/**
 * The token bucket of core/time/rate-limit.ts, for all threads together. Its whole state is one
 * cell that is exchanged at once. A lock would stay locked when its thread is killed.
 */
export class SharedRateLimit {
  readonly #cell: BigInt64Array;
  /** A copy of the cell: the tokens that were missing, and the millisecond at which they were. */
  readonly #state = new DataView(new ArrayBuffer(rateLimitBytes));

  constructor(memory: SharedArrayBuffer) {
    this.#cell = new BigInt64Array(memory);
  }

  /** Like `RateLimit.take`. All threads must read `now` from the same clock. */
  take(now: Millis, rate: number, burst: number): boolean {
    if (rate === Number.POSITIVE_INFINITY) return true;
    const state = this.#state;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const before = Atomics.load(this.#cell, 0);
      state.setBigInt64(0, before);
      const at = state.getUint32(4);
      const passed = Math.max(0, ((Math.floor(now) - at + skewMax) >>> 0) - skewMax);
      const missing = Math.max(0, Math.min(state.getFloat32(0), burst) - (passed / 1000) * rate) + 1;
      if (missing > burst) return false;
      state.setFloat32(0, missing);
      state.setUint32(4, at + passed);
      if (Atomics.compareExchange(this.#cell, 0, before, state.getBigInt64(0)) === before) return true;
    }
    return false;
  }
}
