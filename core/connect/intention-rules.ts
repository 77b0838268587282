/** Checks an intention that a user wrote, and brings it into the stored form. */
import { jsonValue } from "../go/json-write.ts";
import { errorList, goQuote } from "../go/text.ts";
import { type Crypto, uuid } from "../ports/crypto.ts";
import { toBase64, utf8 } from "../types/bytes.ts";
import { rejected } from "../types/errors.ts";
import type { EpochMillis } from "../types/ids.ts";
import type { Json, StringMap } from "../types/json.ts";
import { permissionFaults } from "./intention-permissions.ts";
import type { Intention, IntentionEnd } from "./intentions.ts";

/** Absent texts are "". */
export interface IntentionDraft extends Omit<Intention, "action" | "hash" | "created" | "updated"> {
  readonly action: string;
  readonly sourceType: string;
}

const metaKeysMax = 64;
const keyBytesMax = 128;
const textBytesMax = 512;
const faultsShownMax = 32;

/** Gives a draft without an ID a new one. Throws `rejected` with Consul's text. */
export function intentionOf(draft: IntentionDraft, crypto: Crypto, now: EpochMillis): Intention {
  checkDraft(draft);
  const { id, sourceType: _, ...given } = draft;
  const content = { ...given, action: draft.action === "allow" ? "allow" : "deny" } as const;
  const hash = crypto.sha256().update(utf8(jsonValue(content as object as Json)));
  return { ...content, id: id || uuid(crypto), hash: toBase64(hash.digest()), created: now, updated: now };
}

/** Throws `rejected`. `place` begins the text. */
export function checkDraft(draft: IntentionDraft, place = ""): void {
  const faults = [...faultsOf(draft)].slice(0, faultsShownMax);
  if (faults.length > 0) throw rejected(place + errorList(faults));
}

function* faultsOf({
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
  yield* endFaults("Source", source);
  yield* endFaults("Destination", destination);
  yield* lengthFaults("Description", description, textBytesMax);
  yield* metaFaults(meta);
  if (permissions.length > 0) {
    if (action !== "") yield "Action must be omitted if Permissions are specified";
    if (destination.name === "*") yield "Permissions cannot be specified on intentions with wildcarded destinations";
    yield* permissionFaults(permissions);
  } else if (action !== "allow" && action !== "deny") yield "Action must be set to 'allow' or 'deny'";
  if (sourceType !== "" && sourceType !== "consul") yield "SourceType must be set to 'consul'";
}

function* endFaults(side: string, { namespace, name }: IntentionEnd): Iterable<string> {
  for (const [field, part] of Object.entries({ NS: namespace, Name: name })) {
    if (part !== "*" && part.includes("*")) yield `${side}${field}: wildcard character '*' cannot be used with partial values`;
    yield* lengthFaults(side + field, part, textBytesMax);
  }
  if (namespace === "*" && name !== "*") yield `${side}Name: exact value cannot follow wildcard namespace`;
}

function* metaFaults(meta: StringMap): Iterable<string> {
  const pairs = Object.entries(meta);
  if (pairs.length > metaKeysMax) yield `Meta exceeds maximum element count ${metaKeysMax}`;
  for (const [key, value] of pairs.slice(0, metaKeysMax)) {
    yield* lengthFaults(`Meta key ${goQuote(key)}`, key, keyBytesMax);
    yield* lengthFaults(`Meta value for key ${goQuote(key)}`, value, textBytesMax);
  }
}

function* lengthFaults(subject: string, text: string, bytesMax: number): Iterable<string> {
  if (utf8(text).length > bytesMax) yield `${subject} exceeds maximum length ${bytesMax}`;
}
