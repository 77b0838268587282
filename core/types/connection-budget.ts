/**
 * One limit for the memory that peers make a process hold, at all its listeners.
 *
 *   budget ──► port, and its verified peers apart ──► IP address ──► connection
 *
 * While there is room, any port may use it. When there is none, the port that holds the most gives
 * way, and within it the address that holds the most: its largest connection is closed. So a peer
 * that holds little is served, however many others came first (Suter et al., "Buffer Management
 * Schemes for Supporting TCP in Gigabit Routers with Per-Flow Queueing").
 */
import type { Bytes } from "./bytes.ts";

const [shareOfHeap, shareOfTotal] = [1 / 3, 1 / 4];
/** One address leaves room, so that others can come and go without closing its connections. */
const addressShare = 3 / 4;
const addressBytesMax = 256 * 1024 * 1024;
/** Verified peers give way only if they hold so many times as much as the peers of another port. */
const verifiedWeight = 4;
/**
 * If memory is refused before it is allocated, only the last input becomes garbage. Counting all of
 * it would let a short message that asks for much cause a whole garbage collection.
 */
const refusedInputBytesMax = 256 * 1024;

/** The memory of a queued buffer besides its content, which may be a single byte. */
export const bufferOverheadBytes = 512;
/** A runtime goes on reading from a paused socket until its own buffer is full. */
export const pausedSocketBytes = 131_072;

/** The memory that one connection holds. All of it is given back when the connection ends. */
export interface ConnectionAccount {
  /**
   * For memory that can be refused. If this returns false, nothing is taken. `isAllocated` says
   * that the memory is in use already, so that a refusal turns all of it into garbage.
   */
  take(length: number, isAllocated?: boolean): boolean;
  /** For memory that is in use already. Without room, it may close this very connection. */
  charge(length: number): void;
  /** Gives back what was taken or charged. */
  give(length: number): void;
  /** Like `take`, but counts `bytes` once for all who hold them. `release` must follow. */
  hold(bytes: Bytes): boolean;
  release(bytes: Bytes): void;
  /** Says that the peer has passed the port's authentication. */
  verify(): void;
  /**
   * Calls `listener` in a microtask after the connection has ended. Its memory then counts as free,
   * so all work that holds some of it must end, even if it is not reading.
   */
  onClose(listener: () => void): void;
}

/** For connections that this process has opened, or that use no sockets. */
export const unlimitedAccount: ConnectionAccount = {
  take: () => true,
  charge() {},
  give() {},
  hold: () => true,
  release() {},
  verify() {},
  onClose() {},
};

export function connectionBytesMax(limits: { readonly heap: number; readonly total: number }): number {
  return Math.min(limits.heap * shareOfHeap, limits.total * shareOfTotal);
}

export interface AccountOwner {
  /** Names the listener. */
  readonly port: string;
  readonly host: string;
  /** Must close the connection. Its account is closed already. */
  readonly evict: () => void;
}

/** Hears of each request for memory, with the `length` that will become garbage. */
export type DemandListener = (length: number, isFull: boolean) => void;

export class ConnectionBudget {
  readonly #root = new Usage(undefined, undefined);
  readonly #bytesMax: number;
  readonly #onDemand: DemandListener;

  constructor(bytesMax: number, onDemand: DemandListener = () => {}) {
    this.#bytesMax = bytesMax;
    this.#onDemand = onDemand;
  }

  get bytes(): number {
    return this.#root.bytes;
  }

  /** Takes `length` for a new connection. Undefined without room; else `close` must follow. */
  open(owner: AccountOwner, length: number): Account | undefined {
    const account = new Account(this.#root, this.#bytesMax, this.#onDemand, owner);
    if (account.take(length)) return account;
    account.close();
    return undefined;
  }
}

export class Account implements ConnectionAccount {
  readonly #root: Usage;
  readonly #bytesMax: number;
  readonly #onDemand: DemandListener;
  readonly #owner: AccountOwner;
  /** Undefined once it is closed. */
  #usage: Usage | undefined;
  #closeListeners: (() => void)[] | undefined;

  constructor(root: Usage, bytesMax: number, onDemand: DemandListener, owner: AccountOwner) {
    this.#onDemand = onDemand;
    this.#root = root;
    this.#bytesMax = bytesMax;
    this.#owner = owner;
    this.#usage = root.child(owner.port).child(owner.host).child(this);
  }

  take(length: number, isAllocated = false): boolean {
    if (!this.#makeRoom(length, isAllocated)) return false;
    this.#usage?.add(length);
    return true;
  }

  charge(length: number): void {
    this.#usage?.add(length);
    this.#onDemand(length, this.#root.bytes > this.#bytesMax);
    while (this.#root.bytes > this.#bytesMax) Account.#evictFrom(this.#root);
  }

  give(length: number): void {
    this.#usage?.add(-length);
  }

  hold(bytes: Bytes): boolean {
    if (!this.#root.holds(bytes) && !this.#makeRoom(bytes.length, true)) return false;
    this.#usage?.hold(bytes);
    return true;
  }

  release(bytes: Bytes): void {
    this.#usage?.release(bytes);
  }

  verify(): void {
    const { port, host } = this.#owner;
    this.#usage?.detach();
    this.#usage?.attach(this.#root.child(`${port} verified`, verifiedWeight).child(host));
  }

  onClose(listener: () => void): void {
    this.#closeListeners = [...(this.#closeListeners ?? []), listener];
    if (this.#usage === undefined) this.close();
  }

  close(): void {
    this.#usage?.detach();
    this.#usage = undefined;
    // An eviction happens in the middle of a charge, which may be the listener's own.
    for (const listener of this.#closeListeners?.splice(0) ?? []) void Promise.resolve().then(listener);
  }

  #makeRoom(length: number, isAllocated: boolean): boolean {
    const isFull = this.#root.bytes + length > this.#bytesMax;
    const hasRoom = this.#evictFor(length);
    // A closed connection is refused, too, but a peer that hangs up is no sign of a flood.
    const isOverShare = !hasRoom && this.#usage !== undefined;
    this.#onDemand(hasRoom || isAllocated ? length : Math.min(length, refusedInputBytesMax), isFull || isOverShare);
    return hasRoom;
  }

  #evictFor(length: number): boolean {
    const address = this.#usage?.parent;
    if (address === undefined || address.bytes + length > Math.min(this.#bytesMax * addressShare, addressBytesMax)) return false;
    while (this.#root.bytes + length > this.#bytesMax) {
      // Addresses of about the same size would close each other's connections without end.
      const larger = address.parent?.largerSibling(length) ?? address.largerSibling(address.bytes + length);
      if (larger === undefined) return false;
      Account.#evictFrom(larger);
    }
    return this.#usage !== undefined;
  }

  static #evictFrom(usage: Usage): void {
    const account = usage.largestLeaf().key as Account;
    account.close();
    account.#owner.evict();
  }
}

/** The bytes of a connection, an address, a port or all. It exists while it has a connection. */
class Usage {
  readonly key: unknown;
  parent: Usage | undefined;
  bytes = 0;
  readonly #weight: number;
  #children: Map<unknown, Usage> | undefined;
  /** For each shared buffer, the number of its holders, or of the children that have one. */
  #shared: Map<Bytes, number> | undefined;

  constructor(parent: Usage | undefined, key: unknown, weight = 1) {
    this.key = key;
    this.#weight = weight;
    if (parent !== undefined) this.attach(parent);
  }

  child(key: unknown, weight?: number): Usage {
    return this.#children?.get(key) ?? new Usage(this, key, weight);
  }

  add(length: number): void {
    for (let usage: Usage | undefined = this; usage !== undefined; usage = usage.parent) usage.bytes += length;
  }

  holds(bytes: Bytes): boolean {
    return this.#shared?.has(bytes) === true;
  }

  hold(bytes: Bytes): void {
    this.#shared ??= new Map();
    const holders = this.#shared.get(bytes) ?? 0;
    this.#shared.set(bytes, holders + 1);
    if (holders > 0) return;
    this.bytes += bytes.length;
    this.parent?.hold(bytes);
  }

  release(bytes: Bytes): void {
    const holders = this.#shared?.get(bytes) ?? 0;
    if (holders > 1) this.#shared?.set(bytes, holders - 1);
    else if (this.#shared?.delete(bytes)) {
      this.bytes -= bytes.length;
      this.parent?.release(bytes);
    }
  }

  attach(parent: Usage): void {
    this.parent = parent;
    parent.#children ??= new Map();
    parent.#children.set(this.key, this);
    parent.add(this.#unsharedBytes());
    for (const bytes of this.#shared?.keys() ?? []) parent.hold(bytes);
  }

  detach(): void {
    const { parent } = this;
    if (parent === undefined) return;
    this.parent = undefined;
    parent.add(-this.#unsharedBytes());
    for (const bytes of this.#shared?.keys() ?? []) parent.release(bytes);
    parent.#children?.delete(this.key);
    if (parent.#children?.size === 0) parent.detach();
  }

  /** The largest sibling, if it holds at least as much as this one would with `length` more. */
  largerSibling(length: number): Usage | undefined {
    if (this.parent === undefined) return undefined;
    const largest = this.parent.#largestChild();
    const isLarger = largest !== undefined && largest.bytes / largest.#weight >= (this.bytes + length) / this.#weight;
    return isLarger && largest !== this ? largest : undefined;
  }

  largestLeaf(): Usage {
    return this.#largestChild()?.largestLeaf() ?? this;
  }

  /** Of equal ones, the oldest. */
  #largestChild(): Usage | undefined {
    let largest: Usage | undefined;
    for (const child of this.#children?.values() ?? [])
      if (largest === undefined || child.bytes / child.#weight > largest.bytes / largest.#weight) largest = child;
    return largest;
  }

  #unsharedBytes(): number {
    let length = this.bytes;
    for (const bytes of this.#shared?.keys() ?? []) length -= bytes.length;
    return length;
  }
}
