/**
 * How a client agent takes the answers of servers. It decodes a short answer in one go, and a long
 * list item by item while it arrives, so that others have their turn.
 *
 *   reply ──short──► decoded ──► rendered
 *         └─long───► item, item, … ──► rendered as they come     or kept, where all of them are needed at once
 *
 * If a list is rendered while it arrives, only the encoded response is kept in memory.
 */
import type { QueryResults, Query, QueryKind } from "../../catalog/model/queries.ts";
import { ByteBudget, ByteReservation } from "../../codec/byte-budget.ts";
import { Fields, textOf } from "../../codec/fields.ts";
import { encode, type Value } from "../../codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../codec/value-stream.ts";
import type { ReadMeta, CachedResult, SharedRead } from "../../api/store.ts";
import type { ListCall } from "../../endpoints/dispatch/method.ts";
import type { Clock } from "../../ports/clock.ts";
import { responseBodyBytesMax, type ReadBody, readDecodedBody } from "../../rpc/codec.ts";
import { Unpacker } from "../../rpc/packed.ts";
import { decodeQueryMeta } from "../../endpoints/wire/query-options.ts";
import type { ListField, ReadMethod } from "../../endpoints/dispatch/read-method.ts";
import { AgentError, assert } from "../../types/errors.ts";
import { inTurns, Turns } from "../../time/turns.ts";

/** Answers up to this size are short. Decoding and encoding them takes a few milliseconds. */
const shortBytesMax = 256 * 1024;
/**
 * The limit for all long answers that are arriving, in bytes on the wire. The decoded values have
 * about the same size.
 */
const arrivingBytesMaxDefault = 1024 * 1024 * 1024;
/** How many items are decoded in one go. That takes much less than a turn. */
const togetherMax = 64;
/** A decoded record takes this many times its bytes on the wire. */
const keptWeight = 4;

type Charge = (length: number) => void;

export interface DecodedResponse {
  readonly meta: ReadMeta;
  readonly result: QueryResults[QueryKind];
}

type RenderItems = (items: Iterable<unknown>, meta: () => ReadMeta) => Generator<undefined, object, undefined>;
type List = ListField<QueryKind>;
type Items<Item> = Pick<ListCall<Item, unknown>, "field" | "decodeItem"> & Pick<List, "refuse">;

export class ResponseDecoder {
  readonly #clock: Clock;
  readonly #arriving: ByteBudget;

  constructor(clock: Clock, arrivingBytesMax: number = arrivingBytesMaxDefault) {
    this.#clock = clock;
    this.#arriving = new ByteBudget(arrivingBytesMax);
  }

  /** Reads the whole answer. Rejects with `rate-limited` if too much is arriving already. */
  whole(method: ReadMethod, query: Query): ReadBody<DecodedResponse> {
    return this.#unpacking(method, query, async (reader) =>
      this.#whole(reader, method, query, (await isLong(method, reader)) ? method.list : undefined),
    );
  }

  /** Reads and renders the answer. Rejects like {@link whole}. */
  rendered(method: ReadMethod, request: SharedRead<QueryKind, object>): ReadBody<CachedResult<object>> {
    const { query } = request;
    const render = request.render as (result: unknown, meta: ReadMeta) => object;
    const renderLong = request.renderLong as RenderItems | undefined;
    return this.#unpacking(method, query, async (reader) => {
      const long = await isLong(method, reader);
      const list = long ? method.list : undefined;
      if (list !== undefined && renderLong !== undefined)
        return this.#metered((charge) => this.#long(reader, list, query, renderLong, charge));
      const { meta, result } = await this.#whole(reader, method, query, list);
      if (!long || method.encodeLong === undefined || renderLong === undefined || result === undefined)
        return { meta, rendered: render(result, meta) };
      const steps = renderLong([result], () => meta);
      return { meta, rendered: await inTurns(this.#clock, steps) };
    });
  }

  /** Reads the reply to a call that is no query of the store. Rejects like {@link whole}. */
  listed<Item, Reply>(call: ListCall<Item, Reply>): ReadBody<Reply> {
    return (reader) => this.#metered(async (charge) => call.result(...(await this.#collected(reader, call, charge))));
  }

  /** Lets `read` see a packed reply as a plain struct. */
  #unpacking<Body>({ unpack }: ReadMethod, query: Query, read: ReadBody<Body>): ReadBody<Body> {
    if (unpack === undefined) return read;
    return async (reader) => {
      const plain = await inTurns(this.#clock, unpack(new Unpacker(await readDecodedBody(reader)), query));
      return read(new ValueReader(sourceFromBytes(encode(plain))));
    };
  }

  async #whole(reader: ValueReader, method: ReadMethod, query: Query, list: List | undefined): Promise<DecodedResponse> {
    if (list !== undefined) {
      const { meta, result } = await this.#metered((charge) => this.#kept(reader, list, query, charge));
      return { meta, result: list.whole?.(result as readonly never[]) ?? result };
    }
    const fields = new Fields(await readDecodedBody(reader));
    return { meta: decodeQueryMeta(fields), result: method.decodeResult(fields, query) };
  }

  async #long(
    reader: ValueReader,
    list: List,
    query: Query,
    renderLong: RenderItems,
    charge: Charge,
  ): Promise<CachedResult<object>> {
    if (list.arrange?.(query) === undefined) return this.#asItComes(reader, list, renderLong, charge);
    const { meta, result } = await this.#kept(reader, list, query, charge);
    const steps = renderLong(result as Iterable<unknown>, () => meta);
    return { meta, rendered: await inTurns(this.#clock, steps) };
  }

  async #kept(reader: ValueReader, list: List, query: Query, charge: Charge): Promise<DecodedResponse> {
    const [items, others] = await this.#collected(reader, list, charge);
    const meta = decodeQueryMeta(others);
    const arrange = list.arrange?.(query) as ((items: readonly unknown[]) => readonly unknown[]) | undefined;
    return { meta, result: (arrange === undefined ? items : arrange(items)) as unknown as QueryResults[QueryKind] };
  }

  async #collected<Item>(reader: ValueReader, list: Items<Item>, charge: Charge): Promise<[items: Item[], others: Fields]> {
    const items: Item[] = [];
    const keep = (item: Item): void => void items.push(item);
    return [items, await this.#items(reader, list, keep, (length) => charge(keptWeight * length))];
  }

  async #asItComes(reader: ValueReader, list: List, renderLong: RenderItems, charge: Charge): Promise<CachedResult<object>> {
    let arrived: unknown;
    let ended = false;
    let meta: ReadMeta | undefined;
    const items = (function* () {
      while (!ended) {
        const item = arrived;
        arrived = undefined;
        // There is no further item yet. Encoding stops here until one comes.
        yield item;
      }
    })();
    const steps = renderLong(items, () => meta as ReadMeta);
    const render = (item: unknown): void => {
      arrived = item;
      while (arrived !== undefined) assert(steps.next().done !== true, "the response encoder consumes all items");
    };
    meta = decodeQueryMeta(await this.#items(reader, list, render, charge));
    ended = true;
    return { meta, rendered: await inTurns(this.#clock, steps) };
  }

  /** Reads a reply to its end, and hands over each item of its list. Returns the other fields. */
  async #items<Item>(reader: ValueReader, list: Items<Item>, take: (item: Item) => void, charge: Charge): Promise<Fields> {
    const others = new Map<string, Value>();
    const turns = new Turns(this.#clock);
    for (let { length } = await reader.head(); length > 0; length--) {
      const name = textOf(await next(reader), "a field's name");
      if (name !== list.field) {
        others.set(name, await next(reader));
        continue;
      }
      const { length: count, isMap } = await reader.head();
      for (let left = count; left > 0; ) {
        const before = reader.taken;
        const countMax = Math.min(left, togetherMax);
        const items = await (isMap
          ? reader.entries(countMax, responseBodyBytesMax)
          : reader.values(countMax, responseBodyBytesMax));
        for (const item of items) take(list.decodeItem(item));
        left -= items.length;
        charge(reader.taken - before);
        if (turns.over) await turns.next();
      }
    }
    const fields = new Fields(others);
    list.refuse?.(fields);
    return fields;
  }

  /** Runs `act`. Everything that it charges counts until it has ended. */
  async #metered<Result>(act: (charge: Charge) => Promise<Result>): Promise<Result> {
    const held = new ByteReservation(this.#arriving, tooMuch);
    try {
      return await act((length) => held.charge(length));
    } finally {
      held.settle();
    }
  }
}

/** True if the reply is too long to be decoded and rendered in one go. */
async function isLong({ list, encodeLong }: ReadMethod, reader: ValueReader): Promise<boolean> {
  if (list === undefined && encodeLong === undefined) return false;
  return ((await reader.measure(shortBytesMax)) ?? 0) > shortBytesMax;
}

async function next(reader: ValueReader): Promise<Value> {
  return (await reader.values(1, responseBodyBytesMax))[0] as Value;
}

function tooMuch(): AgentError {
  return new AgentError("rate-limited", { message: "Too many large responses from the servers are in progress" });
}
