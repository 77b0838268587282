/** The key `config_entries.bootstrap`. */

import { messageOf } from "../base/errors/errors.ts";
import type { Json } from "../base/types/json.ts";
import type { ConfigEntry } from "../state/connect/config-entries.ts";
import { decodeEntry, readRawEntryKind } from "../state/connect/entry-decode.ts";
import { normalizeAndValidateEntry } from "../state/connect/entry-rules.ts";
import { unsupportedEntryKinds } from "../state/connect/entry-schema.ts";
import { configError } from "./schema/values.ts";

/**
 * `written` is the key's list of objects. A kind that is left out adds to `warnings`. Throws
 * `config-invalid`.
 */
export function bootstrapEntriesOf(written: unknown, warnings: string[]): readonly ConfigEntry[] {
  return (written as readonly Json[]).flatMap((entry, at) => {
    const keyPath = `config_entries.bootstrap[${at}]`;
    try {
      const kind = readRawEntryKind(entry);
      if (!unsupportedEntryKinds.includes(kind)) return [decodeEntry(entry)];
      warnings.push(`${keyPath} is left out: the kind "${kind}" is not supported`);
      return [];
    } catch (error) {
      throw configError(`${keyPath}: ${messageOf(error)}`);
    }
  });
}

/**
 * Checks the rules of each kind, which an agent without the Connect plugin does not have. Throws
 * `config-invalid`.
 */
export function checkBootstrapEntries(entries: readonly ConfigEntry[]): void {
  for (const entry of entries)
    try {
      normalizeAndValidateEntry(entry);
    } catch (error) {
      throw configError(`config_entries.bootstrap: ${entry.Kind}/${entry.Name}: ${messageOf(error)}`);
    }
}
