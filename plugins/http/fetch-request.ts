/** Adapts the web's Request and Response to `HttpApp.handle`, for the edge and for embedding. */

import { type Bytes, emptyBytes, readWhole } from "../../core/base/bytes.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { Cancel } from "../../core/base/types/cancel.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import { anyCancel, bodyTooLargeError } from "./request.ts";
import type { HttpReply } from "./route.ts";

export class FetchRequest implements DirectRequest {
  readonly target: string;
  readonly from: Address;
  readonly #request: Request;
  readonly #closing: Cancel | undefined;

  /** `closing` ends the request when the agent stops. */
  constructor(request: Request, from: Address, closing: Cancel | undefined) {
    this.#request = request;
    this.#closing = closing;
    this.target = targetOf(request.url);
    this.from = from;
  }

  get method(): string {
    return this.#request.method;
  }

  origin(): string {
    const { origin } = new URL(this.#request.url);
    // A URL with a custom scheme, as in an Electron app, has no origin.
    return origin === "null" ? "http://localhost" : origin;
  }

  header(name: string): string | undefined {
    return this.#request.headers.get(name) ?? undefined;
  }

  headers(): Iterable<[string, string]> {
    return this.#request.headers;
  }

  /** Creates the signal only when it is needed, because most requests never need it. */
  get cancel(): Cancel {
    const { signal } = this.#request;
    return this.#closing === undefined ? signal : anyCancel(signal, this.#closing);
  }

  async body(bytesMax: number): Promise<Bytes> {
    const stream = this.#request.body;
    if (stream === null) return emptyBytes;
    // The requests of some browsers, such as Firefox, have no stream.
    if (this.#request.headers.has("content-length") || stream === undefined) {
      const whole = new Uint8Array(await this.#request.arrayBuffer().catch(gone));
      if (whole.length > bytesMax) throw bodyTooLargeError(whole.length, bytesMax);
      return whole;
    }
    return readWhole(readBounded(stream, bytesMax));
  }

  async *bodyPieces(bytesMax: number): AsyncGenerator<Bytes> {
    const stream = this.#request.body;
    yield* stream ? readBounded(stream, bytesMax) : [await this.body(bytesMax)];
  }
}

/** Reads a body of unknown length. Stops as soon as it is too large. */
async function* readBounded(stream: ReadableStream<Uint8Array>, bytesMax: number): AsyncGenerator<Bytes> {
  const reader = stream.getReader();
  for (let length = 0; ;) {
    const { done, value } = await reader.read().catch(gone);
    if (done) return;
    length += value.length;
    if (length > bytesMax) {
      // The rest of the body is not needed, so errors do not matter.
      void reader.cancel().catch(() => {});
      throw bodyTooLargeError(length, bytesMax);
    }
    yield value;
  }
}

function gone(cause: unknown): never {
  throw new AgentError("connection-closed", { message: "The client disconnected before its request was complete", cause });
}

/** Returns the path and the query of a URL without changing them. */
function targetOf(url: string): string {
  const scheme = url.indexOf("://");
  const slash = scheme < 0 ? url.indexOf("/") : url.indexOf("/", scheme + 3);
  return slash < 0 ? "/" : url.slice(slash);
}

export function toResponse(method: string, reply: HttpReply): Response {
  const headers = new Headers();
  for (let at = 0; at < reply.headers.length; at += 2)
    headers.append(reply.headers[at] as string, reply.headers[at + 1] as string);
  if (reply.stream !== undefined) return new Response(method === "HEAD" ? null : reply.stream, { status: reply.status, headers });
  headers.set("Content-Length", String(reply.body.length));
  const bodiless = method === "HEAD" || reply.body.length === 0;
  return new Response(bodiless ? null : (reply.body as Bytes & Uint8Array<ArrayBuffer>), { status: reply.status, headers });
}

/**
 * Headers about how a body was transferred. `fetch` leaves them in a response after it has
 * decompressed the body, but this API transfers and compresses bodies by itself.
 */
const ofTransport = new Set(["connection", "content-encoding", "content-length", "keep-alive", "transfer-encoding"]);

/** Returns names and values in turn. */
export function endToEndHeaders(response: Response): string[] {
  const headers: string[] = [];
  for (const [name, value] of response.headers) if (!ofTransport.has(name)) headers.push(name, value);
  return headers;
}

/** If the route streams, the body is passed on piece by piece. Otherwise it is read completely. */
export async function fromResponse(response: Response, streams: boolean): Promise<HttpReply> {
  const { status, body } = response;
  const headers = endToEndHeaders(response);
  if (streams && body !== null) return { status, headers, body: emptyBytes, stream: body };
  return { status, headers, body: new Uint8Array(await response.arrayBuffer()) };
}
