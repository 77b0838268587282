import { findBuiltin } from "./builtin.ts";

const hooks = findBuiltin("node:async_hooks");
const resource = hooks && new hooks.AsyncResource("proconsul");

// Jest would otherwise report the resource as an open handle. It still keeps its context.
resource?.emitDestroy?.();

/**
 * Calls `work` in the async context in which this module was loaded. Work that outlives a call
 * would otherwise add its spans to that call's trace, and keep its context in memory.
 */
export function runDetached<Result>(work: () => Result): Result {
  return resource ? resource.runInAsyncScope(work) : work();
}
