/** Intentions by ID, which every version of Consul understands, and by names if they have none. */

import type { Bytes } from "../../../core/base/bytes.ts";
import type { ExactJson } from "../../../core/base/types/json.ts";
import { parseJson } from "../../../core/formats/go/json.ts";
import { goQuote } from "../../../core/formats/go/text.ts";
import type { QueryParameters } from "../../../core/formats/go/url.ts";
import { recordReader } from "../../../core/formats/schema/read.ts";
import { jsonWriter } from "../../../core/formats/schema/write-json.ts";
import type { HttpClientResponse } from "../../../core/ports/http.ts";
import { intentionEndsShape } from "../../../core/state/connect/intention-columns.ts";
import { type IntentionEnd, type IntentionEnds, parseEnd, sameEnd, sameEnds } from "../../../core/state/connect/intentions.ts";
import { CommandError, orFail } from "../command.ts";
import type { Api } from "./api.ts";
import { fieldsOf } from "./fields.ts";

export const intentionsPath = "/v1/connect/intentions";

export interface ApiIntention extends IntentionEnds {
  readonly id: string;
  /** "allow", "deny", or the number of permissions in words. */
  readonly action: string;
  readonly fields: Readonly<Record<string, ExactJson>>;
}

const readEnds = recordReader(intentionEndsShape, (_, name) => (text: (name: string) => string) => text(name));
const endsJson = jsonWriter(intentionEndsShape);

/** The ends as fields of a request's body. */
export function endFields(ends: IntentionEnds): ApiIntention["fields"] {
  return fieldsOf(parseJson(endsJson(ends)));
}

/** Keys may be in any case, as in the files that Consul's command reads. */
export function intentionFrom(json: ExactJson): ApiIntention {
  const fields = fieldsOf(json);
  const folded = new Map(Object.entries(fields).map(([key, value]) => [key.toLowerCase(), value]));
  const text = (name: string) => String(folded.get(name.toLowerCase()) ?? "");
  const count = [folded.get("permissions") ?? []].flat().length;
  const action = count === 0 ? text("Action") : `${count} permission${count === 1 ? "" : "s"}`;
  return { ...readEnds(text), id: text("ID"), action, fields };
}

export function intentionsFrom(json: ExactJson | undefined): readonly ApiIntention[] {
  return Array.isArray(json) ? json.map(intentionFrom) : [];
}

export async function findIntention(api: Api, ends: IntentionEnds): Promise<ApiIntention | undefined> {
  return intentionsFrom(await api.getJson(intentionsPath)).find((intention) => sameEnds(intention, ends));
}

type Address = readonly [path: string, query: QueryParameters];

export function intentionEndpoint({ id, source, destination }: IntentionEnds & { readonly id: string }): Address {
  if (id !== "") return [`${intentionsPath}/${id}`, {}];
  return [`${intentionsPath}/exact`, { source: intentionEndText(source), destination: intentionEndText(destination) }];
}

/**
 * Where other intentions of the destination have no ID, Consul refuses to create one with an ID.
 */
export async function createIntention(api: Api, ends: IntentionEnds, body: Bytes): Promise<HttpClientResponse> {
  const all = intentionsFrom(await api.getJson(intentionsPath));
  const isByNames = all.some(({ id, destination }) => id === "" && sameEnd("destination", destination, ends.destination));
  if (!isByNames) return api.post(intentionsPath, {}, body);
  if (all.some((other) => sameEnds(other, ends))) throw new CommandError("the intention exists already. Use -replace");
  return api.put(...intentionEndpoint({ ...ends, id: "" }), body);
}

/** The address of the intention that the arguments name: an ID, or a source and a destination. */
export async function endpointFromArguments(api: Api, args: readonly string[], { mayBeMissing = false } = {}): Promise<Address> {
  if (args.length === 1) return [`${intentionsPath}/${args[0]}`, {}];
  const [source, destination] = args.map(parseEnd);
  const found = source && destination && (await orFail("Error", findIntention(api, { source, destination })));
  if (found === undefined && mayBeMissing && source && destination) return intentionEndpoint({ id: "", source, destination });
  if (found === undefined) throw new CommandError(`Error: Intention ${sourceAndDestinationText(args)} not found.`);
  return intentionEndpoint(found);
}

export function sourceAndDestinationText([source = "", destination = ""]: readonly string[]): string {
  return `with source ${goQuote(source)} and destination ${goQuote(destination)}`;
}

export function intentionEndText({ namespace, name, remote }: IntentionEnd): string {
  const local = namespace === "default" ? name : `${namespace}/${name}`;
  return remote?.Peer ? `peer:${remote.Peer}/${local}` : local;
}

/** "web => db (allow)" */
export function intentionLine({ source, destination, action }: ApiIntention): string {
  return `${intentionEndText(source)} => ${intentionEndText(destination)} (${action})`;
}
