import type { Clock } from "../../ports/clock.ts";
import type { Link, Topic } from "../../threads/link.ts";
import type { Millis } from "../../types/ids.ts";
import type { Timed } from "./topics.ts";

/**
 * The main thread's monotonic clock, as a replica knows it. The clocks of all threads have the same
 * speed, but each its own origin. The estimate is never behind, so a lease can only end early.
 */
export class MainTime {
  readonly #clock: Clock;
  readonly #link: Link;
  #offset: Millis = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, link: Link) {
    this.#clock = clock;
    this.#link = link;
  }

  /** Infinity before the first answer. */
  now(): Millis {
    return this.#clock.monotonic() + this.#offset;
  }

  /** Like `Link.call`. The call that reaches the main thread soonest gives the best estimate. */
  async call<Question, Answer extends Timed>(topic: Topic<Question, Answer>, question: Question): Promise<Answer> {
    const sentAt = this.#clock.monotonic();
    const answer = await this.#link.call(topic, question);
    this.#offset = Math.min(this.#offset, answer.receivedAt - sentAt);
    return answer;
  }
}
