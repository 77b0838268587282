interface Builtins {
  "node:async_hooks": typeof import("node:async_hooks");
  "node:diagnostics_channel": typeof import("node:diagnostics_channel");
  "node:worker_threads": typeof import("node:worker_threads");
}

/** Returns a built-in module of Node, or `undefined` in a runtime that does not have it. */
export function findBuiltin<Name extends keyof Builtins>(name: Name): Builtins[Name] | undefined {
  try {
    return globalThis.process?.getBuiltinModule?.(name) as Builtins[Name] | undefined;
  } catch {
    // In the middleware of Next.js, the functions of `process` exist but throw.
    return undefined;
  }
}
