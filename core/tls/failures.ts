/** Finds the TLS misconfiguration behind a failed connection to a server. */
import { hasErrorCode, messageOf } from "../base/errors/errors.ts";
import {
  autoEncryptRefused,
  certificateNotYetValid,
  certificateRefused,
  serverCertificateExpired,
  tlsHandshakeStalled,
  tlsMismatch,
  tlsUnknownCa,
  tlsWrongName,
} from "../base/warnings/network.ts";
import type { WarningType } from "../base/warnings/warnings.ts";

interface TlsUse {
  readonly usesTls: boolean;
  /** True if the agent's certificate is one that the servers have issued. */
  readonly usesAutoEncrypt?: boolean;
  /** What the server announces in gossip. Undefined if that is unknown. */
  readonly serverOffersTls?: boolean | undefined;
}

/** The first match counts. The adapters word these errors as Go does, except for a wrong name. */
const typesByText: readonly (readonly [RegExp, WarningType])[] = [
  [/signed by unknown authority/, tlsUnknownCa],
  [/not yet valid: current time \S+ is before/, certificateNotYetValid],
  [/x509: certificate has expired/, serverCertificateExpired],
  [/does not match certificate|no alternative name|not valid for name|certificate of a service/, tlsWrongName],
  [/remote error: tls: .*(?:certificate|unknown ca)/, certificateRefused],
  [/tls: handshake failed: .*timeout/, tlsHandshakeStalled],
  [/tls: handshake failed: /, tlsMismatch],
];

/**
 * `error` is that of a connection on which the server has sent no response. Returns undefined if it
 * has nothing to do with TLS, such as a refused connection.
 */
export function tlsWarningFor(error: unknown, { usesTls, usesAutoEncrypt, serverOffersTls }: TlsUse): WarningType | undefined {
  // Something else closes such a connection, such as a proxy that cannot reach the server.
  if (!usesTls && serverOffersTls === false) return undefined;

  const type = classify(error, usesTls);
  // The CA of such a certificate is in the catalog, which a restarted server may not have yet.
  return type === certificateRefused && usesAutoEncrypt ? autoEncryptRefused : type;
}

function classify(error: unknown, usesTls: boolean): WarningType | undefined {
  const message = messageOf(error);
  const known = typesByText.find(([pattern]) => pattern.test(message));
  if (known !== undefined) return known[1];
  if (!hasErrorCode(error, "connection-closed")) return undefined;

  // A server gives no reason when it turns a caller away. In TLS 1.3, it checks the caller's
  // certificate only after the caller has completed its side of the handshake.
  return usesTls ? certificateRefused : tlsMismatch;
}
