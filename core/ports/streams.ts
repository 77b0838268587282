import type { ConnectionAccount, ConnectionBudget } from "../limits/connection-budget.ts";
import type { Bytes } from "../types/bytes.ts";
import type { Cancel } from "../types/cancel.ts";
import type { EpochMillis, Millis } from "../types/ids.ts";
import type { Address } from "./net.ts";

/** Opens and accepts TCP connections. */
export interface Streams {
  /**
   * Connects to an address, whose host may also be a name. Rejects with `connection-refused`,
   * `timeout`, `cancelled`, `connection-closed` or `exhausted`. The message is Go's ("dial tcp
   * 127.0.0.1:1: connect: connection refused"), because it appears in the output of health checks
   * and in errors.
   */
  connect(to: Address, options: ConnectOptions): Promise<ByteStream>;
  /**
   * All IP addresses of a name, the most promising first. Rejects with Go's text ("lookup x on
   * 10.0.0.2:53: no such host"). Left out where there are no names.
   */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
  /** The port with this name on this machine: 80 for "http". Left out where there are no names. */
  readonly portOf?: (service: string, network: "tcp" | "udp") => Promise<number | undefined>;
  /**
   * Changes when new connections are secured in another way than before. The owner of a persistent
   * connection then replaces it, as soon as that loses nothing.
   */
  readonly edition?: () => number;
  /** @unstable The budget of all listeners, in which each accepted connection has its account. */
  readonly budget?: () => ConnectionBudget;
  /** Port 0 picks a free port. Rejects with `address-in-use`. */
  listen(at: Address, accept: (stream: ByteStream) => void): Promise<StreamListener>;
}

interface ConnectOptions {
  readonly timeout: Millis;
  readonly cancel?: Cancel;
  /**
   * The IP address of this machine that the connection comes from. By default, and for targets of
   * the other family, the system chooses one.
   */
  readonly from?: string;
  /** Writing can continue after the peer has closed its side, as on an accepted connection. */
  readonly allowsHalfOpen?: boolean;
  /** For streams that add TLS: see `TlsOptions`. */
  readonly endsWithoutAlert?: boolean;
}

export interface StreamListener {
  readonly local: Address;
  /** Stops accepting connections, and aborts those that were accepted. */
  close(): Promise<void>;
}

/** An ordered connection in both directions, such as one of TCP or TLS. */
export interface ByteStream {
  readonly local: Address;
  readonly remote: Address;
  /** @unstable Set on an accepted connection. Charge it with the memory that the peer uses. */
  readonly account?: ConnectionAccount | undefined;
  /**
   * The next bytes, or undefined at the end. Only one read at a time. A caller that does not read
   * slows the sender down (backpressure). Rejects after an abort.
   */
  read(): Promise<Bytes | undefined>;
  /** Puts bytes back for the next `read`. A wrapper that did so would hide the socket from TLS. */
  unread?(chunk: Bytes): void;
  /** Takes ownership of `chunk`. If this returns false, wait for `drained` before writing more. */
  write(chunk: Bytes): boolean;
  /** Resolves when there is room again. Rejects when the stream is gone. */
  drained(): Promise<void>;
  /** Closes the writing side. Reading can continue. */
  closeWrite(): Promise<void>;
  abort(reason: Error): void;
}

/** Certificates and keys as PEM text, never as paths of files. */
export interface TlsOptions {
  readonly caPem?: readonly string[];
  readonly certificatePem?: string;
  readonly keyPem?: string;
  readonly serverName?: string;
  /** The protocols that this side offers to speak (ALPN), most wanted first. May be empty. */
  readonly protocols?: readonly string[];
  /** Refuses a peer without a certificate signed by `caPem`. */
  readonly verifyPeer: boolean;
  /** With `verifyPeer`: returns a reason to refuse a peer whose signatures are good. */
  readonly rejectReason?: (peer: PeerCertificate) => string | undefined;
  /** A server asks for a certificate even without `verifyPeer`, and takes any or none. */
  readonly requestsPeerCertificate?: boolean;
  /**
   * A client's `closeWrite` sends no closing alert. A server of Consul may leave the alert unread
   * after a request for a snapshot, so its system resets the connection and the answer is cut.
   * TLS cannot take over the socket of such a connection, which makes each write dearer.
   */
  readonly endsWithoutAlert?: boolean;
  /** Default: 1.2. */
  readonly versionMin?: TlsVersion;
  /** The only suites for TLS 1.2, by IANA's names. Missing or empty: the runtime's choice. */
  readonly cipherSuites?: readonly string[];
  /** For the handshake. Default, and for 0: 5 s. */
  readonly timeout?: Millis;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

/** Narrows what the handshake has verified. If that is nothing, answers are false or empty. */
export interface PeerCertificate {
  /** Whether one of its alternative names covers this DNS name or IP address. */
  isFor(name: string): boolean;
  /** Whether its signatures lead to one of these CAs (PEM). Dates are not looked at. */
  isFrom(authorities: readonly string[]): boolean;
  /** The URIs among its alternative names. */
  uris(): readonly string[];
}

export interface SecureStream extends ByteStream {
  /** Every stream that `wrap` returns has it. */
  readonly peer?: PeerCertificate;
}

/**
 * Starts TLS on a connection that is already open. Consul's server port needs this, because the
 * first byte of a connection selects the protocol, and one of the choices is TLS.
 */
export interface Tls {
  wrap(stream: ByteStream, side: TlsSide, options: TlsOptions): Promise<SecureStream>;
  /** The wall time from which a certificate is valid. Throws if it cannot be read. */
  startOf(certificatePem: string): EpochMillis;
  /** The wall time at which a certificate expires. Throws if it cannot be read. */
  expiryOf(certificatePem: string): EpochMillis;
  /** Whether the key is that of the first certificate. Throws if either is unreadable or weak. */
  isPair(pair: { readonly certificatePem: string; readonly keyPem: string }): boolean;
  /**
   * Says why peers that trust `authorities` would refuse a chain on one of `sides`, although Consul
   * accepts it, and how to correct that. Undefined if there is no such reason.
   */
  validateKeyUsage(chainPem: string, authorities: readonly string[], sides: readonly TlsSide[]): Promise<string | undefined>;
}

export type TlsSide = "client" | "server";

/**
 * Streams whose connections come from the agent's bind address, as Consul's do. Firewalls between
 * machines with several addresses often let only that one through.
 */
export function withSourceAddress(streams: Streams, bindAddress: string): Streams {
  if (bindAddress === "0.0.0.0" || bindAddress === "::") return streams;
  return {
    ...streams,
    connect: (to, options) => streams.connect(to, { from: bindAddress, ...options }),
  };
}
