/**
 * Expands address templates such as `{{ GetPrivateIP }}`, `{{ GetInterfaceIP "eth0" }}` and
 * `{{ GetPrivateInterfaces | include "network" "10.0.0.0/8" | attr "address" }}`.
 *
 * All functions of hashicorp/go-sockaddr are here; the lists that they return and take are in
 * interface-addresses.ts, and the template language is in core/formats/go/template.ts.
 */
import { parseIp, withoutZone } from "../../formats/go/ip.ts";
import {
  executeTemplate,
  TemplateError,
  type TemplateFunction,
  type TemplateValue,
  throwTemplateError,
} from "../../formats/go/template.ts";
import { goQuote } from "../../formats/go/text.ts";
import type { NetworkAddress, System } from "../../ports/system.ts";
import {
  type Addresses,
  addressAttribute,
  addressPredicate,
  applyAddressMath,
  type InterfaceAddress,
  sortAddresses,
  uniqueAddresses,
} from "./interface-addresses.ts";

export type NetworkInterfaceSource = Pick<System, "interfaces" | "allInterfaces">;

export type TemplateExpansion =
  { readonly kind: "text"; readonly text: string } | { readonly kind: "invalid"; readonly error: string };

const templateLengthMax = 1024;

/** Text without `{{` is returned unchanged. */
export function expandTemplate(text: string, host: NetworkInterfaceSource): TemplateExpansion {
  if (!text.includes("{{")) return { kind: "text", text };
  if (text.length > templateLengthMax)
    return { kind: "invalid", error: `template is longer than ${templateLengthMax} characters` };
  const all = allAddresses(host);
  const unprintable = 'a list of interfaces is not an address: end with | attr "address" or | join "address" " "';
  try {
    const functionNamed = (name: string) => functionOver(all, name);
    return { kind: "text", text: executeTemplate(text, { data: all, functionNamed, field, unprintable }) };
  } catch (error) {
    if (error instanceof TemplateError) return { kind: "invalid", error: error.message };
    throw error;
  }
}

/** Actions of these kinds depend on each other, so they cannot be expanded one by one. */
const compoundAction = /\{\{[-\s]*(?:if\b|with\b|range\b|\$)/;
/** Matches each pair of braces that is not a comment. */
const singleAction = /\{\{(?![-\s]*\/\*).*?\}\}/gs;

/**
 * Returns the actions of `text` that yield nothing, as `{{ GetInterfaceIP "eth9" }}` does on most
 * machines. A template with a condition, a loop or a variable is judged as a whole.
 */
export function findEmptyTemplates(text: string, host: NetworkInterfaceSource): readonly string[] {
  const templates = compoundAction.test(text) ? [text] : (text.match(singleAction) ?? []);
  return templates.filter((template) => {
    const expanded = expandTemplate(template, host);
    return expanded.kind === "text" && expanded.text.trim() === "";
  });
}

const attributesByField: ReadonlyMap<string, string> = new Map([
  ["Name", "name"],
  ["Flags", "flags"],
  ["Type", "type"],
  ["SockAddr", "string"],
  ["NetIP", "address"],
]);

function field(entry: object, name: string): TemplateValue | undefined {
  if (name === "Interface") return entry;
  const known = attributesByField.get(name);
  return known && addressAttribute(known, entry as InterfaceAddress);
}

type Work = (texts: readonly string[], list: Addresses, all: Addresses) => TemplateValue;

const reachable = (all: Addresses): Addresses => all.filter(addressPredicate("include", "flags", "forwardable"));
/** GetPrivateIPs and GetPublicIPs do not apply this filter, as in Consul. */
const up = (all: Addresses): Addresses => all.filter(addressPredicate("include", "flags", "up"));
const ofPrivate = (order: string, all: Addresses): Addresses =>
  sortAddresses(order, reachable(all)).filter(addressPredicate("include", "rfc", "6890"));
const ofPublic = (order: string, all: Addresses): Addresses =>
  sortAddresses(order, reachable(all)).filter((entry) => !addressPredicate("include", "rfc", "6890")(entry));
const named = (pattern: string, all: Addresses): Addresses =>
  sortAddresses("type,size", all.filter(addressPredicate("include", "name", pattern)));
const first = (list: Addresses): string => (list[0] === undefined ? "" : addressAttribute("address", list[0]));
const joined = (name: string, between: string, list: Addresses): string =>
  list.map((entry) => addressAttribute(name, entry)).join(between);

/** How many texts each function takes, and whether a list of addresses follows them. */
const functions: Readonly<Record<string, readonly [texts: number, list: boolean, work: Work]>> = {
  GetAllInterfaces: [0, false, (_texts, _list, all) => all],
  GetDefaultInterfaces: [0, false, (_texts, _list, all) => ofDefaultRoute(all)],
  GetPrivateInterfaces: [0, false, (_texts, _list, all) => ofPrivate("default,type,size", up(all))],
  GetPublicInterfaces: [0, false, (_texts, _list, all) => ofPublic("default,type,size", up(all))],
  GetPrivateIP: [0, false, (_texts, _list, all) => first(ofPrivate("default,type,size", up(all)))],
  GetPrivateIPs: [0, false, (_texts, _list, all) => joined("address", " ", ofPrivate("type,size", all))],
  GetPublicIP: [0, false, (_texts, _list, all) => first(ofPublic("default,type,size", up(all)))],
  GetPublicIPs: [0, false, (_texts, _list, all) => joined("address", " ", ofPublic("type,size", all))],
  GetInterfaceIP: [1, false, ([name = ""], _list, all) => first(reachable(named(name, all)))],
  GetInterfaceIPs: [1, false, ([name = ""], _list, all) => joined("address", " ", named(name, all))],
  include: [2, true, ([by = "", wanted = ""], list) => list.filter(addressPredicate("include", by, wanted))],
  exclude: [
    2,
    true,
    ([by = "", wanted = ""], list) => {
      const matches = addressPredicate("exclude", by, wanted);
      return list.filter((entry) => !matches(entry));
    },
  ],
  sort: [1, true, ([by = ""], list) => sortAddresses(by, list)],
  unique: [1, true, ([by = ""], list) => uniqueAddresses(by, list)],
  limit: [1, true, ([count = ""], list) => list.slice(0, whole("limit", count, /^\d+$/))],
  offset: [1, true, ([count = ""], list) => from(whole("offset", count, /^[+-]?\d+$/), list)],
  math: [2, true, ([operation = "", value = ""], list) => list.map((entry) => applyAddressMath(operation, value, entry))],
  attr: [1, true, ([name = ""], list) => (list[0] === undefined ? "" : addressAttribute(name, list[0]))],
  Attr: [1, true, ([name = ""], list) => (list[0] === undefined ? "" : addressAttribute(name, list[0]))],
  join: [2, true, ([name = "", between = ""], list) => joined(name, between, list)],
};

function functionOver(all: Addresses, name: string): TemplateFunction | undefined {
  const known = Object.hasOwn(functions, name) ? functions[name] : undefined;
  if (known === undefined)
    return parseIp(name) && ((args) => (args.length === 0 ? name : throwTemplateError(`${name} is not a function`)));
  const [textsCount, takesList, work] = known;
  const wanted = textsCount + Number(takesList);
  return (args) => {
    if (args.length !== wanted) return throwTemplateError(`wrong number of args for ${name}: want ${wanted} got ${args.length}`);
    const list = args[textsCount] ?? [];
    if (typeof list !== "object") return throwTemplateError(`${name} needs a list of interfaces, not ${goQuote(String(list))}`);
    const texts = args
      .slice(0, textsCount)
      .map((value) => (typeof value === "object" ? throwTemplateError(`${name} needs a text in quotes`) : String(value)));
    // Inside a `range`, the dot is one address.
    return work(texts, [list].flat() as Addresses, all);
  };
}

function whole(name: string, count: string, pattern: RegExp): number {
  return pattern.test(count) ? Number(count) : throwTemplateError(`${name} needs a number, not ${goQuote(count)}`);
}

/** A negative offset counts from the end. */
function from(offset: number, list: Addresses): Addresses {
  if (Math.abs(offset) > list.length)
    return throwTemplateError(`offset (${Math.abs(offset)}) exceeds the number of interfaces (${list.length})`);
  return offset === 0 ? list : list.slice(offset);
}

function ofDefaultRoute(all: Addresses): Addresses {
  const found = all.filter(({ hasDefaultRoute }) => hasDefaultRoute);
  if (found.length > 0) return found;
  return throwTemplateError("no default route was found; use GetPrivateIP, or name the interface with GetInterfaceIP");
}

/** Includes those that are down or have no carrier, if the host can list them. */
export function configuredInterfaces(host: NetworkInterfaceSource): readonly NetworkAddress[] {
  return host.allInterfaces?.() ?? host.interfaces();
}

function allAddresses(host: NetworkInterfaceSource): Addresses {
  return configuredInterfaces(host).flatMap((entry): readonly InterfaceAddress[] => {
    const ip = parseIp(withoutZone(entry.address));
    return ip === undefined ? [] : [{ ...entry, ip }];
  });
}
