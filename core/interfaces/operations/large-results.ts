/**
 * Lists that are too large to be held in memory, such as all keys with their values.
 *
 *   shared read ──► encoded within its bound ───────► one response for all readers
 *                └► too large: only its index ──► each reader: a read of its own, encoded as it is sent
 *
 * So blocking queries, caches and merged reads treat both alike, and never hold a large one.
 */

import type { Bytes } from "../../base/bytes.ts";
import type { Cancel } from "../../base/types/cancel.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Steps } from "../../scheduling/limits/steps.ts";
import { Turns } from "../../scheduling/limits/turns.ts";
import { heldResponseBytesMax } from "../../scheduling/limits/work-limits.ts";
import type { Transfer } from "../../scheduling/time/transfer.ts";
import type { QueryKind, ResultItemOf } from "../../state/catalog/model/queries.ts";
import type { CachedResult, SharedRead, StoreApi, StreamOptions } from "../api/store.ts";

/** The rendered result of a shared read, if it is a list that may be large. */
export interface HeldResult {
  /** The memory that this result uses, in bytes. The store limits the total. */
  readonly bytes: number;
  /** Set if the list was too large to keep. Each reader must fetch it with {@link readAsStream}. */
  readonly isTooLarge?: boolean;
}

/** The result of a read with `stream`, if it is a long list with at least one item. */
export interface StreamedResult {
  readonly streamed: Transfer<Bytes>;
}

/** Repeats a read whose result `isTooLarge`. The result may have become short meanwhile. */
export function readAsStream<Kind extends QueryKind, Rendered extends object>(
  store: Pick<StoreApi, "readShared">,
  request: SharedRead<Kind, Rendered>,
  { cancel, ...stream }: StreamOptions<ResultItemOf<Kind>> & { readonly cancel: Cancel },
): Promise<CachedResult<Rendered | StreamedResult>> {
  return store.readShared({ ...request, stream }, { minIndex: 0, wait: 0, cancel });
}

/**
 * Returns the result of `encode`, or undefined if the pieces that it adds to `out` become too large
 * to be held. Consumes all items in either case, because the index is known only after the last.
 */
export function* encodeUnlessLarge<Item, Result>(
  items: Iterable<Item | undefined>,
  encode: (items: Iterable<Item | undefined>, out: Bytes[]) => Steps<Result>,
): Steps<Result | undefined> {
  const out: Bytes[] = [];
  const remaining = Iterator.from(items);
  const steps = encode(remaining, out);
  let bytes = 0;
  let counted = 0;
  while (bytes <= heldResponseBytesMax) {
    const step = steps.next();
    if (step.done === true) return step.value;

    for (; counted < out.length; counted++) bytes += (out[counted] as Bytes).length;
    yield;
  }

  out.length = 0;
  for (const _ of remaining) yield;
  return undefined;
}

/** Encodes items in turns, and only as fast as the consumer reads the chunks. */
export async function* encodeAsRead<Item>(
  clock: Clock,
  batches: Iterable<Iterable<Item | undefined>> | AsyncIterable<Iterable<Item | undefined>>,
  encode: (items: Iterable<Item | undefined>, out: Bytes[]) => Steps<unknown>,
): AsyncGenerator<Bytes> {
  let batch: Iterable<Item | undefined> | undefined;
  let hasEnded = false;
  function* items(): Generator<Item | undefined> {
    while (!hasEnded) {
      yield* batch ?? [];
      batch = undefined;
      // The encoder pauses here until there is another batch.
      yield undefined;
    }
  }
  const out: Bytes[] = [];
  const steps = encode(items(), out);
  const turns = new Turns(clock);
  async function* run(): AsyncGenerator<Bytes> {
    for (let isDone = false; !isDone && (batch !== undefined || hasEnded);) {
      isDone = steps.next().done === true;
      if (out.length > 0) yield* out.splice(0);
      if (turns.over) await turns.next();
    }
  }
  for await (batch of batches) yield* run();
  hasEnded = true;
  yield* run();
}
