/**
 * Calls `work` in the async context in which this module was loaded. Work that outlives a call
 * would otherwise add its spans to that call's trace, and keep its context in memory.
 */
export const runDetached: <Result>(work: () => Result) => Result =
  globalThis.process?.getBuiltinModule?.("node:async_hooks")?.AsyncLocalStorage.snapshot() ?? ((work) => work());
