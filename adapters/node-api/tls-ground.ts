import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import type { ByteStream } from "../../core/ports/streams.ts";
import { AgentError } from "../../core/types/errors.ts";
import { builtin } from "./builtin.ts";

const nodeStream = builtin<typeof import("node:stream")>("node:stream");

/** Bun closes both directions of TLS when its ground ends, so no answer could follow. */
const hidesEnd = "Bun" in globalThis;

/**
 * Makes any byte stream usable for TLS, for example one with bytes put back in front. `above`
 * returns the socket of TLS once the handshake is over.
 */
export function duplexOver(stream: ByteStream, above: () => TLSSocket | undefined): Duplex {
  /** Deno would decrypt and keep all that a peer sends to a paused socket. */
  const unlessPaused = (act: () => void): void => {
    const socket = above();
    if (socket?.isPaused()) socket.once("resume", () => unlessPaused(act));
    else act();
  };
  const read = (): void => {
    stream.read().then(
      (chunk) => (chunk === undefined ? endSoon() : duplex.push(chunk)),
      (error) => duplex.destroy(error as Error),
    );
  };
  /** The last bytes get a turn to complete the handshake, and to be decrypted. */
  const endSoon = (): void => void setImmediate(() => unlessPaused(end));
  const end = (): void => {
    const socket = above();
    if (socket === undefined || !hidesEnd) duplex.push(null);
    else if (duplex.readableLength > 0) duplex.once("data", endSoon);
    else socket.push(null);
  };
  const duplex: Duplex = new (nodeStream().Duplex)({
    read: () => unlessPaused(read),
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

/** Lets `socket.end()` end the ground's writing side, without TLS's closing alert. */
export function endWithoutAlert(socket: TLSSocket, ground: Duplex): void {
  socket._final = (done) => void ground.end(done);
}
