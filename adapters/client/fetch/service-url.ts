/** URLs whose host is a service. `URL` alone refuses "web-1.2", and changes "123" and "Web". */
import { ConsulError } from "../errors.ts";

/** The scheme, the host, and the rest. Like `URL`, it accepts any slashes after the scheme. */
const serviceUrlPattern = /^\s*(https?:)[/\\]*([^/\\?#:@]+)([:/\\?#].*)?$/is;
const unsafeInHeaderPattern = /[^!-~]+/g;

export interface ServiceUrl extends Readonly<Pick<URL, "protocol" | "origin" | "pathname" | "search" | "searchParams">> {
  /** The host as it was written, after percent-decoding. */
  readonly service: string;
}

/** `path` is appended, and not resolved: "//other/" must stay a path. */
export function serviceUrlOf(input: string | URL, path?: string): ServiceUrl {
  if (path !== undefined) {
    const { origin } = serviceUrlOf(input);
    const absolutePath = path.startsWith("/") ? path : `/${path}`;
    return serviceUrlOf(origin + absolutePath);
  }

  const [, scheme, name = "", rest] = serviceUrlPattern.exec(`${input}`.trimEnd()) ?? [];
  try {
    const { protocol, host, username, pathname, search, searchParams } = new URL(`${scheme}//service${rest ?? ""}`);
    // The origin is put into headers, and parsed again.
    const origin = `${protocol}//${name.replace(unsafeInHeaderPattern, encodeURIComponent)}`;
    const hasPortOrCredentials = host !== "service" || username !== "";
    if (!hasPortOrCredentials) return { service: decodeURIComponent(name), protocol, origin, pathname, search, searchParams };
  } catch {
    // The error below does not quote the URL, which may hold a secret.
  }

  throw new ConsulError("bad-request", 'The URL of a call must look like "http://SERVICE/path", without port or credentials');
}

export function formatServiceUrl({ origin, pathname, search }: ServiceUrl): string {
  return origin + pathname + search;
}
