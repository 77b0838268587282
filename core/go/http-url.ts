/**
 * Web addresses as Go's HTTP client reads them. The platforms' URL objects do not fit for two
 * reasons: they refuse "http://[127.0.0.1]:8080/", which some clients of Consul register as a check,
 * and they rewrite paths with "//", "." and "..".
 */
import { utf8 } from "../types/bytes.ts";
import { AgentError } from "../types/errors.ts";

export interface HttpUrl {
  readonly secure: boolean;
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
  /** Host and port for the header `Host`. The port is there only if it was given. */
  readonly authority: string;
  /** Path and query as they stand in the first line of a request. */
  readonly target: string;
  /** "name:password", decoded. Undefined if the URL has none. */
  readonly credentials: string | undefined;
}

/** Hides the password as Go's errors do, and the secret of an ACL token. */
export function shownUrl(url: string): string {
  return withoutToken(url.replace(/^([a-z]+:\/\/[^/?#:]*):[^/?#]*@/i, "$1:***@"));
}

/** Hides the value of `token=` in a URL or in the target of a request. */
export function withoutToken(url: string): string {
  return url.replace(/([?&;]token=)[^&;#]*/gi, "$1<hidden>");
}

/** Throws `bad-request` in Go's words if the URL is malformed or not for HTTP. */
export function parseHttpUrl(text: string): HttpUrl {
  const scheme = /^([A-Za-z][A-Za-z0-9+.-]*):/.exec(text)?.[1]?.toLowerCase() ?? "";
  if (scheme !== "http" && scheme !== "https") throw bad(`unsupported protocol scheme "${scheme}"`);
  const parts = /^[^:]*:(?:\/\/([^/?#]*))?([^?#]*)(\?[^#]*)?/.exec(text) as RegExpExecArray;
  const [whole = "", path = "", query = ""] = parts.slice(1);
  const at = whole.lastIndexOf("@");
  const { host, port, authority } = parseAuthority(whole.slice(at + 1));
  if (host === "") throw bad("http: no Host in request URL");
  const secure = scheme === "https";
  return {
    secure,
    host,
    port: port ?? (secure ? 443 : 80),
    authority,
    target: escaped(path.startsWith("/") ? path : `/${path}`) + escaped(query),
    credentials: at < 0 ? undefined : credentialsIn(whole.slice(0, at)),
  };
}

/**
 * Resolves the header `Location` of an answer from `base`. Throws `bad-request` if it leads nowhere.
 */
export function resolveLocation(base: HttpUrl, location: string): string {
  if (/^https?:\/\//i.test(location)) return location;
  const host = base.host.includes(":") ? `[${base.host}]` : base.host;
  try {
    return new URL(location, `${base.secure ? "https" : "http"}://${host}:${base.port}${base.target}`).href;
  } catch {
    throw bad(`failed to parse Location header ${JSON.stringify(location)}`);
  }
}

function parseAuthority(given: string): { readonly host: string; readonly port: number | undefined; readonly authority: string } {
  const match = /^(?:\[([^[\]]*)\]|([^[\]:]*))(?::([^:]*))?$/.exec(given);
  if (match === null) throw bad(`invalid host ${JSON.stringify(given)}`);
  const port = match[3] ?? "";
  if (!/^\d*$/.test(port) || Number(port) > 65_535) throw bad(`invalid port ${JSON.stringify(`:${port}`)} after host`);
  // The zone of an IPv6 address begins with an escaped "%" in URLs. It means nothing to a server.
  const host = match[1]?.replace(/%25/, "%") ?? asciiHost(match[2] ?? "");
  const shown = host.includes(":") ? `[${host.replace(/%.*$/, "")}]` : host;
  return { host, port: port === "" ? undefined : Number(port), authority: port === "" ? shown : `${shown}:${port}` };
}

/** Names with letters beyond ASCII have a second form, which DNS knows (RFC 5891). */
function asciiHost(host: string): string {
  if (/^[\x21-\x7e]*$/.test(host)) return host;
  try {
    return new URL(`http://${host}/`).hostname;
  } catch {
    throw bad(`invalid host ${JSON.stringify(host)}`);
  }
}

/** Escapes only characters that can never stand in a request's first line. */
function escaped(text: string): string {
  return text.replace(/[^\x21-\x7e]+|["<>\\^`{|}]/gu, (characters) => {
    let hex = "";
    for (const byte of utf8(characters)) hex += `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
    return hex;
  });
}

function credentialsIn(given: string): string {
  const decoded = given.includes(":") ? given : `${given}:`;
  try {
    return decodeURIComponent(decoded);
  } catch {
    return decoded;
  }
}

function bad(message: string): AgentError {
  return new AgentError("bad-request", { message });
}
