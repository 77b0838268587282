import type { AuditDetails } from "../../core/base/audit-details.ts";
import { type Bytes, copyOfText } from "../../core/base/bytes.ts";
import { AgentError } from "../../core/base/errors/errors.ts";
import type { Cancel } from "../../core/base/types/cancel.ts";
import type { DirectRequest } from "../../core/ports/http.ts";
import type { Address } from "../../core/ports/net.ts";
import { jsonBodyLimits } from "../../core/scheduling/limits/work-limits.ts";
import { hotTargetBytesMax, splitBlockingParameters, type UrlToQueryCache } from "./hot-reads.ts";
import type { QueryValues } from "./query-string.ts";
import type { HttpRequest } from "./route.ts";
import type { SharedReplyRead } from "./shared.ts";

const comma = 0x2c;
/** The memory of a value of a JSON body, decoded and encoded again for a server. */
const decodedValueBytes = 256;
/** The charge for a request covers so many. */
const unreservedValuesMax = 32;

/** The request that a route gets: the one that arrived, with its target parsed. */
export class ParsedRequest implements HttpRequest {
  readonly method: string;
  readonly target: string;
  readonly from: Address;
  readonly path: string;
  readonly rest: string;
  readonly query: QueryValues;
  readonly audit: AuditDetails | undefined;
  readonly #request: DirectRequest;
  readonly #hot: UrlToQueryCache;
  readonly #closing: Cancel | undefined;

  /** `closing` ends the request even if the client stays. */
  constructor(
    request: DirectRequest,
    target: Pick<HttpRequest, "path" | "rest" | "query" | "audit">,
    hot: UrlToQueryCache,
    closing: Cancel | undefined,
  ) {
    this.method = request.method;
    this.target = request.target;
    this.from = request.from;
    this.path = target.path;
    this.rest = target.rest;
    this.query = target.query;
    this.audit = target.audit;
    this.#request = request;
    this.#hot = hot;
    this.#closing = closing;
  }

  get cancel(): Cancel {
    const { cancel } = this.#request;
    return this.#closing === undefined ? cancel : anyCancel(cancel, this.#closing);
  }

  origin(): string {
    return this.#request.origin();
  }

  /** Lets the next GET of this target go straight to `read`. */
  remember(read: SharedReplyRead): void {
    const split = splitBlockingParameters(this.target);
    // The target alone does not say what a request with a body has asked.
    if (split === undefined || this.method !== "GET" || split.target.length > hotTargetBytesMax) return;
    if (this.#hot.admits(split.target)) this.#hot.set(copyOfText(split.target), read);
  }

  header(name: string): string | undefined {
    return this.#request.header(name);
  }

  headers(): Iterable<[string, string]> {
    return this.#request.headers();
  }

  body(bytesMax: number): Promise<Bytes> {
    const declared = Number(this.#request.header("content-length") ?? 0);
    if (declared > bytesMax) return Promise.reject(bodyTooLargeError(declared, bytesMax));
    const body = this.#request.body(bytesMax);
    // The value of a key is the only long body that is not decoded.
    return this.path.startsWith("/v1/kv/") ? body : body.then((bytes) => this.#reserveDecoded(bytes));
  }

  /** A few bytes of JSON can become a record, which is held until a server has responded. */
  #reserveDecoded(body: Bytes): Bytes {
    let values = 0;
    for (let at = body.indexOf(comma); at >= 0 && values < jsonBodyLimits.values; at = body.indexOf(comma, at + 1)) values++;
    if (values > unreservedValuesMax && this.#request.reserve?.(values * decodedValueBytes) === false)
      throw new AgentError("rate-limited", { message: "Too little memory is left for this client. Try again later" });
    return body;
  }

  async *bodyPieces(bytesMax: number): AsyncGenerator<Bytes> {
    const declared = Number(this.#request.header("content-length") ?? 0);
    if (declared > bytesMax) throw bodyTooLargeError(declared, bytesMax);
    yield* this.#request.bodyPieces?.(bytesMax) ?? [await this.#request.body(bytesMax)];
  }
}

export function bodyTooLargeError(length: number, bytesMax: number): AgentError {
  return new AgentError("too-large", { message: `Request body(${length} bytes) too large, max size: ${bytesMax} bytes.` });
}

/**
 * Combines two signals: the result is aborted when either is. It stores no listeners of its own, so
 * the signal that lives longer does not keep the other in memory.
 */
export function anyCancel(left: Cancel, right: Cancel): Cancel {
  return {
    get aborted() {
      return left.aborted || right.aborted;
    },
    get reason() {
      return left.aborted ? left.reason : right.reason;
    },
    addEventListener(type, listener) {
      left.addEventListener(type, listener);
      right.addEventListener(type, listener);
    },
    removeEventListener(type, listener) {
      left.removeEventListener(type, listener);
      right.removeEventListener(type, listener);
    },
  };
}
