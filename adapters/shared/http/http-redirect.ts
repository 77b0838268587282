import { parseHttpUrl, resolveLocation } from "../../../core/go/http-url.ts";
import type { HttpClientRequest, HttpClientResponse } from "../../../core/ports/http.ts";

/**
 * The request that follows a redirect. Undefined if the answer is no redirect, or must not be
 * followed. As in Go, 307 and 308 keep the method and the body, and the others ask with GET.
 */
export function redirectRequestOf(request: HttpClientRequest, response: HttpClientResponse): HttpClientRequest | undefined {
  const { status } = response;
  const location = response.headers["location"];
  if (![301, 302, 303, 307, 308].includes(status) || location === undefined) return undefined;
  const from = parseHttpUrl(request.url);
  // The header was read as Latin-1, so each character is one byte.
  const escaped = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const url = resolveLocation(request.url, escaped);
  const to = parseHttpUrl(url);
  const { body, headers, ...rest } = request;
  // Secrets for one host are not sent to another.
  const secret = (name: string): boolean => /^(authorization|cookie|host|x-consul-token)$/i.test(name);
  const staysHere = to.authority === from.authority;
  // As in Go, an absolute address names its own host.
  const isAbsolute = /^[a-z][a-z0-9+.-]*:/i.test(location);
  const isKept = (name: string): boolean => (staysHere || !secret(name)) && !(isAbsolute && /^host$/i.test(name));
  const kept = Object.fromEntries(Object.entries(headers ?? {}).filter(([name]) => isKept(name)));
  const base = { ...rest, url, headers: kept };
  if (status === 307 || status === 308) return body === undefined ? base : { ...base, body };
  return { ...base, method: request.method === "HEAD" ? "HEAD" : "GET" };
}
