/**
 * Methods that read. Each answers one kind of query, and defines how both sides write it.
 *
 *   client   query ──encode──► request          reply ──decodeResult──► result
 *   server   request ──decode──► query          result ──encodeResult──► reply (beside the meta)
 *
 * `Datacenter` and the options are the same for all methods, so they are written elsewhere.
 */

import type { Bytes } from "../../../base/bytes.ts";
import { assert } from "../../../base/errors/errors.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import { isPrimaryDatacenter } from "../../../config/acl.ts";
import { Fields } from "../../../formats/codec/fields.ts";
import {
  type Encodable,
  Encoded,
  encode,
  encodeItemsInSteps,
  encodeListHead,
  encodeListInSteps,
  type ListEncodingOptions,
  type Value,
} from "../../../formats/codec/msgpack.ts";
import type { Unpacker } from "../../../protocols/rpc/packed.ts";
import type { RpcCall, RpcHandler } from "../../../protocols/rpc/server.ts";
import { StreamedBody } from "../../../protocols/rpc/streamed-body.ts";
import type { Steps } from "../../../scheduling/limits/steps.ts";
import type {
  FilterAndSortOptions,
  Query,
  QueryKind,
  QueryOf,
  QueryResults,
  ResultItemOf,
} from "../../../state/catalog/model/queries.ts";
import type { CachedResult, ReadMeta, ReadOptions, SharedRead } from "../../api/store.ts";
import { encodeUnlessLarge, type HeldResult, readAsStream, type StreamedResult } from "../../operations/large-results.ts";
import { readCacheKey } from "../../operations/read-key.ts";
import { decodeQueryOptions, encodeQueryMeta, type QueryOptions, requestDatacenter } from "../wire/query-options.ts";
import { requireNoPeer } from "../wire/records.ts";
import { listOrNil, type Struct, structsField } from "../wire/values.ts";
import type { HandlerContext, NamedHandler } from "./method.ts";

export interface ReadMethod<Kind extends QueryKind = QueryKind> {
  readonly method: string;
  readonly kind: Kind;
  /** Returns the fields of this method alone. `datacenter` is the datacenter that is asked. */
  encode(query: QueryOf<Kind>, datacenter: string): Struct;
  /**
   * `datacenter` is that of the answering server. Throws `Malformed`, or `rejected` with Consul's
   * text.
   */
  decode(fields: Fields, datacenter: string): QueryOf<Kind>;
  encodeResult(result: QueryResults[Kind], query: QueryOf<Kind>): Struct;
  /** Throws `Malformed`. */
  decodeResult(fields: Fields, query: QueryOf<Kind>): QueryResults[Kind];
  /**
   * Encodes and decodes a list item by item, so that a long one can be handled in turns. Only for
   * answers that are lists.
   */
  readonly list?: ListField<Kind>;
  /** Encodes, in turns, a result that is not a list but contains a long one. */
  readonly encodeLong?: (result: ResultItemOf<Kind>) => Steps<Struct>;
  /** Builds a reply that is not a plain struct from the encoded fields of `encodeResult`. */
  pack?(fields: EncodedReply["fields"], meta: Struct, query: QueryOf<Kind>): Encodable;
  /** Converts such a reply to a plain struct. Throws `Malformed`. */
  unpack?(values: Unpacker, query: QueryOf<Kind>): Steps<Encodable>;
  /** Whether the reply says that its index is 0. */
  readonly withoutIndex?: true;
  /** Whether secondary datacenters of Consul copy this list. See {@link replyIndex}. */
  readonly isReplicated?: true;
}

/** The list that one field of a reply holds. */
export interface ListField<Kind extends QueryKind> extends ListEncodingOptions<ResultItemOf<Kind>> {
  readonly field: string;
  /** If the field is a map, `item` is a map with one entry. Throws `Malformed`. */
  readonly decodeItem: (item: Value) => ResultItemOf<Kind>;
  /**
   * Returns a function that sorts or filters the complete list on the client. Undefined if the list
   * is right as it arrives.
   */
  readonly arrange?: (query: QueryOf<Kind>) => ((items: QueryResults[Kind]) => QueryResults[Kind]) | undefined;
  /** Builds the result from its items. Undefined if the result is the list itself. */
  readonly whole?: (items: readonly ResultItemOf<Kind>[]) => QueryResults[Kind];
  /**
   * Receives the other fields of the reply. Throws the error that they contain, which a list cannot
   * show.
   */
  readonly refuse?: (fields: Fields) => void;
}

type Filtered = Pick<Query, "kind"> & Pick<FilterAndSortOptions, "filter">;

/** The codec for a reply with a list of structs in the field `field`. */
export function listResultCodec<Item>(
  field: string,
  encodeItem: (item: Item) => Encodable,
  decodeStruct: (fields: Fields) => Item,
) {
  return {
    encodeResult: (found: readonly Item[], query: Filtered): Struct => ({
      [field]: listOrNilUnlessFiltered(found.map(encodeItem), query),
    }),
    decodeResult: (fields: Fields): readonly Item[] => structsField(fields, field).map(decodeStruct),
    list: { field, encodeItem, decodeItem: (item: Value): Item => decodeStruct(new Fields(item)) },
  };
}

/** An empty list is nil, as Consul writes it, unless a filter was given. */
export function listOrNilUnlessFiltered(items: readonly Encodable[], query: Filtered): Encodable {
  return query.filter === undefined || query.filter === "" ? listOrNil(items) : items;
}

export type AnyReadMethod = { readonly [Kind in QueryKind]: ReadMethod<Kind> }[QueryKind];

export function readHandlers(served: HandlerContext, ...methods: readonly AnyReadMethod[]): readonly NamedHandler[] {
  return methods.map((method) => [method.method, readHandler(served, method)]);
}

export function readHandler(served: HandlerContext, method: AnyReadMethod): RpcHandler {
  return (args, call) => handleRead(served, method as unknown as ReadMethod, args, call);
}

/** The fields of one method's reply, encoded. */
interface EncodedReply extends HeldResult {
  readonly fields: { readonly [field: string]: Encoded };
}

/**
 * Handles a read. The store shares the encoded reply: it is built once per change, however many
 * agents request it or wait for it.
 */
async function handleRead(served: HandlerContext, method: ReadMethod, args: Fields, call: RpcCall): ReturnType<RpcHandler> {
  const { store, config } = served;
  const requested = decodeQueryOptions(args);
  const { consistency, token, minIndex, wait } = requested;
  const options: ReadOptions = { consistency, datacenter: requestDatacenter(args), token };
  const query = method.decode(requireNoPeer(args), config().datacenter);
  const { list, encodeLong } = method;
  const request: SharedRead<QueryKind, EncodedReply> = {
    key: readCacheKey(query, options, ["rpc", method.method]),
    query,
    options,
    render: (result) => encodedReply(method.encodeResult(result, query)),
    ...(encodeLong && { renderLong: (items) => encodedWhole(encodeLong, items) }),
    ...(list && { renderLong: (items) => encodedList(method, list, query, items) }),
  };
  const said = (meta: ReadMeta): Struct => encodeQueryMeta({ ...meta, index: replyIndex(served, method, requested, meta.index) });
  const held = await store.readShared(request, { minIndex, wait, cancel: call.cancel, source: call.from.host });
  let found: CachedResult<EncodedReply | StreamedResult> = held;
  if (held.rendered.isTooLarge && list !== undefined)
    found = await readAsStream(store, request, {
      earlier: held.meta,
      cancel: call.cancel,
      encode(items, out, { meta, count }) {
        // The metadata come first, so that a client agent can send its headers before the list.
        const fields = new Map(Object.entries(said(meta)));
        out.push(encode(fields.set(list.field, new Encoded([encodeListHead(count, list.isMap === true)]))));
        return encodeItemsInSteps(items, list, out);
      },
    });
  const { meta, rendered } = found;
  if ("streamed" in rendered) return new StreamedBody(rendered.streamed);
  return method.pack?.(rendered.fields, said(meta), query) ?? { ...said(meta), ...rendered.fields };
}

/**
 * A secondary datacenter of Consul compares only the rows that are newer than the last index that
 * it has seen, unless the index goes back. Restored rows are older, and our indexes do not go back.
 * So its first query after a restore gets the index 1, and its next one the true index. Its queries
 * are stale ones, unlike those of our own secondaries.
 */
function replyIndex(
  served: HandlerContext,
  method: ReadMethod,
  { consistency, minIndex }: QueryOptions,
  index: LogIndex,
): LogIndex {
  if (method.withoutIndex) return 0;
  const hasMissedRestore = method.isReplicated && minIndex > 1 && minIndex < (served.restoreIndex?.() ?? 0);
  return hasMissedRestore && consistency === "stale" && isPrimaryDatacenter(served.config()) ? 1 : index;
}

function encodedReply(fields: Struct): EncodedReply {
  const encoded = Object.entries(fields).map(([name, value]): [string, Encoded] => [name, new Encoded([encode(value)])]);
  return measured(Object.fromEntries(encoded));
}

/** Encodes a long list in turns (see {@link SharedRead.renderLong}). */
function* encodedList(
  method: ReadMethod,
  field: ListField<QueryKind>,
  query: QueryOf<QueryKind>,
  items: Iterable<unknown>,
): Generator<undefined, EncodedReply, undefined> {
  const encodeList = (all: Iterable<unknown>, out?: Bytes[]) => encodeListInSteps(all as Iterable<never>, field, out);
  // A packed reply begins with its length in bytes, so it cannot be streamed.
  const encoded = yield* method.pack === undefined ? encodeUnlessLarge(items, encodeList) : encodeList(items);
  if (encoded === undefined) return { fields: {}, bytes: 0, isTooLarge: true };
  const { length, list } = encoded;
  // An empty list may have to be nil, which `encodeResult` decides.
  return length === 0 ? encodedReply(method.encodeResult([], query)) : measured({ [field.field]: list });
}

/** Encodes the only item of a result in turns. */
function* encodedWhole(
  encodeLong: (result: never) => Steps<Struct>,
  items: Iterable<unknown>,
): Generator<undefined, EncodedReply, undefined> {
  let reply: EncodedReply | undefined;
  for (const item of items) {
    if (item !== undefined) reply = encodedReply(yield* encodeLong(item as never));
    yield;
  }
  assert(reply !== undefined, "a large query yields a result");
  return reply;
}

function measured(fields: EncodedReply["fields"]): EncodedReply {
  let bytes = 0;
  for (const { pieces } of Object.values(fields)) for (const piece of pieces) bytes += piece.length;
  return { fields, bytes };
}
