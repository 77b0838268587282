/** The key `config_entries.bootstrap`. */
import type { ConfigEntry } from "../connect/config-entries.ts";
import { statedKind } from "../connect/entry-decode.ts";
import { parseEntry } from "../connect/entry-rules.ts";
import { type DestinationDraft, decodeServiceIntentions, intentionsKind } from "../connect/service-intentions.ts";
import { messageOf } from "../types/errors.ts";
import type { Json } from "../types/json.ts";
import { refuse } from "./values.ts";

/** `written` is the key's list of objects. Throws `config-invalid`. */
export function bootstrapEntriesOf(written: unknown): readonly (ConfigEntry | DestinationDraft)[] {
  return (written as readonly Json[]).map((entry, at) => {
    try {
      return statedKind(entry) === intentionsKind ? decodeServiceIntentions(entry) : parseEntry(entry);
    } catch (error) {
      throw refuse(`config_entries.bootstrap[${at}]: ${messageOf(error)}`);
    }
  });
}
