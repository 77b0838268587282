/**
 * Config entries, normalised, under Consul's key names. An empty field is absent, so that equal
 * entries are equal data. Durations are Go's texts ("1m30s").
 *
 *   JSON, HCL ──entry-decode.ts──► entry ──entry-rules.ts──► stored entry ──entry-json.ts──► JSON
 *
 * entry-schema.ts has the fields as data, and service-config.ts the effect of defaults on a proxy.
 * discovery-chain.ts and gateways.ts have the routes and links that follow from entries.
 */
import { goQuote } from "../go/text.ts";
import { rejected } from "../types/errors.ts";
import type { JsonObject, StringMap } from "../types/json.ts";

type Optional<Fields> = Readonly<Partial<Fields>>;
type Texts<Key extends string> = Optional<Record<Key, string>>;

type Destination = Texts<"Service" | "ServiceSubset" | "Namespace">;
type Defaults = { MeshGateway: Texts<"Mode">; Expose: JsonObject };

/** A test of a header, or of a parameter of the query. */
type ValueMatch = Texts<"Name" | "Exact" | "Prefix" | "Suffix" | "Regex"> & Optional<{ Present: boolean; Invert: boolean }>;
type HttpMatch = Texts<"PathExact" | "PathPrefix" | "PathRegex"> &
  Optional<{ Header: readonly ValueMatch[]; QueryParam: readonly ValueMatch[]; Methods: readonly string[] }>;

export type Route = Optional<{
  Match: Optional<{ HTTP: HttpMatch }>;
  Destination: Destination &
    Texts<"PrefixRewrite" | "RequestTimeout"> &
    Optional<{ NumRetries: number; RetryOnConnectFailure: boolean; RetryOnStatusCodes: readonly number[] }>;
}>;

export type Listener = Optional<{
  Port: number;
  Protocol: string;
  Services: readonly { readonly Name: string; readonly Hosts?: readonly string[] }[];
}>;

type Bodies = {
  "proxy-defaults": Defaults & { Config: JsonObject };
  "service-defaults": Defaults & Texts<"Protocol" | "ExternalSNI">;
  "service-router": { Routes: readonly Route[] };
  "service-splitter": { Splits: readonly (Destination & { readonly Weight?: number })[] };
  "service-resolver": Texts<"DefaultSubset" | "ConnectTimeout"> & {
    Subsets: Readonly<Record<string, Optional<{ Filter: string; OnlyPassing: boolean }>>>;
    Redirect: Destination & Texts<"Datacenter">;
    Failover: Readonly<Record<string, Destination & { readonly Datacenters?: readonly string[] }>>;
  };
  "ingress-gateway": { TLS: Optional<{ Enabled: boolean }>; Listeners: readonly Listener[] };
  "terminating-gateway": { Services: readonly ({ readonly Name: string } & Texts<"CAFile" | "CertFile" | "KeyFile" | "SNI">)[] };
};

export type EntryKind = keyof Bodies;

export type ConfigEntry<Kind extends EntryKind = EntryKind> = {
  [Each in Kind]: { readonly Kind: Each; readonly Name: string; readonly Meta?: StringMap } & Optional<Bodies[Each]>;
}[Kind];

/** The only entry of proxy-defaults is "global". Throws `rejected` for another name. */
export function storedName(kind: EntryKind, name: string): string {
  if (kind !== "proxy-defaults") return name;
  if (name === "" || name === "global") return "global";
  throw rejected(`invalid name (${goQuote(name)}), only "global" is supported`);
}

/** The other services to which a router, a splitter or a resolver leads, each once. */
export function servicesNamedBy(entry: ConfigEntry): readonly string[] {
  const names = destinationsOf(entry).flatMap((destination) => destination?.Service || []);
  return [...new Set(names)].filter((name) => name !== entry.Name);
}

function destinationsOf(entry: ConfigEntry): readonly (Destination | undefined)[] {
  if (entry.Kind === "service-router") return (entry.Routes ?? []).map((route) => route.Destination);
  if (entry.Kind === "service-splitter") return entry.Splits ?? [];
  return entry.Kind === "service-resolver" ? [entry.Redirect, ...Object.values(entry.Failover ?? {})] : [];
}
