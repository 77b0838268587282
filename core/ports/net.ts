/**
 * An IP address and a port. `host` is an IPv4 or IPv6 literal without brackets. Methods that also
 * accept a host name say so in their documentation.
 */
export interface Address {
  /** An IP literal without brackets, such as "10.0.0.1" or "::1". */
  readonly host: string;
  /** From 0 to 65535. When listening, 0 lets the system choose a free port. */
  readonly port: number;
}

/** "host:port", with brackets around an IPv6 address. */
export function formatAddress(address: Address): string {
  return address.host.includes(":") ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/** Reads "ip:port", as {@link formatAddress} writes it. */
export function parseAddress(text: string): Address | undefined {
  const colon = text.lastIndexOf(":");
  const port = Number(text.slice(colon + 1));
  if (colon < 1 || !Number.isInteger(port)) return undefined;
  return { host: text.slice(0, colon).replace(/^\[|\]$/g, ""), port };
}
