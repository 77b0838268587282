/** Up to 0.1.0, a snapshot file held the catalog's own frames instead of Consul's records. */

import { type Bytes, concat, emptyBytes, text } from "../../base/bytes.ts";
import { messageOf, rejected } from "../../base/errors/errors.ts";
import { type Encodable, encodePiecesLazily } from "../../formats/codec/msgpack.ts";
import type { ByteSource } from "../../formats/codec/value-stream.ts";
import type { Crypto } from "../../ports/crypto.ts";
import { type ReadFrame, SnapshotReader, snapshotMagic } from "../../state/catalog/snapshot/snapshot.ts";
import { Tables } from "../../state/catalog/tables/tables.ts";
import { Watches } from "../../state/catalog/tables/watch.ts";
import type { ConsulRecord } from "./consul-records.ts";
import { rowEncoders, stateRecords, tableRecords } from "./write-state.ts";

/** A frame begins with its length, and the heads of a CBOR array and of a string. */
const magicOffset = 6;
const magicEnd = magicOffset + snapshotMagic.length;

/** Consul's records of these tables depend on each other, or must come last. */
const deferredTables = ["indexes", "ca", "configEntries", "intentions"];

/** Returns the state of an archive in Consul's format. It is converted piece by piece. */
export function migrateState(source: ByteSource, crypto: Crypto): ByteSource {
  const pieces = migratedPieces(source, crypto);
  return { read: async () => (await pieces.next()).value };
}

async function* migratedPieces(source: ByteSource, crypto: Crypto): AsyncGenerator<Bytes, undefined> {
  let start: Bytes = emptyBytes;
  while (start.length < magicEnd) {
    const piece = await source.read();
    if (piece === undefined) break;
    start = concat([start, piece]);
  }

  const converter = text(start.subarray(magicOffset, magicEnd)) === snapshotMagic ? new Converter(crypto) : undefined;
  for (let piece: Bytes | undefined = start; piece !== undefined; piece = await source.read()) {
    if (converter !== undefined) yield* converter.push(piece);
    else if (piece.length > 0) yield piece;
  }
  if (converter !== undefined) yield* converter.finish();
}

class Converter {
  readonly #crypto: Crypto;
  readonly #reader = new SnapshotReader(new Tables(new Watches()), "check-only", undefined, (frame) => this.#convert(frame));
  readonly #encoders = rowEncoders();
  readonly #deferred = new Map(deferredTables.map((table): [string, unknown[]] => [table, []]));
  readonly #values: Encodable[] = [];
  #kvIndex = 0;

  constructor(crypto: Crypto) {
    this.#crypto = crypto;
  }

  push(piece: Bytes): Iterable<Bytes> {
    return this.#outputOf(() => this.#reader.push(piece));
  }

  finish(): Iterable<Bytes> {
    return this.#outputOf(() => {
      this.#reader.finish();
      this.#add(stateRecords({ tables: Object.fromEntries(this.#deferred), kvIndex: this.#kvIndex }, this.#crypto, false));
    });
  }

  #outputOf(read: () => void): Iterable<Bytes> {
    try {
      read();
    } catch (error) {
      throw rejected(messageOf(error));
    }
    return encodePiecesLazily(this.#values.splice(0));
  }

  #convert(frame: ReadFrame): void {
    if (frame.kind === "header") {
      this.#values.push({ LastIndex: frame.lastIndex });
      this.#kvIndex = frame.kvIndex;
      return;
    }

    const deferred = this.#deferred.get(frame.table);
    if (deferred === undefined) this.#add(tableRecords(frame.table, frame.rows, this.#encoders));
    else for (const row of frame.rows) deferred.push(row);
  }

  #add(records: Iterable<ConsulRecord>): void {
    for (const record of records) this.#values.push(...record);
  }
}
