/**
 * A replica's copy of the catalog.
 *
 *   loading a snapshot ──► following the ring ──overtaken──► a pause ──► loading a snapshot …
 *
 * The catalog stays the same object, so blocking reads outlive a load.
 */
import { Catalog } from "../../catalog/catalog.ts";
import { pause, runSoon } from "../../ports/clock.ts";
import type { Clock, Logger, Metrics } from "../../ports/mod.ts";
import { entryCommand } from "../../raft/messages.ts";
import type { Link } from "../../threads/link.ts";
import { RingReader } from "../../threads/ring.ts";
import { Turns } from "../../time/turns.ts";
import type { Bytes } from "../../types/bytes.ts";
import type { Cancel } from "../../types/cancel.ts";
import { messageOf } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import { StateMachine } from "../server/state-machine.ts";
import { Pauses } from "./pauses.ts";
import { type SharedMemory, toMain } from "./topics.ts";

const loadPauses = { first: 10, longest: 5000 };

interface CopyOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly link: Link;
  readonly slot: number;
  readonly memory: SharedMemory;
  readonly stopped: Cancel;
  readonly onLoaded: () => void;
}

export class Copy {
  readonly catalog = new Catalog();
  readonly #options: CopyOptions;
  readonly #state: StateMachine;
  readonly #pauses = new Pauses(loadPauses);
  /** One for each answer to `toMain.fresh` that is ahead of this copy. */
  readonly #waiting = new Set<{ readonly position: number; readonly end: (isReached: boolean) => void }>();
  /** Undefined while the catalog must be loaded. */
  #ring: RingReader | undefined;
  #loads = 0;
  #loadedAt: Millis = 0;
  #isTurnPlanned = false;

  constructor(options: CopyOptions) {
    this.#options = options;
    // The main thread has measured each command already.
    this.#state = new StateMachine({ catalog: this.catalog, clock: options.clock, metrics: { onApplied() {} } });
  }

  get isLoaded(): boolean {
    return this.#ring !== undefined;
  }

  get loads(): number {
    return this.#loads;
  }

  start(): void {
    this.#load().catch((error: unknown) => this.#loadAgain(error));
  }

  /** Catches up, and has the main thread tell when there is more. */
  wake(): void {
    this.#ring?.askForWakeUp(this.#options.slot);
    this.catchUp();
  }

  /**
   * Applies the commands in the ring, for one turn at most, and the rest later. Returns true if the
   * catalog has all that the main thread had applied before this call.
   */
  catchUp(): boolean {
    const ring = this.#ring;
    if (ring === undefined) return false;
    const end = ring.end();
    if (ring.position === end) return true;
    try {
      this.#apply(ring, end);
    } catch (error) {
      void this.#loadAgain(error);
      return false;
    }
    this.#release(ring);
    if (ring.position < end) this.#planTurn();
    return ring.position >= end;
  }

  /** Resolves with true when the catalog reaches a position of the ring, or false if too late. */
  reach(position: number, { waitMax }: { readonly waitMax: Millis }): Promise<boolean> {
    if (this.#ring !== undefined && this.#ring.position >= position) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (isReached: boolean): void => {
        timer.cancel();
        this.#waiting.delete(waiter);
        resolve(isReached);
      };
      const waiter = { position, end };
      const timer = this.#options.clock.after(waitMax, () => end(false));
      this.#waiting.add(waiter);
    });
  }

  #apply(ring: RingReader, end: number): void {
    const turns = new Turns(this.#options.clock);
    do {
      const entries = ring.take()?.map(({ index, data }) => ({ index, term: 0, type: entryCommand, data }));
      if (entries === undefined) throw new Error("the main thread is too far ahead, or has installed a snapshot");
      this.#state.apply(entries, Number.POSITIVE_INFINITY);
    } while (ring.position < end && !turns.over);
  }

  #release({ position }: RingReader): void {
    for (const waiter of this.#waiting) if (waiter.position <= position) waiter.end(true);
  }

  #planTurn(): void {
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    runSoon(this.#options.clock, () => {
      this.#isTurnPlanned = false;
      this.catchUp();
    });
  }

  async #load(): Promise<void> {
    const { link, memory, clock, metrics, onLoaded } = this.#options;
    const position = await link.call(toMain.load, undefined);
    await this.#state.restore(piecesFrom(link));
    this.#ring = new RingReader(memory.ring, position);
    this.#loads++;
    this.#loadedAt = clock.monotonic();
    metrics.counter("threads.loads").add(1);
    this.#release(this.#ring);
    this.wake();
    onLoaded();
  }

  async #loadAgain(cause: unknown): Promise<void> {
    const { clock, logger, slot, stopped } = this.#options;
    const followed = this.isLoaded ? clock.monotonic() - this.#loadedAt : 0;
    this.#ring = undefined;
    await pause(clock, this.#pauses.after(followed), stopped);
    if (stopped.aborted) return;
    logger.log("info", "a read thread loads the catalog again", { slot, reason: messageOf(cause) });
    this.start();
  }
}

async function* piecesFrom(link: Link): AsyncGenerator<Bytes> {
  for (;;) {
    const piece = await link.call(toMain.piece, undefined);
    if (piece.length === 0) return;
    yield piece;
  }
}
