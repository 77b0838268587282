import { type Bytes, utf8 } from "../types/bytes.ts";
import type { Cancel } from "../types/cancel.ts";
import type { Millis } from "../types/ids.ts";
import type { Address } from "./net.ts";
import type { PeerCertificate, TlsOptions } from "./streams.ts";

/**
 * Web-standard handlers, because Hono uses them and edge runtimes call them. `Request` and
 * `Response` are opaque to core; only plugins look inside. The request's own signal is aborted when
 * the client disconnects.
 */
interface WebRequest {
  readonly method: string;
  readonly url: string;
}
interface WebResponse {
  readonly status: number;
}

/** Speaks HTTP/1.x, and with TLS also HTTP/2. A request looks the same in both. */
export interface HttpServer {
  /** Rejects with `address-in-use`. */
  serve(options: HttpServeOptions): Promise<HttpListener>;
}

/** Of the file of a Unix socket. "" keeps what the system gives it. */
export interface UnixSocketPermissions {
  /** A name or a number. */
  readonly user: string;
  readonly group: string;
  /** Octal. */
  readonly mode: string;
}

export interface HttpServeOptions {
  /** An address, or the path of a Unix socket. Port 0 picks a free port. */
  readonly at: Address | { readonly path: string };
  /** Used if `at` is a Unix socket. */
  readonly socketAccess?: UnixSocketPermissions;
  /** Called for each handshake, so certificates can change while the listener runs. */
  readonly tls?: () => TlsOptions;
  /** Called before the body is read for `fetch`. If it gives an answer, `fetch` is not called. */
  readonly checkPeer?: (peer?: PeerCertificate) => Promise<WebResponse | undefined>;
  /** `peer` is given with `tls`. An answer with "Connection: close" ends the connection. */
  readonly fetch: (request: WebRequest, from: Address, peer?: PeerCertificate) => WebResponse | Promise<WebResponse>;
  /**
   * Handles requests without creating a Request. It is called first; if it returns undefined,
   * `fetch` handles the request. Runtimes without sockets call only `fetch`.
   */
  readonly direct?: (request: DirectRequest) => DirectResponse | Promise<DirectResponse> | undefined;
  readonly limits: HttpLimits;
}

interface HttpLimits {
  /** The maximum number of bytes of all headers together. Beyond that the answer is 431. */
  readonly headerBytesMax: number;
  /** Of a body for `fetch`, which gets it whole. Beyond that the answer is 413. Default: 16 MiB. */
  readonly bodyBytesMax?: number;
  /** The largest request that the settings allow. A client may have one on each connection. */
  readonly requestBytesMax?: number;
  /**
   * The maximum number of open connections from one IP address. Further ones get a 429.
   * This is a function because a reload may change it.
   */
  readonly connectionsPerClientMax: () => number;
}

export interface DirectRequest {
  readonly method: string;
  /** Path and query exactly as sent. */
  readonly target: string;
  /** `name` must be in lower case. */
  header(name: string): string | undefined;
  /** All headers, with their names in lower case. */
  headers(): Iterable<[name: string, value: string]>;
  readonly from: Address;
  /**
   * The whole body. Rejects with `too-large` beyond `bytesMax`, and with `connection-closed` when
   * the client disconnects.
   */
  body(bytesMax: number): Promise<Bytes>;
  /**
   * Replaces `body` for an upload of any size. The client must wait while no piece is taken.
   * Throws as `body` rejects. Left out where the body is in memory already.
   */
  bodyPieces?(bytesMax: number): AsyncIterable<Bytes>;
  /**
   * Charges the client for `length` bytes of memory until the request ends. False without room.
   * Left out where clients have no budget.
   */
  reserve?(length: number): boolean;
  /** @unstable The account of the connection. Left out where clients have no budget. */
  readonly account?: { readonly isVerified: boolean; verify(): void };
  /** Aborted when the client disconnects. Created on first use. */
  readonly cancel: Cancel;
}

export interface DirectResponse {
  readonly status: number;
  /** Name, value, name, value… Content-Length is added. */
  readonly headers: readonly string[];
  /** For HEAD, only its length is sent. */
  readonly body: Bytes;
  /**
   * Replaces the body. It is read as fast as the client reads, and cancelled if that is gone.
   * If it fails, the response is broken off in a way that the client can tell from its end.
   */
  readonly stream?: BodyStream;
}

/**
 * The response to a request that has ended only because its client disconnected. A server may close
 * the connection instead of sending it.
 */
export const cancelledResponse: Omit<DirectResponse, "stream"> = {
  status: 500,
  headers: ["Content-Type", "text/plain; charset=utf-8"],
  body: utf8("The client disconnected"),
};

/** The part of a web-standard ReadableStream that a server uses. */
export interface BodyStream {
  getReader(): {
    read(): Promise<{ readonly done: boolean; readonly value?: Bytes | undefined }>;
    cancel(): Promise<void>;
  };
}

export interface HttpListener {
  readonly local: Address | { readonly path: string };
  /**
   * Stops accepting connections, gives current requests `deadline` milliseconds to finish, then
   * aborts them.
   */
  close(deadline: Millis): Promise<void>;
}

/** Sends HTTP and HTTPS requests. Every status is a response, and no error. */
export interface HttpClient {
  /**
   * Rejects with `connection-refused`, `timeout`, `cancelled`, `connection-closed` or `exhausted`.
   * The messages are those of Go's HTTP client.
   */
  request(request: HttpClientRequest): Promise<HttpClientResponse>;
}

/**
 * A request of {@link HttpClient}, with bounds on its time in milliseconds and on the size of its
 * response.
 */
export interface HttpClientRequest {
  readonly method: string;
  readonly url: string;
  /** The Unix socket to connect to, instead of the URL's host. */
  readonly socketPath?: string;
  /** Ignore HTTP_PROXY and its like, as for the metadata service of a cloud. */
  readonly withoutProxy?: boolean;
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
  readonly body?: Bytes;
  /** Timeout for the whole exchange. Undefined: no limit. */
  readonly timeout?: Millis;
  readonly tls?: Partial<TlsOptions> & { readonly skipVerify?: boolean };
  /**
   * The maximum number of redirects to follow; more are an error. With the default 0, the redirect
   * itself is the answer.
   */
  readonly redirectsMax?: number;
  /** Do not reuse the connection afterwards. */
  readonly closeAfter?: boolean;
  readonly cancel?: Cancel;
  /**
   * Receives the body of a successful answer piece by piece while it arrives. The `body` of the
   * response is then empty. Must not throw. If it returns a promise, reading waits for it, and the
   * request fails if it rejects.
   */
  readonly receive?: (piece: Bytes) => unknown;
  /** Called when the body of a successful answer begins, before `receive`. Must not throw. */
  readonly receiveHead?: (head: Pick<HttpClientResponse, "status" | "statusText" | "headers">) => void;
  /**
   * The maximum number of bytes of the body. A longer one is cut, `truncated` is set, and the rest
   * is not read. Default: no limit, but 64 KiB for a refusal of a request with `receive`.
   */
  readonly responseBytesMax?: number;
  /**
   * The status and the headers are enough. If the body then breaks off, or is not complete at the
   * timeout, the answer has what has arrived, and `truncated` is set.
   */
  readonly bodyMayBreakOff?: boolean;
}

/** A response with its body. `truncated` is true if the body exceeded the request's limit. */
export interface HttpClientResponse {
  readonly status: number;
  /** The reason phrase, e.g. "OK". */
  readonly statusText: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Bytes;
  readonly truncated: boolean;
}
