import { AgentError } from "./errors.ts";

/** The part of AbortSignal that core needs. Every AbortSignal has it. */
export interface Cancel {
  /** True once the operation has been cancelled. It never becomes false again. */
  readonly aborted: boolean;
  /** Why the operation was cancelled, usually an error. Undefined until then. */
  readonly reason: unknown;
  /**
   * Calls `listener` on cancellation. Check `aborted` first, because a listener that is added
   * afterwards is never called.
   */
  addEventListener(type: "abort", listener: () => void): void;
  /** Call it when the operation ends, or a long-lived signal keeps the listener in memory. */
  removeEventListener(type: "abort", listener: () => void): void;
}

/**
 * Returns an {@link AgentError} with the code `cancelled`, for work whose caller no longer waits.
 */
export function cancelledError(): AgentError {
  return new AgentError("cancelled", { message: "The client disconnected" });
}

/** Settles as `promise` does, or rejects with `reason()` on `cancel`. The work itself goes on. */
export function unlessCancelled<Value>(
  promise: Promise<Value>,
  cancel: Cancel | undefined,
  reason = (): unknown => cancel?.reason,
): Promise<Value> {
  if (cancel === undefined) return promise;
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(reason());
    cancel.addEventListener("abort", onAbort);
    if (cancel.aborted) onAbort();
    promise.finally(() => cancel.removeEventListener("abort", onAbort)).then(resolve, reject);
  });
}
