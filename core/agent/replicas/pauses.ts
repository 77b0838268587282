import type { Millis } from "../../types/ids.ts";

/** The pauses between attempts. They double, until an attempt lasts as long as the longest one. */
export class Pauses {
  readonly #bounds: { readonly first: Millis; readonly longest: Millis };
  #last: Millis = 0;

  constructor(bounds: { readonly first: Millis; readonly longest: Millis }) {
    this.#bounds = bounds;
  }

  /** Returns the pause after an attempt that failed when it had worked for `lasted`. */
  after(lasted: Millis): Millis {
    const { first, longest } = this.#bounds;
    this.#last = lasted >= longest ? first : Math.min(Math.max(first, 2 * this.#last), longest);
    return this.#last;
  }

  reset(): void {
    this.#last = 0;
  }
}
