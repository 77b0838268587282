/** An interceptor of undici that sends each request to an instance of the service in its origin. */
import { Buffer } from "node:buffer";
import type { Dispatcher } from "undici";
import { ConsulError } from "../errors.ts";
import { type Call, isIdempotent, startCall } from "../fetch/call.ts";
import { type PickContext, refuseMutualTls } from "../fetch/picker.ts";
import { rewriteLocation } from "../fetch/redirect.ts";
import { AttemptError } from "../fetch/sending.ts";
import { serviceUrlOf } from "../fetch/service-url.ts";

/** The errors of undici that are about its arguments, its limits or its own state. */
const localErrorPattern = /^UND_ERR_(?!SOCKET|CONNECT_TIMEOUT)/;

type Handler = Dispatcher.DispatchHandler;
type Options = Dispatcher.DispatchOptions;

export function composeDispatcher(context: PickContext, agent: object): Dispatcher {
  const invalid = () =>
    new ConsulError("bad-request", "dispatcher() needs `new Agent()` of the package undici, version 7 or later");
  if (typeof (agent as Partial<Dispatcher> | undefined)?.compose !== "function") throw invalid();

  return (agent as Dispatcher).compose((dispatch) => (options, handler) => {
    if (!handler.onRequestStart) throw invalid();
    dispatchByName(context, dispatch, options, handler).catch((error) => handler.onResponseError?.(null!, error));
    return true;
  });
}

async function dispatchByName(
  context: PickContext,
  dispatch: Dispatcher["dispatch"],
  options: Options,
  handler: Handler,
): Promise<void> {
  const { method, body, signal } = options as Dispatcher.RequestOptions;
  const query = `${new URLSearchParams(options.query ?? {})}`;
  const url = serviceUrlOf(options.origin!, query ? `${options.path}?${query}` : options.path);
  const headers = headerPairsOf(options.headers);
  const isReplayable = !body || typeof body === "string" || ArrayBuffer.isView(body);
  const isRepeatable = isIdempotent(method) && isReplayable;
  const nativeSignal = signal instanceof AbortSignal ? signal : undefined;

  const call = await startCall(context, { url, method, headers, isRepeatable, signal: nativeSignal });
  await call.attempt((destination) => {
    refuseMutualTls(destination);
    const scheme = destination.security === "tls" ? "https" : "http";
    const sent = { ...options, origin: `${scheme}://${destination.endpoint.host}` };

    // An iterator of headers can be read only once.
    if (Symbol.iterator in Object(options.headers)) sent.headers = headers.flat();

    const rewrite = (location: string) => rewriteLocation(location, url, destination);
    return new Promise<void>((resolve, reject) => dispatch(sent, attemptHandler(call, handler, rewrite, resolve, reject)));
  });
}

/** Passes everything on to `handler`, except for an error that may be retried. */
function attemptHandler(
  call: Call,
  handler: Handler,
  rewrite: (location: string) => string,
  resolve: () => void,
  reject: (error: Error) => void,
): Handler {
  let stage: "connecting" | "sent" | "responded" = "connecting";

  const respond = (status: number): void => {
    stage = "responded";
    call.reportStatus(status);
    resolve();
  };

  return {
    onRequestStart(...parameters) {
      stage = "sent";
      handler.onRequestStart?.(...parameters);
    },
    onRequestUpgrade(controller, status, ...rest) {
      respond(status);
      handler.onRequestUpgrade?.(controller, status, ...rest);
    },
    onResponseStart(controller, status, headers, ...rest) {
      if (status >= 200) respond(status);
      if (typeof headers.location === "string") {
        headers.location = rewrite(headers.location);
        // A handler may read either form of the headers.
        replaceRawLocation(controller.rawHeaders, headers.location);
      }

      handler.onResponseStart?.(controller, status, headers, ...rest);
    },
    onResponseData: (...parameters) => handler.onResponseData?.(...parameters),
    onResponseEnd: (...parameters) => handler.onResponseEnd?.(...parameters),
    onResponseError(controller, error: Error & { readonly code?: unknown }) {
      if (stage === "responded") return handler.onResponseError?.(controller, error);

      if (error.code === "UND_ERR_HEADERS_TIMEOUT" || error.name === "TimeoutError") call.report("timeout");

      const isOfNetwork = typeof error.code === "string" && !localErrorPattern.test(error.code);
      if (!isOfNetwork || controller?.aborted) reject(error);
      else reject(new AttemptError(stage === "sent" ? "reset" : "connect-failure", error));
    },
  };
}

function replaceRawLocation(rawHeaders: unknown, location: string): void {
  if (!Array.isArray(rawHeaders)) return;
  const at = rawHeaders.findIndex((name, index) => index % 2 === 0 && `${name}`.toLowerCase() === "location");
  if (at >= 0) rawHeaders[at + 1] = Buffer.from(location, "latin1");
}

/** undici takes an object, an iterable of pairs, or an array of names and values in turn. */
function headerPairsOf(given: Options["headers"]): [string, string][] {
  const items: unknown[] = Symbol.iterator in Object(given) ? [...(given as Iterable<unknown>)] : Object.entries(given ?? {});
  const pairs = Array.isArray(items[0]) ? items : pairUp(items);
  return (pairs as [string, unknown][]).flatMap(([name, values = []]) =>
    [values].flat().map((value): [string, string] => [name, `${value}`]),
  );
}

function pairUp(namesAndValues: readonly unknown[]): unknown[] {
  const pairs: unknown[] = [];
  for (let at = 0; at < namesAndValues.length; at += 2) pairs.push([namesAndValues[at], namesAndValues[at + 1]]);
  return pairs;
}
