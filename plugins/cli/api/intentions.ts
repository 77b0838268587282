/** Intentions by ID, which every version of Consul understands. */
import { type Ends, type IntentionEnd, parseEnd, readEnds, sameEnds } from "../../../core/connect/intentions.ts";
import { goQuote } from "../../../core/go/text.ts";
import type { ExactJson } from "../../../core/types/json.ts";
import { CommandError, orFail } from "../command.ts";
import type { Api } from "./api.ts";
import { fieldsOf } from "./fields.ts";

export const intentionsPath = "/v1/connect/intentions";

export interface ApiIntention extends Ends {
  readonly id: string;
  /** "allow", "deny", or the number of permissions in words. */
  readonly action: string;
  readonly fields: Readonly<Record<string, ExactJson>>;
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

export async function findIntention(api: Api, ends: Ends): Promise<ApiIntention | undefined> {
  return intentionsFrom(await api.getJson(intentionsPath)).find((intention) => sameEnds(intention, ends));
}

/** The path of the intention that the arguments name: an ID, or a source and a destination. */
export async function pathFromArguments(api: Api, args: readonly string[]): Promise<string> {
  if (args.length === 1) return `${intentionsPath}/${args[0]}`;
  if (args.length !== 2) throw new CommandError("Error: command requires exactly 1 or 2 arguments");
  const [source, destination] = args.map(parseEnd);
  const found = source && destination && (await orFail("Error", findIntention(api, { source, destination })));
  if (found === undefined) throw new CommandError(`Error: Intention ${withEnds(args)} not found.`);
  return `${intentionsPath}/${found.id}`;
}

export function withEnds([source = "", destination = ""]: readonly string[]): string {
  return `with source ${goQuote(source)} and destination ${goQuote(destination)}`;
}

export function endText({ namespace, name }: IntentionEnd): string {
  return namespace === "default" ? name : `${namespace}/${name}`;
}

/** "web => db (allow)" */
export function intentionLine({ source, destination, action }: ApiIntention): string {
  return `${endText(source)} => ${endText(destination)} (${action})`;
}
