import { FairSemaphore } from "../../core/types/fair-semaphore.ts";
import type { Shortages } from "./shortage.ts";

/**
 * Assumed maximum number of file descriptors where the system does not report it. Node and Deno
 * raise the limit of the process as far as they may.
 */
const descriptorsAssumed = 8192;
/** Most descriptors that are kept back for the agent's own work. */
const keptBackMax = 1024;

/**
 * Admits connections from others, at whatever port, so that they never take the last file
 * descriptors. A third of all, up to 1,024, is kept back for the log, snapshots, health checks and
 * connections to others. And no client can take so many that none are left for another.
 */
export class Admission {
  readonly #descriptorsMax: () => number | undefined;
  readonly #shortages: Pick<Shortages, "log">;
  #places: FairSemaphore | undefined;
  #placesMax: number | undefined;

  constructor(descriptorsMax: () => number | undefined, shortages: Pick<Shortages, "log">) {
    this.#descriptorsMax = descriptorsMax;
    this.#shortages = shortages;
  }

  /**
   * Takes a place for a connection of this client. False: the connection must be closed at once.
   * Otherwise `leave` must follow when it has ended.
   */
  take(client: string): boolean {
    this.#places ??= new FairSemaphore(this.placesMax);
    if (this.#places.take(client)) return true;
    this.#shortages.log(
      "Closing connections, because too few file descriptors are left for their client. A higher limit may help (ulimit -n)",
      { client },
    );
    return false;
  }

  leave(client: string): void {
    this.#places?.leave(client);
  }

  get descriptorsMax(): number {
    return this.#descriptorsMax() ?? descriptorsAssumed;
  }

  get placesMax(): number {
    this.#placesMax ??= placesOf(this.descriptorsMax);
    return this.#placesMax;
  }
}

function placesOf(descriptors: number): number {
  return descriptors - Math.min(Math.ceil(descriptors / 3), keptBackMax);
}
