/** `consul.fetch`: one HTTP request to a service. */
import { timeLimit } from "../../../core/types/rules.ts";
import { parseArgument } from "../arguments.ts";
import { ConsulError } from "../errors.ts";
import { Call, isIdempotent, route, serviceUrlOf } from "./call.ts";
import type { PickContext } from "./picker.ts";
import { applyHeaderModifiers, type RoutePlan } from "./routing.ts";
import { isReplayable, type Sender, toRequestInit } from "./sending.ts";
import type { FetchInit } from "./types.ts";

interface FetchContext extends PickContext {
  readonly sender: Sender;
  readonly requestTimeout: number;
}

export async function fetchService(
  context: FetchContext,
  input: string | URL | Request,
  given: FetchInit = {},
): Promise<Response> {
  const url = serviceUrlOf(input instanceof Request ? input.url : input);
  if (given.redirect && given.redirect !== "manual")
    throw new ConsulError("invalid", 'A call by service name follows no redirect. Leave out "redirect", or make it "manual"');
  const timeout =
    given.requestTimeout === undefined ? undefined : parseArgument(timeLimit, given.requestTimeout, "requestTimeout");
  const init = input instanceof Request ? await toRequestInit(input, given) : given;
  const method = init.method?.toUpperCase() ?? "GET";
  const isRepeatable = isIdempotent(method) && isReplayable(init.body);
  const request = { url, method, headers: init.headers, signal: init.signal ?? undefined, isRepeatable };
  const plan = await route(context, request);
  const path = (plan.path ?? url.pathname) + url.search;
  const sent: RequestInit = { ...init, method, redirect: "manual" };
  if (plan.changes.length > 0) sent.headers = applyHeaderModifiers(init.headers, plan.changes, "RequestHeaders");
  const call = new Call(context, request, plan, timeout ?? (plan.timeout || context.requestTimeout));
  for (;;) {
    const response = await call.attempt((destination, timeout) => context.sender.send(destination, path, sent, timeout));
    call.reportStatus(response.status);
    if (!(isRetryableStatus(plan, response.status) && (await call.prepareRetry()))) return withHeaderModifiers(response, plan);
    response.body?.cancel().catch(() => {});
  }
}

function withHeaderModifiers(response: Response, { changes }: RoutePlan): Response {
  if (!changes.some(({ ResponseHeaders }) => ResponseHeaders)) return response;
  const { body, status, statusText } = response;
  const headers = applyHeaderModifiers(response.headers, changes, "ResponseHeaders");
  return new Response([204, 205, 304].includes(status) ? null : body, { status, statusText, headers });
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
