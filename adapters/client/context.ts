import { findBuiltin } from "./builtin.ts";

const hooks = findBuiltin("node:async_hooks");
const resource = hooks && new hooks.AsyncResource("proconsul");
// Jest would report it as an open handle. It keeps its context.
resource?.emitDestroy?.();

/**
 * Calls `work` in the async context in which this module was loaded. Work that outlives a call
 * would otherwise add its spans to that call's trace, and keep its context in memory.
 */
export const runDetached = <Result>(work: () => Result): Result => (resource ? resource.runInAsyncScope(work) : work());
