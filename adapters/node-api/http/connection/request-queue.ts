import { isSecondaryLoopback, loopbackNetwork } from "../../../../core/limits/client-network.ts";
import { FairQueue } from "../../../../core/limits/fair-queue.ts";
import { type Clock, runSoon } from "../../../../core/ports/clock.ts";
import type { Cancel } from "../../../../core/types/cancel.ts";
import type { Millis } from "../../../../core/types/ids.ts";

/** The time that handlers get in one iteration of the event loop, before further requests wait. */
const busyMax: Millis = 10;
/** The most requests that leave the queue in one iteration. */
const begunAtOnceMax = 64;
/** The time that each address gets in a round. */
const quantum: Millis = 1;

interface WaitingRequest {
  readonly host: string;
  readonly begin: () => void;
}

/**
 * Makes requests wait while they come faster than they are handled. The clients' addresses then
 * share the time fairly, so a client with many or expensive requests delays mainly itself. A
 * request that waits is charged to its connection, which bounds the queue.
 */
export class RequestQueue {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<WaitingRequest>();
  #busySince: Millis | undefined;
  #isPlanned = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a request or a body must `wait` before its handler gets it. */
  mustWait(): boolean {
    return this.#waiting.size > 0 || this.#isBusy();
  }

  /** Resolves in a turn of `address`. Rejects with the reason of `cancel`. */
  wait(address: string, cancel: Cancel): Promise<void> {
    if (cancel.aborted) return Promise.reject(cancel.reason);
    const host = isSecondaryLoopback(address) ? loopbackNetwork : address;
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        cancel.removeEventListener("abort", onAbort);
        if (cancel.aborted) reject(cancel.reason);
        else resolve();
      };
      const request = { host, begin };
      const onAbort = (): void => {
        this.#waiting.delete(host, request);
        begin();
      };
      cancel.addEventListener("abort", onAbort);
      this.#waiting.add(host, request);
      this.#plan();
    });
  }

  #isBusy(): boolean {
    const now = this.#clock.monotonic();
    if (this.#busySince !== undefined) return now - this.#busySince >= busyMax;
    this.#busySince = now;
    runSoon(this.#clock, this.#onIterationEnd);
    return false;
  }

  readonly #onIterationEnd = (): void => {
    this.#busySince = undefined;
  };

  /**
   * A handler runs in microtasks. Each one therefore gets its own task, and the next task measures
   * how long it took.
   */
  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    let tasksLeft = Math.min(this.#waiting.size, begunAtOnceMax) + 1;
    let end: Millis | undefined;
    let last: { readonly host: string; readonly begunAt: Millis } | undefined;
    const task = (): void => {
      const now = this.#clock.monotonic();
      end ??= now + busyMax;
      if (last !== undefined) this.#waiting.charge(last.host, (now - last.begunAt) / quantum);
      last = undefined;
      if (--tasksLeft > 0) {
        const request = now < end ? this.#waiting.shift() : undefined;
        request?.begin();
        last = request && { host: request.host, begunAt: now };
        return;
      }
      this.#planAgain();
    };
    for (let count = tasksLeft; count > 0; count--) runSoon(this.#clock, task);
  }

  #planAgain(): void {
    this.#isPlanned = false;
    if (this.#waiting.size > 0) this.#plan();
    else this.#waiting.clear();
  }
}
