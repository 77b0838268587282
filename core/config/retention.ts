/** The sections `changes` and `kv_history`: how much history the servers keep. */

import { goQuote } from "../formats/go/text.ts";
import {
  historyPrefixesMax,
  retainedChangesMax,
  retainedHistoryBytesMax,
  versionsPerKeyMax,
} from "../scheduling/limits/work-limits.ts";
import type { Retention } from "../state/catalog/model/changes.ts";
import { configError, type Values } from "./schema/values.ts";

/** Throws `config-invalid`. */
export function buildHistoryRetention(values: Values, isDevMode: boolean): Retention {
  const bounded = (key: string, max: number): number => within(key, values.number(key), max);
  return {
    changesMax: bounded("changes.max_count", retainedChangesMax),
    changesBytesMax: bounded("changes.max_bytes", retainedHistoryBytesMax),
    versionsMax: bounded("kv_history.max_versions", versionsPerKeyMax),
    versionsBytesMax: bounded("kv_history.max_bytes", retainedHistoryBytesMax),
    prefixes: prefixesOf(values),
    ...(isDevMode && { isOnByDefault: true }),
  };
}

/** A later source overrides an earlier one for the same prefix. */
function prefixesOf(values: Values): Retention["prefixes"] {
  const limits = new Map<string, number>();
  for (const element of values.elements("kv_history.prefixes")) {
    const prefix = element.get("prefix");
    const versionsMax = element.get("max_versions");
    if (typeof prefix !== "string" || typeof versionsMax !== "number")
      throw configError(
        'Each of kv_history.prefixes needs a prefix and max_versions, such as { prefix = "locks/", max_versions = 0 }',
      );
    if (prefix.startsWith("/"))
      throw configError(`kv_history.prefixes cannot have ${goQuote(prefix)}. Keys do not begin with a slash`);
    limits.set(prefix, within(`kv_history.prefixes: max_versions of ${goQuote(prefix)}`, versionsMax, versionsPerKeyMax));
  }
  within("The number of kv_history.prefixes", limits.size, historyPrefixesMax);
  return [...limits]
    .map(([prefix, versionsMax]) => ({ prefix, versionsMax }))
    .sort((one, other) => other.prefix.length - one.prefix.length);
}

function within(name: string, value: number, max: number): number {
  if (value >= 0 && value <= max) return value;
  throw configError(`${name} cannot be ${value}. Must be between 0 and ${max}`);
}
