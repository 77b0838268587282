/** Where a redirect leads, and what is sent there: "HTTP-redirect fetch" of the Fetch standard. */
import { isReplayable } from "./body.ts";
import type { PickResult } from "./picker.ts";
import { type ServiceUrl, serviceUrlOf } from "./service-url.ts";

const redirectStatuses = [301, 302, 303, 307, 308];
const bodyHeaders = ["content-encoding", "content-language", "content-length", "content-location", "content-type"];
const originHeaders = ["authorization", "cookie", "host", "proxy-authorization", "x-consul-token"];
/** The scheme if there is one, the authority, and the rest. */
const urlWithHost = /^(https?:)?\/\/([^/\\?#]+)(.*)$/is;
const portSuffixPattern = /:\d+$/;
const nonAsciiRunPattern = /[\x80-\xff]+/g;

/** The target of one request in a chain of redirects. */
export type Hop =
  | { readonly kind: "service"; readonly url: ServiceUrl; readonly preferred?: string }
  | { readonly kind: "external"; readonly url: URL };

export function isRedirect(status: number): boolean {
  return redirectStatuses.includes(status);
}

/** Throws if the response is a redirect that the caller has forbidden. */
export function enforceRedirectMode(response: Response, { redirect }: RequestInit, origin: string): void {
  if (redirect !== "error" || !isRedirect(response.status)) return;
  response.body?.cancel().catch(() => {});
  throw new TypeError(`${origin} answered ${response.status}, and options.redirect is "error"`);
}

/**
 * Servers build `Location` from `Host`, which names the instance. This puts the service there, as a
 * reverse proxy does. `host` is the header, if the caller has chosen it.
 */
export function rewriteLocation(location: string, url: ServiceUrl, picked: PickResult, host?: string): string {
  const [, scheme = url.protocol, authority, rest] = urlWithHost.exec(location) ?? [];
  if (!authority) return location;

  const isHttps = scheme.toLowerCase() === "https:";
  const isNamed = (name: string | undefined) => name && withPort(name, isHttps) === withPort(authority, isHttps);
  const names = [url.service, picked.service].map(encodeURIComponent);
  const httpsLocation = `https://${names[0]}${rest}`;
  if (isHttps && picked.security === "none") return names.some(isNamed) ? httpsLocation : location;

  // A server behind a sidecar does not know the sidecar's port, so it names its own.
  const namedPort = portSuffixPattern.exec(authority)?.[0] ?? "";
  const port = picked.security === "mutual-tls" ? namedPort : `:${picked.endpoint.port}`;
  const aliases = [picked.endpoint.host, host, ...names, ...names.map((name) => name + port)];
  if (!aliases.some(isNamed)) return location;

  // The next instance of a service with HTTPS must not be one without.
  if (isHttps && picked.security === "tls") return httpsLocation;
  // The scheme of the call stays, because a server behind a sidecar does not know of TLS.
  return url.origin + rest;
}

/** Normalizes an authority for a comparison. */
function withPort(authority: string, isHttps: boolean): string {
  const defaultPort = isHttps ? 443 : 80;
  const complete = portSuffixPattern.test(authority) ? authority : `${authority}:${defaultPort}`;
  return complete.toLowerCase();
}

/** `picked` is the instance that has answered, if `hop` is in the service. */
export function nextHop(hop: Hop, header: string, picked?: PickResult): Hop {
  const location = decodeHeader(header);
  if (hop.kind === "external") return externalHop(new URL(location, hop.url));

  const { origin, protocol, pathname, search, service } = hop.url;
  const [, scheme, authority] = urlWithHost.exec(location) ?? [];
  const isSameOrigin = `${scheme}//${authority}` === origin;
  const isServiceOverHttps = scheme === "https:" && authority === encodeURIComponent(service);
  if (isSameOrigin || isServiceOverHttps) return { kind: "service", url: serviceUrlOf(location) };

  const base = new URL(`${protocol}//service.invalid${pathname}${search}`);
  const target = new URL(location, base);
  const url = serviceUrlOf(origin, target.pathname + target.search);
  if (target.origin === base.origin) return { kind: "service", url };

  // A follower may send its callers to the leader.
  const schemeInUse = picked?.security === "none" ? "http:" : "https:";
  const defaultPort = target.protocol === "http:" ? 80 : 443;
  const preferred = `${target.hostname}:${target.port || defaultPort}`;
  const isInstance = picked?.instances.healthy.some(({ host }) => host === preferred);
  if (isInstance && ["http:", schemeInUse].includes(target.protocol)) return { kind: "service", url, preferred };

  if (picked?.security === "mutual-tls" && target.protocol === "http:") {
    throw new TypeError(
      `"${service}" redirects a call with mutual TLS to ${target.origin}, without TLS. Set options.redirect to "manual"`,
    );
  }

  return externalHop(target);
}

/** The `fetch` of Bun and Deno would also read a URL of `file:`. */
function externalHop(url: URL): Hop {
  const isHttp = url.protocol === "http:" || url.protocol === "https:";
  const hasCredentials = url.username !== "" || url.password !== "";
  if (isHttp && !hasCredentials) return { kind: "external", url };
  throw new TypeError("A redirect must lead to a URL of HTTP or HTTPS without credentials");
}

/** Most runtimes show the bytes of UTF-8 in a header as Latin-1. */
function decodeHeader(value: string): string {
  const percentEncode = (byte: string) => `%${byte.charCodeAt(0).toString(16)}`;
  const decodeRun = (run: string) => decodeURIComponent(Array.from(run, percentEncode).join(""));
  try {
    return value.replace(nonAsciiRunPattern, decodeRun);
  } catch {
    return value;
  }
}

function switchesToGet(status: number, method: string | undefined): boolean {
  if (status === 303) return method !== "GET" && method !== "HEAD";
  return status < 303 && method === "POST";
}

export function redirectedInit(init: RequestInit, status: number, next: Hop): RequestInit {
  const headers = new Headers(init.headers);
  if (next.kind === "external") {
    for (const name of originHeaders) headers.delete(name);
  }

  if (switchesToGet(status, init.method)) {
    for (const name of bodyHeaders) headers.delete(name);
    return { ...init, headers, method: "GET", body: null };
  }

  if (isReplayable(init.body)) return { ...init, headers };
  throw new TypeError(`Cannot follow the redirect ${status}, because a stream is sent only once. Pass a Blob as options.body`);
}
