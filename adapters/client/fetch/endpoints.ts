/** `pickEndpoint` and `watchEndpoint`, for programs that make their own connections. */
import { abortSignal, nonEmpty, oneOf, type Rules } from "../../../core/base/argument-rules.ts";
import { parseArgument, parseOptions } from "../arguments.ts";
import { ConsulError, isRejection, isUnknownToken } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { backOff, linkedAbortController } from "../waiting.ts";
import { abortableWatch, type Watch } from "../watch.ts";
import { type Endpoint, type Outcome, outcomes } from "./balancer.ts";
import { type CallRequest, route, unlessAborted } from "./call.ts";
import { type PickContext, type PickRequest, type PickResult, pick, refuseMutualTls, reportOutcome } from "./picker.ts";
import { serviceUrlOf } from "./service-url.ts";
import type { EndpointOptions, ServiceEndpoint } from "./types.ts";
import type { BlockingQueryCache } from "./watches.ts";

/** A watch avoids an endpoint for this long after it has failed to accept a connection. */
const avoidTime = 10_000;

const endpointRules: Rules<EndpointOptions> = { signal: abortSignal };

interface WatchContext extends PickContext {
  readonly transport: Transport;
  readonly watches: BlockingQueryCache;
}

export async function pickEndpoint(context: PickContext, service: string, options?: EndpointOptions): Promise<ServiceEndpoint> {
  const request = requestOf(service, options);
  const picked = await pickFor(context, { request, tried: [] });
  return serviceEndpointOf(picked);
}

export function watchEndpoint(context: WatchContext, service: string, options?: EndpointOptions): Watch<ServiceEndpoint> {
  const { transport, watches } = context;
  const given = requestOf(service, options);
  const watching = linkedAbortController(given.signal);
  const { signal } = watching;
  const request = { ...given, signal, splitPosition: Math.random() };
  let current: PickResult | undefined;
  let failure: { readonly endpoint: Endpoint; readonly at: number; readonly count: number } | undefined;
  let lastError: string | undefined;
  let hasYielded = false;

  function onReport(picked: PickResult, outcome: Outcome): void {
    if (picked !== current || outcome !== "connect-failure") return;
    const count = failure ? failure.count + 1 : 0;
    failure = { endpoint: picked.endpoint, at: performance.now(), count };
    current = undefined;
  }

  function onError(error: unknown): undefined {
    if (!(error instanceof ConsulError) || error.code === "closed") throw error;
    const awaitsToken = hasYielded && transport.renewsToken && isUnknownToken(error);
    if (isRejection(error) && !awaitsToken) throw error;
    if (error.code !== lastError) transport.report(error);
    lastError = error.code;
  }

  async function* endpoints(): Watch<ServiceEndpoint> {
    for (;;) {
      const { revision } = watches;
      if (failure && performance.now() - failure.at > avoidTime) failure = undefined;
      const preferred = current?.endpoint.host;
      const tried = failure ? [failure.endpoint] : [];
      const picked = await pickFor(context, { request, tried, preferred }).catch(onError);

      const shouldReconnect = picked?.endpoint.host !== preferred || lastError !== undefined;
      if (picked && shouldReconnect) {
        current = picked;
        lastError = undefined;
        hasYielded = true;
        yield serviceEndpointOf(picked, onReport);
      }

      if (failure && !current) await backOff(failure.count, signal);
      else await watches.waitForChange(revision, signal);
    }
  }

  return abortableWatch(transport, watching, endpoints());
}

function requestOf(service: string, options: EndpointOptions | undefined): CallRequest {
  const host = encodeURIComponent(parseArgument(nonEmpty, service, "service"));
  return { ...parseOptions(endpointRules, options), url: serviceUrlOf(`http://${host}`), method: "GET" };
}

async function pickFor(
  context: PickContext,
  given: Omit<PickRequest, "plan"> & { readonly request: CallRequest },
): Promise<PickResult> {
  const plan = await route(context, given.request);
  const picked = await unlessAborted(pick(context, { ...given, plan }), given.request.signal);
  refuseMutualTls(picked);
  return picked;
}

function serviceEndpointOf(picked: PickResult, onReport?: (picked: PickResult, outcome: Outcome) => void): ServiceEndpoint {
  const { address, port, host, meta } = picked.endpoint;

  const report = (outcome: Outcome): void => {
    reportOutcome(picked, parseArgument(oneOf(...outcomes), outcome, "outcome"));
    onReport?.(picked, outcome);
  };

  return { service: picked.service, address, port, host, meta: { ...meta }, report };
}
