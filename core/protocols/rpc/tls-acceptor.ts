/** The server port's questions to the agent's TLS (core/tls). */
import type { ByteStream, PeerCertificate, SecureStream } from "../../ports/streams.ts";

export interface AcceptedConnection {
  /** The first byte, inside TLS if there is any. */
  readonly protocol: number;
  /** Undefined without TLS. */
  readonly peer: PeerCertificate | undefined;
}

export interface TlsAcceptor {
  /**
   * Runs the server's side of a handshake, in bounded time. The protocol "unverified" needs no
   * certificate. Returns undefined if this server has none itself.
   */
  secure(stream: ByteStream, protocol: "rpc" | "unverified"): Promise<SecureStream> | undefined;
  /** The reason why a connection is not served, or undefined. */
  rejectReason(entrant: AcceptedConnection): string | undefined;
  /** Calls `changed` whenever `rejectReason` may answer differently. */
  onChange(changed: () => void): void;
}
