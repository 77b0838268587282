/** The main thread's side of ring and head: publishes the server's commands and its standing. */
import type { Clock } from "../../ports/clock.ts";
import type { Head } from "../../threads/head.ts";
import type { Link } from "../../threads/link.ts";
import type { RingWriter } from "../../threads/ring.ts";
import type { Millis } from "../../types/ids.ts";
import { hasApplied } from "../server/freshness.ts";
import type { ServerState } from "../server/server.ts";
import { Loads } from "./loads.ts";
import { toMain, toReplica } from "./topics.ts";

/**
 * Waking a thread costs more than a write does. Only blocking reads depend on it, because every
 * new request looks at the ring itself.
 */
const wakeUpGapMin: Millis = 1;

interface FeedOptions extends ServerState {
  readonly clock: Clock;
  readonly head: Head;
  readonly ring: RingWriter;
}

export class Feed {
  readonly #options: FeedOptions;
  readonly #loads: Loads;
  readonly #links = new Map<number, Link>();
  #isInGap = false;

  constructor(options: FeedOptions) {
    const { state, group, ring } = options;
    this.#options = options;
    this.#loads = new Loads(state.catalog, ring);
    group.onStanding(() => this.#publish());
    state.tap({
      onCommand: (index, data) => {
        ring.append(index, data);
        this.#wake();
      },
      onReplaced: () => {
        ring.overtakeAll();
        this.#wake();
      },
    });
  }

  serve(link: Link, slot: number): void {
    const { clock, store, ring } = this.#options;
    this.#links.set(slot, link);
    this.#loads.serve(link);
    link.serve(toMain.fresh, async (consistency, cancel) => {
      const receivedAt = clock.monotonic();
      await store.fresh(consistency, cancel);
      this.#publish(); // the server may have caught up just now
      return { receivedAt, position: ring.position };
    });
  }

  #publish(): void {
    const { head, group, store } = this.#options;
    const lease = hasApplied(group) ? group.lease() : undefined;
    head.write({
      leaseUntil: lease?.leaseUntil ?? Number.NEGATIVE_INFINITY,
      leaseLead: lease?.leaseLead ?? 0,
      lastLed: group.lastLed,
      isLeader: group.isLeader(),
      hasLeader: store.hasLeader(),
      isCaughtUp: store.isFresh("stale"),
    });
  }

  #wake(): void {
    if (this.#isInGap) return;
    const { clock, ring } = this.#options;
    const { position } = ring;
    for (const [slot, link] of this.#links) if (ring.owesWakeUp(slot)) link.tell(toReplica.wake, undefined);
    this.#isInGap = true;
    clock.after(wakeUpGapMin, () => {
      this.#isInGap = false;
      if (ring.position > position) this.#wake();
    });
  }
}
