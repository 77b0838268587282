import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import type { ByteStream } from "../../core/ports/streams.ts";
import { AgentError } from "../../core/types/errors.ts";
import { builtin } from "./builtin.ts";

const nodeStream = builtin<typeof import("node:stream")>("node:stream");

/**
 * Makes any byte stream usable for TLS, for example one with bytes put back in front. `above`
 * returns the socket of TLS once the handshake is over.
 */
export function duplexOver(stream: ByteStream, above: () => TLSSocket | undefined): Duplex {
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
      stream.abort(error ?? new AgentError("closed", { message: "use of closed network connection" }));
      done(error);
    },
  });
  return duplex;
}

/** Lets `socket.end()` end the transport's writing side, without TLS's closing alert. */
export function endWithoutAlert(socket: TLSSocket, dependencies: Duplex): void {
  socket._final = (done) => void dependencies.end(done);
}
