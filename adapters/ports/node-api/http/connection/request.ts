import { type Bytes, emptyBytes } from "../../../../../core/base/bytes.ts";
import { AgentError } from "../../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../../core/base/types/cancel.ts";
import type { DirectRequest } from "../../../../../core/ports/http.ts";
import type { Address } from "../../../../../core/ports/net.ts";
import { CancelSource } from "../../../../../core/scheduling/time/cancel-source.ts";
import { bodyTooLargeError, type RequestBody } from "./body.ts";
import type { Client } from "./clients.ts";
import { headerIn, type RequestHead, trimmedSlice } from "./head.ts";

/** The most extra bytes that a body may retain in memory. That is enough for a typical head. */
const keptAlongMax = 1024;
/** Other characters in the header Host, such as "/" or "#", would change the path of a URL. */
const hostPattern = /^[\w.:[\]-]+$/;
/** Shared, because thousands of clients may leave at once, and a stack trace takes time. */
export const clientGoneError = new AgentError("connection-closed", { message: "The client disconnected" });

/** A request. It is small, because thousands of them may wait at the same time. */
export class IncomingRequest implements DirectRequest {
  readonly method: string;
  readonly target: string;
  readonly from: Address;
  readonly close: boolean;
  readonly isOld: boolean;
  /** The header lines, each with its line break. */
  readonly lines: string;
  readonly lowerCaseLines: string;
  /** The bytes of the body if they all came with the head. */
  #body: Bytes | RequestBody;
  readonly account: Client["account"];
  readonly #isSecure: boolean;
  #reservedBytes = 0;
  #gone = false;
  #cancel: CancelSource | undefined;

  constructor(head: RequestHead, { address, account, isSecure = false }: Client, body: Bytes | RequestBody) {
    this.method = head.method;
    this.target = head.target;
    this.from = address;
    this.account = account;
    this.#isSecure = isSecure;
    this.close = head.close;
    this.isOld = head.isOld;
    this.lines = head.lines;
    this.lowerCaseLines = head.lowerCaseLines;
    this.#body = body;
  }

  get cancel(): Cancel {
    if (this.#cancel === undefined) {
      this.#cancel = new CancelSource();
      if (this.#gone) this.#cancel.abort(clientGoneError);
    }
    return this.#cancel;
  }

  origin(): string {
    const scheme = this.#isSecure ? "https" : "http";
    const host = this.header("host") ?? "";
    const isValid = hostPattern.test(host) && URL.canParse(`${scheme}://${host}`);
    return `${scheme}://${isValid ? host : "localhost"}`;
  }

  header(name: string): string | undefined {
    return headerIn(this, name);
  }

  *headers(): Iterable<[string, string]> {
    for (const line of this.lines.split("\r\n")) {
      const colon = line.indexOf(":");
      if (colon > 0) yield [line.slice(0, colon).toLowerCase(), trimmedSlice(line, colon + 1, line.length)];
    }
  }

  body(bytesMax: number): Promise<Bytes> {
    const body = this.#body;
    if (!(body instanceof Uint8Array)) return body.read(bytesMax);
    return body.length > bytesMax ? Promise.reject(bodyTooLargeError(bytesMax)) : Promise.resolve(alone(body));
  }

  async *bodyPieces(bytesMax: number): AsyncGenerator<Bytes> {
    const body = this.#body;
    yield* body instanceof Uint8Array ? [await this.body(bytesMax)] : body.pieces(bytesMax);
  }

  reserve(length: number): boolean {
    if (!this.account.take(length)) return false;
    this.#reservedBytes += length;
    return true;
  }

  /** Releases the request's memory. Called when the handler has finished, whatever the outcome. */
  release(): void {
    if (this.#reservedBytes > 0) this.account.give(this.#reservedBytes);
    this.#reservedBytes = 0;
    if (!(this.#body instanceof Uint8Array)) this.#body.drop();
    this.#body = emptyBytes;
  }

  clientGone(): void {
    this.#gone = true;
    if (!(this.#body instanceof Uint8Array)) this.#body.clientGone(clientGoneError);
    this.#cancel?.abort(clientGoneError);
  }
}

/** Copies the body if it would otherwise retain a much larger buffer in which it arrived. */
function alone(body: Bytes): Bytes {
  return body.buffer.byteLength - body.length <= keptAlongMax ? body : body.slice();
}
