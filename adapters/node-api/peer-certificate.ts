/** Questions about certificates, answered by the runtime's own X.509 library. */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { splitCertificates } from "../../core/codec/pem.ts";
import type { PeerCertificate, Tls } from "../../core/ports/streams.ts";
import { builtin } from "./builtin.ts";

const crypto = builtin<typeof import("node:crypto")>("node:crypto");

const chainLengthMax = 8;

const parse = (certificate: string | Uint8Array): X509Certificate => new (crypto().X509Certificate)(certificate);

export const inspection: Pick<Tls, "expiryOf" | "isPair"> = {
  expiryOf: (pem) => Date.parse(parse(pem).validTo),
  isPair: ({ certificatePem, keyPem }) => parse(certificatePem).checkPrivateKey(crypto().createPrivateKey(keyPem)),
};

/** Reads the chain at the first question, because most connections are asked none. */
export function peerOf(socket: TLSSocket): PeerCertificate {
  let chain: readonly X509Certificate[] | undefined;
  const holds = (claim: (chain: readonly X509Certificate[]) => boolean): boolean => {
    try {
      chain ??= chainOf(socket);
      return claim(chain);
    } catch {
      return false; // a certificate that cannot be read proves nothing
    }
  };
  return {
    isFor: (name) => holds(([leaf]) => leaf?.checkHost(name, { subject: "never", partialWildcards: false }) !== undefined),
    isFrom: (authorities) => holds((links) => leadsTo(links, parsedOnce(authorities))),
  };
}

function chainOf(socket: TLSSocket): readonly X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (let link = socket.getPeerCertificate(true); link?.raw && chain.length < chainLengthMax; link = link.issuerCertificate) {
    chain.push(parse(link.raw));
    if (link.issuerCertificate === link) break;
  }
  return chain;
}

/** Checks every signature, because the peer chose the links and their names. */
function leadsTo(chain: readonly X509Certificate[], roots: readonly X509Certificate[]): boolean {
  for (const [at, link] of chain.entries()) {
    const hasSigned = (issuer: X509Certificate): boolean => link.checkIssued(issuer) && link.verify(issuer.publicKey);
    if (roots.some((root) => root.raw.equals(link.raw) || hasSigned(root))) return true;
    const next = chain[at + 1];
    if (next === undefined || !next.ca || !hasSigned(next)) break;
  }
  return false;
}

const parsed = new WeakMap<readonly string[], readonly X509Certificate[]>();

function parsedOnce(authorities: readonly string[]): readonly X509Certificate[] {
  const roots = parsed.get(authorities) ?? authorities.flatMap(splitCertificates).map(parse);
  parsed.set(authorities, roots);
  return roots;
}
