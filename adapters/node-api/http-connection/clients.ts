import { type ByteAllowance, ByteBudget } from "../../../core/codec/byte-budget.ts";
import type { Address } from "../../../core/ports/net.ts";
import type { Bytes } from "../../../core/types/bytes.ts";
import type { FairSemaphore } from "../../../core/types/fair-semaphore.ts";

/**
 * Most memory for requests that are not complete or not answered, of all clients together. A single
 * client can have at most half of it.
 */
const requestBytesMax = 268_435_456;
/** HTTP needs no credentials to connect, so it leaves the rest of the slots to other ports. */
const slotsShareMax = 31 / 32;

/** Most memory for the answers that one client has not read. */
const unsentBytesMax = 134_217_728;

/** Counts each body once, because the readers of one query share it. */
export class UnsentResponses {
  readonly #readers = new Map<Bytes, number>();
  #bytes = 0;

  /** Returns false if there is no room. Otherwise `release` must follow. One body always fits. */
  hold(body: Bytes): boolean {
    const readers = this.#readers.get(body) ?? 0;
    if (readers === 0 && this.#bytes >= unsentBytesMax) return false;
    if (readers === 0) this.#bytes += body.length;
    this.#readers.set(body, readers + 1);
    return true;
  }

  release(body: Bytes): void {
    const readers = (this.#readers.get(body) as number) - 1;
    if (readers > 0) this.#readers.set(body, readers);
    else if (this.#readers.delete(body)) this.#bytes -= body.length;
  }
}

/** The other end of a connection. */
export interface Client {
  readonly address: Address;
  /** The memory that all connections of this client may take together. */
  readonly allowance: ByteAllowance;
  readonly unsent: UnsentResponses;
}

/** A connection's part in what its client has. */
export interface AdmittedClient extends Client {
  /** Must be called once, when the connection has ended. */
  left(): void;
}

/** The slots that connections at all ports share. */
interface SharedSlots extends Pick<FairSemaphore, "take" | "leave"> {
  readonly slotsMax: number;
}

interface Usage {
  connections: number;
  readonly allowance: ByteAllowance;
  readonly unsent: UnsentResponses;
}

/**
 * Counts what the clients have, by their IP addresses. All listeners of a server share one count,
 * as in Consul.
 */
export class PerIpLimiter {
  readonly #budget = new ByteBudget(requestBytesMax);
  readonly #usages = new Map<string, Usage>();
  readonly #admission: SharedSlots;
  #connections = 0;

  constructor(admission: SharedSlots) {
    this.#admission = admission;
  }

  /**
   * Returns undefined if the client already has `connectionsMax` connections, or if too few file
   * descriptors are left for another one. Clients of a Unix socket have no address. They count as
   * one, to which `connectionsMax` does not apply.
   */
  admit(address: Address, connectionsMax: number): AdmittedClient | undefined {
    const { host } = address;
    const usage = this.#usages.get(host) ?? { connections: 0, allowance: this.#budget.share(), unsent: new UnsentResponses() };
    const isFull = this.#connections >= slotsShareMax * this.#admission.slotsMax;
    if (isFull || (host !== "" && usage.connections >= connectionsMax) || !this.#admission.take(host)) return undefined;
    usage.connections++;
    this.#connections++;
    this.#usages.set(host, usage);
    return { address, allowance: usage.allowance, unsent: usage.unsent, left: () => this.#left(host, usage) };
  }

  #left(host: string, usage: Usage): void {
    this.#admission.leave(host);
    usage.connections--;
    this.#connections--;
    if (usage.connections === 0) this.#usages.delete(host);
  }
}
