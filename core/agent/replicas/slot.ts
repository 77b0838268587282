/** Keeps one replica's thread alive: ends it when it is silent, and replaces it when it ends. */
import type { ReplicaReport } from "../../api/replicas.ts";
import { listeningClock, pause } from "../../ports/clock.ts";
import type { Clock, Logger, Metrics, Timer } from "../../ports/mod.ts";
import type { Thread, Threads } from "../../ports/threads.ts";
import { Link } from "../../threads/link.ts";
import { CancelSource } from "../../time/cancel-source.ts";
import { inTime } from "../../time/in-time.ts";
import { messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { Pauses } from "./pauses.ts";
import { type Progress, toMain, toReplica } from "./topics.ts";

const silenceMax: Millis = 10_000;
const reportWaitMax: Millis = 2000;
const hashWaitMax: Millis = 60_000;
const restartPauses = { first: 100, longest: 30_000 };
const down: Progress = { state: "down", loads: 0, reads: 0, index: 0 };

interface SlotOptions {
  readonly slot: number;
  readonly threads: Threads;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly onThread: (link: Link, slot: number) => void;
}

export class Slot {
  readonly #options: SlotOptions;
  readonly #pauses = new Pauses(restartPauses);
  readonly #quiesced = new CancelSource();
  #running: { readonly thread: Thread; readonly link: Link } | undefined;
  #progress = down;
  #starts = 0;
  #watchdog: Timer | undefined;

  constructor(options: SlotOptions) {
    this.#options = options;
  }

  /** Undefined between two threads. */
  get link(): Link | undefined {
    return this.#running?.link;
  }

  /** As of the last beat. */
  get lastReport(): ReplicaReport {
    return { slot: this.#options.slot, starts: this.#starts, ...this.#progress };
  }

  /** Resolves when the first thread has loaded the catalog, or has ended. */
  start(): Promise<void> {
    return new Promise((onSettled) => void this.#keepAlive(onSettled).then(onSettled));
  }

  /** The last beat stands in for a thread that does not answer. */
  async report(withHash: boolean): Promise<ReplicaReport> {
    const asked = this.link?.call(toReplica.report, { withHash });
    const waitMax = withHash ? hashWaitMax : reportWaitMax;
    const progress = asked && (await inTime(this.#options.clock, waitMax, asked).catch(() => undefined));
    return { ...this.lastReport, ...progress };
  }

  async restart(): Promise<void> {
    this.#pauses.reset();
    await this.#running?.thread.end();
  }

  quiesce(): void {
    this.#quiesced.abort();
    this.link?.tell(toReplica.quiesce, undefined);
  }

  async stop(): Promise<void> {
    this.#quiesced.abort();
    await this.#running?.thread.end();
  }

  async #keepAlive(onSettled: () => void): Promise<void> {
    const { slot, clock, logger, metrics } = this.#options;
    while (!this.#quiesced.aborted) {
      const begun = clock.monotonic();
      const reason = await this.#run(onSettled).catch(messageOf);
      if (this.#quiesced.aborted) return;
      onSettled();
      const delay = this.#pauses.after(clock.monotonic() - begun);
      logger.log("warn", "a read thread has ended, and will be replaced", { slot, reason, retry_in: `${delay / 1000}s` });
      metrics.counter("threads.restarts").add(1);
      await pause(clock, delay, this.#quiesced);
    }
  }

  /** Resolves with the reason for the thread's end. Rejects if the machine cannot start one. */
  async #run(onLoaded: () => void): Promise<string> {
    const { slot, threads, clock, onThread } = this.#options;
    const thread = threads.start(slot);
    const link = new Link(thread, clock);
    this.#starts++;
    this.#running = { thread, link };
    this.#progress = { ...down, state: "loading" };
    this.#expectBeat(thread);
    link.serve(toMain.beat, (progress) => {
      this.#progress = progress;
      this.#expectBeat(thread);
      if (progress.loads > 0) onLoaded();
      return { receivedAt: clock.monotonic() };
    });
    onThread(link, slot);
    const reason = await thread.ended;
    this.#watchdog?.cancel();
    this.#running = undefined;
    this.#progress = down;
    link.close();
    return reason;
  }

  #expectBeat(thread: Thread): void {
    const { slot, clock, logger } = this.#options;
    this.#watchdog?.cancel();
    this.#watchdog = listeningClock(clock).after(silenceMax, () => {
      logger.log("error", `ending a read thread that has not moved for ${silenceMax / 1000} s`, { slot });
      void thread.end();
    });
  }
}
