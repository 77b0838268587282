/** The config entry `service-intentions`: a view of all intentions that have one destination. */
import { rejected } from "../types/errors.ts";
import type { Json, JsonObject, StringMap } from "../types/json.ts";
import { intentionsBytesMax, intentionsPerDestinationMax } from "../types/work-limits.ts";
import { decodeStruct } from "./entry-decode.ts";
import { serviceIntentionsShape } from "./entry-schema.ts";
import { checkDraft, type IntentionDraft } from "./intention-rules.ts";
import { endOf, type IntentionEnd } from "./intentions.ts";

export const intentionsKind = "service-intentions";

type Source = Partial<
  Record<"Name" | "Namespace" | "Action" | "Type" | "Description", string> & { Permissions: JsonObject[]; LegacyMeta: StringMap }
>;
type Entry = Partial<{ Name: string; Meta: StringMap; Sources: readonly Source[] }>;

export interface DestinationDraft {
  readonly destination: IntentionEnd;
  readonly drafts: readonly IntentionDraft[];
}

/** Each intention gets the entry's Meta. Throws `bad-request` or `rejected`. */
export function decodeServiceIntentions(json: Json): DestinationDraft {
  const { Name = "", Meta = {}, Sources = [] } = decodeStruct(serviceIntentionsShape, json, "user") as Entry;
  if (Name === "") throw rejected("Name is required");
  if (Sources.length === 0) throw rejected("At least one source is required");
  checkSourceCount(Sources.length);
  if (JSON.stringify(Sources).length + Sources.length * JSON.stringify([Name, Meta]).length > intentionsBytesMax)
    throw rejected(`The entry is larger than ${intentionsBytesMax} bytes. Its Name and Meta count once for each source`);
  const destination = endOf(Name);
  const drafts = Sources.map((source) => ({
    id: "",
    source: endOf(source.Name ?? "", source.Namespace),
    destination,
    sourceType: source.Type ?? "",
    action: source.Action ?? "",
    permissions: source.Permissions ?? [],
    description: source.Description ?? "",
    meta: source.LegacyMeta ?? Meta,
    defaultAddress: "",
    defaultPort: 0,
  }));
  for (const [at, draft] of drafts.entries()) checkDraft(draft, `Sources[${at}]: `);
  return { destination, drafts };
}

/** Throws `rejected`. */
export function checkSourceCount(count: number): void {
  if (count > intentionsPerDestinationMax) throw rejected(tooManySources);
}

export const tooManySources = `A destination may have at most ${intentionsPerDestinationMax} intentions. Use the source "*"`;
