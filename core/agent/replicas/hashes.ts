import type { Catalog } from "../../catalog/catalog.ts";
import type { Clock } from "../../ports/clock.ts";
import { inTurns } from "../../time/turns.ts";
import type { LogIndex } from "../../types/ids.ts";

interface Hashed {
  readonly index: LogIndex;
  readonly hash: string;
}

/** Hashes a thread's catalog in turns, because a thread that misses its beats is ended. */
export class Hashes {
  readonly #catalog: Catalog;
  readonly #clock: Clock;
  #running: Promise<Hashed> | undefined;

  constructor(catalog: Catalog, clock: Clock) {
    this.#catalog = catalog;
    this.#clock = clock;
  }

  /** Callers share a hash that is under way, so its index may be behind. */
  take(): Promise<Hashed> {
    const index = this.#catalog.lastIndex;
    this.#running ??= inTurns(this.#clock, this.#catalog.hashing())
      .then((hash) => ({ index, hash }))
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }
}
