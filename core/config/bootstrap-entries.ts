/** The key `config_entries.bootstrap`. */
import type { ConfigEntry } from "../connect/config-entries.ts";
import { parseEntry } from "../connect/entry-rules.ts";
import { messageOf } from "../types/errors.ts";
import type { Json } from "../types/json.ts";
import { refuse } from "./values.ts";

/** `written` is the key's list of objects. Throws `config-invalid`. */
export function bootstrapEntriesOf(written: unknown): readonly ConfigEntry[] {
  return (written as readonly Json[]).map((entry, at) => {
    try {
      return parseEntry(entry);
    } catch (error) {
      throw refuse(`config_entries.bootstrap[${at}]: ${messageOf(error)}`);
    }
  });
}
