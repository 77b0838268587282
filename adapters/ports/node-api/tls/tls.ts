import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { emptyBytes } from "../../../../core/base/bytes.ts";
import { AgentError, closedLocallyError } from "../../../../core/base/errors/errors.ts";
import type { EpochMillis, Millis } from "../../../../core/base/types/ids.ts";
import { type Clock, pauseAwareClock } from "../../../../core/ports/clock.ts";
import type { ByteStream, PeerCertificate, Tls, TlsOptions } from "../../../../core/ports/streams.ts";
import { withTimeout } from "../../../../core/scheduling/time/with-timeout.ts";
import { SocketStream } from "../net/socket-stream.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { certificateValidityText, errnoOf, goErrorText } from "../system/go-errors.ts";
import { grantedEnvironment } from "../system/permissions.ts";
import { certificateInspection, peerCertificateOf, unverifiedPeer } from "./peer-certificate.ts";
import { SystemRoots, type TrustedCaLists } from "./system-roots.ts";
import { alpnOptionsOf, contextFor, openSslName } from "./tls-context.ts";
import { reverifyPeer, runtimeNeedsPeerReverify } from "./tls-second-check.ts";
import { serverHandshake } from "./tls-server.ts";

const tls = lazyBuiltin<typeof import("node:tls")>("node:tls");
const net = lazyBuiltin<typeof import("node:net")>("node:net");
const nodeStream = lazyBuiltin<typeof import("node:stream")>("node:stream");

/** The same as Consul's `limits.https_handshake_timeout` and `rpc_handshake_timeout`. */
const handshakeTimeoutDefault: Millis = 5_000;

/** The memory of TLS on one connection, and what the peer's messages may add in the handshake. */
const sessionBytes = 48 * 1024;
const handshakeBytes = 128 * 1024;

export interface ClientTlsOptions extends TlsOptions {
  /**
   * If true, `serverName` is sent but not verified here, because `rejectReason` checks the names.
   */
  readonly skipsNameCheck?: boolean;
}

export function handshakeTimeoutOf(options: TlsOptions): Millis {
  return options.timeout || handshakeTimeoutDefault;
}

/**
 * Whether TLS can take over the socket of a stream. Deno continues to read from such a socket, and
 * swallows the beginning of the handshake. So on Deno, TLS runs on top of the stream instead, as it
 * does everywhere if the stream has no socket. Bun needs the socket to answer a peer that has
 * closed its side.
 */
const handsSocketsOver = !("Deno" in globalThis);

/** `Tls` over node:tls. Starts TLS on a connection that is already open. */
export function createTls(clock: Clock, env = grantedEnvironment()): Tls {
  const trust = new SystemRoots(clock, env);
  return {
    ...certificateInspection,
    async wrap(stream, side, options) {
      const trustsMachine = side === "client" && options.verifyPeer && (options.caPem ?? []).length === 0;
      const { socket, peer } = await handshake(
        clock,
        stream,
        side,
        options,
        trustsMachine ? await trust.authorities() : undefined,
      );
      const protocol = socket.alpnProtocol || undefined;
      return new SocketStream(socket, { local: stream.local, remote: stream.remote, peer, protocol, account: stream.account });
    },
  };
}

/** A server that closes the connection after this share of the timeout has timed out itself. */
const lateCloseShare = 0.9;

/** Resolves with a paused socket. Closes the stream if it rejects. */
export async function handshake(
  clock: Clock,
  stream: ByteStream,
  side: "client" | "server",
  options: TlsOptions,
  trusted?: TrustedCaLists,
): Promise<{ readonly socket: TLSSocket; readonly peer: PeerCertificate }> {
  if (stream.account?.take(sessionBytes + handshakeBytes) === false) {
    const error = new AgentError("connection-closed", { message: "tls: too little memory is left for a handshake" });
    stream.abort(error);
    throw error;
  }
  let secured: TLSSocket | undefined;
  const dependencies =
    stream instanceof SocketStream && handsSocketsOver && !options.endsWithoutAlert
      ? stream.takeSocket(() => secured)
      : duplexOver(stream, () => secured);
  // A peer that closes its side during the handshake has given up. After the handshake it may do
  // so.
  dependencies.allowHalfOpen = false;
  const begun = clock.monotonic();
  try {
    const socket = await withTimeout(
      pauseAwareClock(clock),
      handshakeTimeoutOf(options),
      side === "client"
        ? clientHandshake(clock, dependencies, options, trusted)
        : serverHandshake(dependencies, options, handshakeTimeoutOf(options)),
      "i/o timeout",
    );
    dependencies.allowHalfOpen = true;
    socket.allowHalfOpen = true;
    socket.pause();
    secured = socket;
    // A listener does not resume a socket that was paused explicitly.
    if (stream.onPlaintext !== undefined) socket.on("data", (chunk: Uint8Array) => stream.onPlaintext?.(chunk.length));
    socket.once("close", () => dependencies.destroy());
    if (options.endsWithoutAlert) endWithoutAlert(socket, dependencies);
    else if ("Deno" in globalThis) finishWithStream(socket, dependencies, stream);
    demandSuite(socket, options);
    const peer = await verifiedPeer(clock, socket, options, trusted);
    const rejectReason = options.verifyPeer ? options.rejectReason?.(peer) : undefined;
    if (rejectReason !== undefined) throw new Error(rejectReason);
    if (socket.destroyed) throw new Error("EOF");
    stream.account?.give(handshakeBytes);
    return { socket, peer };
  } catch (error) {
    secured?.destroy();
    dependencies.destroy();
    // If packets are lost, both sides time out, and the server may close the connection first.
    const isLate = side === "client" && clock.monotonic() - begun >= handshakeTimeoutOf(options) * lateCloseShare;
    if (isLate && /EOF|connection reset/.test(goErrorText(error)))
      throw new AgentError("timeout", { message: "tls: handshake failed: i/o timeout", cause: error });

    const code = error instanceof AgentError ? error.code : "connection-closed";
    // All three runtimes read plain text as a record of an unknown version.
    const reason = /wrong.version.number/i.test(goErrorText(error)) ? "the other side does not speak TLS" : goErrorText(error);
    throw new AgentError(code, { message: `tls: handshake failed: ${reason}`, cause: error });
  }
}

/** Deno ignores the list of suites in the handshake. */
function demandSuite(socket: TLSSocket, { cipherSuites = [] }: TlsOptions): void {
  if (cipherSuites.length === 0 || socket.getProtocol() === "TLSv1.3") return;
  const { name } = socket.getCipher();
  if (!cipherSuites.map(openSslName).includes(name)) throw new Error(`the cipher suite ${name} is not among tls_cipher_suites`);
}

/** Rejects only with `verifyPeer`. Otherwise an invalid certificate is treated as absent. */
async function verifiedPeer(
  clock: Clock,
  socket: TLSSocket,
  options: TlsOptions,
  trusted?: TrustedCaLists,
): Promise<PeerCertificate> {
  const { verifyPeer, requestsPeerCertificate, caPem = [] } = options;
  if (!verifyPeer && !(requestsPeerCertificate && socket.authorized)) return unverifiedPeer;
  try {
    if (runtimeNeedsPeerReverify) await reverifyPeer(socket, trusted?.all ?? caPem, clock.wall());
    return peerCertificateOf(socket);
  } catch (error) {
    if (verifyPeer) throw error;
    return unverifiedPeer;
  }
}

function clientHandshake(
  clock: Clock,
  dependencies: Duplex,
  options: ClientTlsOptions,
  trusted: TrustedCaLists | undefined,
): Promise<TLSSocket> {
  const { serverName, verifyPeer } = options;
  return new Promise((resolve, reject) => {
    const socket = tls().connect({
      secureContext: contextFor("client", trusted === undefined ? options : { ...options, caPem: trusted.given }),
      socket: dependencies,
      rejectUnauthorized: verifyPeer,
      ...alpnOptionsOf(options),
      // An IP address is compared with the certificate, but cannot be sent as the TLS server name.
      ...(serverName === undefined ? {} : net().isIP(serverName) === 0 ? { servername: serverName } : { host: serverName }),
      // If there is no name to compare with, only the certificate chain is verified. That is
      // Consul's verify_outgoing without verify_server_hostname.
      ...(serverName === undefined || options.skipsNameCheck ? { checkServerIdentity: () => undefined } : {}),
    });
    socket.once("secureConnect", () => resolve(socket));
    // A socket that has rejected a certificate no longer exposes it.
    let shown: CertificateDates | undefined;
    if (verifyPeer)
      socket.prependOnceListener("secure", () => {
        shown = socket.getPeerCertificate();
      });
    // This listener stays, because an error after the rejection would otherwise be unhandled.
    socket.on("error", (error) => reject(withValidityTimes(error, shown, clock.wall())));
    socket.once("close", () => reject(new Error("EOF")));
  });
}

type CertificateDates = { readonly valid_from?: string; readonly valid_to?: string };

/** Adds the clock's time and the certificate's, because a wrong clock is a common cause. */
function withValidityTimes(error: unknown, shown: CertificateDates | undefined, now: EpochMillis): unknown {
  const code = errnoOf(error);
  if (code !== "CERT_NOT_YET_VALID" && code !== "CERT_HAS_EXPIRED") return error;

  const start = Date.parse(shown?.valid_from ?? "");
  const end = Date.parse(shown?.valid_to ?? "");
  if (now < start) return new Error(certificateValidityText(now, "before", start));
  if (now > end) return new Error(certificateValidityText(now, "after", end));
  return new Error(certificateValidityText(now, code === "CERT_HAS_EXPIRED" ? "after" : "before", Number.NaN));
}

/**
 * Makes any byte stream usable for TLS, for example one with bytes put back in front. `above`
 * returns the socket of TLS once the handshake is over.
 */
function duplexOver(stream: ByteStream, above: () => TLSSocket | undefined): Duplex {
  const read = (): void => {
    const socket = above();
    // Deno would decrypt and keep all that a peer sends to a paused socket.
    if (socket?.isPaused()) socket.once("resume", read);
    else stream.read().then(pass, (error) => duplex.destroy(error as Error));
  };
  const pass = (chunk: Uint8Array | undefined): void => {
    if (chunk !== undefined) duplex.push(chunk);
    // The last bytes get a turn to complete the handshake.
    else setImmediate(() => duplex.push(null));
  };
  const duplex: Duplex = new (nodeStream().Duplex)({
    read,
    write(chunk: Uint8Array, _encoding, done) {
      if (stream.write(chunk)) done();
      else stream.drained().then(() => done(), done);
    },
    final(done) {
      stream.closeWrite().then(() => done(), done);
    },
    destroy(error, done) {
      stream.abort(error ?? closedLocallyError);
      done(error);
    },
  });
  return duplex;
}

/** Lets `socket.end()` end the transport's writing side, without TLS's closing alert. */
function endWithoutAlert(socket: TLSSocket, dependencies: Duplex): void {
  socket._final = (done) => void dependencies.end(done);
}

/**
 * Lets `socket.end()` finish only when `stream` has taken everything. Deno finishes earlier, and
 * closing the socket would then discard the last bytes.
 */
function finishWithStream(socket: TLSSocket, duplex: Duplex, stream: ByteStream): void {
  async function flush(): Promise<void> {
    // Deno hands over each piece only after the one before has been written.
    do await new Promise((resolve) => duplex.write(emptyBytes, () => setImmediate(resolve)));
    while (duplex.writableLength > 0 && !duplex.destroyed);

    // A peer on Deno stops sending when it sees the end of the TCP stream. So the stream is only
    // closed here if the peer has already finished.
    if (socket.readableEnded) await stream.closeWrite();
  }

  const sendAlert = socket._final.bind(socket);
  socket._final = (done) =>
    sendAlert((error) => {
      if (error) done(error);
      else flush().then(() => done(), done);
    });
}
