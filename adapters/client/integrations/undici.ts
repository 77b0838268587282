/** An interceptor of undici that sends each request to an instance of the service in its origin. */
import type { Dispatcher } from "undici";
import { ConsulError } from "../errors.ts";
import { type Call, isIdempotent, serviceUrlOf, startCall } from "../fetch/call.ts";
import { type PickContext, refuseMutualTls } from "../fetch/picker.ts";
import { AttemptError } from "../fetch/sending.ts";

type Handler = Dispatcher.DispatchHandler;
type Options = Dispatcher.DispatchOptions;

export function composeDispatcher(context: PickContext, agent: object): Dispatcher {
  const invalid = () => new ConsulError("invalid", "dispatcher() needs `new Agent()` of the package undici, version 7 or later");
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
  const url = serviceUrlOf(options.origin!, options.path);
  for (const [name, value] of Object.entries(options.query ?? {})) url.searchParams.append(name, value);
  const headers = headerPairsOf(options.headers);
  const isRepeatable = isIdempotent(method) && (!body || typeof body === "string" || ArrayBuffer.isView(body));
  const call = await startCall(context, { url, method, headers, isRepeatable, ...(signal instanceof AbortSignal && { signal }) });
  await call.attempt((destination) => {
    refuseMutualTls(destination);
    const origin = `${destination.security === "tls" ? "https" : "http"}://${destination.endpoint.host}`;
    // An iterator of headers can be read only once.
    const sent = { ...options, origin, ...(Symbol.iterator in Object(options.headers) && { headers: headers.flat() }) };
    return new Promise<void>((resolve, reject) => dispatch(sent, attemptHandler(call, handler, resolve, reject)));
  });
}

/** Passes everything on to `handler`, except for an error that may be retried. */
function attemptHandler(call: Call, handler: Handler, resolve: () => void, reject: (error: Error) => void): Handler {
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
    onResponseStart(controller, status, ...rest) {
      if (status >= 200) respond(status);
      handler.onResponseStart?.(controller, status, ...rest);
    },
    onResponseData: (...parameters) => handler.onResponseData?.(...parameters),
    onResponseEnd: (...parameters) => handler.onResponseEnd?.(...parameters),
    onResponseError(controller, error: Error & { readonly code?: unknown }) {
      if (stage === "responded") return handler.onResponseError?.(controller, error);
      if (error.code === "UND_ERR_HEADERS_TIMEOUT" || error.name === "TimeoutError") call.report("timeout");
      // The other errors of undici are about its arguments, its limits or its own state.
      const isOfNetwork = typeof error.code === "string" && !/^UND_ERR_(?!SOCKET|CONNECT_TIMEOUT)/.test(error.code);
      if (!isOfNetwork || controller?.aborted) reject(error);
      else reject(new AttemptError(stage === "sent" ? "reset" : "connect-failure", error));
    },
  };
}

/** undici takes an object, an iterable of pairs, or an array of names and values in turn. */
function headerPairsOf(given: Options["headers"]): [string, string][] {
  const items: unknown[] = Symbol.iterator in Object(given) ? [...(given as Iterable<unknown>)] : Object.entries(given ?? {});
  const pairs = Array.isArray(items[0]) ? items : items.flatMap((name, at) => (at % 2 ? [] : [[name, items[at + 1]]]));
  return (pairs as [string, unknown][]).flatMap(([name, values = []]) =>
    [values].flat().map((value): [string, string] => [name, `${value}`]),
  );
}
