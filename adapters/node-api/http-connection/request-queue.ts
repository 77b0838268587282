import { isSecondaryLoopback, loopbackNetwork } from "../../../core/limits/client-network.ts";
import { type Clock, runSoon } from "../../../core/ports/clock.ts";
import type { Cancel } from "../../../core/types/cancel.ts";
import type { Millis } from "../../../core/types/ids.ts";

/** The time that handlers get in one iteration of the event loop, before further requests wait. */
const busyMax: Millis = 10;
/** The most requests that leave the queue in one iteration. */
const begunAtOnceMax = 64;
/** The time that each address gets in a round. */
const quantum: Millis = 1;

interface WaitingClient {
  /** Each function lets a request begin. */
  readonly requests: Set<() => void>;
  /** The part of its last request's time that later rounds have not made up for. */
  debt: Millis;
}

/**
 * Makes requests wait while they come faster than they are handled. The clients' addresses then
 * share the time by deficit round robin (Shreedhar and Varghese), so a client with many or
 * expensive requests delays mainly itself. A request that waits is charged to its connection, which
 * bounds the queue.
 */
export class RequestQueue {
  readonly #clock: Clock;
  /** By address, the next one first. */
  readonly #clients = new Map<string, WaitingClient>();
  #length = 0;
  #busySince: Millis | undefined;
  #isPlanned = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a request or a body must `wait` before its handler gets it. */
  mustWait(): boolean {
    return this.#length > 0 || this.#isBusy();
  }

  /** Resolves in a turn of `address`. Rejects with the reason of `cancel`. */
  wait(address: string, cancel: Cancel): Promise<void> {
    if (cancel.aborted) return Promise.reject(cancel.reason);
    const host = isSecondaryLoopback(address) ? loopbackNetwork : address;
    return new Promise((resolve, reject) => {
      const client = this.#clients.get(host) ?? { requests: new Set(), debt: 0 };
      const leave = (): void => {
        cancel.removeEventListener("abort", leave);
        this.#length--;
        client.requests.delete(leave);
        if (cancel.aborted) reject(cancel.reason);
        else resolve();
      };
      cancel.addEventListener("abort", leave);
      client.requests.add(leave);
      this.#clients.set(host, client);
      this.#length++;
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

  /** A handler works in microtasks. So each gets a task, and the next task sees its time. */
  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    let tasksLeft = Math.min(this.#length, begunAtOnceMax) + 1;
    let end: Millis | undefined;
    let last: { readonly client: WaitingClient; readonly begunAt: Millis } | undefined;
    const task = (): void => {
      const now = this.#clock.monotonic();
      end ??= now + busyMax;
      if (last !== undefined) last.client.debt = now - last.begunAt;
      last = undefined;
      if (--tasksLeft > 0) {
        const client = now < end ? this.#beginNext() : undefined;
        last = client && { client, begunAt: now };
        return;
      }
      this.#planAgain();
    };
    for (let count = tasksLeft; count > 0; count--) runSoon(this.#clock, task);
  }

  #planAgain(): void {
    this.#isPlanned = false;
    if (this.#length > 0) this.#plan();
    else this.#clients.clear();
  }

  #beginNext(): WaitingClient | undefined {
    if (this.#length === 0) return undefined;
    // The loop comes again to a client that it has moved to the end.
    for (const [host, client] of this.#clients) {
      const [begin] = client.requests;
      this.#clients.delete(host);
      client.debt -= quantum;
      if (client.debt > 0 || begin !== undefined) this.#clients.set(host, client);
      if (client.debt > 0 || begin === undefined) continue;
      begin();
      return client;
    }
    return undefined;
  }
}
