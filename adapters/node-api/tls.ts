import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import type { Clock } from "../../core/ports/clock.ts";
import type { ByteStream, SecureStream, Tls, TlsOptions } from "../../core/ports/streams.ts";
import { inTime } from "../../core/time/in-time.ts";
import type { Millis } from "../../core/types/ids.ts";
import { AgentError } from "../../core/types/errors.ts";
import { builtin } from "./builtin.ts";
import { goText } from "./go-errors.ts";
import { type Authorities, MachineTrust } from "./machine-trust.ts";
import { SocketStream } from "./socket-stream.ts";

const nodeStream = builtin<typeof import("node:stream")>("node:stream");
const tls = builtin<typeof import("node:tls")>("node:tls");
const net = builtin<typeof import("node:net")>("node:net");

/** The same as Consul's `limits.https_handshake_timeout` and `rpc_handshake_timeout`. */
const handshakeTimeout: Millis = 5_000;

/**
 * Whether TLS can take over the socket of a stream. Deno continues to read from such a socket, and
 * swallows the beginning of the handshake. So on Deno, TLS runs on top of the stream instead, as it
 * does everywhere if the stream has no socket.
 */
const handsSocketsOver = !("Deno" in globalThis);

/** `Tls` over node:tls. Starts TLS on a connection that is already open. */
export function createTls(clock: Clock): Tls {
  const trust = new MachineTrust(clock, process.env);
  return {
    async wrap(stream, side, options) {
      const trustsMachine = side === "client" && options.verifyPeer && (options.caPem ?? []).length === 0;
      return wrap(clock, stream, side, options, trustsMachine ? await trust.authorities() : undefined);
    },
  };
}

async function wrap(
  clock: Clock,
  stream: ByteStream,
  side: "client" | "server",
  options: TlsOptions,
  trusted: Authorities | undefined,
): Promise<SecureStream> {
  const ground = stream instanceof SocketStream && handsSocketsOver ? stream.takeSocket() : duplexOver(stream);
  // A peer that closes its side during the handshake has given up. After the handshake it may do
  // so.
  ground.allowHalfOpen = false;
  try {
    const socket = await inTime(
      clock,
      handshakeTimeout,
      side === "client" ? clientHandshake(ground, options, trusted) : serverHandshake(ground, options),
      "i/o timeout",
    );
    ground.allowHalfOpen = true;
    socket.allowHalfOpen = true;
    socket.pause();
    const peerName = commonName(socket);
    return new SocketStream(socket, {
      local: stream.local,
      remote: stream.remote,
      ...(peerName === undefined ? {} : { peerName }),
    });
  } catch (error) {
    ground.destroy();
    const code = error instanceof AgentError ? error.code : "connection-closed";
    // All three runtimes read plain text as a record of an unknown version.
    const reason = /wrong.version.number/i.test(goText(error)) ? "the other side does not speak TLS" : goText(error);
    throw new AgentError(code, { message: `tls: handshake failed: ${reason}`, cause: error });
  }
}

/** Options of `tls.createSecureContext` for either side. */
export function secureContextOptions(options: Partial<TlsOptions>): {
  ca?: string[];
  cert?: string;
  key?: string;
  minVersion: "TLSv1.2";
} {
  return {
    ...(options.caPem === undefined || options.caPem.length === 0 ? {} : { ca: [...options.caPem] }),
    ...(options.certificatePem === undefined ? {} : { cert: options.certificatePem }),
    ...(options.keyPem === undefined ? {} : { key: options.keyPem }),
    minVersion: "TLSv1.2",
  };
}

function clientHandshake(ground: Duplex, options: TlsOptions, trusted: Authorities | undefined): Promise<TLSSocket> {
  const { serverName, verifyPeer, certificatePem, protocols } = options;
  return new Promise((resolve, reject) => {
    const socket = tls().connect({
      ...secureContextOptions(trusted === undefined ? options : { ...options, caPem: trusted.certificates }),
      ...(trusted === undefined || certificatePem !== undefined ? {} : { secureContext: trusted.context }),
      socket: ground,
      rejectUnauthorized: verifyPeer,
      ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
      // An address is compared with the certificate, but TLS has no place to name it to the server.
      ...(serverName === undefined ? {} : net().isIP(serverName) === 0 ? { servername: serverName } : { host: serverName }),
      // If there is no name to compare with, only the certificate chain is verified. That is
      // Consul's verify_outgoing without verify_server_hostname.
      ...(serverName === undefined ? { checkServerIdentity: () => undefined } : {}),
    });
    socket.once("secureConnect", () => resolve(socket));
    // This listener stays, because an error after the refusal would have no other one.
    socket.on("error", reject);
    socket.once("close", () => reject(new Error("EOF")));
  });
}

/**
 * Gives the connection to a server that never listens. Only tls.Server checks a client's
 * certificate.
 */
function serverHandshake(ground: Duplex, options: TlsOptions): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const server = tls().createServer({
      ...secureContextOptions(options),
      requestCert: options.verifyPeer,
      rejectUnauthorized: options.verifyPeer,
      handshakeTimeout,
    });
    server.once("secureConnection", resolve);
    server.on("tlsClientError", reject);
    ground.once("close", () => reject(new Error("EOF")));
    server.emit("connection", ground);
  });
}

function commonName(socket: TLSSocket): string | undefined {
  const certificate = socket.getPeerCertificate();
  const name = certificate?.subject?.CN;
  return Array.isArray(name) ? name[0] : name;
}

/**
 * Makes any byte stream usable for TLS, for example one with bytes put back in front, or a stream
 * of a multiplexer.
 */
function duplexOver(stream: ByteStream): Duplex {
  const duplex: Duplex = new (nodeStream().Duplex)({
    read() {
      stream.read().then(
        (chunk) => duplex.push(chunk ?? null),
        (error) => duplex.destroy(error as Error),
      );
    },
    write(chunk: Uint8Array, _encoding, done) {
      if (stream.write(chunk)) done();
      else stream.drained().then(() => done(), done);
    },
    final(done) {
      stream.closeWrite().then(() => done(), done);
    },
    destroy(error, done) {
      stream.abort(error ?? new AgentError("closed", { message: "use of closed network connection" }));
      done(error);
    },
  });
  return duplex;
}
