/** Keeps the requests for certificates from taking a server's thread, as after a rotation. */
import type { CaSettings } from "../../connect/ca-settings.ts";
import { signerIsBusy } from "../../endpoints/connect-ca.ts";
import type { Clock } from "../../ports/mod.ts";
import { RateLimit } from "../../time/rate-limit.ts";
import type { Millis } from "../../types/ids.ts";

/** Reading a request takes about a millisecond, and so many may share a turn. */
const burstMax = 10;
/** Holds whatever the configuration says. */
const perSecondCeiling = 200;
/** As in Consul. */
const waitMax: Millis = 500;
const glance: Millis = 20;
const waitingMax = 128;

type Limits = Pick<CaSettings, "perSecondMax" | "concurrentMax">;

export class SigningLimit {
  readonly #clock: Clock;
  readonly #rate: RateLimit;
  #running = 0;
  #waiting = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#rate = new RateLimit(burstMax, clock.monotonic());
  }

  /** Rejects with `rate-limited` if `work` cannot begin within half a second. */
  async run<Result>(limits: Limits, work: () => Promise<Result>): Promise<Result> {
    for (let waited = 0; !this.#mayBegin(limits); waited += glance) {
      if (waited >= waitMax || this.#waiting >= waitingMax) throw signerIsBusy();
      this.#waiting++;
      await new Promise<void>((resolve) => this.#clock.after(glance, resolve));
      this.#waiting--;
    }
    this.#running++;
    try {
      return await work();
    } finally {
      this.#running--;
    }
  }

  #mayBegin({ perSecondMax, concurrentMax }: Limits): boolean {
    if (concurrentMax > 0 && this.#running >= concurrentMax) return false;
    return this.#rate.take(this.#clock.monotonic(), Math.min(perSecondMax || perSecondCeiling, perSecondCeiling), burstMax);
  }
}
