/**
 * The names and lifetimes in certificates. A cluster has up to two authorities:
 *
 *   manual.ts      the operator's, in files ──────► servers, clients and the command line
 *   automatic.ts   the servers' own, in the catalog ──► clients with `auto_encrypt`
 *
 * Only the manual authority ever signs the name of a server.
 */
import type { Validity } from "../ports/certificates.ts";
import type { Millis } from "../types/ids.ts";

const day: Millis = 86_400_000;
/** Covers clocks that are behind the signer's. */
const backdating: Millis = 60_000;
const nameLengthMax = 253;

/** `now` is the wall time. */
export function validFor({ now, days }: { readonly now: number; readonly days: number }): Validity {
  return { notBefore: now - backdating, notAfter: now + days * day };
}

/** False for wildcards, and for a name that ends with a dot. */
export function isDnsName(name: string): boolean {
  return name.length <= nameLengthMax && name.split(".").every((label) => /^[\w-]{1,63}$/.test(label));
}
