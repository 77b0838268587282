import type { Socket } from "node:net";
import type { Clock } from "../../core/ports/clock.ts";
import type { TlsOptions } from "../../core/ports/streams.ts";
import { utf8 } from "../../core/types/bytes.ts";
import { SocketStream } from "./socket-stream.ts";
import { handshake, handshakeTimeoutOf } from "./tls.ts";

/** The type of record with which every handshake begins. */
const handshakeRecord = 22;
/** Go's answer. Scripts look for its text. */
const plainRefusal = "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

/** Starts TLS on an accepted connection, in bounded time. Resolves with a paused socket. */
export async function httpsHandshake(clock: Clock, socket: Socket, options: TlsOptions): ReturnType<typeof handshake> {
  const stream = new SocketStream(socket);
  const timer = clock.after(handshakeTimeoutOf(options), () => stream.abort(new Error("i/o timeout")));
  try {
    const first = await stream.read();
    if (first === undefined) throw new Error("EOF");
    stream.unread(first);
    if (first[0] === handshakeRecord) return await handshake(clock, stream, "server", { protocols: ["http/1.1"], ...options });
    stream.write(utf8(plainRefusal));
    await stream.closeWrite();
    throw new Error("the client does not speak TLS");
  } finally {
    timer.cancel();
  }
}
