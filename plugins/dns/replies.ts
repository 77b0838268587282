/**
 * Caches answers, to repeat them when the same question arrives again and the catalog has not
 * changed.
 *
 *   packet without its ID ──► hash ──► the question, the shared view that answered it, and a reply for each order of its records
 *
 * A cached reply is valid while its view and its serial are current; the caller checks that. The
 * number of entries and their total size are limited, and the oldest entries are removed first. Two
 * questions with the same hash replace each other.
 */
import type { Bytes } from "../../core/types/bytes.ts";
import { copyOf, roomToSend } from "../../core/dns/packets.ts";
import type { Share } from "./shared-view.ts";
import type { Transport } from "./size.ts";

/** Longer questions are not cached, because they are rare. */
const packetBytesMax = 320;
/** If the records of an answer can be in more orders than this, the answer is not cached. */
const ordersMax = 120;
const entriesMaxDefault = 4096;
const missingNamesMax = 256;
const bytesMax = 8 * 1024 * 1024;
/** The approximate memory that an entry needs in addition to its bytes. */
const entryBytes = 256;

/** The sources of an answer, besides its question and the settings. */
export interface Origin {
  readonly share: Share;
  /** The serial number of the answer's SOA record, if it has one. It changes each second. */
  readonly serial?: number | undefined;
  /** Questions about addresses have a metric of their own. */
  readonly isReverse?: boolean;
}

export interface KnownQuestion {
  /** The packet after its ID. */
  readonly asked: Bytes;
  readonly transport: Transport;
  readonly origin: Origin;
  readonly orders: number;
  /** Whole messages, indexed by the order of their records. */
  readonly replies: (Bytes | undefined)[];
  bytes: number;
}

export class Replies {
  readonly #known = new Map<number, KnownQuestion>();
  readonly #entriesMax: number;
  #bytes = 0;

  constructor(entriesMax = entriesMaxDefault) {
    this.#entriesMax = entriesMax;
  }

  /** For tests that look for leaks. */
  get counts(): { readonly questions: number; readonly bytes: number } {
    return { questions: this.#known.size, bytes: this.#bytes };
  }

  find(packet: Bytes, transport: Transport): KnownQuestion | undefined {
    if (this.#known.size === 0 || packet.length > packetBytesMax) return undefined;
    const known = this.#known.get(hashOf(packet));
    return known !== undefined && isSame(known, packet, transport) ? known : undefined;
  }

  keep(packet: Bytes, transport: Transport, origin: Origin, order: number, orders: number, reply: Bytes): void {
    if (orders > ordersMax || packet.length > packetBytesMax) return;
    const hash = hashOf(packet);
    let known = this.#known.get(hash);
    if (
      known === undefined ||
      !isSameOrigin(known.origin, origin) ||
      known.orders !== orders ||
      !isSame(known, packet, transport)
    ) {
      this.#drop(hash);
      known = { asked: copyOf(packet.subarray(2)), transport, origin, orders, replies: [], bytes: 0 };
      this.#known.set(hash, known);
      this.#count(known, entryBytes + packet.length);
    }
    if (known.replies[order] !== undefined) return;
    known.replies[order] = copyOf(reply);
    this.#count(known, reply.length);
    this.#evict();
  }

  clear(): void {
    this.#known.clear();
    this.#bytes = 0;
  }

  #count(known: KnownQuestion, bytes: number): void {
    known.bytes += bytes;
    this.#bytes += bytes;
  }

  #evict(): void {
    for (const hash of this.#known.keys()) {
      if (this.#known.size <= this.#entriesMax && this.#bytes <= bytesMax) return;
      this.#drop(hash);
    }
  }

  #drop(hash: number): void {
    this.#bytes -= this.#known.get(hash)?.bytes ?? 0;
    this.#known.delete(hash);
  }
}

/**
 * The replies for names that do not exist. Anyone can invent such names, so they have a small place
 * of their own, which a question enters only when it arrives for the second time.
 */
export class MissingNameReplies extends Replies {
  /** The hashes of recent questions. */
  readonly #seen = new Uint32Array(4 * missingNamesMax);

  constructor() {
    super(missingNamesMax);
  }

  override keep(packet: Bytes, transport: Transport, origin: Origin, order: number, orders: number, reply: Bytes): void {
    const hash = hashOf(packet);
    const slot = hash % this.#seen.length;
    if (this.#seen[slot] === hash) super.keep(packet, transport, origin, order, orders, reply);
    this.#seen[slot] = hash;
  }
}

/** Copies a reply and gives it the ID of the new query. */
export function repeat(reply: Bytes, packet: Bytes): Bytes {
  const copy = roomToSend(reply.length);
  copy.set(reply);
  copy[0] = packet[0] as number;
  copy[1] = packet[1] as number;
  return copy;
}

function isSameOrigin(left: Origin, right: Origin): boolean {
  return left.share === right.share && left.serial === right.serial;
}

function isSame({ asked, transport }: KnownQuestion, packet: Bytes, by: Transport): boolean {
  if (transport !== by || asked.length !== packet.length - 2) return false;
  for (let at = 0; at < asked.length; at++) if (asked[at] !== packet[at + 2]) return false;
  return true;
}

/** An FNV-1a hash of the packet without its ID, in the 30 bits that need no allocation. */
function hashOf(packet: Bytes): number {
  let hash = 0x811c9dc5;
  for (let at = 2; at < packet.length; at++) hash = Math.imul(hash ^ (packet[at] as number), 0x01000193);
  return hash >>> 2;
}
