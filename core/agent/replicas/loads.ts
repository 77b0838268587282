/**
 * Hands snapshots of the catalog to replicas, which pull them piece by piece. Replicas take turns,
 * because the catalog allows only a few snapshots at once, and Raft needs one of them.
 */
import type { Catalog } from "../../catalog/catalog.ts";
import type { Link } from "../../threads/link.ts";
import type { RingWriter } from "../../threads/ring.ts";
import { type Bytes, concat } from "../../types/bytes.ts";
import { clientGone } from "../../types/cancel.ts";
import { assert } from "../../types/errors.ts";
import { bytesBetween } from "../server/state-machine.ts";
import { toMain } from "./topics.ts";

interface Load {
  readonly link: Link;
  readonly frames: Iterator<Bytes>;
  readonly release: () => void;
}

export class Loads {
  readonly #catalog: Catalog;
  readonly #ring: RingWriter;
  /** At most one for each thread. */
  readonly #waiting: (() => void)[] = [];
  #current: Load | undefined;

  constructor(catalog: Catalog, ring: RingWriter) {
    this.#catalog = catalog;
    this.#ring = ring;
  }

  serve(link: Link): void {
    link.serve(toMain.load, () => this.#begin(link));
    link.serve(toMain.piece, () => this.#nextPiece(link));
    link.closed.addEventListener("abort", () => this.#end(link));
  }

  async #begin(link: Link): Promise<number> {
    this.#end(link); // a load that the replica gave up
    while (this.#current !== undefined) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    if (link.closed.aborted) throw clientGone();
    const snapshot = this.#catalog.snapshot();
    this.#current = { link, frames: snapshot[Symbol.iterator](), release: snapshot.release };
    return this.#ring.position;
  }

  #nextPiece(link: Link): Bytes {
    const load = this.#current;
    assert(load?.link === link, "a replica pulls only its own snapshot");
    const frames: Bytes[] = [];
    for (let bytes = 0; bytes < bytesBetween; ) {
      const frame = load.frames.next();
      if (frame.done === true) break;
      frames.push(frame.value);
      bytes += frame.value.length;
    }
    if (frames.length === 0) this.#end(link);
    return concat(frames);
  }

  #end(link: Link): void {
    if (this.#current?.link !== link) return;
    this.#current.release();
    this.#current = undefined;
    for (const resume of this.#waiting.splice(0)) resume();
  }
}
