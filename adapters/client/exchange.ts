/** One request to one agent: its token, its time limit, and the decoding of its response. */

import { string } from "../../core/base/argument-rules.ts";
import { bodyStartBytes, foreignResponseAdvice, isForeignResponse } from "../../core/formats/http-api/foreign-response.ts";
import { CancelSource } from "../../core/scheduling/time/cancel-source.ts";
import { parseArgument } from "./arguments.ts";
import type { AgentResponse, Channel } from "./channel.ts";
import { ConsulError, describeError, requestError } from "./errors.ts";
import { type BasicClientOptions, encodeBody, type RequestOptions } from "./options.ts";
import { abortAfter, abortable, whenAborted } from "./waiting.ts";

/** An error quotes this many characters of an answer. */
const quoteMax = 200;

const unprintablePattern = /[^ -~]/;

/** A request of the client's own modules. */
export interface ApiRequest extends RequestOptions {
  /** Replaces `JSON.parse` for the response. */
  readonly parse?: (text: string) => unknown;
  /** A status besides 2xx whose body is a result. */
  readonly acceptedStatus?: number;
  /** Marks the blocking query of a watch, and has the body of the response before it. */
  readonly known?: { readonly body: unknown };
  /** The prefixes of which a transaction has returned no key. See access.ts. */
  readonly emptyPrefixesOf?: (body: unknown) => readonly string[];
  /** Gets each successful response of an agent that has ACLs. If it rejects, the request fails. */
  readonly checkAccess?: (address: string, response: ApiResponse<unknown>) => Promise<void>;
}

export interface ApiResponse<Body> {
  readonly url: URL;
  readonly body: Body;
  readonly headers: AgentResponse["headers"];
  readonly index: string | null;
  /** What a lock adds to an index to get its fence. */
  readonly fenceOffset?: number;
  readonly hasAcls: boolean;
  /** The agent says that ACLs have left out rows. */
  readonly isFiltered: boolean;
  /** The token with which the request was sent. */
  readonly token: string;
}

interface Received {
  readonly token: string;
  readonly response: AgentResponse;
  readonly content: string | Uint8Array;
}

export async function exchange<Body>(
  channel: Channel,
  url: URL,
  tokenOption: BasicClientOptions["token"],
  request: ApiRequest,
): Promise<ApiResponse<Body>> {
  const { method = "GET", body, signal, timeout } = request;
  signal?.throwIfAborted();
  if (body && method === "GET") throw new ConsulError("bad-request", "A body needs a method");

  const subject = `${method} ${url.origin}${url.pathname}`;
  appendQuery(url, request);
  const encodedBody = body === undefined ? null : encodeBody(body, "body");

  const limit = new CancelSource();
  const detach = signal && whenAborted(signal, () => limit.abort(signal.reason));
  abortAfter(limit, timeout as number, () => new Error(`no answer in ${timeout} ms`));

  async function send(): Promise<Received> {
    const token = parseToken(typeof tokenOption === "function" ? await tokenOption() : tokenOption);
    if (limit.aborted) throw limit.reason;

    const response = await channel({ method, url, token, body: encodedBody, cancel: limit });
    return { token, response, content: await readContent(response, request) };
  }

  let received: Received;
  try {
    // A token's function, and the `fetch` of a binding, may ignore the cancellation.
    received = await abortable(send(), limit);
  } catch (cause) {
    signal?.throwIfAborted();
    if (cause instanceof ConsulError) throw cause;
    // An agent holds a request while it has no leader.
    const advice = limit.aborted ? "Is the agent up, and does its cluster have a leader?" : "Does an agent run there?";
    throw requestError("unavailable", `${subject} failed (${describeError(cause)}). ${advice}`, { cause });
  } finally {
    detach?.();
    // Without a reason, the runtime would create an exception with a stack trace.
    limit.abort(null);
  }

  const { token, response, content } = received;
  const { status, headers } = response;
  const start = typeof content === "string" ? content : String.fromCharCode(...content.subarray(0, bodyStartBytes));
  // CORS hides the headers by which an agent is recognized, unless the agent exposes them.
  const isForeign =
    response.type !== "cors" &&
    isForeignResponse({ method, path: url.pathname, status, body: start, header: (name) => headers.get(name) });
  // The error is temporary, because a proxy may have sent its maintenance page.
  if (isForeign) {
    throw requestError("unavailable", `${subject} answered ${status}, but not as an agent. ${foreignResponseAdvice}`, {
      status,
    });
  }

  return {
    url,
    body: parseResponse(subject, request, response, content) as Body,
    headers,
    index: headers.get("X-Consul-Index"),
    fenceOffset: Number(headers.get("X-Consul-Fence-Offset")),
    hasAcls: headers.has("X-Consul-Default-ACL-Policy"),
    isFiltered: headers.has("X-Consul-Results-Filtered-By-ACLs"),
    token,
  };
}

function appendQuery(url: URL, { datacenter, consistency, query = {} }: ApiRequest): void {
  const { dc, ...others } = query;
  const parameters: Record<string, unknown> = { dc: dc || datacenter };
  if (consistency) parameters[consistency] = "";

  // Consul reads only the first `dc`, so an empty one in the path would hide the datacenter.
  if (url.search && url.searchParams.get("dc") === "") url.searchParams.delete("dc");

  for (const [name, values] of Object.entries({ ...parameters, ...others })) {
    if (values === undefined || values === null) continue;
    for (const value of Array.isArray(values) ? values : [values]) {
      if (value !== false) url.searchParams.append(name, `${value}`);
    }
  }
}

function parseToken(given: string | undefined): string {
  const token = parseArgument(string, given, "token").trim();
  // `fetch` would quote such a token in its error, and so put it into logs.
  if (unprintablePattern.test(token)) throw new ConsulError("bad-request", "token must be one line of ASCII");
  return token;
}

/** The body of an error is always text. */
async function readContent(response: AgentResponse, { responseType }: ApiRequest): Promise<string | Uint8Array> {
  if (responseType !== "bytes" || !response.ok) return response.text();
  return new Uint8Array(await response.arrayBuffer());
}

/** Returns the parsed body, or throws the error that the response stands for. */
function parseResponse(
  subject: string,
  request: ApiRequest,
  { ok, status }: AgentResponse,
  content: string | Uint8Array,
): unknown {
  const { method = "GET", parse = JSON.parse, acceptedStatus, responseType } = request;
  if (typeof content !== "string") return content;

  const isMissingKey = status === 404 && !content && method === "GET" && subject.includes("/v1/kv");
  if (isMissingKey) return undefined;

  if (!ok && status !== acceptedStatus) {
    throw requestError(codeOfStatus(status), `${subject} answered ${status}: ${content.slice(0, quoteMax)}`, { status });
  }

  if (responseType === "text") return content;
  if (!content) return undefined;

  try {
    return parse(content);
  } catch (error) {
    if (error instanceof ConsulError) throw error;

    // The body may be a secret, so neither it nor the parser's error is passed on.
    const advice = 'Does an agent run there? If the path does not return JSON, set responseType to "text" or "bytes"';
    // The error is temporary, because a proxy may have sent its maintenance page.
    throw requestError("unavailable", `${subject} answered ${status}, but not with JSON. ${advice}`, { status });
  }
}

function codeOfStatus(status: number): ConsulError["code"] {
  if (status === 501) return "not-supported";
  if (status >= 500 || status === 429) return "unavailable";
  if (status === 401 || status === 403) return "permission-denied";
  return status === 404 ? "not-found" : "bad-request";
}
