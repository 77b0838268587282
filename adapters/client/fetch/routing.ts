/** Follows a compiled discovery chain for one request: router, splitter, resolver. */
import type { HeaderModifiers, HttpMatch, LoadBalancer, Route } from "../../../core/connect/config-entries.ts";
import type { ChainNode, ChainTarget, DiscoveryChain } from "../../../core/connect/discovery-chain.ts";
import { parseDuration } from "../../../core/go/duration.ts";
import { compileRegex } from "../../../core/go/regexp.ts";
import { unreachable } from "../../../core/types/errors.ts";
import { ConsulError } from "../errors.ts";
import type { ServiceUrl } from "./service-url.ts";

/** Steps of this size spread any run of requests evenly over the weights of a splitter. */
const goldenRatio = (Math.sqrt(5) - 1) / 2;
const connectTimeoutDefault = 5000;

interface Changes {
  readonly RequestHeaders?: HeaderModifiers;
  readonly ResponseHeaders?: HeaderModifiers;
}

export type Target = Pick<ChainTarget, "ID" | "Service" | "Datacenter" | "Peer" | "Subset">;

/** Where a request goes, and how. */
export interface RoutePlan {
  /** The first, and then those to fail over to. */
  readonly targets: readonly Target[];
  readonly balancer?: LoadBalancer | undefined;
  readonly destination?: Route["Destination"];
  /** The protocol of the service is "http2" or "grpc". */
  readonly isHttp2?: boolean;
  /** The `RequestTimeout` in milliseconds, or 0 if none is set. */
  readonly timeout: number;
  readonly connectTimeout: number;
  /** Replaces the path of the URL. */
  readonly path?: string | undefined;
  /** Those of the split come before those of the route, as in Envoy. */
  readonly changes: readonly Changes[];
}

export interface RoutedRequest {
  readonly url: ServiceUrl;
  readonly method: string;
  readonly headers?: HeadersInit | undefined;
  /** From 0 to 1. Requests with the same number take the same split. */
  readonly splitPosition?: number;
}

export type Router = (request: RoutedRequest) => RoutePlan;

type ValueMatch = Partial<Record<"Name" | "Exact" | "Prefix" | "Suffix" | "Regex", string> & Record<"Invert", boolean>>;
type Match = HttpMatch & { readonly CaseInsensitive?: boolean };

/** For a cluster without Connect, which has no chains. */
export function defaultRouter(name: string): Router {
  const plan = { targets: [{ ID: name, Service: name }], timeout: 0, connectTimeout: connectTimeoutDefault, changes: [] };
  return () => plan;
}

export function routerFromChain(chain: DiscoveryChain): Router {
  const compiled = new Map<string, Router>();
  const at = (name: string): Router => {
    if (!compiled.has(name)) compiled.set(name, compileNode(chain, chain.Nodes[name]!, at));
    return compiled.get(name)!;
  };
  return at(chain.StartNode);
}

function compileNode(chain: DiscoveryChain, node: ChainNode, at: (name: string) => Router): Router {
  switch (node.Type) {
    case "resolver": {
      const { Target, Failover, RequestTimeout, ConnectTimeout } = node.Resolver;
      const targets = [Target, ...(Failover?.Targets ?? [])].map((id) => chain.Targets[id]!);
      const connectTimeout = millisOf(ConnectTimeout) || connectTimeoutDefault;
      const isHttp2 = chain.Protocol === "http2" || chain.Protocol === "grpc";
      const timeout = millisOf(RequestTimeout);
      const plan = { targets, balancer: node.LoadBalancer, isHttp2, timeout, connectTimeout, changes: [] };
      return () => plan;
    }
    case "splitter": {
      const splits = node.Splits.filter(({ Weight }) => Weight);
      let total = 0;
      const ends = splits.map(({ Weight = 0 }) => (total += Weight));
      let position = Math.random();
      return (request) => {
        if (request.splitPosition === undefined) position = (position + goldenRatio) % 1;
        const point = (request.splitPosition ?? position) * total;
        const split = splits[ends.findIndex((end) => point < end)] ?? splits[0]!;
        return { ...at(split.NextNode)(request), changes: changesOf(split.Definition) };
      };
    }
    case "router": {
      const routes = node.Routes.map(({ Definition: { Match, Destination }, NextNode }) => ({
        http: Match?.HTTP ?? {},
        matches: compileMatch(Match?.HTTP ?? {}),
        destination: Destination,
        timeout: millisOf(Destination?.RequestTimeout),
        next: at(NextNode),
      }));
      return (request) => {
        // The last route of a chain matches everything.
        const { http, destination, timeout, next } = routes.find(({ matches }) => matches(request)) ?? routes.at(-1)!;
        const plan = next(request);
        const rewrite = destination?.PrefixRewrite;
        const path = rewrite ? rewritten(request.url.pathname, http.PathExact || http.PathPrefix || "", rewrite) : undefined;
        const changes = [...plan.changes, ...changesOf(destination as Changes | undefined)];
        return { ...plan, destination, path, timeout: timeout || plan.timeout, changes };
      };
    }
    default:
      return unreachable(node);
  }
}

function rewritten(path: string, prefix: string, replacement: string): string {
  const result = `${replacement[0] === "/" ? "" : "/"}${replacement}${path.slice(prefix.length)}`;
  // "/public.." with the prefix "/public" would otherwise climb out of the replacement.
  if (/\/(\.|%2e){1,2}(\/|$)/i.test(result))
    throw new ConsulError("invalid", `PrefixRewrite turns the path "${path}" into one with a dot segment`);
  return result;
}

function changesOf(definition: Changes | undefined): Changes[] {
  return definition?.RequestHeaders || definition?.ResponseHeaders ? [definition] : [];
}

export function applyHeaderModifiers(given: HeadersInit | undefined, changes: readonly Changes[], side: keyof Changes): Headers {
  const headers = new Headers(given);
  for (const { [side]: change } of changes) {
    for (const name of change?.Remove ?? []) headers.delete(name);
    for (const [name, value] of Object.entries(change?.Add ?? {})) headers.append(name, value);
    for (const [name, value] of Object.entries(change?.Set ?? {})) headers.set(name, value);
  }
  return headers;
}

function compileMatch(match: Match): (request: RoutedRequest) => boolean {
  const { PathExact = "", PathPrefix = "", PathRegex = "", CaseInsensitive, Methods, Header, QueryParam } = match;
  const fold = (text: string): string => (CaseInsensitive && !PathRegex ? text.toLowerCase() : text);
  const path = compileValue({ Exact: fold(PathExact), Prefix: fold(PathPrefix), Regex: PathRegex });
  const named = (list: readonly ValueMatch[] | undefined) =>
    (list ?? []).map((each) => ({ name: each.Name ?? "", test: compileValue(each) }));
  const headers = named(Header);
  const parameters = named(QueryParam);
  return (request) => {
    const { url, method } = request;
    if (!path(fold(url.pathname)) || (Methods?.length && !Methods.includes(method))) return false;
    return (
      parameters.every(({ name, test }) => test(url.searchParams.get(name))) &&
      headers.every(({ name, test }) => test(headerOf(request, name)))
    );
  };
}

/** Routes may name the pseudo-headers of HTTP/2, which `Headers` refuses. */
function headerOf({ url, method, headers }: RoutedRequest, name: string): string | null {
  if (name[0] !== ":") return new Headers(headers).get(name);
  const scheme = url.protocol.slice(0, -1);
  return { ":method": method, ":authority": url.service, ":path": url.pathname + url.search, ":scheme": scheme }[name] ?? null;
}

/** As in Envoy, a missing value satisfies only an inverted test of presence. */
function compileValue({ Exact, Prefix, Suffix, Regex, Invert = false }: ValueMatch): (value: string | null) => boolean {
  let test: (value: string) => boolean;
  if (Exact) test = (value) => value === Exact;
  else if (Prefix) test = (value) => value.startsWith(Prefix);
  else if (Suffix) test = (value) => value.endsWith(Suffix);
  else if (Regex) {
    const compiled = compileRegex(`^(?:${Regex})$`);
    if ("error" in compiled) throw new ConsulError("invalid", `A service-router has a bad expression: ${compiled.error}`);
    test = (value) => compiled.regex.test(value);
  } else return (value) => (value !== null) !== Invert;
  return (value) => value !== null && test(value) !== Invert;
}

/** Consul gives some durations as text, and others in nanoseconds. */
function millisOf(duration: string | number = 0): number {
  if (typeof duration === "number") return Math.max(duration / 1e6, 0);
  const parsed = parseDuration(duration);
  return "millis" in parsed ? Math.max(parsed.millis, 0) : 0;
}
