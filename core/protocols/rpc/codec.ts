/**
 * The format of calls in Consul's net/rpc: a header map, then a body value. A stream carries one
 * call at a time. A failed call also has a body, an empty map, which must be read.
 */

import type { Bytes } from "../../base/bytes.ts";
import { Fields } from "../../formats/codec/fields.ts";
import { type Encodable, encodePieces, Malformed, type Value } from "../../formats/codec/msgpack.ts";
import type { ValueLimits, ValueReader } from "../../formats/codec/value-stream.ts";
import { fromWireArgs, toWireArgs } from "./packed.ts";

/** The limit for an answer's header, which contains the error text. */
const headerBytesMax = 64 * 1024;
/** The limit for a request's header, which contains a sequence number and a method name. */
const requestHeaderBytesMax = 4096;
/** The limit for an answer that is decoded. Answers can be large lists. */
export const responseBodyBytesMax: number = 64 * 1024 * 1024;
/**
 * The limit for a request's arguments. The largest requests are transactions, limited by
 * `txn_max_req_len` and by the size of a log entry.
 */
const requestBytesMax: number = 64 * 1024 * 1024;
/**
 * How many msgpack values a request may contain. The largest requests are a single KV value of many
 * megabytes, and a transaction with a few hundred operations.
 */
const requestValuesMax = 262_144;

export interface RpcRequest {
  readonly sequence: number | bigint;
  /** "Status.Ping". */
  readonly method: string;
  readonly args: Value;
  /**
   * Why the arguments could not be read. If it is set, the rest of the stream cannot be read
   * either.
   */
  readonly decodeError?: Malformed;
}

export interface RpcResponse<Body = Value> {
  readonly sequence: number | bigint;
  /** "" for success. */
  readonly error: string;
  readonly body: Body;
}

/**
 * Reads the whole body of an answer. Throws `Malformed`. After `onStreaming`, the call has no
 * timeout and stays at its server.
 */
export type ReadBody<Body> = (reader: ValueReader, onStreaming?: () => void) => Promise<Body>;

/** Encodes a request as pieces to be sent in order. */
export function encodeRequest(request: {
  readonly sequence: number;
  readonly method: string;
  readonly args: Encodable;
}): readonly Bytes[] {
  return encodePieces({ Seq: request.sequence, ServiceMethod: request.method }, toWireArgs(request.method, request.args));
}

/**
 * Encodes an answer as pieces to be sent in order. An `error` of "" means success; otherwise `body`
 * is ignored.
 */
export function encodeResponse(
  request: Pick<RpcRequest, "sequence" | "method">,
  error: string,
  body: Encodable,
): readonly Bytes[] {
  const header = { Error: error, Seq: request.sequence, ServiceMethod: request.method };
  return encodePieces(header, error === "" ? body : {});
}

/**
 * Reads the next request. Returns undefined at the end of the stream. Throws `Malformed` if the
 * header is invalid, because then there is no request to answer. `charge` is called with the size
 * of the arguments as they arrive, and may throw `Malformed` to refuse them.
 */
export async function readRequest(
  reader: ValueReader,
  limits?: Pick<ValueLimits, "charge" | "nextTurn">,
): Promise<RpcRequest | undefined> {
  const header = await reader.value(requestHeaderBytesMax);
  if (header === undefined) return undefined;
  const fields = new Fields(header);
  const sequence = fields.uint64("Seq");
  const method = fields.text("ServiceMethod");
  try {
    const allLimits = { valuesMax: requestValuesMax, ...limits };
    const args = await reader.value(requestBytesMax, allLimits);
    if (args === undefined) throw new Malformed("connection ended after a request's header");
    return { sequence, method, args: fromWireArgs(method, args, allLimits) };
  } catch (error) {
    if (error instanceof Malformed) return { sequence, method, args: null, decodeError: error };
    throw error;
  }
}

/**
 * Reads the next answer. Returns undefined at the end of the stream. `readBody` reads only the body
 * of a successful call. Throws `Malformed`, and whatever `readBody` throws.
 */
export async function readResponse<Body = never>(
  reader: ValueReader,
  readBody: ReadBody<Body | Value> = readDecodedBody,
): Promise<RpcResponse<Body | Value> | undefined> {
  const header = await reader.value(headerBytesMax);
  if (header === undefined) return undefined;
  const fields = new Fields(header);
  const sequence = fields.uint64("Seq");
  const error = fields.text("Error");
  return { sequence, error, body: await (error === "" ? readBody : readDecodedBody)(reader) };
}

/**
 * Reads the body of a reply, and then the further replies of the same call, while `take` resolves
 * with true. Throws `Malformed`, also if the call fails or its stream ends before the last reply.
 */
export async function readStreamedReplies(reader: ValueReader, take: (body: Value) => Promise<boolean>): Promise<void> {
  let hasMore = await take(await readDecodedBody(reader));
  // No variable holds a body while the next one is awaited, which may take minutes.
  const takeNext = (reply: RpcResponse | undefined): Promise<boolean> => {
    if (reply?.error !== "") throw new Malformed(reply?.error ?? "connection ended before the last reply");
    return take(reply.body);
  };
  while (hasMore) hasMore = await readResponse(reader).then(takeNext);
}

/** Reads and decodes a whole body. */
export async function readDecodedBody(reader: ValueReader): Promise<Value> {
  const body = await reader.value(responseBodyBytesMax);
  if (body === undefined) throw new Malformed("a response ends after its header");
  return body;
}
