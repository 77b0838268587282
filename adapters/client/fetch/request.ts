/** `consul.fetch`: one HTTP request to a service. */
import { abortSignal, nonEmpty, oneOf, rule, type Rules, timeLimit, typeOf } from "../../../core/types/rules.ts";
import { parseOptions } from "../arguments.ts";
import { Call, isIdempotent, route, serviceUrlOf } from "./call.ts";
import type { PickContext } from "./picker.ts";
import { applyHeaderModifiers, type RoutePlan } from "./routing.ts";
import { isReplayable, type Sender, toRequestInit } from "./sending.ts";
import type { FetchInit } from "./types.ts";

const unchecked = (value: unknown) => value as never;

const initRules: Rules<FetchInit> = {
  method: nonEmpty,
  headers: unchecked,
  body: rule<BodyInit>("a string, bytes, a Blob, the global FormData or a stream. Use JSON.stringify for an object", isBody),
  signal: (value, name) => (value === null ? null : abortSignal(value, name)),
  requestTimeout: timeLimit,
  redirect: rule('"manual", because a call by service name follows no redirect', (value) => value === "manual"),
  integrity: rule("empty, because it is not verified", (value) => value === ""),
  duplex: oneOf("half"),
  // These concern only browsers. Libraries that wrap `fetch` pass them everywhere.
  cache: unchecked,
  credentials: unchecked,
  keepalive: unchecked,
  mode: unchecked,
  priority: unchecked,
  referrer: unchecked,
  referrerPolicy: unchecked,
  window: unchecked,
};

interface FetchContext extends PickContext {
  readonly sender: Sender;
  readonly requestTimeout: number;
}

export async function fetchService(context: FetchContext, input: string | URL | Request, given?: FetchInit): Promise<Response> {
  const url = serviceUrlOf(input instanceof Request ? input.url : input);
  const options = given && !(given instanceof Request) ? parseOptions(initRules, given) : {};
  // A proxy passes its incoming request in place of the options.
  const source = given instanceof Request ? given : input;
  const init = source instanceof Request ? await toRequestInit(source, options) : options;
  const method = init.method?.toUpperCase() ?? "GET";
  const isRepeatable = isIdempotent(method) && isReplayable(init.body);
  const request = { url, method, headers: init.headers, signal: init.signal ?? undefined, isRepeatable };
  const plan = await route(context, request);
  const path = (plan.path ?? url.pathname) + url.search;
  const sent: RequestInit = { ...init, method, redirect: "manual" };
  if (plan.changes.length > 0) sent.headers = applyHeaderModifiers(init.headers, plan.changes, "RequestHeaders");
  const call = new Call(context, request, plan, options.requestTimeout ?? (plan.timeout || context.requestTimeout));
  for (;;) {
    const response = await call.attempt((destination, timeout) => context.sender.send(destination, path, sent, timeout));
    call.reportStatus(response.status);
    if (!(isRetryableStatus(plan, response.status) && (await call.prepareRetry()))) return withHeaderModifiers(response, plan);
    response.body?.cancel().catch(() => {});
  }
}

/** The runtime would send the name of a form or a Blob that another package has made. */
function isBody(body: unknown): boolean {
  if (body === null || typeof body === "string" || ArrayBuffer.isView(body) || typeOf(body) === "ArrayBuffer") return true;
  return (
    Symbol.asyncIterator in Object(body) || [ReadableStream, Blob, FormData, URLSearchParams].some((type) => body instanceof type)
  );
}

function withHeaderModifiers(response: Response, { changes }: RoutePlan): Response {
  if (!changes.some(({ ResponseHeaders }) => ResponseHeaders)) return response;
  const { body, status, statusText } = response;
  const headers = applyHeaderModifiers(response.headers, changes, "ResponseHeaders");
  const changed = new Response([204, 205, 304].includes(status) ? null : body, { status, statusText, headers });
  return Object.defineProperty(changed, "url", { value: response.url });
}

function isRetryableStatus({ destination }: RoutePlan, status: number): boolean {
  if (!destination) return false;
  const { RetryOn: conditions = [], RetryOnStatusCodes: statuses = [] } = destination;
  return (
    statuses.includes(status) ||
    (status >= 500 && conditions.includes("5xx")) ||
    (status >= 502 && status <= 504 && conditions.includes("gateway-error")) ||
    (status === 409 && conditions.includes("retriable-4xx"))
  );
}
