import { type Clock, runSoon } from "../../core/ports/clock.ts";

/** Most members of a batch. The first answer waits until the last one is made. */
const membersMax = 32;

export interface BatchedSocket {
  /** Handles the requests that have arrived, and holds the answers back. */
  work(): void;
  send(): void;
}

/**
 * Serves the connections or packets that became ready in one turn of the event loop together: all
 * read, all work, all send. A system call pushes our code out of the CPU's caches, so a
 * request between two of them takes longer than one that follows another request. The first member
 * of a turn is served at once, because it may be the only one.
 */
export class SocketIoBatcher {
  readonly #clock: Clock;
  #members: BatchedSocket[] = [];
  #isGathering = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(member: BatchedSocket): void {
    this.#members.push(member);
    if (!this.#isGathering) {
      this.#isGathering = true;
      runSoon(this.#clock, this.#endTurn);
      this.#serve();
    } else if (this.#members.length === membersMax) this.#serve();
  }

  readonly #endTurn = (): void => {
    this.#isGathering = false;
    this.#serve();
  };

  #serve(): void {
    const members = this.#members;
    this.#members = [];
    for (const member of members) member.work();
    for (const member of members) member.send();
  }
}
