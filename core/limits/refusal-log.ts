import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/telemetry.ts";
import type { Millis } from "../types/ids.ts";

const logInterval: Millis = 60_000;

/** Logs the refusals of a limiter, so that an operator sees the first one and a flood adds few. */
export class RefusalLog {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #logger: Pick<Logger, "log">;
  readonly #loggedAt = new Map<string, Millis>();

  constructor(clock: Pick<Clock, "monotonic">, logger: Pick<Logger, "log">) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /**
   * Logs a warning, unless the same message was logged within the last minute. The message names
   * the setting that lifts the limit. Anything that a peer can vary belongs in `fields`. Returns
   * false if it has left the line out.
   */
  log(message: string, fields: Readonly<Record<string, unknown>>): boolean {
    const now = this.#clock.monotonic();
    if (now < (this.#loggedAt.get(message) ?? Number.NEGATIVE_INFINITY) + logInterval) return false;
    this.#loggedAt.set(message, now);
    this.#logger.log("warn", message, fields);
    return true;
  }
}
