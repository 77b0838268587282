/** URLs whose host is a service. `URL` alone refuses "web-1.2", and changes "123" and "Web". */
import { ConsulError } from "../errors.ts";

export interface ServiceUrl extends Readonly<Pick<URL, "protocol" | "origin" | "pathname" | "search" | "searchParams">> {
  /** The host as it was written, after percent-decoding. */
  readonly service: string;
}

/** `path` is appended, and not resolved: "//other/" must stay a path. */
export function serviceUrlOf(input: string | URL, path?: string): ServiceUrl {
  if (path !== undefined) return serviceUrlOf(`${serviceUrlOf(input).origin}/${path.replace(/^\//, "")}`);
  const [, scheme, name = "", rest] = /^\s*(https?:)[/\\]*([^/\\?#:@]+)([:/\\?#].*)?$/is.exec(`${input}`.trimEnd()) ?? [];
  try {
    const { protocol, host, username, pathname, search, searchParams } = new URL(`${scheme}//service${rest ?? ""}`);
    // The origin is put into headers, and parsed again.
    const origin = `${protocol}//${name.replace(/[^!-~]+/g, encodeURIComponent)}`;
    if (host === "service" && !username)
      return { service: decodeURIComponent(name), protocol, origin, pathname, search, searchParams };
  } catch {
    // The error below does not quote the URL, which may hold a secret.
  }
  throw new ConsulError("invalid", 'The URL of a call must look like "http://SERVICE/path", without port or credentials');
}

export function formatServiceUrl({ origin, pathname, search }: ServiceUrl): string {
  return origin + pathname + search;
}
