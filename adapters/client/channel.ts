/**
 * Carries the client's requests to an agent: over its own connections, inside the agent's process,
 * or with a `fetch`. The first two create no `Request`, `Response` or `AbortSignal`, which together
 * cost more than the rest of a call.
 */
import { type Bytes, text } from "../../core/base/bytes.ts";
import type { Cancel } from "../../core/base/types/cancel.ts";
import { linkedAbortController } from "./waiting.ts";

interface AgentRequest {
  readonly method: string;
  readonly url: URL;
  /** Printable ASCII. If it is empty, none is sent. */
  readonly token: string;
  readonly body: NonNullable<RequestInit["body"]> | null;
  /** Also aborts when the response has been read. */
  readonly cancel: Cancel;
}

/** The part of a `Response` that the client reads. */
export interface AgentResponse extends Pick<Response, "status" | "ok" | "type" | "text" | "arrayBuffer"> {
  readonly headers: Pick<Headers, "get" | "has">;
}

export type Channel = (request: AgentRequest) => Promise<AgentResponse>;

export function createFetchChannel(fetch: (url: string, init: RequestInit) => Promise<Response>): Channel {
  return ({ method, url, token, body, cancel }) =>
    fetch(url.href, {
      method,
      body,
      // A redirect would carry the token to another host.
      redirect: "manual",
      // The cache of a browser makes equal requests wait for each other.
      cache: "no-store",
      headers: token ? { "X-Consul-Token": token } : {},
      signal: linkedAbortController(cancel).signal,
    });
}

/** `headers` has names and values in turn. */
export function bufferedResponse(status: number, headers: readonly string[], body: Bytes): AgentResponse {
  const get = (name: string): string | null => findHeader(headers, name);
  return {
    status,
    ok: status < 300,
    type: "default",
    headers: { get, has: (name) => get(name) !== null },
    text: async () => text(body),
    // The bytes are copied, because an agent shares them between its callers.
    arrayBuffer: async () => new Uint8Array(body).buffer,
  };
}

/** Returns the first value of a header. `headers` has names and values in turn. */
export function findHeader(headers: readonly string[], name: string): string | null {
  for (let at = 0; at < headers.length; at += 2) {
    const candidate = headers[at]!;
    const isSame = candidate === name || (candidate.length === name.length && candidate.toLowerCase() === name.toLowerCase());
    if (isSame) return headers[at + 1]!;
  }

  return null;
}
