/** From the arguments of `fetch` to headers and bytes. */
import { Buffer } from "node:buffer";
import { Readable } from "node:stream";
import type { Cancel } from "../../../core/base/types/cancel.ts";
import { FetchError } from "../errors.ts";
import { type BlobLike, isBlobLike, isReplayable, usedBodyError } from "../fetch/body.ts";
import type { Route } from "./dial.ts";

/** RFC 9110, section 7.6.1. They describe one connection, and are wrong in a forwarded message. */
export const hopByHopHeaders = new Set(["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"]);
const droppedHeaders = [...hopByHopHeaders, "expect", "http2-settings", "proxy-authorization", "trailer"];
/** A token of RFC 9110, section 5.6.2. */
const methodPattern = /^[\w!#$%&'*+.^`|~-]+$/;

export interface EncodedRequest {
  readonly route: Route;
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: Uint8Array | BlobLike | AsyncIterable<Uint8Array | string> | undefined;
  readonly signal: Cancel | undefined;
}

/** Rejects with a `TypeError` where `fetch` would. Leaves a stream unread. */
export async function encodeRequest(route: Route, path: string, init: RequestInit): Promise<EncodedRequest> {
  const method = init.method?.toUpperCase() ?? "GET";
  if (method === "CONNECT" || !methodPattern.test(method)) throw new FetchError(`Cannot send the method "${method}"`);

  const headers: Record<string, string> = { host: route.authority, "user-agent": "proconsul", ...route.headers };
  if (init.headers) Object.assign(headers, endToEndHeaders(init.headers));
  const given = init.body ?? undefined;
  const body = given === undefined ? undefined : await encodeBody(given, headers);
  if (body instanceof Uint8Array) headers["content-length"] = `${body.length}`;
  else if (isBlobLike(body)) headers["content-length"] = `${body.size}`;
  else if (!body) delete headers["content-length"];
  return { route, method, path, headers, body, signal: init.signal ?? undefined };
}

function endToEndHeaders(given: HeadersInit): Record<string, string> {
  const headers = Object.fromEntries(new Headers(given));
  const named = headers.connection?.toLowerCase().split(",") ?? [];
  for (const name of [...droppedHeaders, ...named]) delete headers[name.trim()];

  // Servers of gRPC demand this one value.
  if (headers.te !== "trailers") delete headers.te;
  return headers;
}

/** Also sets the default of Content-Type. */
async function encodeBody(body: BodyInit, headers: Record<string, string>): Promise<EncodedRequest["body"]> {
  if (typeof body === "string") {
    headers["content-type"] ??= "text/plain;charset=UTF-8";
    return Buffer.from(body);
  }

  if (body instanceof Uint8Array) return body;

  if (isBlobLike(body)) {
    if (body.type) headers["content-type"] ??= body.type;
    return body;
  }

  if (body instanceof ReadableStream && Readable.isDisturbed(body as never)) throw usedBodyError();
  if (!isReplayable(body)) return body as AsyncIterable<Uint8Array>;

  const encoded = new Response(body);
  const type = encoded.headers.get("content-type");
  if (type) headers["content-type"] ??= type;
  return new Uint8Array(await encoded.arrayBuffer());
}
