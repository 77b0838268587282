/** One call by service name, with all its attempts. The client that sends them is a parameter. */
import { ConsulError, describeError } from "../errors.ts";
import { abortable, pause } from "../waiting.ts";
import type { Endpoint, Outcome } from "./balancer.ts";
import { type AttemptEvent, attemptChannel, retryChannel } from "./events.ts";
import { type PickContext, type PickResult, pick, reportOutcome } from "./picker.ts";
import type { RoutedRequest, RoutePlan } from "./routing.ts";
import { AttemptError } from "./sending.ts";

const retriesDefault = 3;
/** Bounds `NumRetries`. It separately bounds the unreachable instances that a call skips. */
const retriesMax = 10;
/** The longest pause before a call tries the same instance, or the retry budget, again. */
const retryPauseMax = 50;
/** A call without a timeout waits this long for the retry budget. */
const budgetWaitMax = 15_000;
/** RFC 9110, section 9.2.2. */
const idempotentMethods = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

export interface CallRequest extends RoutedRequest {
  readonly signal?: AbortSignal | undefined;
  /** It can be sent again even if it may have arrived. */
  readonly isRepeatable?: boolean;
  /** The `host` of the instance that a redirect has named. */
  readonly preferred?: string | undefined;
}

export class Call {
  readonly request: CallRequest;
  readonly plan: RoutePlan;
  readonly tried: Endpoint[] = [];
  readonly preferred: string | undefined;
  readonly #context: PickContext;
  readonly #timeout: number;
  #deadline = Infinity;
  #retries = 0;
  #running: { readonly picked: PickResult; readonly startedAt: number } | undefined;
  #last: { readonly picked: PickResult; readonly event: AttemptEvent } | undefined;
  #releaseBudget: ((outcome: Outcome) => void) | undefined;

  /** `timeout` is the time for all attempts together, in milliseconds. 0 is no limit. */
  constructor(context: PickContext, request: CallRequest, plan: RoutePlan, timeout: number) {
    this.#context = context;
    this.request = request;
    this.plan = plan;
    this.preferred = request.preferred;
    this.#timeout = timeout;
  }

  /**
   * Calls `send` with an endpoint and the time that is left, and again after an `AttemptError` that
   * allows a retry. When this has resolved, the caller must `report` the outcome.
   */
  async attempt<Result>(send: (destination: PickResult, timeout: number) => Promise<Result>): Promise<Result> {
    const { signal } = this.request;
    for (;;) {
      try {
        const picked = await unlessAborted(pick(this.#context, this), signal);
        if (this.tried.includes(picked.endpoint)) await pause(Math.random() * retryPauseMax, signal);
        signal?.throwIfAborted();

        const timeLeft = this.#begin(picked);
        const result = await send(picked, timeLeft);

        // The instance is reachable. A long stream would report that only when it ends.
        picked.endpoint.isUnreachable = false;
        return result;
      } catch (error) {
        if (signal?.aborted || !(error instanceof AttemptError)) {
          this.report(signal?.reason?.name === "TimeoutError" ? "timeout" : "cancelled");
          throw signal?.aborted ? signal.reason : error;
        }

        this.report(error.outcome);
        const mayRetry = await this.prepareRetry();
        if (!mayRetry) throw this.errorOf(error);
      }
    }
  }

  /** Ends the running attempt. Does nothing if it has ended. */
  report(outcome: Outcome, status?: number): void {
    this.#releaseBudget?.(outcome);
    this.#releaseBudget = undefined;
    if (!this.#running) return;

    const { picked, startedAt } = this.#running;
    const { service, endpoint, instances } = picked;
    this.#running = undefined;
    endpoint.active--;
    instances.budget.calls--;
    const duration = performance.now() - startedAt;

    const event = {
      service,
      host: endpoint.host,
      method: this.request.method,
      attempt: this.tried.length,
      outcome,
      status,
      duration,
    };

    this.#last = { picked, event };
    attemptChannel?.publish(event);
    reportOutcome(picked, outcome);
  }

  reportStatus(status: number): void {
    this.report(status >= 500 ? "error" : "success", status);
  }

  /** Says whether another attempt may follow the one that has ended. If so, one must follow. */
  async prepareRetry(): Promise<boolean> {
    const { picked, event } = this.#last!;
    const isUnsent = event.outcome === "connect-failure";
    if (event.outcome === "timeout" || performance.now() >= this.#deadline) return false;
    if (!isUnsent && !this.request.isRepeatable) return false;

    // A request that was not sent has caused no load, so skipping a dead instance is no retry.
    const isFirstAttemptAtEndpoint = this.tried.indexOf(picked.endpoint) === event.attempt - 1;
    const isSkipped = isUnsent && isFirstAttemptAtEndpoint && event.attempt <= retriesMax;
    if (!isSkipped) {
      const retriesAllowed = Math.min(this.plan.destination?.NumRetries || retriesDefault, retriesMax);
      this.#retries++;
      if (this.#retries > retriesAllowed) return false;
    }

    if (!isUnsent) {
      const hasBudget = await this.#acquireBudget(picked);
      if (!hasBudget) return false;
    }

    retryChannel?.publish(event);
    return true;
  }

  /** The error for the caller, after the last attempt was reported. */
  errorOf({ outcome, cause }: AttemptError): ConsulError {
    const { method, service, host } = this.#last!.event;
    const reasons = {
      "connect-failure": `could not connect (${describeError(cause)})`,
      reset: `failed, but the request may have arrived (${describeError(cause)})`,
      timeout: `got no response within the requestTimeout of ${this.#timeout} ms, but the request may have arrived`,
    };

    return new ConsulError("unavailable", `${method} to "${service}" at ${host} ${reasons[outcome]}`, { cause });
  }

  /** Returns the time that is left, or 0 for no limit. */
  #begin(picked: PickResult): number {
    const startedAt = performance.now();
    this.tried.push(picked.endpoint);
    if (this.tried.length === 1) this.#deadline = startedAt + (this.#timeout || Infinity);

    picked.endpoint.active++;
    picked.instances.budget.calls++;
    this.#running = { picked, startedAt };

    if (this.#deadline === Infinity) return 0;
    return Math.max(Math.round(this.#deadline - startedAt), 1);
  }

  /**
   * A crash breaks more calls at once than the budget has room for, so they wait while retries
   * succeed. They poll, because in a Worker one request cannot wake another.
   */
  async #acquireBudget({ instances: { budget } }: PickResult): Promise<boolean> {
    const { signal } = this.request;
    const deadline = this.#deadline < Infinity ? this.#deadline : performance.now() + budgetWaitMax;
    budget.calls++;

    do {
      this.#releaseBudget = budget.acquire(deadline);
      if (this.#releaseBudget || budget.isFailing) break;
      await pause(Math.random() * retryPauseMax, signal);
    } while (!signal?.aborted && !budget.isFailing && performance.now() < deadline);

    budget.calls--;
    if (!this.#releaseBudget) signal?.throwIfAborted();
    return this.#releaseBudget !== undefined;
  }
}

/** Follows the discovery chain of the service that the URL names. */
export async function route({ discovery }: PickContext, request: CallRequest): Promise<RoutePlan> {
  request.signal?.throwIfAborted();
  const router = await unlessAborted(discovery.router(request.url.service), request.signal);
  return router(request);
}

/** For the clients of other packages, which have their own requests and timeouts. */
export async function startCall(context: PickContext, request: CallRequest): Promise<Call> {
  const plan = await route(context, request);
  const leavesRequestUnchanged = plan.path === undefined && plan.changes.length === 0;
  if (leavesRequestUnchanged) return new Call(context, request, plan, 0);

  throw new ConsulError(
    "bad-request",
    `The route of "${request.url.service}" changes the path or headers. Call it with consul.fetch`,
  );
}

export function isIdempotent(method: string): boolean {
  return idempotentMethods.has(method);
}

export function unlessAborted<Result>(
  result: Result | Promise<Result>,
  signal: AbortSignal | undefined,
): Result | Promise<Result> {
  return signal && result instanceof Promise ? abortable(result, signal) : result;
}
