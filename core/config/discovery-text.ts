/**
 * Entries of `retry_join` that name a provider instead of an address, in go-discover's grammar:
 *
 *   provider=aws region=eu-west-1 tag_value="my \"own\" servers"
 */

import type { StringMap } from "../base/types/json.ts";
import { goQuoteWhole, goUnquote } from "../formats/go/text.ts";
import { configError } from "./schema/values.ts";

export interface AutoJoinEntry {
  readonly provider: string;
  /** All keys but `provider`. */
  readonly options: StringMap;
}

/** No address has an equals sign. */
export function isAutoJoinEntry(entry: string): boolean {
  return entry.includes("=");
}

/** Throws `config-invalid`. The text names the key but never a value, which may be a secret. */
export function parseAutoJoinEntry(entry: string): AutoJoinEntry {
  const pairs = new Map<string, string>();
  const nextKey = /("(?:[^"\\]|\\.)*"|[^\s="\\]+)\s*=/y;
  // After a space, a word with an equals sign is the next pair and not this key's value.
  const nextValue = /(\s*"(?:[^"\\]|\\.)*"|[^\s"\\]+|\s+[^\s="\\]+|)(?:\s+|$)/y;
  const text = entry.trim();
  for (let last = ""; nextKey.lastIndex < text.length; nextKey.lastIndex = nextValue.lastIndex) {
    const key = unquoted(nextKey.exec(text)?.[1]);
    if (key === undefined && last === "") throw configError("expected key=value. Begin with provider=NAME");
    if (key === undefined) throw configError(`expected key=value${last}. Put a value with spaces in double quotes`);
    if (pairs.has(key)) throw configError(`${key}: duplicate key`);
    nextValue.lastIndex = nextKey.lastIndex;
    const value = unquoted(nextValue.exec(text)?.[1]?.trimStart());
    if (value === undefined)
      throw configError(`${key}: put the whole value in double quotes, and write \\" and \\\\ within them`);
    pairs.set(key, value);
    last = ` after the value of ${key}`;
  }
  const provider = pairs.get("provider") ?? "";
  if (provider === "") throw configError('provider: missing. Begin with provider=NAME; "consul discover" lists the names');
  pairs.delete("provider");
  return { provider, options: Object.fromEntries(pairs) };
}

/** Makes an entry of its parts. */
export function formatAutoJoinEntry({ provider, options }: AutoJoinEntry): string {
  const word = (text: string): string => (/^[^\s="\\]+$/.test(text) ? text : goQuoteWhole(text));
  return Object.entries({ provider, ...options })
    .map(([key, value]) => `${word(key)}=${word(value)}`)
    .join(" ");
}

/** Hides all values, because any key of a plugin, any URL and any command may hold a secret. */
export function redactAutoJoinEntry(entry: string): string {
  if (!isAutoJoinEntry(entry)) return entry;
  const { provider, options } = parseAutoJoinEntry(entry);
  return formatAutoJoinEntry({ provider, options: Object.fromEntries(Object.keys(options).map((key) => [key, "hidden"])) });
}

function unquoted(word: string | undefined): string | undefined {
  return word?.startsWith('"') === true ? goUnquote(word) : word;
}
