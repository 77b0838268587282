import type { Steps } from "../../../../../core/limits/steps.ts";
import { type Entry, textOf } from "../store/pairs.ts";

/** The text of each key in an answer of `?recurse`. Pauses after about `stepLength` characters. */
export function* parseValues(json: string, stepLength = 100_000): Steps<Map<string, string>> {
  // The comma between two entries. No name can feign it, because its quotes are escaped.
  const seam = /,(?=\s*\{\s*"\w)/g;
  const values = new Map<string, string>();
  const last = json.lastIndexOf("]");
  for (let start = json.indexOf("[") + 1; start < last; ) {
    seam.lastIndex = start + stepLength;
    const end = seam.exec(json)?.index ?? last;
    for (const entry of JSON.parse(`[${json.slice(start, end)}]`) as Entry[]) values.set(entry.Key, textOf(entry) ?? "");
    start = end + 1;
    yield;
  }
  return values;
}
