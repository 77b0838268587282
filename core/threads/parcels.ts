/**
 * Passes bytes of any length over a link. A clone holds up both threads, so long bytes stay with
 * their sender, and the receiver fetches one piece in each turn.
 */
import type { Bytes } from "../types/bytes.ts";
import { assert } from "../types/errors.ts";
import { type Link, topic } from "./link.ts";

const pieceBytesMax = 256 * 1024;
/** A clone of a view copies its whole buffer. So many needless bytes cost less than a copy. */
const needlessBytesMax = 1024;

export type Parcel = Bytes | { readonly id: number; readonly length: number };

const pieces = topic<{ readonly id: number; readonly at: number }, Bytes>("parcels.piece");
const receipts = topic<number>("parcels.receipt");

/** Each end of a link has one. */
export class Parcels {
  readonly #link: Link;
  readonly #kept = new Map<number, Bytes>();
  #lastId = 0;

  constructor(link: Link) {
    this.#link = link;
    link.serve(receipts, (id) => void this.#kept.delete(id));
    link.serve(pieces, ({ id, at }) => {
      const bytes = this.#kept.get(id);
      assert(bytes !== undefined, "a parcel is unpacked once");
      return tight(bytes.subarray(at, at + pieceBytesMax));
    });
  }

  /** The bytes must not change any more, and the other end must unpack them. */
  pack(bytes: Bytes): Parcel {
    if (bytes.length <= pieceBytesMax) return tight(bytes);
    this.#kept.set(++this.#lastId, bytes);
    return { id: this.#lastId, length: bytes.length };
  }

  /** Rejects as a call of the link does. */
  async unpack(parcel: Parcel): Promise<Bytes> {
    if (!("id" in parcel)) return parcel;
    const { id, length } = parcel;
    try {
      const bytes = new Uint8Array(length);
      for (let at = 0; at < length; at += pieceBytesMax) bytes.set(await this.#link.call(pieces, { id, at }), at);
      return bytes;
    } finally {
      this.#link.tell(receipts, id);
    }
  }
}

/** Returns the bytes in a form that is cheap to clone. */
export function tight(bytes: Bytes): Bytes {
  return bytes.buffer.byteLength - bytes.length <= needlessBytesMax ? bytes : new Uint8Array(bytes);
}
