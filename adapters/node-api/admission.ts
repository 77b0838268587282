import type { Account, AccountOwner, ConnectionBudget } from "../../core/limits/connection-budget.ts";
import { FairSemaphore } from "../../core/limits/fair-semaphore.ts";
import type { ExhaustionRetrier } from "./resource-exhaustion.ts";

/**
 * Assumed maximum number of file descriptors where the system does not report it. Node and Deno
 * raise the limit of the process as far as they may.
 */
const descriptorsAssumed = 8192;
/** Most descriptors that are kept back for the agent's own work. */
const keptBackMax = 1024;
/** The memory of a socket with one small request that waits. */
const connectionBytes = 16 * 1024;

/**
 * Admits connections from others, at whatever port, so that they never take the last file
 * descriptors. A third of all, up to 1,024, is kept back for the log, snapshots, health checks and
 * connections to others. And no client can take so many that none are left for another. Each
 * connection also gets its account in the budget of memory.
 */
export class ConnectionAdmission {
  readonly #descriptorsMax: () => number | undefined;
  readonly #resourceExhaustion: Pick<ExhaustionRetrier, "log">;
  /** Throws `config-invalid`, so a listener calls it before it accepts connections. */
  readonly budget: () => ConnectionBudget;
  #semaphore: FairSemaphore | undefined;
  #slotsMax: number | undefined;

  constructor(
    descriptorsMax: () => number | undefined,
    resourceExhaustion: Pick<ExhaustionRetrier, "log">,
    budget: () => ConnectionBudget,
  ) {
    this.budget = budget;
    this.#descriptorsMax = descriptorsMax;
    this.#resourceExhaustion = resourceExhaustion;
  }

  /**
   * Takes a slot for a connection of this client. False if it can have none. Otherwise `leave`
   * must follow when the connection has ended.
   */
  take(client: string): boolean {
    this.#semaphore ??= new FairSemaphore(this.slotsMax);
    if (this.#semaphore.take(client)) return true;
    this.#resourceExhaustion.log(
      "Closing connections, because too few file descriptors are left for their client. A higher limit may help (ulimit -n)",
      { client },
    );
    return false;
  }

  /** Like `take`, but closes a connection of a larger peer without a credential to get its slot. */
  takeByEviction(client: string, account: Account): boolean {
    if (!account.evictLargerPeer()) return false;
    this.#semaphore?.forceTake(client);
    return true;
  }

  leave(client: string): void {
    this.#semaphore?.leave(client);
  }

  /** Undefined: the connection must be closed at once. Otherwise `close` must follow. */
  openAccount({ port, host, evict }: AccountOwner): Account | undefined {
    const log = (): void =>
      this.#resourceExhaustion.log(
        "Closing connections, because too little memory is left for their client. A higher memory limit may help",
        { client: host, port },
      );
    const evictAndLog = (): void => {
      log();
      evict();
    };
    const account = this.budget().open({ port, host, evict: evictAndLog }, connectionBytes);
    if (account === undefined) log();
    return account;
  }

  get descriptorsMax(): number {
    return this.#descriptorsMax() ?? descriptorsAssumed;
  }

  get slotsMax(): number {
    this.#slotsMax ??= slotsOf(this.descriptorsMax);
    return this.#slotsMax;
  }
}

function slotsOf(descriptors: number): number {
  return descriptors - Math.min(Math.ceil(descriptors / 3), keptBackMax);
}
