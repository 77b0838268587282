/**
 * Passes bytes of any length over a link. A clone holds up both threads, so long bytes stay with
 * their sender, and the receiver fetches one piece in each turn. Parcels of the same bytes that are
 * under way together share one copy, because a thousand clients may wait for the same long answer.
 */
import type { Bytes } from "../types/bytes.ts";
import { assert } from "../types/errors.ts";
import { type Link, topic } from "./link.ts";

const pieceBytesMax = 256 * 1024;
/** A clone of a view copies its whole buffer. So many needless bytes cost less than a copy. */
const needlessBytesMax = 1024;

interface LongParcel {
  readonly id: number;
  readonly length: number;
}

export type Parcel = Bytes | LongParcel;

const pieces = topic<{ readonly id: number; readonly at: number }, Bytes>("parcels.piece");
const receipts = topic<number>("parcels.receipt");

/** Each end of a link has one. */
export class Parcels {
  readonly #link: Link;
  readonly #kept = new Map<number, { readonly bytes: Bytes; receiptsDue: number }>();
  readonly #ids = new WeakMap<Bytes, number>();
  readonly #fetching = new Map<number, Promise<Bytes>>();
  #lastId = 0;

  constructor(link: Link) {
    this.#link = link;
    link.serve(receipts, (id) => {
      const kept = this.#kept.get(id);
      if (kept !== undefined && --kept.receiptsDue === 0) this.#kept.delete(id);
    });
    link.serve(pieces, ({ id, at }) => {
      const bytes = this.#kept.get(id)?.bytes;
      assert(bytes !== undefined, "a parcel is unpacked once");
      return tight(bytes.subarray(at, at + pieceBytesMax));
    });
  }

  /** The bytes must not change any more, and the other end must unpack them. */
  pack(bytes: Bytes): Parcel {
    if (bytes.length <= pieceBytesMax) return tight(bytes);
    const id = this.#ids.get(bytes) ?? ++this.#lastId;
    this.#ids.set(bytes, id);
    this.#kept.set(id, { bytes, receiptsDue: (this.#kept.get(id)?.receiptsDue ?? 0) + 1 });
    return { id, length: bytes.length };
  }

  /** The result must not be changed. Rejects as a call of the link does. */
  async unpack(parcel: Parcel): Promise<Bytes> {
    if (!("id" in parcel)) return parcel;
    const { id } = parcel;
    const fetched = this.#fetching.get(id) ?? this.#fetch(parcel).finally(() => this.#fetching.delete(id));
    this.#fetching.set(id, fetched);
    return fetched.finally(() => this.#link.tell(receipts, id));
  }

  async #fetch({ id, length }: LongParcel): Promise<Bytes> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; at += pieceBytesMax) bytes.set(await this.#link.call(pieces, { id, at }), at);
    return bytes;
  }
}

/** Returns the bytes in a form that is cheap to clone. */
export function tight(bytes: Bytes): Bytes {
  return bytes.buffer.byteLength - bytes.length <= needlessBytesMax ? bytes : new Uint8Array(bytes);
}
