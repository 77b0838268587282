/**
 * The rules that a config entry must keep by itself. Texts and their order are Consul's. Each kind
 * yields its faults, and only the first one is reported.
 */
import { errorList, goQuote } from "../go/text.ts";
import { utf8 } from "../types/bytes.ts";
import { rejected } from "../types/errors.ts";
import type { Json, StringMap } from "../types/json.ts";
import { type ConfigEntry, type Listener, type Route, storedName } from "./config-entries.ts";
import { decodeEntry, isStored } from "./entry-decode.ts";

type Faults = Generator<string, void, undefined>;

/** In characters of JSON. An entry is checked, applied and rendered in one turn. */
const entryLengthMax = 256 * 1024;
/** A name is copied for each service that its entry leads to, and a protocol for each upstream. */
const nameLengthMax = 512;
/** Each mention of a service multiplies its instances, and each wildcard the whole catalog. */
const mentionsMax = 64;
const metaMax = { pairs: 64, keyBytes: 128, valueBytes: 512 } as const;
const labelLengthMax = 63;
const hostLengthMax = 255;

/** Reads an entry that a user wrote. Throws `bad-request` for its form, `rejected` for a rule. */
export function parseEntry(json: Json): ConfigEntry {
  return checkedEntry(decodeEntry(json));
}

/** Returns the entry as it is stored. Throws `rejected`. */
export function checkedEntry(decoded: ConfigEntry): ConfigEntry {
  const entry = normalised(decoded);
  const [message] = faultsOf(entry);
  if (message !== undefined) throw rejected(message);
  return entry;
}

/**
 * True if `value` has the type of a stored entry. The rules are not checked, because Consul keeps
 * a few entries that they refuse.
 */
export function isStoredEntry(entry: unknown): boolean {
  if (!isStored(entry, decodeEntry)) return false;
  const holders = "Listeners" in entry ? (entry.Listeners ?? []) : "Services" in entry ? [entry] : [];
  return holders.every(({ Services = [] }) => Services.every(({ Name }) => Name !== undefined));
}

function normalised(entry: ConfigEntry): ConfigEntry {
  if (entry.Kind === "service-defaults" && entry.Protocol) return { ...entry, Protocol: entry.Protocol.toLowerCase() };
  if (entry.Kind === "service-router" && entry.Routes) return { ...entry, Routes: entry.Routes.map(normalisedRoute) };
  if (entry.Kind === "ingress-gateway" && entry.Listeners)
    return { ...entry, Listeners: entry.Listeners.map((each) => ({ ...each, Protocol: each.Protocol?.toLowerCase() ?? "tcp" })) };
  return { ...entry, Name: storedName(entry.Kind, entry.Name) };
}

/** Consul fills in the namespace only for a route with methods. */
function normalisedRoute(route: Route): Route {
  const match = route.Match?.HTTP;
  if (match?.Methods === undefined) return route;
  return {
    Match: { HTTP: { ...match, Methods: match.Methods.map((method) => method.toUpperCase()) } },
    ...(route.Destination && { Destination: { Namespace: "default", ...route.Destination } }),
  };
}

function* faultsOf(entry: ConfigEntry): Faults {
  if (entry.Name === "") yield entry.Kind === "service-defaults" ? "serviceName is required" : "Name is required";
  if (JSON.stringify(entry).length > entryLengthMax) yield `A config entry may have at most ${entryLengthMax} characters as JSON`;
  if (entry.Name.length > nameLengthMax) yield `Name may have at most ${nameLengthMax} characters`;
  if (JSON.stringify(statedProtocol(entry) ?? "").length > nameLengthMax)
    yield "Protocol is too long; use tcp, http, http2 or grpc";
  const ofMeta = [...metaFaults(entry.Meta ?? {})];
  if (ofMeta.length > 0) yield errorList(ofMeta);
  if (entry.Kind === "service-router")
    for (const [at, route] of (entry.Routes ?? []).entries())
      for (const fault of routeFaults(route)) yield `Route[${at}] ${fault}`;
  if (entry.Kind === "service-splitter") yield* splitterFaults(entry);
  if (entry.Kind === "service-resolver") yield* resolverFaults(entry);
  if (entry.Kind === "ingress-gateway") yield* ingressFaults(entry);
  if (entry.Kind === "terminating-gateway") yield* terminatingFaults(entry);
}

function statedProtocol(entry: ConfigEntry): Json | undefined {
  if (entry.Kind === "proxy-defaults") return entry.Config?.["protocol"];
  return entry.Kind === "service-defaults" ? entry.Protocol : undefined;
}

function* metaFaults(meta: StringMap): Faults {
  const { pairs, keyBytes, valueBytes } = metaMax;
  if (Object.keys(meta).length > pairs) yield `Meta exceeds maximum element count ${pairs}`;
  for (const [key, value] of Object.entries(meta).slice(0, pairs)) {
    if (utf8(key).length > keyBytes) yield `Meta key ${goQuote(key)} exceeds maximum length ${keyBytes}`;
    if (utf8(value).length > valueBytes) yield `Meta value for key ${goQuote(key)} exceeds maximum length ${valueBytes}`;
  }
}

function* routeFaults({ Match, Destination }: Route): Faults {
  const { PathExact, PathPrefix, PathRegex, Header = [], QueryParam = [], Methods = [] } = Match?.HTTP ?? {};
  for (const [field, path] of Object.entries({ PathExact, PathPrefix }))
    if (path?.startsWith("/") === false) yield `${field} doesn't start with '/': ${goQuote(path)}`;
  if ([PathExact, PathPrefix, PathRegex].filter(Boolean).length > 1)
    yield "should only contain at most one of PathExact, PathPrefix, or PathRegex";
  for (const [field, matches] of Object.entries({ Header, QueryParam }))
    for (const [at, { Name, Invert: _, ...tests }] of matches.entries()) {
      if (!Name) yield `${field}[${at}] missing required Name field`;
      if (Object.keys(tests).length !== 1)
        yield `${field}[${at}] should only contain one of Present, Exact, ${field === "Header" ? "Prefix, Suffix, " : ""}or Regex`;
    }
  const method = Methods.find(repeats());
  if (method !== undefined) yield `Methods contains ${goQuote(method)} more than once`;
  if (Destination?.PrefixRewrite && !PathExact && !PathPrefix)
    yield "cannot make use of PrefixRewrite without configuring either PathExact or PathPrefix";
}

function* splitterFaults({ Name, Splits = [] }: ConfigEntry<"service-splitter">): Faults {
  if (Splits.length === 0) yield "no splits configured";
  const isRepeated = repeats();
  let hundredths = 0;
  for (const { Service = Name, ServiceSubset = "", Namespace = "", Weight = 0 } of Splits) {
    const destination = `service=${goQuote(Service)}, subset=${goQuote(ServiceSubset)}, namespace=${goQuote(Namespace)}`;
    if (isRepeated(destination)) yield `split destination occurs more than once: ${destination}`;
    if (Weight < 0) yield `a split weight must not be negative: ${destination}`;
    hundredths += Math.round(Weight * 100);
  }
  if (hundredths !== 100 * 100) yield `the sum of all split weights must be 100, not ${Math.fround(hundredths / 100).toFixed(6)}`;
}

function* resolverFaults(entry: ConfigEntry<"service-resolver">): Faults {
  const { Name, Subsets = {}, DefaultSubset = "", Redirect, Failover, ConnectTimeout } = entry;
  const isUnknown = (subset: string) => subset !== "" && !Object.hasOwn(Subsets, subset);
  for (const subset of Object.keys(Subsets)) yield* subsetFaults(subset);
  if (isUnknown(DefaultSubset)) yield `DefaultSubset ${goQuote(DefaultSubset)} is not a valid subset`;
  if (Redirect !== undefined) {
    const { Service, ServiceSubset = "" } = Redirect;
    if (Failover !== undefined) yield "Redirect and Failover cannot both be set";
    if (Object.keys(Redirect).length === 0) yield "Redirect is empty";
    for (const field of ["ServiceSubset", "Namespace"] as const)
      if (Redirect[field] && !Service) yield `Redirect.${field} defined without Redirect.Service`;
    if (Service === Name && isUnknown(ServiceSubset))
      yield `Redirect.ServiceSubset ${goQuote(ServiceSubset)} is not a valid subset of ${goQuote(Name)}`;
  }
  for (const [subset, failover] of Object.entries(Failover ?? {})) {
    const { Service = "", ServiceSubset = "", Datacenters = [] } = failover;
    const where = `Bad Failover[${goQuote(subset)}]`;
    if (subset !== "*" && !Object.hasOwn(Subsets, subset)) yield `${where}: not a valid subset`;
    if (Object.keys(failover).length === 0) yield `${where} one of Service, ServiceSubset, Namespace, or Datacenters is required`;
    if ((Service || Name) === Name && isUnknown(ServiceSubset))
      yield `${where}.ServiceSubset ${goQuote(ServiceSubset)} is not a valid subset of ${goQuote(Service)}`;
    if (Datacenters.includes("")) yield `${where}.Datacenters: found empty datacenter`;
  }
  if (ConnectTimeout?.startsWith("-")) yield `Bad ConnectTimeout '${ConnectTimeout}', must be >= 0`;
}

/** The name of a subset becomes a label in a TLS server name. */
function* subsetFaults(name: string): Faults {
  const must = `Subset ${goQuote(name)} is invalid: must be`;
  if (name === "") yield "Subset defined with empty name";
  if (name.length > labelLengthMax) yield `${must} non-empty and ${labelLengthMax} characters or fewer`;
  if (/^-|-$|[^a-z0-9-]/.test(name))
    yield `${must} ${labelLengthMax} characters or fewer, begin or end with lower case alphanumeric characters, and contain lower case alphanumeric characters or '-' in between`;
}

function* ingressFaults({ Listeners = [], TLS }: ConfigEntry<"ingress-gateway">): Faults {
  const isRepeated = repeats();
  for (const listener of Listeners) {
    const { Port = 0, Protocol = "", Services = [] } = listener;
    if (isRepeated(Port)) yield `port ${Port} declared on two listeners`;
    if (!["tcp", "http", "http2", "grpc"].includes(Protocol))
      yield `protocol must be 'tcp', 'http', 'http2', or 'grpc'. '${Protocol}' is an unsupported protocol`;
    if (Services.length === 0) yield `No service declared for listener with port ${Port}`;
    for (const fault of listenerFaults(listener)) yield `${fault} (listener on port ${Port})`;
    for (const host of Services.flatMap(({ Hosts = [] }) => Hosts)) {
      if (host !== "*") yield* hostFaults(host);
      else if (TLS?.Enabled)
        yield "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN";
    }
  }
  const mentions = new Map<string, number>();
  for (const { Name } of Listeners.flatMap(({ Services = [] }) => Services)) {
    const count = 1 + (mentions.get(Name.toLowerCase()) ?? 0);
    if (count > mentionsMax) yield `Service ${goQuote(Name)} may be on at most ${mentionsMax} listeners of one gateway`;
    mentions.set(Name.toLowerCase(), count);
  }
}

function* listenerFaults({ Protocol, Services = [] }: Listener): Faults {
  if (Protocol !== "http" && Services.length > 1) yield "Multiple services per listener are only supported for protocol = 'http'";
  const isRepeated = repeats();
  for (const { Name, Hosts } of Services) {
    if (Protocol === "tcp" && Name === "*") yield "Wildcard service name is only valid for protocol = 'http'";
    if (Protocol === "tcp" && Hosts) yield "Associating hosts to a service is not supported for the tcp protocol";
    if (!Name) yield "Service name cannot be blank";
    if (Name === "*" && Hosts) yield "Associating hosts to a wildcard service is not supported";
    if (Hosts?.some(isRepeated)) yield "Hosts must be unique within a specific listener";
  }
}

function* hostFaults(host: string): Faults {
  const labels = host.replace(/\.$/, "").split(".");
  if (host.length > hostLengthMax || labels.some((label) => label === "" || label.length > labelLengthMax))
    yield `Host ${goQuote(host)} must be a valid DNS hostname`;
  if (host.replace(/^\*\./, "").includes("*"))
    yield `Host ${goQuote(host)} is not valid, a wildcard specifier is only allowed as the leftmost label`;
}

function* terminatingFaults({ Services = [] }: ConfigEntry<"terminating-gateway">): Faults {
  const isRepeated = repeats();
  for (const { Name, CAFile, CertFile, KeyFile } of Services) {
    if (!Name) yield "Service name cannot be blank.";
    else if (isRepeated(Name)) yield `Service ${goQuote(Name)} was specified more than once within a namespace`;
    else if ((CertFile || KeyFile) && !(CAFile && CertFile && KeyFile))
      yield `Service ${goQuote(Name)} must have a CertFile, CAFile, and KeyFile specified for TLS origination`;
  }
}

/** Returns a test that is true for a value that it has seen before. */
function repeats(): (value: string | number) => boolean {
  const seen = new Set<string | number>();
  return (value) => seen.size === seen.add(value).size;
}
