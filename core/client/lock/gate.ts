import type { Cancel } from "../../base/types/cancel.ts";

/** Admits a number of callers at a time, in the order of their arrival. */
export class Gate {
  #room: number;
  readonly #waiting = new Set<() => void>();

  constructor(size: number) {
    this.#room = size;
  }

  get isFull(): boolean {
    return this.#room === 0;
  }

  /** Resolves with false after `cancel`. After true, the caller must call `leave`. */
  async enter(cancel?: Cancel): Promise<boolean> {
    if (cancel?.aborted) return false;
    if (!this.isFull) {
      this.#room--;
      return true;
    }

    const { promise, resolve } = Promise.withResolvers<boolean>();
    const admit = (): void => resolve(true);
    const giveUp = (): void => {
      this.#waiting.delete(admit);
      resolve(false);
    };
    this.#waiting.add(admit);
    cancel?.addEventListener("abort", giveUp);
    return promise.finally(() => cancel?.removeEventListener("abort", giveUp));
  }

  leave(): void {
    const [admit] = this.#waiting;
    if (admit === undefined) {
      this.#room++;
      return;
    }

    this.#waiting.delete(admit);
    admit();
  }

  /** Runs `work` inside the gate. Rejects if `cancel` aborts before that. */
  async run<Result>(work: () => Promise<Result>, cancel?: Cancel): Promise<Result> {
    if (!(await this.enter(cancel))) throw new Error("the request was cancelled");
    return work().finally(() => this.leave());
  }
}
