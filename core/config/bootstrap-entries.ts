/** The key `config_entries.bootstrap`. */
import type { ConfigEntry } from "../connect/config-entries.ts";
import { isLaterKey, statedKind } from "../connect/entry-decode.ts";
import { parseEntry } from "../connect/entry-rules.ts";
import { type DestinationDraft, decodeServiceIntentions, intentionsKind } from "../connect/service-intentions.ts";
import { messageOf } from "../types/errors.ts";
import { isEmpty, type Json, type JsonObject } from "../types/json.ts";
import { refuse } from "./schema/values.ts";

/** Kinds of later versions, for features that this agent does not have. */
const laterKinds: ReadonlySet<string> = new Set(
  `api-gateway control-plane-request-limit exported-services file-system-certificate http-route inline-certificate
   jwt-provider mesh sameness-group tcp-route`.split(/\s+/),
);

/**
 * `written` is the key's list of objects. A later kind, or a field for Envoy in an entry with
 * defaults, adds to `warnings` and is left out. Throws `config-invalid`.
 */
export function bootstrapEntriesOf(written: unknown, warnings: string[]): readonly (ConfigEntry | DestinationDraft)[] {
  return (written as readonly Json[]).flatMap((entry, at): readonly (ConfigEntry | DestinationDraft)[] => {
    const place = `config_entries.bootstrap[${at}]`;
    try {
      const kind = statedKind(entry);
      if (kind === intentionsKind) return [decodeServiceIntentions(entry)];
      if (laterKinds.has(kind)) {
        warnings.push(`${place} is left out: the kind "${kind}" is not supported`);
        return [];
      }
      const fields = Object.entries(entry as JsonObject).filter(([key, value]) => {
        const isOmitted = kind.endsWith("-defaults") && isLaterKey(key) && !isEmpty(value);
        if (isOmitted) warnings.push(`${place}: "${key}" is left out, because it is for Envoy`);
        return !isOmitted;
      });
      return [parseEntry(Object.fromEntries(fields))];
    } catch (error) {
      throw refuse(`${place}: ${messageOf(error)}`);
    }
  });
}
