/** One attempt: where it goes, and what its failure proves. */
import { ConsulError, describeError } from "../errors.ts";
import { delayMax, linkedAbortController } from "../waiting.ts";
import type { Endpoint } from "./balancer.ts";
import { isReplayable, withNativeBody } from "./body.ts";
import type { ClientOptions } from "./types.ts";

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
  /** The default of the header Host with HTTPS, if that is not the instance's address. */
  readonly servername?: string | undefined;
  /**
   * `timeout` limits the wait for the head of the response, in milliseconds; 0 is no limit. Rejects
   * with an `AttemptError` if the instance or the network failed.
   */
  send(destination: Destination, path: string, init: RequestInit, timeout: number): Promise<Response>;
  /** Stops the renewal of certificates, and closes idle connections. */
  suspend(): void;
  /** Ends all requests, also later ones. Absent where the connections belong to the runtime. */
  close?(): void;
}

/** "connect-failure" proves that nothing was sent. */
export class AttemptError extends Error {
  readonly outcome: "connect-failure" | "timeout" | "reset";

  constructor(outcome: AttemptError["outcome"], cause?: unknown) {
    super(describeError(cause ?? outcome), { cause });
    this.outcome = outcome;
  }
}

/** For the runtimes that have only `fetch`. */
export function createFetchSender({ as, tls }: ClientOptions): Sender {
  if (as || tls) throw new ConsulError("not-supported", `The option "${as ? "as" : "tls"}" needs Node, Bun or Deno`);

  return {
    suspend() {},
    send({ endpoint, security }, path, init, timeout) {
      const scheme = security === "none" ? "http" : "https";
      return sendWithFetch(`${scheme}://${endpoint.host}${path}`, init, timeout);
    },
  };
}

/** Vercel's runtime lacks `AbortSignal.any`. There, a listener lives as long as its signal. */
function anySignal(signals: AbortSignal[]): AbortSignal {
  return AbortSignal.any?.(signals) ?? linkedAbortController(...signals).signal;
}

/** Rejects as `Sender.send` does. No error of workerd or a browser proves that nothing was sent. */
export async function sendWithFetch(url: string, given: RequestInit, timeout: number): Promise<Response> {
  const limit = new AbortController();
  // The caller's signal must also reach the body, which is read after the call has returned.
  const signal = given.signal ? anySignal([given.signal, limit.signal]) : limit.signal;
  const init = { ...withNativeBody(given), signal };

  // A browser hides the target of a redirect, so only it can follow one. Its workers have no
  // `document`, and workerd imitates most of their other globals.
  const isBrowser = "indexedDB" in globalThis;
  if (!isBrowser) init.redirect = "manual";

  const expire = () => limit.abort(new AttemptError("timeout"));
  const timer = timeout > 0 ? setTimeout(expire, Math.min(timeout, delayMax)) : undefined;
  try {
    return await fetch(url, init);
  } catch (cause) {
    signal.throwIfAborted();
    // `fetch` rejects bad arguments and broken connections alike. This throws for the former.
    new Request(url, isReplayable(init.body) ? init : { ...init, body: null });
    throw new AttemptError("reset", cause);
  } finally {
    clearTimeout(timer);
  }
}
