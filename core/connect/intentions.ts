/** An intention allows or denies connections from one service to another. */
import { compareAsUtf8 } from "../types/bytes.ts";
import type { EpochMillis } from "../types/ids.ts";
import type { JsonObject, StringMap } from "../types/json.ts";

/** Each part may be "*". Case matters, as it does in the rules of ACLs. */
export interface IntentionEnd {
  readonly namespace: string;
  readonly name: string;
}

export type Side = "source" | "destination";
export type Ends = Readonly<Record<Side, IntentionEnd>>;

export interface Intention extends Ends {
  /** A UUID. */
  readonly id: string;
  /** "deny" if there are permissions, because a whole connection cannot obey them. */
  readonly action: "allow" | "deny";
  /** Rules about HTTP requests, under Consul's key names. */
  readonly permissions: readonly JsonObject[];
  readonly description: string;
  readonly meta: StringMap;
  /** Consul stores these two, and uses neither. */
  readonly defaultAddress: string;
  readonly defaultPort: number;
  /** Base64. A secondary datacenter of Consul copies an intention when its hash has changed. */
  readonly hash: string;
  readonly created: EpochMillis;
  readonly updated: EpochMillis;
}

export function endOf(name: string, namespace = ""): IntentionEnd {
  return { namespace: namespace || "default", name };
}

/** Reads "name" or "namespace/name". Undefined if there are more slashes. */
export function parseEnd(text: string): IntentionEnd | undefined {
  const [first = "", second, third] = text.split("/", 3);
  if (third !== undefined) return undefined;
  return second === undefined ? endOf(first) : endOf(second, first);
}

export function sameEnd(left: IntentionEnd, right: IntentionEnd): boolean {
  return left.name === right.name && left.namespace === right.namespace;
}

export function sameEnds(left: Ends, right: Ends): boolean {
  return sameEnd(left.source, right.source) && sameEnd(left.destination, right.destination);
}

/** The ends that an intention may have if it applies to `end`, the most exact one first. */
export function endsCovering(end: IntentionEnd): readonly IntentionEnd[] {
  return [end, endOf("*", end.namespace), endOf("*", "*")].slice(2 - exactParts(end));
}

/** `matched` are the intentions that apply to one of the ends, in order of precedence. */
export function decidingFor(ends: Ends, matched: readonly Intention[]): Intention | undefined {
  const [sources, destinations] = [endsCovering(ends.source), endsCovering(ends.destination)];
  return matched.find(
    ({ source, destination }) =>
      sources.some((end) => sameEnd(end, source)) && destinations.some((end) => sameEnd(end, destination)),
  );
}

/** From 1 to 9. The highest one decides. */
export function precedenceOf({ source, destination }: Ends): number {
  return 3 * exactParts(destination) + exactParts(source) + 1;
}

function exactParts({ namespace, name }: IntentionEnd): number {
  return namespace === "*" ? 0 : name === "*" ? 1 : 2;
}

/** The order of all lists. */
export function byPrecedence(left: Ends, right: Ends): number {
  const byName = (side: Side) =>
    compareAsUtf8(left[side].namespace, right[side].namespace) || compareAsUtf8(left[side].name, right[side].name);
  return precedenceOf(right) - precedenceOf(left) || byName("source") || byName("destination");
}

/** "DENY default/web => default/db (ID: …, Precedence: 9)" */
export function intentionText(intention: Intention): string {
  const { id, source, destination, action } = intention;
  const ends = `${source.namespace}/${source.name} => ${destination.namespace}/${destination.name}`;
  return `${action.toUpperCase()} ${ends} (ID: ${id}, Precedence: ${precedenceOf(intention)})`;
}

/** The ends under Consul's names, as JSON and the wire have them. */
export function endFields({ source, destination }: Ends): Readonly<Record<string, string>> {
  return {
    SourceNS: source.namespace,
    SourceName: source.name,
    DestinationNS: destination.namespace,
    DestinationName: destination.name,
    SourceType: "consul",
  };
}

/** The reverse of {@link endFields}. `text` returns "" for an absent field. */
export function readEnds(text: (field: string) => string): Ends {
  return {
    source: endOf(text("SourceName"), text("SourceNS")),
    destination: endOf(text("DestinationName"), text("DestinationNS")),
  };
}
