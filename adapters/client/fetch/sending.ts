/** One attempt: the body that it sends, and what its failure proves. */
import { ConsulError } from "../errors.ts";
import { waitAtMost } from "../waiting.ts";
import type { Endpoint } from "./balancer.ts";
import type { FetchClientOptions } from "./types.ts";

/** The body of a `Request` is kept for a second attempt up to this size. */
const replayBytesMax = 1024 * 1024;
/** A body that takes longer is streamed, because its rest may depend on the response. */
const replayWaitMax = 100;
const causesMax = 4;
/** On Node, the signal of a `Request` no longer aborts once the `Request` is collected. */
const requestsBySignal = new WeakMap<AbortSignal, Request>();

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
  suspend(): void;
}

/** "connect-failure" proves that nothing was sent. */
export class AttemptError extends Error {
  readonly outcome: "connect-failure" | "timeout" | "reset";

  constructor(outcome: AttemptError["outcome"], cause?: unknown) {
    super(`${cause ?? outcome}`, { cause });
    this.outcome = outcome;
  }
}

/** For the runtimes that have only `fetch`. */
export function createFetchSender({ as, tls }: FetchClientOptions): Sender {
  if (as || tls) throw new ConsulError("invalid", `The option "${as ? "as" : "tls"}" needs Node, Bun or Deno`);
  return {
    suspend() {},
    async send({ endpoint, security }, path, given, timeout) {
      const limit = new AbortController();
      // The caller's signal must also reach the body, which is read after the call has returned.
      const init = { ...given, signal: given.signal ? AbortSignal.any([given.signal, limit.signal]) : limit.signal };
      const url = `${security === "none" ? "http" : "https"}://${endpoint.host}${path}`;
      const timer = timeout > 0 ? setTimeout(() => limit.abort(new AttemptError("timeout")), timeout) : undefined;
      try {
        return await fetch(url, init);
      } catch (cause) {
        init.signal.throwIfAborted();
        if (isReplayable(init.body) && isConnectFailure(cause)) throw new AttemptError("connect-failure", cause);
        // `fetch` rejects bad arguments and broken connections alike. This throws for the former.
        new Request(url, isReplayable(init.body) ? init : { ...init, body: null });
        throw new AttemptError("reset", cause);
      } finally {
        clearTimeout(timer);
      }
    },
  };
}

/** Whether an error of `fetch` proves that no connection was made. workerd's does not. */
function isConnectFailure(error: unknown, depth = 0): boolean {
  if (!(error instanceof Error) || depth > causesMax) return false;
  const { code = "", syscall, errors } = error as { code?: string; syscall?: string; errors?: unknown[] };
  return (
    syscall === "connect" ||
    /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|ConnectionRefused|FailedToOpenSocket)$/.test(code) ||
    (errors ?? [error.cause]).some((cause) => isConnectFailure(cause, depth + 1))
  );
}

export function isReplayable(body: RequestInit["body"]): boolean {
  return !body || typeof body === "string" || !(body instanceof ReadableStream || Symbol.asyncIterator in body);
}

/** A `Request` shows every body as a stream. A short one becomes bytes again. */
export async function toRequestInit(input: Request, given: RequestInit): Promise<RequestInit> {
  const request = new Request(input, given);
  const signal = given.signal === undefined ? input.signal : given.signal;
  // Bun forgets the Content-Type of a form if its body is read first.
  const init = { method: request.method, signal, headers: new Headers(request.headers) };
  requestsBySignal.set(input.signal, input);
  if (!request.body) return init;
  const reader = request.body.getReader();
  const pieces: Uint8Array<ArrayBuffer>[] = [];
  const deadline = performance.now() + replayWaitMax;
  let reading = reader.read();
  for (let bytes = 0; ; reading = reader.read()) {
    const item = await waitAtMost(reading, deadline - performance.now());
    if (item?.done) return { ...init, body: await new Blob(pieces).arrayBuffer() };
    if (!item || bytes > replayBytesMax) break;
    pieces.push(item.value);
    bytes += item.value.length;
  }
  const body = new ReadableStream({
    async start(queue) {
      for (const piece of pieces) queue.enqueue(piece);
      const { value } = await reading;
      if (value) queue.enqueue(value);
    },
    async pull(queue) {
      const { value } = await reader.read();
      if (value) queue.enqueue(value);
      else queue.close();
    },
    cancel: (reason) => reader.cancel(reason),
  });
  return { ...init, body, duplex: "half" } as RequestInit;
}
