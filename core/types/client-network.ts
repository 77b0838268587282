/** Groups the addresses that one machine or one user can get at no cost. */

export const loopbackNetwork = "127.0.0.0/8";

/** Any local user can connect from all of 127.0.0.0/8, whereas programs use 127.0.0.1. */
export function isUnusualLoopback(host: string): boolean {
  const address = unmapped(host);
  return address.startsWith("127.") && address !== "127.0.0.1";
}

/** A listener at "::" reports an IPv4 peer as "::ffff:10.0.0.1". */
function unmapped(host: string): string {
  return host.startsWith("::ffff:") && host.includes(".") ? host.slice("::ffff:".length) : host;
}

const ipv6GroupsCount = 8;

/**
 * Names the networks of a peer's address, from the widest on. A site gets a /48 of IPv6, and a
 * machine can use a whole /64. `host` is written as a socket reports it.
 */
export function networksOf(host: string): readonly string[] {
  if (isUnusualLoopback(host)) return [loopbackNetwork];
  if (!unmapped(host).includes(":")) return [];

  const [head = [], tail = []] = host.split("::").map((part) => (part === "" ? [] : part.split(":")));
  const zeros = Array.from({ length: ipv6GroupsCount - head.length - tail.length }, () => "0");
  const groups = [...head, ...zeros, ...tail];
  return [`${groups.slice(0, 3).join(":")}::/48`, `${groups.slice(0, 4).join(":")}::/64`];
}
