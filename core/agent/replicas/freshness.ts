/**
 * Decides when a replica's catalog may answer a read: by the rules of server/freshness.ts where the
 * head shows that they are met, and otherwise by asking the main thread.
 */
import type { Consistency } from "../../api/store.ts";
import { type Clock, runSoon } from "../../ports/clock.ts";
import { isEndless, leaseHolds } from "../../raft/reads.ts";
import type { Head, Standing } from "../../threads/head.ts";
import { late } from "../../time/late-cancel.ts";
import { clientGone, unlessCancelled } from "../../types/cancel.ts";
import { AgentError } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import type { Ends } from "../server/leader-line.ts";
import type { LeaderContact } from "../server/local-reads.ts";
import type { StoreMetrics } from "../server/store-metrics.ts";
import type { Copy } from "./copy.ts";
import type { MainTime } from "./main-time.ts";
import { toMain } from "./topics.ts";

/** A read that would wait longer for this replica's catalog is better off at the main thread. */
const catchUpWaitMax: Millis = 1000;

interface ReplicaFreshnessOptions {
  readonly clock: Clock;
  readonly mainTime: MainTime;
  readonly head: Head;
  readonly copy: Copy;
  readonly metrics: Pick<StoreMetrics, "consistentRead">;
}

export class ReplicaFreshness implements LeaderContact {
  readonly #options: ReplicaFreshnessOptions;
  /** The head at the last `look`. Undefined if the catalog could not catch up with it. */
  #seen: Standing | undefined;
  /** Only for metadata: the catalog may be behind it. */
  #newest: Standing | undefined;
  /** Questions that are not sent yet. A read may share only one that leaves after its arrival. */
  readonly #unsent = new Map<Consistency, Promise<void>>();

  constructor(options: ReplicaFreshnessOptions) {
    this.#options = options;
  }

  /**
   * Brings the catalog up to date. Each request needs this after its arrival. The head comes first,
   * because its lease vouches for the ring as it was then, or later.
   */
  look(): void {
    const { head, copy } = this.#options;
    const standing = head.read();
    this.#newest = standing ?? this.#newest;
    this.#seen = copy.catchUp() ? standing : undefined;
  }

  /** Judges by the last `look`, and never moves the catalog. */
  mayAnswerNow(consistency: Consistency): boolean {
    const { clock, mainTime, copy } = this.#options;
    const seen = this.#seen;
    if (seen === undefined || !copy.isLoaded) return false;
    if (isEndless(seen)) return true;
    if (consistency === "stale") return seen.isCaughtUp;
    return consistency === "default" && leaseHolds(seen, mainTime.now(), clock.wall());
  }

  /** Rejects as the server's own `reach` does, and with `not-here` if the catalog is far behind. */
  async reach(consistency: Consistency, ends?: Ends): Promise<void> {
    const { clock, metrics } = this.#options;
    if (this.mayAnswerNow(consistency)) {
      if (consistency === "consistent") metrics.consistentRead.observe(0);
      return;
    }
    const question = this.#unsent.get(consistency) ?? this.#ask(consistency);
    this.#unsent.set(consistency, question);
    await unlessCancelled(question, ends?.at === "soon" ? late(clock, ends.cancel) : ends?.cancel, clientGone);
  }

  isLeader(): boolean {
    return this.#standing()?.isLeader === true;
  }

  hasLeader(): boolean {
    return this.#standing()?.hasLeader === true;
  }

  lastContact(): Millis {
    const standing = this.#standing();
    if (standing === undefined) return Number.POSITIVE_INFINITY;
    return standing.isLeader ? 0 : Math.max(0, this.#options.mainTime.now() - standing.lastLed);
  }

  #standing(): Standing | undefined {
    this.#newest = this.#options.head.read() ?? this.#newest;
    return this.#newest;
  }

  /** One question for all reads of a turn. So each is held for a leader as long as on main. */
  async #ask(consistency: Consistency): Promise<void> {
    const { clock, mainTime, copy } = this.#options;
    await new Promise<void>((resolve) => runSoon(clock, resolve));
    this.#unsent.delete(consistency);
    const { position } = await mainTime.call(toMain.fresh, consistency);
    this.look();
    if (!(await copy.reach(position, { waitMax: catchUpWaitMax })))
      throw new AgentError("not-here", { message: "This thread is too far behind the main thread to answer" });
  }
}
