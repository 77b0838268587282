/**
 * A clock for timeouts that detect the failure of others. It shows real time, but after a pause of
 * this process its timers wait until the process has read what arrived during the pause.
 *
 *   monotonic()    0 ──── 5 ▓▓▓▓ stopped, starved, or busy with one thing ▓▓▓▓ 25 ── 25.5 ──── 30
 *   readUntil()    0 ──── 5 ··················································· 5 ·· 25.5 ──── 30
 *
 * After a pause, a runtime fires its timers before it reads its sockets. Without this clock, a
 * server would end sessions whose renewals have arrived in time.
 *
 * The delay does not add up. However often the process is paused, a timer fires when
 * {@link readingTime} and {@link readingSamples} samples have passed since the first sample after
 * its deadline. A pause can delay each sample once.
 */

import { Heap, type HeapItem } from "../../base/structures/heap.ts";
import type { EpochMillis, Millis } from "../../base/types/ids.ts";
import { type Clock, runInMicrotask, runSoon, type Timer } from "../../ports/clock.ts";

/** While a deadline is near, the clock samples the time this often. */
const idleInterval: Millis = 250;
/** After a pause, it samples more often, so that several samples fit between two pauses. */
const readingInterval: Millis = 20;
/** A sample that is this late shows a pause, and not just a busy moment. */
const pauseMin: Millis = 150;
/** The time for reading and handling what has arrived during a pause. */
const readingTime: Millis = 500;
/**
 * A further pause may use up the reading time, so this many samples must follow, too. The runtime
 * reads its sockets between two samples, and a request on a new connection needs several rounds.
 */
const readingSamples = 3;
/**
 * Sampling begins this long before a deadline, so that an idle agent can sleep. An earlier pause
 * leaves the full {@link readingTime} before that deadline.
 */
const samplingLead: Millis = readingTime + idleInterval;
/** A deadline within this time is near: the next sample would come too late to begin sampling. */
const nearMax: Millis = samplingLead + idleInterval;

interface Waiter extends HeapItem {
  readonly due: Millis;
  readonly fire: () => void;
  /** Set once the deadline is near. */
  timer: Timer | undefined;
}

export class PauseAwareClock implements Clock {
  readonly #clock: Clock;
  /** Most timeouts are cancelled long before they are due, and never need a timer of their own. */
  readonly #distant = new Heap<Waiter>((left, right) => left.due < right.due);
  /** The other timers that have neither fired nor been cancelled. */
  readonly #near = new Set<Waiter>();
  /** The timers whose deadlines have passed, but are later than {@link readUntil}. */
  readonly #deferred = new Set<Waiter>();
  #sampler: Timer | undefined;
  #sampleAt: Millis = Number.POSITIVE_INFINITY;
  /** The times of the samples that are later than {@link readUntil}, oldest first. */
  #unread: Millis[] = [];
  #readUntil: Millis;
  #resumedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#readUntil = clock.monotonic();
  }

  get wrapped(): Clock {
    return this.#clock;
  }

  monotonic(): Millis {
    return this.#clock.monotonic();
  }

  wall(): EpochMillis {
    return this.#clock.wall();
  }

  readUntil(): Millis {
    const now = this.#clock.monotonic();
    if (now > this.#sampleAt + pauseMin) this.#resumedAt = now;
    if (this.#readUntil >= this.#resumedAt) this.#readUntil = now;
    return this.#readUntil;
  }

  after(delay: Millis, fire: () => void): Timer {
    const now = this.#clock.monotonic();
    const interval = Math.max(delay - samplingLead, idleInterval);
    if (now + interval < this.#sampleAt) this.#sampleAfter(interval);

    const waiter: Waiter = { due: now + delay, fire, timer: undefined, heapAt: -1 };
    if (delay > nearMax) this.#distant.push(waiter);
    else this.#arm(waiter, delay);
    return { cancel: () => this.#remove(waiter) };
  }

  soon(fire: () => void): void {
    runSoon(this.#clock, fire);
  }

  #arm(waiter: Waiter, delay: Millis): void {
    this.#near.add(waiter);
    waiter.timer = this.#clock.after(delay, () => {
      if (this.readUntil() >= Math.min(waiter.due, this.#resumedAt)) this.#fire(waiter);
      else this.#deferred.add(waiter);
    });
  }

  #fire(waiter: Waiter): void {
    this.#remove(waiter);
    waiter.fire();
  }

  #remove(waiter: Waiter): void {
    this.#distant.remove(waiter);
    if (this.#near.delete(waiter)) {
      waiter.timer?.cancel();
      this.#deferred.delete(waiter);
    }
    // The owner may replace its only timer, and the pause must not be forgotten then.
    if (this.#isIdle) runInMicrotask(() => this.#stopIfIdle());
  }

  get #isIdle(): boolean {
    return this.#near.size === 0 && this.#distant.size === 0;
  }

  #sampleAfter(interval: Millis): void {
    this.#sampler?.cancel();
    this.#sampleAt = this.#clock.monotonic() + interval;
    this.#sampler = this.#clock.after(interval, () => this.#sample());
  }

  #sample(): void {
    const isReading = this.readUntil() < this.#resumedAt;
    const now = this.#clock.monotonic();
    this.#armNearWaiters(now);
    this.#sampleAfter(isReading ? readingInterval : this.#intervalToNextSample(now));
    if (isReading) this.#unread.push(now);
    else this.#unread = [];
    while (this.#unread.length > readingSamples && (this.#unread[0] as Millis) + readingTime <= now)
      this.#readUntil = Math.max(this.#readUntil, this.#unread.shift() as Millis);
    for (const waiter of this.#deferred) if (waiter.due <= this.readUntil()) this.#fire(waiter);
  }

  #armNearWaiters(now: Millis): void {
    for (let first = this.#distant.peek(); first !== undefined && first.due - now <= nearMax; first = this.#distant.peek()) {
      this.#distant.remove(first);
      this.#arm(first, first.due - now);
    }
  }

  #intervalToNextSample(now: Millis): Millis {
    if (this.#near.size > 0) return idleInterval;
    const due = this.#distant.peek()?.due ?? Number.POSITIVE_INFINITY;
    return due - samplingLead - now;
  }

  /** Without a timer there is no deadline that a pause could pass, and the process may exit. */
  #stopIfIdle(): void {
    if (!this.#isIdle) return;
    this.#sampler?.cancel();
    this.#sampler = undefined;
    this.#sampleAt = Number.POSITIVE_INFINITY;
    this.#resumedAt = Number.NEGATIVE_INFINITY;
    this.#unread = [];
  }
}
