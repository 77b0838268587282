/** Checks an intention that a user wrote, and brings it into the stored form. */

import { exceedsUtf8Length, utf8 } from "../../base/bytes.ts";
import { rejected } from "../../base/errors/errors.ts";
import { withoutEmpty } from "../../base/objects/json.ts";
import type { EpochMillis } from "../../base/types/ids.ts";
import type { Json } from "../../base/types/json.ts";
import { jsonWithSortedKeys } from "../../formats/go/json-write.ts";
import { formatMultiError } from "../../formats/go/text.ts";
import { type Crypto, uuid } from "../../ports/crypto.ts";
import { normalizeAndValidateEntry, validateEntryMeta } from "./entry-rules.ts";
import type { Intention, IntentionEnd } from "./intentions.ts";
import { type IntentionsEntry, intentionsFromEntry, intentionsKind } from "./service-intentions.ts";

/** Absent texts are "". */
export interface IntentionDraft extends Omit<Intention, "action" | "hash" | "created" | "updated"> {
  readonly action: string;
  readonly sourceType: string;
}

const textBytesMax = 512;
const errorsShownMax = 32;

/** Generates an ID if the draft has none. Throws `rejected` with Consul's text. */
export function buildIntentionWithId(draft: IntentionDraft, crypto: Crypto, now: EpochMillis): Intention {
  checkLocal(draft);
  const errors = [...validateDraft(draft)].slice(0, errorsShownMax);
  if (errors.length > 0) throw rejected(formatMultiError(errors));
  const { id, sourceType: _, ...given } = draft;
  const content = { ...given, action: draft.action === "allow" ? "allow" : "deny" } as const;
  const hash = crypto.sha256().update(utf8(jsonWithSortedKeys(content as object as Json)));
  return { ...content, id: id || uuid(crypto), hash: hash.digest().toBase64(), created: now, updated: now };
}

/** Makes an intention without an ID, by the rules for a source in an entry. Throws `rejected`. */
export function buildIntentionWithoutId(draft: IntentionDraft): Intention {
  checkLocal(draft);
  const { source, destination, action: Action, permissions: Permissions, sourceType: Type, description: Description } = draft;
  if (destination.namespace !== "default") throw rejected("DestinationNS is a feature of Consul Enterprise; leave it out");
  const Sources = [withoutEmpty({ Name: source.name, Namespace: source.namespace, Action, Permissions, Type, Description })];
  const entry = normalizeAndValidateEntry({ Kind: intentionsKind, Name: destination.name, Meta: draft.meta, Sources });
  return intentionsFromEntry(entry as IntentionsEntry)[0] as Intention;
}

function checkLocal({ source, jwt }: IntentionDraft): void {
  if (source.remote || jwt)
    throw rejected(`A JWT, or a source in another cluster, can be written only in a ${intentionsKind} entry`);
}

function* validateDraft({
  source,
  destination,
  description,
  meta,
  action,
  permissions,
  sourceType,
}: IntentionDraft): Iterable<string> {
  if (source.name === "") yield "SourceName must be set";
  if (destination.name === "") yield "DestinationName must be set";
  yield* validateEnd("Source", source);
  yield* validateEnd("Destination", destination);
  yield* validateLength("Description", description, textBytesMax);
  yield* validateEntryMeta(meta);
  if (permissions.length > 0) yield "Permissions must not be set when using the legacy APIs. Use /v1/connect/intentions/exact";
  else if (action !== "allow" && action !== "deny") yield "Action must be set to 'allow' or 'deny'";
  if (sourceType !== "" && sourceType !== "consul") yield "SourceType must be set to 'consul'";
}

function* validateEnd(side: string, { namespace, name }: IntentionEnd): Iterable<string> {
  for (const [field, part] of Object.entries({ NS: namespace, Name: name })) {
    if (part !== "*" && part.includes("*")) yield `${side}${field}: wildcard character '*' cannot be used with partial values`;
    yield* validateLength(side + field, part, textBytesMax);
  }
  if (namespace === "*" && name !== "*") yield `${side}Name: exact value cannot follow wildcard namespace`;
}

function* validateLength(subject: string, text: string, bytesMax: number): Iterable<string> {
  if (exceedsUtf8Length(text, bytesMax)) yield `${subject} exceeds maximum length ${bytesMax}`;
}
