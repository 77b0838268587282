import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TlsOptions } from "../../core/ports/streams.ts";
import { root } from "../support/system.ts";

const read = (name: string): string => readFileSync(join(root, "tests/cases/tls", name), "utf8");

/**
 * Certificates that were made for the tests and are valid for a hundred years. "server" and
 * "client" are signed by "ca", "outsider" is signed by "other-ca". "chained" comes with an
 * intermediate CA of "chained-ca", and trusts only that root.
 */
export function tlsOptions(
  who: "server" | "client" | "outsider" | "chained" | "nobody",
  options: Partial<TlsOptions> = {},
): TlsOptions {
  const own = who === "nobody" ? {} : { certificatePem: read(`${who}.pem`), keyPem: read(`${who}.key.pem`) };
  return { caPem: [read(who === "chained" ? "chained-ca.pem" : "ca.pem")], ...own, verifyPeer: true, ...options };
}

/** A client's certificate whose only name is the DNS name "x, URI:spiffe://…", and its CA. */
export const oddNames = { certificatePem: read("odd-names.pem"), caPem: [read("odd-names-ca.pem")] };
