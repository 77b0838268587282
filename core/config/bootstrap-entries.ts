/** The key `config_entries.bootstrap`. */
import type { ConfigEntry } from "../connect/config-entries.ts";
import { statedKind } from "../connect/entry-decode.ts";
import { parseEntry } from "../connect/entry-rules.ts";
import { omittedKinds } from "../connect/entry-schema.ts";
import { messageOf } from "../types/errors.ts";
import type { Json } from "../types/json.ts";
import { refuse } from "./schema/values.ts";

/**
 * `written` is the key's list of objects. A kind that is left out adds to `warnings`. Throws
 * `config-invalid`.
 */
export function bootstrapEntriesOf(written: unknown, warnings: string[]): readonly ConfigEntry[] {
  return (written as readonly Json[]).flatMap((entry, at) => {
    const place = `config_entries.bootstrap[${at}]`;
    try {
      const kind = statedKind(entry);
      if (!omittedKinds.includes(kind)) return [parseEntry(entry)];
      warnings.push(`${place} is left out: the kind "${kind}" is not supported`);
      return [];
    } catch (error) {
      throw refuse(`${place}: ${messageOf(error)}`);
    }
  });
}
