/** Keys with their values, and the names of keys. */
import { type Bytes, emptyBytes, fromBase64, utf8 } from "../../../../../core/base/bytes.ts";

export interface Pair {
  readonly Key: string;
  /** Base64. Null is the empty value. */
  readonly Value: string | null;
  /** Decimal, because a number cannot hold all 64 bits. */
  readonly Flags: string;
}

/** A pair as the agent holds it. */
export interface Entry extends Pair {
  readonly ModifyIndex: number;
  readonly Session?: string;
}

export function bytesOf({ Value }: Pick<Pair, "Value">): Bytes {
  const decoded = fromBase64(Value ?? "");
  return "bytes" in decoded ? decoded.bytes : emptyBytes;
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Undefined if the value is binary. */
export function textOf(pair: Pick<Pair, "Value">): string | undefined {
  // Most values are ASCII. They skip the decoder, because a search reads every value.
  const ascii = atob(pair.Value ?? "");
  if (!/[\0\x80-\xff]/.test(ascii)) return ascii;
  const bytes = bytesOf(pair);
  try {
    return bytes.includes(0) ? undefined : decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export function textToBase64(text: string): string {
  return utf8(text).toBase64();
}

export function haveSameContent(left: Pair, right: Pair): boolean {
  return (left.Value ?? "") === (right.Value ?? "") && left.Flags === right.Flags;
}

export function areValidFlags(flags: string): boolean {
  const isDecimal = /^(0|[1-9]\d*)$/.test(flags);
  return isDecimal && BigInt(flags) < 2n ** 64n;
}

/** A path names a key, or a folder: the root "", or anything that ends in a slash. */
export function isFolder(path: string): boolean {
  return path === "" || path.endsWith("/");
}

export function parentOf(path: string): string {
  return path.slice(0, path.slice(0, -1).lastIndexOf("/") + 1);
}

/** The last segment of a path, without a slash. */
export function nameOf(path: string): string {
  return path.slice(parentOf(path).length).replace(/(.)\/$/s, "$1");
}

/** The folders down to a path: "a/b/c" and "a/b/" both give "a/" and "a/b/". */
export function ancestorFolders(path: string): readonly string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}
