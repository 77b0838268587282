/** One attempt: the body that it sends, and what its failure proves. */
import { abortable } from "../waiting.ts";
import type { Endpoint } from "./balancer.ts";

/** The body of a `Request` is kept for a second attempt up to this size. */
const replayBytesMax = 1024 * 1024;
const causesMax = 4;

/** Where an attempt goes, and how it is secured. */
export interface Destination {
  /** It is also the `host` option of `http.request`, so that a trace names the service. */
  readonly service: string;
  readonly endpoint: Pick<Endpoint, "address" | "port" | "host" | "datacenter">;
  readonly security: "none" | "tls" | "mutual-tls";
  readonly isHttp2: boolean;
  readonly connectTimeout: number;
}

export interface Sender {
  /**
   * `timeout` limits the wait for the head of the response, in milliseconds; 0 is no limit. Rejects
   * with an `AttemptError` if the instance or the network failed.
   */
  send(destination: Destination, path: string, init: RequestInit, timeout: number): Promise<Response>;
  /** Stops the renewal of certificates, and closes idle connections. */
  rest(): void;
}

/** "connect-failure" proves that nothing was sent. */
export class AttemptError extends Error {
  readonly outcome: "connect-failure" | "timeout" | "reset";

  constructor(outcome: AttemptError["outcome"], cause?: unknown) {
    super(`${cause ?? outcome}`, { cause });
    this.outcome = outcome;
  }
}

export function createFetchSender(mesh?: MeshSender, probe?: ConnectionProbe): Sender {
  return {
    rest: () => mesh?.rest(),
    async send({ service, endpoint, security, connectTimeout }, path, given, timeout) {
      const limit = new AbortController();
      // The caller's signal must also reach the body, which is read after the call has returned.
      const init = { ...given, signal: given.signal ? AbortSignal.any([given.signal, limit.signal]) : limit.signal };
      const secure = security === "mutual-tls" && (await abortable(mesh!.prepare(), init.signal));
      const url = `${security === "none" ? "http" : "https"}://${secure ? service : endpoint.host}${path}`;
      const timer = timeout > 0 ? setTimeout(() => limit.abort(new AttemptError("timeout")), timeout) : undefined;
      try {
        if (secure) return await secure(service, endpoint as Endpoint, new Request(url, init), connectTimeout);
        await probe?.(endpoint as Endpoint, connectTimeout);
        return await (init.method === "POST" || init.method === "PATCH" ? fetchAtMostOnce : fetch)(url, init);
      } catch (cause) {
        init.signal.throwIfAborted();
        if (secure ? mesh!.isConnectFailure(cause) : isConnectFailure(cause)) throw new AttemptError("connect-failure", cause);
        // `fetch` rejects bad arguments and broken connections alike. This throws for the former.
        new Request(url, isReplayable(init.body) ? init : { ...init, body: null });
        throw new AttemptError("reset", cause);
      } finally {
        clearTimeout(timer);
      }
    },
  };
}

/** Mutual TLS, which adapters/client/mesh provides. */
export interface MeshSender {
  /** Rejects with a `ConsulError` if the agent gives no certificate. */
  prepare(): Promise<(service: string, endpoint: Endpoint, request: Request, connectTimeout: number) => Promise<Response>>;
  /** Whether an attempt failed before its handshake was complete. */
  isConnectFailure(error: unknown): boolean;
  /** Stops the renewal of certificates, and closes idle connections. */
  rest(): void;
}

/** Rejects if an instance neither accepts nor refuses a connection in time. */
export type ConnectionProbe = (endpoint: Endpoint, timeout: number) => Promise<unknown>;

/** Whether an error of `fetch` proves that no connection was made. workerd's does not. */
export function isConnectFailure(error: unknown, depth = 0): boolean {
  if (!(error instanceof Error) || depth > causesMax) return false;
  const { code = "", syscall, errors } = error as { code?: string; syscall?: string; errors?: unknown[] };
  return (
    syscall === "connect" ||
    /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused|FailedToOpenSocket)$/.test(code) ||
    // Deno has no codes.
    error.message.includes("tcp connect error") ||
    (errors ?? [error.cause]).some((cause) => isConnectFailure(cause, depth + 1))
  );
}

/**
 * Sends a request that must not arrive twice. Deno's `fetch` repeats any request whose connection
 * breaks, unless its body is a stream. If the repetition then finds no connection, the error would
 * even claim that nothing was sent.
 */
export async function fetchAtMostOnce(url: string, init: RequestInit): Promise<Response> {
  if (!("Deno" in globalThis) || !isReplayable(init.body)) return fetch(url, init);
  const request = new Request(url, init);
  const headers = new Headers(request.headers);
  return fetch(url, { ...init, headers, body: (await request.blob()).stream() });
}

export function isReplayable(body: RequestInit["body"]): boolean {
  return !body || typeof body === "string" || !(body instanceof ReadableStream || Symbol.asyncIterator in body);
}

/** A `Request` shows every body as a stream. A short one becomes bytes again. */
export async function toRequestInit(request: Request): Promise<RequestInit> {
  const { method, signal } = request;
  // Bun forgets the Content-Type of a form if its body is read first.
  const init = { method, signal, headers: new Headers(request.headers) };
  if (!request.body) return init;
  const reader = request.body.getReader();
  const cancel = (): void => void reader.cancel(signal.reason).catch(() => {});
  signal.throwIfAborted();
  signal.addEventListener("abort", cancel);
  const pieces: Uint8Array<ArrayBuffer>[] = [];
  try {
    for (let bytes = 0; bytes <= replayBytesMax; ) {
      const { done, value } = await reader.read();
      signal.throwIfAborted();
      if (done) return { ...init, body: await new Blob(pieces).arrayBuffer() };
      pieces.push(value);
      bytes += value.length;
    }
  } finally {
    signal.removeEventListener("abort", cancel);
  }
  const body = new ReadableStream({
    async pull(queue) {
      const piece = pieces.shift() ?? (await reader.read()).value;
      if (piece) queue.enqueue(piece);
      else queue.close();
    },
    cancel: (reason) => reader.cancel(reason),
  });
  return { ...init, body, duplex: "half" } as RequestInit;
}
