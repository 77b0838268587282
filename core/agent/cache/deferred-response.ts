/**
 * A cached list of instances may change far more often than it is read. A materialized view applies
 * each change to one row, but the response is encoded as a whole. So that waits for a reader.
 */

import type { SharedRead } from "../../interfaces/api/store.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";

export type Sized = { readonly bytes: number };
export type SharedReadWithSize = SharedRead<QueryKind, Sized>;

export class DeferredResponse implements Sized {
  readonly bytes: number;
  /** The function is dropped after its call, because it holds the instances. */
  #state: (() => Promise<Sized>) | Promise<Sized>;

  constructor(encode: () => Promise<Sized>, bytes: number) {
    this.bytes = bytes;
    this.#state = encode;
  }

  /** All callers share one encoding. */
  encode(): Promise<Sized> {
    if (typeof this.#state === "function") this.#state = this.#state();
    return this.#state;
  }
}

/** Returns a read whose result may be a {@link DeferredResponse}. Other readers do not share it. */
export function withDeferredEncoding(request: SharedReadWithSize): SharedReadWithSize {
  if (request.query.kind !== "checkedInstances") return request;
  return {
    ...request,
    key: `deferred ${request.key}`,
    defer: (encode, bytes) => new DeferredResponse(encode as () => Promise<Sized>, bytes),
  };
}
