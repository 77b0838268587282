/** The amounts of something limited that clients hold in the other threads of this process. */
export interface Elsewhere {
  heldBy(client: string): number;
  heldByAll(): number;
  /** Tells the other threads that a client holds more in this thread or, if negative, less. */
  note(client: string, change: number): void;
}

/** For a limit that only one thread counts. */
export const nowhereElse: Elsewhere = { heldBy: () => 0, heldByAll: () => 0, note() {} };

/**
 * A number of places for which clients compete, such as connections.
 *
 * A client may have at most as many places as are free. So one client can take half of all, and the
 * next one still finds the other half (Choudhury and Hahne, "Dynamic Queue Length Thresholds for
 * Shared-Memory Packet Switches").
 */
export class Places {
  readonly #placesMax: number;
  readonly #perClientMax: () => number;
  #elsewhere: Elsewhere = nowhereElse;
  readonly #taken = new Map<string, number>();
  #takenByAll = 0;

  /**
   * `perClientMax` limits a single client further. It is a function where a reload may change it.
   */
  constructor(placesMax: number, perClientMax: number | (() => number) = Number.POSITIVE_INFINITY) {
    this.#placesMax = placesMax;
    this.#perClientMax = typeof perClientMax === "number" ? () => perClientMax : perClientMax;
  }

  /** From now on, other threads give away the same places. */
  shareWith(elsewhere: Elsewhere): void {
    this.#elsewhere = elsewhere;
    for (const [client, taken] of this.#taken) elsewhere.note(client, taken);
  }

  /** Whether the client could take a place. */
  hasRoom(client: string): boolean {
    const taken = (this.#taken.get(client) ?? 0) + this.#elsewhere.heldBy(client);
    return taken < this.#perClientMax() && taken < this.#placesMax - this.#takenByAll - this.#elsewhere.heldByAll();
  }

  /** Takes a place, unless the client has too many. If this returns true, `leave` must follow. */
  take(client: string): boolean {
    if (!this.hasRoom(client)) return false;
    this.#taken.set(client, (this.#taken.get(client) ?? 0) + 1);
    this.#takenByAll++;
    this.#elsewhere.note(client, 1);
    return true;
  }

  leave(client: string): void {
    const left = (this.#taken.get(client) ?? 1) - 1;
    if (left > 0) this.#taken.set(client, left);
    else this.#taken.delete(client);
    this.#takenByAll--;
    this.#elsewhere.note(client, -1);
  }
}
