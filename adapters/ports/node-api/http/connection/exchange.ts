/**
 * An HTTP/2 stream. Its request goes through the same parser, limits and handlers as HTTP/1.1.
 *
 *   stream ──headers──► a head as in HTTP/1.1 ──grammar.ts──► IncomingRequest ──► `direct` or `fetch`
 *          ──data─────► body.ts ──────────────────────────────┘
 */

import { type Bytes, emptyBytes, utf8 } from "../../../../../core/base/bytes.ts";
import { unlessCancelled } from "../../../../../core/base/errors/cancellation.ts";
import type { Millis } from "../../../../../core/base/types/ids.ts";
import { isBodiless } from "../../../../../core/formats/go/http-status.ts";
import type { DirectResponse } from "../../../../../core/ports/http.ts";
import type { Http2Headers, Http2ServerStream } from "../../../../../core/ports/http2.ts";
import { type BodyFlowControl, type Framing, RequestBody } from "./body.ts";
import type { AdmittedClient } from "./clients.ts";
import type { BodyStreamReader, FetchResponse } from "./fetch.ts";
import { type ParseFailure, parseFailure, readHead } from "./grammar.ts";
import { headerIn, type RequestHead } from "./head.ts";
import {
  internalErrorResponse,
  overloadedResponse,
  parseFailureOf,
  plainTextHeaders,
  type SharedServerContext,
  serverWideResponse,
  type TimeoutTarget,
  tooMuchUnread,
} from "./http-connection.ts";
import { IncomingRequest } from "./request.ts";

/** Connection-specific headers of HTTP/1.1, which must not be sent in HTTP/2. */
const hopByHop: ReadonlySet<string> = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"]);

/** The charge for a stream covers a response up to this size. */
const uncountedBytesMax = 4096;

/** One request and its response. */
export class Exchange implements BodyFlowControl, TimeoutTarget {
  since: Millis;
  /** The handler has asked for "Connection: close". */
  closesConnection = false;
  readonly #owner: SharedServerContext;
  readonly #stream: Http2ServerStream;
  readonly #client: AdmittedClient;
  /** The body while it is arriving. */
  #body: RequestBody | undefined;
  #whenWanted: (() => void) | undefined;
  #target = "";
  #isResponding = false;
  #isWriting = false;
  #isRefused = false;

  constructor(owner: SharedServerContext, stream: Http2ServerStream, client: AdmittedClient) {
    this.#owner = owner;
    this.#stream = stream;
    this.#client = client;
    this.since = owner.now();
  }

  get waitsFor(): TimeoutTarget["waitsFor"] {
    // A client cannot keep a refused request in memory by not reading the refusal.
    if (this.#isRefused) return "end";
    return this.#isWriting ? "write" : this.#body === undefined ? "response" : "body";
  }

  destroy(): void {
    this.#stream.reset();
  }

  sendContinue(): void {
    this.#stream.sendContinue();
  }

  flowChanged(): void {
    this.#whenWanted?.();
  }

  turn(): Promise<void> | undefined {
    const { queues } = this.#owner;
    return queues.mustWait() ? queues.next(this.#client, this.#target, this.#stream.cancel) : undefined;
  }

  /** Resolves when the handler has finished, and its response is sent or the client is gone. */
  async run(): Promise<void> {
    const { account } = this.#client;
    const head = headOf(this.#stream.headers, this.#owner.headerBytesMax);
    if ("reason" in head) return this.#refuse(head);
    if (this.#owner.queues.refuses(this.#client, head.target)) {
      this.#isRefused = true;
      return this.#send(overloadedResponse, head.method === "HEAD");
    }

    this.#target = head.target;
    const request = new IncomingRequest(head, this.#client, this.#bodyOf(head));
    this.#stream.cancel.addEventListener("abort", () => request.clientGone());
    try {
      const turn = this.turn();
      if (turn !== undefined) await turn;
      const response = await this.#dispatch(head, request).catch((error: unknown) => this.#failure(error));
      const whole = response.body instanceof Uint8Array && response.body.length > uncountedBytesMax ? response.body : undefined;
      if (whole === undefined) await this.#send(response, head.method === "HEAD");
      else if (!account.hold(whole)) return this.#refuseResponse(head);
      else await this.#send(response, head.method === "HEAD").finally(() => account.release(whole));
    } catch (error) {
      this.#failure(error);
      // The head may have been sent, so only a reset can show that the response is incomplete.
      this.destroy();
    } finally {
      request.release();
    }
  }

  #refuse({ status, body }: Omit<ParseFailure, "reason">): Promise<void> {
    if (status === 431) this.#owner.onHeadersTooLarge?.();
    this.#isRefused = !this.#isResponding;
    return this.#send({ status, headers: plainTextHeaders, body: utf8(body) }, false);
  }

  /** A write has already been applied by now, and a 429 would make its client repeat it. */
  async #refuseResponse({ method }: RequestHead): Promise<void> {
    if (method === "GET" || method === "HEAD") await this.#refuse(tooMuchUnread);
    else this.destroy();
  }

  async #dispatch(head: RequestHead, request: IncomingRequest): Promise<FetchResponse> {
    const direct = await (serverWideResponse(head) ?? this.#owner.direct(request));
    if (direct === undefined) return this.#owner.fetch(request);
    return direct.stream === undefined ? direct : { ...direct, body: direct.stream.getReader() };
  }

  #failure(error: unknown): DirectResponse {
    if (!this.#stream.cancel.aborted) this.#owner.failed(error);
    return internalErrorResponse;
  }

  #bodyOf(head: RequestHead): Bytes | RequestBody {
    if (!this.#stream.hasBody) return emptyBytes;
    const framing = new StreamFraming();
    const body = new RequestBody(head, this.#client.account, this, framing);
    this.#body = body;
    // A rejection closes the stream, which cancels the handler.
    this.#receive(body, framing, head)
      .catch((error: unknown) => (this.#stream.cancel.aborted ? undefined : this.#refuse(parseFailureOf(error))))
      .catch(() => this.destroy());
    return body;
  }

  async #receive(body: RequestBody, framing: StreamFraming, head: RequestHead): Promise<void> {
    const stream = this.#stream;
    for (let bytes = await stream.read(); bytes !== undefined; bytes = await stream.read()) {
      body.arrived(bytes);
      while (body.isFull)
        await unlessCancelled(
          new Promise<void>((resolve) => {
            this.#whenWanted = resolve;
          }),
          stream.cancel,
        );
    }
    const isStated = headerIn(head, "content-length") !== undefined;
    if (isStated && framing.length !== head.contentLength) return this.destroy();
    framing.ended = true;
    body.arrived(emptyBytes);
    this.#body = undefined;
  }

  async #send({ status, headers, body, closes }: FetchResponse, isHead: boolean): Promise<void> {
    const stream = this.#stream;
    const isWhole = body instanceof Uint8Array;
    const isFirst = !this.#isResponding;
    const hasBody = isFirst && !isHead && !isBodiless(status) && !(isWhole && body.length === 0);
    if (!isWhole && !hasBody) await body.cancel();
    if (!isFirst) return;
    this.#isResponding = true;
    this.closesConnection = closes === true;
    const length = isWhole && !isBodiless(status) ? ["content-length", String(body.length)] : [];
    stream.respond([":status", String(status), ...endToEnd(headers), ...length], hasBody ? "body" : "nothing");
    if (hasBody) await (isWhole ? this.#written(stream.write(body)) : this.#sendPieces(body));
    await this.#written(stream.end());
  }

  async #sendPieces(body: BodyStreamReader): Promise<void> {
    const stream = this.#stream;
    const { account } = this.#client;
    try {
      for (;;) {
        const { value: piece } = await unlessCancelled(body.read(), stream.cancel);
        if (piece === undefined) return;
        if (account.hold(piece)) await this.#written(stream.write(piece)).finally(() => account.release(piece));
        else this.destroy();
        if (this.#owner.queues.over) await this.#owner.queues.next(this.#client);
      }
    } finally {
      if (stream.cancel.aborted) await body.cancel();
    }
  }

  async #written(writing: Promise<void>): Promise<void> {
    this.#isWriting = true;
    this.since = this.#owner.now();
    await writing;
    this.#isWriting = false;
  }
}

/** The body of a stream has no framing of its own. It ends when the stream says so. */
class StreamFraming implements Framing {
  ended = false;
  length = 0;

  read(bytes: Bytes, take: (data: Bytes) => void): number {
    this.length += bytes.length;
    if (bytes.length > 0) take(bytes);
    return bytes.length;
  }
}

/** Converts the headers to an HTTP/1.1 head, and parses that (RFC 9113, 8.2 and 8.3). */
function headOf(headers: Http2Headers, bytesMax: number): RequestHead | ParseFailure {
  const pseudo = new Map<string, string>();
  let lines = "";
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] as string;
    const value = headers[at + 1] as string;
    if (/[\r\n]/.test(value) || !/^:?[^\r\n:]+$/.test(name) || hopByHop.has(name)) return parseFailure(400, "invalid header");
    if (name.startsWith(":")) pseudo.set(name, value);
    else if (name !== "host" || !pseudo.has(":authority")) lines += `${name}: ${value}\r\n`;
    if (lines.length > bytesMax) return parseFailure(431);
  }
  const authority = pseudo.get(":authority");
  const first = `${pseudo.get(":method") ?? ""} ${pseudo.get(":path") ?? authority ?? ""} HTTP/1.1\r\n`;
  const host = authority === undefined ? "" : `host: ${authority}\r\n`;
  const head = readHead(Buffer.from(`${first}${host}${lines}\r\n`, "latin1"), 0, bytesMax);
  return head === "incomplete" ? parseFailure(400) : head;
}

function endToEnd(headers: readonly string[]): string[] {
  const kept: string[] = [];
  for (let at = 0; at < headers.length; at += 2) {
    const name = (headers[at] as string).toLowerCase();
    if (!hopByHop.has(name)) kept.push(name, headers[at + 1] as string);
  }
  return kept;
}
