/** A connection of HTTP/2. */
import http2 from "node:http2";
import type { Socket } from "node:net";
import { withTimeout } from "../../../core/time/with-timeout.ts";
import { deferDestroy } from "../../node-api/http2.ts";
import { AttemptError } from "../fetch/sending.ts";
import { abortable } from "../waiting.ts";
import { clock, type Route } from "./dial.ts";
import type { Connection, RequestStream } from "./exchange.ts";
import type { EncodedRequest } from "./request.ts";
import { headerBytesMax, type ResponseHead } from "./response.ts";

/** Below the 5 s after which many servers close a connection, some without GOAWAY. */
const idleTimeMax = 4000;
const headersMax = 2000;
/** With the default of 10, Node resets streams while a few hundred uploads are under way. */
const sessionMegabytesMax = 512;
const { NGHTTP2_REFUSED_STREAM } = http2.constants;

/** Waits for the server's settings, which prove that it speaks HTTP/2 and limit the streams. */
export async function openHttp2(socket: Socket, route: Route, signal: AbortSignal): Promise<Connection> {
  const session = http2.connect(route.origin, {
    createConnection: () => socket,
    settings: { enablePush: false, maxHeaderListSize: headerBytesMax },
    maxHeaderListPairs: headersMax,
    maxSessionMemory: sessionMegabytesMax,
  });
  deferDestroy(session);
  const connection = new Http2Connection(session, socket);
  const ready = new Promise((resolve, reject) => {
    session.once("remoteSettings", resolve).on("error", reject);
    session.on("close", () => reject(new Error("the server does not speak HTTP/2")));
  });
  try {
    await abortable(withTimeout(clock, route.connectTimeout, ready), signal);
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

class Http2Connection implements Connection {
  requests = 1;
  expiresAt = 0;
  readonly #session: http2.ClientHttp2Session;
  readonly #socket: Socket;
  /** After GOAWAY, the server processes no stream above this one. */
  #lastStreamId = Infinity;

  constructor(session: http2.ClientHttp2Session, socket: Socket) {
    this.#session = session;
    this.#socket = socket;
    session.on("goaway", (_code, lastStreamId) => (this.#lastStreamId = lastStreamId));
    session.on("close", () => socket.destroy());
  }

  get #isOpen(): boolean {
    return this.#lastStreamId === Infinity && !this.#session.closed && !this.#session.destroyed && this.#socket.writable;
  }

  get hasCapacity(): boolean {
    return this.#isOpen && this.requests < (this.#session.remoteSettings.maxConcurrentStreams ?? Infinity);
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  start(request: EncodedRequest, onHead: (head: ResponseHead) => void): RequestStream {
    const { host, ...others } = request.headers;
    const headers = { ":method": request.method, ":path": request.path, ":authority": host, ...others };
    // `stream.close` would first end the body, so that the server took a part for the whole.
    const reset = new AbortController();
    let stream: http2.ClientHttp2Stream;
    try {
      if (!this.#isOpen) throw new AttemptError("connect-failure", new Error("the server is closing the connection"));
      stream = this.#session.request(headers, { endStream: !request.body, signal: reset.signal });
    } catch (error) {
      this.#release();
      throw error;
    }
    this.#socket.ref();
    const cancel = (): void => reset.abort();
    const isComplete = (): boolean => stream.readableEnded && !stream.rstCode;
    stream.once("close", () => this.#release());
    stream.on("response", (fields) => {
      const rawHeaders = Object.entries(fields).flatMap(([name, values]) => [values].flat().flatMap((one) => [name, `${one}`]));
      onHead({ request, status: Number(fields[":status"]), statusText: "", rawHeaders, body: stream, isComplete, cancel });
    });
    const isRefused = (): boolean => stream.rstCode === NGHTTP2_REFUSED_STREAM || (stream.id ?? 0) > this.#lastStreamId;
    return { outgoing: stream, cancel, isRefused };
  }

  close(): void {
    this.#session.destroy();
    this.#socket.destroy();
  }

  #release(): void {
    this.expiresAt = performance.now() + idleTimeMax;
    if (--this.requests === 0) this.#socket.unref();
  }
}
