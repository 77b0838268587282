/** Counts recent requests by source, by token and by operation, in bounded memory. */
import { SpaceSaving } from "../../structures/space-saving.ts";
import type { Millis } from "../../types/ids.ts";

/** A key with more than 0.2 % of a window's requests is never missed. */
const countersMax = 512;
/** A result covers the current window and the one before it, so it never starts from zero. */
const windowLength: Millis = 60_000;

type Dimension = "sources" | "secrets" | "operations";

class Window {
  requests = 0;
  readonly sources = new SpaceSaving(countersMax);
  readonly secrets = new SpaceSaving(countersMax);
  readonly operations = new SpaceSaving(countersMax);
}

type Ranking = readonly (readonly [key: string, requests: number])[];

export interface TopCounts extends Readonly<Record<Dimension, Ranking>> {
  readonly period: Millis;
  readonly requests: number;
}

export class RequestCounts {
  #current = new Window();
  #previous: Window | undefined;
  #currentStart: Millis;

  constructor(now: Millis) {
    this.#currentStart = now;
  }

  /** `secret` is undefined if ACLs are off. */
  add(source: string, secret: string | undefined, operation: string, now: Millis): void {
    this.#advance(now);
    const window = this.#current;
    window.requests++;
    window.sources.add(source);
    window.operations.add(operation);
    if (secret !== undefined) window.secrets.add(secret);
  }

  top(rowsMax: number, now: Millis): TopCounts {
    this.#advance(now);
    const windows = this.#previous === undefined ? [this.#current] : [this.#previous, this.#current];

    const rank = (dimension: Dimension): Ranking => {
      const sums = new Map<string, number>();
      for (const window of windows)
        for (const [key, count] of window[dimension].guaranteedCounts()) sums.set(key, (sums.get(key) ?? 0) + count);
      return [...sums].sort(([, one], [, other]) => other - one).slice(0, rowsMax);
    };
    return {
      period: now - this.#currentStart + (windows.length - 1) * windowLength,
      requests: windows.reduce((sum, { requests }) => sum + requests, 0),
      sources: rank("sources"),
      secrets: rank("secrets"),
      operations: rank("operations"),
    };
  }

  #advance(now: Millis): void {
    if (now - this.#currentStart < windowLength) return;
    const elapsedWindows = Math.floor((now - this.#currentStart) / windowLength);
    this.#previous = elapsedWindows === 1 ? this.#current : new Window();
    this.#current = new Window();
    this.#currentStart += elapsedWindows * windowLength;
  }
}
