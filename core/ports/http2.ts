import type { Bytes } from "../types/bytes.ts";
import type { Cancel } from "../types/cancel.ts";
import type { Millis } from "../types/ids.ts";
import type { ByteStream } from "./streams.ts";

/**
 * Speaks HTTP/2 (RFC 9113) on a connection that is already open. The first byte of the server port
 * or a TLS handshake has chosen the protocol before. A session owns its connection; aborting the
 * connection ends the session and all its streams.
 */
export interface Http2 {
  serve(connection: ByteStream, options: Http2ServeOptions): Http2Session;
  connect(connection: ByteStream): Http2Client;
}

/** Name, value, name, value… Names are in lower case, and those such as ":path" come first. */
export type Http2Headers = readonly string[];

export interface Http2ServeOptions {
  /** Most requests at a time. A client that obeys the protocol waits for one to end. */
  readonly streamsMax: number;
  /** Of the headers of one request, uncompressed. More end the stream or the connection. */
  readonly headerBytesMax: number;
  /** Most time for the client's preface, and for the headers of a request once they have begun. */
  readonly headTimeout: Millis;
  /** Answers a request. When it settles, the stream is reset unless the answer has ended. */
  readonly handleRequest: (stream: Http2ServerStream) => Promise<void>;
}

export interface Http2Session {
  /** Resolves when the connection has ended: with the reason, if the peer broke a rule. */
  readonly closed: Promise<Error | undefined>;
  /** Accepts no further streams, and ends the connection after the last one. */
  close(): void;
}

export interface Http2Client extends Http2Session {
  /** Throws `connection-closed` if the session has ended. */
  request(headers: Http2Headers, body: Bytes): Http2Stream;
}

export interface Http2Stream {
  /** The headers that the peer has sent so far, followed by its trailers. */
  readonly headers: Http2Headers;
  /** Aborted when the stream has ended, for whatever reason. */
  readonly cancel: Cancel;
  /**
   * The next bytes of the peer's body, or undefined at its end. Only one read at a time. A caller
   * that does not read slows the sender down. Rejects with `connection-closed` after a reset.
   */
  read(): Promise<Bytes | undefined>;
  reset(): void;
}

/** After a reset, nothing is sent any more, and the promises reject with `connection-closed`. */
export interface Http2ServerStream extends Http2Stream {
  /** False if the request has ended with its headers. */
  readonly hasBody: boolean;
  /** Sends the status 100, which asks for the body. */
  sendContinue(): void;
  /** Sends the headers, and says what follows them. `end` must be called in each case. */
  respond(headers: Http2Headers, follows: "nothing" | "body" | "trailers"): void;
  /** Resolves when the client has room for more. `bytes` are not copied, and must not change. */
  write(bytes: Bytes): Promise<void>;
  /** Resolves when the whole answer has been sent. */
  end(trailers?: Http2Headers): Promise<void>;
}
