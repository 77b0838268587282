/** Pauses and cancellation that leave no timer and no listener behind. */
import type { Cancel } from "../../core/base/types/cancel.ts";
import { backoffDelay } from "../../core/scheduling/limits/backoff.ts";
import type { CancelSource } from "../../core/scheduling/time/cancel-source.ts";

const backoffMin = 100;
const backoffMax = 5000;
/** A timer with a longer delay would fire at once. */
export const delayMax: number = 2 ** 31 - 1;

/**
 * A controller that also aborts with any of `parents`. Its owner aborts it in the end, which
 * detaches it at once. With `AbortSignal.any`, only the garbage collector would.
 */
export function linkedAbortController(...parents: readonly (Cancel | undefined)[]): AbortController {
  const controller = new AbortController();
  for (const parent of parents) {
    if (!parent) continue;
    const detach = whenAborted(parent, () => controller.abort(parent.reason));
    whenAborted(controller.signal, detach);
  }

  return controller;
}

/** Calls `act` at once if the signal has aborted already. Returns a function that cancels. */
export function whenAborted(signal: Cancel, act: () => void): () => void {
  if (signal.aborted) act();
  else signal.addEventListener("abort", act);
  return () => signal.removeEventListener("abort", act);
}

/** Settles as `promise` does, or rejects when `signal` aborts. */
export function abortable<Result>(promise: Promise<Result>, signal: Cancel): Promise<Result> {
  return new Promise((resolve, reject) => {
    const detach = whenAborted(signal, () => reject(signal.reason));
    promise.then(resolve, reject).finally(detach);
  });
}

/** Aborts the controller after a time, unless it has aborted by then. */
export function abortAfter(controller: AbortController | CancelSource, millis: number, reason?: () => Error): void {
  const delay = Math.min(Math.max(millis, 0), delayMax);
  const timer = setTimeout(() => controller.abort(reason?.()), delay);
  whenAborted("signal" in controller ? controller.signal : controller, () => clearTimeout(timer));
}

/** Resolves after a time, or when `signal` aborts. */
export function pause(millis: number, signal?: AbortSignal): Promise<undefined> {
  const over = linkedAbortController(signal);
  abortAfter(over, millis);
  return new Promise((resolve) => whenAborted(over.signal, () => resolve(undefined)));
}

/** Settles as `promise` does, or resolves to undefined after a time. */
export function waitAtMost<Result>(promise: Promise<Result> | undefined, millis: number): Promise<Result | undefined> {
  const waiting = new AbortController();
  return Promise.race([promise, pause(millis, waiting.signal)]).finally(() => waiting.abort());
}

/** Pauses after a failure. The time is random, so that clients do not all return at once. */
export function backOff(failures: number, signal?: AbortSignal): Promise<void> {
  const delay = backoffDelay({ min: backoffMin, max: backoffMax }, failures);
  const jitter = 1 - Math.random() / 2;
  return pause(delay * jitter, signal);
}
