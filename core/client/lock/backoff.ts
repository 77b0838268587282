import type { Millis } from "../../base/types/ids.ts";

/**
 * The races that a waiter may lose without a pause, and what each further one adds to the pause.
 */
const freeLosses = 2;
const pausePerLoss: Millis = 100;
const lossPauseMax: Millis = 4_000;
/** A slow agent is a sign of many waiters, so the pause also grows with the time of a read. */
const pausePerLatency = 20;
const latencyPauseMax: Millis = 20_000;
/** A shorter pause would spare less than the read after it costs. */
const pauseMin: Millis = 50;

/**
 * A release wakes all waiters, and only one can win. So the losers stay away from the next races.
 */
export class ContentionBackoff {
  /** The time that the last read has taken, unless it was a blocking query. */
  latency: Millis = 0;
  /** The random digits of a session's ID spread the waiters' returns. */
  readonly #digits: string;
  #losses = 0;

  constructor(session: string) {
    this.#digits = session.replaceAll("-", "");
  }

  /** Counts a lost race, and returns the pause before the next. */
  lose(): Millis {
    this.#losses++;
    const forLosses = Math.min(Math.max(this.#losses - freeLosses, 0) * pausePerLoss, lossPauseMax);
    const forLatency = this.#losses > 1 ? Math.min(this.latency * pausePerLatency, latencyPauseMax) : 0;

    const start = (2 * this.#losses) % this.#digits.length;
    const jitter = Number.parseInt(this.#digits.slice(start, start + 2), 16) / 256;
    const pause = jitter * (forLosses + forLatency);
    return pause >= pauseMin ? pause : 0;
  }

  /** Notes that a holder has stayed, so that a waiter forgets an earlier crowd. */
  calm(): void {
    this.#losses = Math.max(this.#losses - 1, 0);
  }
}
