/** An entry of the KV store, and its form in the HTTP API. */
import { type Rule, rule } from "../../core/base/argument-rules.ts";
import { text as decodeText } from "../../core/base/bytes.ts";

/** Text, bytes and Blobs are stored as they are, and plain data as JSON. The rest is rejected. */
export type Value = string | Uint8Array | number | boolean | object | null;

/** A key and its value. */
export interface Entry {
  /** The full key, including the prefix of a listing. */
  readonly key: string;
  /** The value, read as UTF-8. */
  readonly text: string;
  /**
   * An unsigned 64-bit number that the writer stored with the value, or `0n`. `JSON.stringify` of
   * an entry writes it as a string.
   */
  readonly flags: bigint;
  /** The index of the last change. Pass it as `cas` for a conditional write. */
  readonly index: number;
  /** The session that holds the key as a lock. */
  readonly session: string | undefined;
  /** Returns a copy of the value's bytes, as a Uint8Array that web APIs such as `Response` take. */
  bytes(): ReturnType<Uint8Array["slice"]>;
  /**
   * Parses the value as JSON. `Shape` is not checked.
   *
   * @throws {SyntaxError} If the value is not JSON.
   */
  json<Shape = unknown>(): Shape;
}

/** An entry as `parseWithExactFlags` returns it. */
export interface RawKvPair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags?: string;
  readonly ModifyIndex: number;
  readonly LockIndex?: number;
  readonly Session?: string;
}

const flagsLimit = 2n ** 64n;

/** A number from 2^53 on has already been rounded, so only a bigint may be that large. */
export const flagsRule: Rule<number | bigint> = rule("an integer from 0 to 2^64 - 1, and a bigint from 2^53 on", (flags) => {
  const isExact = typeof flags === "bigint" || Number.isSafeInteger(flags);
  return isExact && flags >= 0 && flags < flagsLimit;
});

export function entryOf(row: RawKvPair): Entry {
  const bytes = () => Uint8Array.fromBase64(row.Value ?? "");
  const text = decodeText(bytes());

  const entry = {
    key: row.Key,
    text,
    flags: BigInt(row.Flags ?? 0),
    index: row.ModifyIndex,
    session: row.Session,
    bytes,
    json: () => JSON.parse(text),
    toJSON,
  };

  return entry;
}

/** Without this, `Response.json(entry)` would throw because of the bigint. */
function toJSON(this: Partial<Entry>): object {
  return { ...this, flags: this.flags?.toString() };
}
