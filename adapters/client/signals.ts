/** Runs the shutdown at a request to stop, while a client has a registration, server or lock. */

import { countOwnListeners, duplicateWindow, listenTo, terminationEvents } from "../shared/stop-events.ts";
import { findBuiltin } from "./builtin.ts";
import { type Lifecycle, shutDown } from "./shutdown.ts";
import { singleton } from "./singleton.ts";

/** Those that a shell reports. Raising the signal again instead would not end PID 1. */
const exitCodes = { SIGINT: 130, SIGTERM: 143 } as const;

/** Signals belong to the process, so all clients share these. */
const lifecycles = new Set<Lifecycle>();
let current: { readonly began: number; readonly closing: Promise<void>; isUnhandled: boolean } | undefined;
let removers: (() => void)[] = [];

/** The `onChange` of a life cycle. All copies use one, so their clients take each step together. */
export const updateSignalListeners: (lifecycle: Lifecycle) => void = singleton("signals", updateListeners);

function updateListeners(lifecycle: Lifecycle): void {
  // Signals belong to the main thread. In a worker, even reading `process.connected` can throw.
  if (findBuiltin("node:worker_threads")?.isMainThread === false) return;
  const wasListening = lifecycles.size > 0;
  const needsShutdown = [...lifecycle.participants].some((each) => each.deregister ?? each.drain ?? each.abort);
  if (needsShutdown && lifecycle.options.signals !== false) {
    lifecycles.add(lifecycle);
    lifecycle.closing ??= current?.closing;
  } else if (!current) lifecycles.delete(lifecycle);
  if (wasListening === lifecycles.size > 0) return;
  for (const remove of removers) remove();

  // Edge runtimes and bundlers define a `process` that has little more than `env`.
  const hasSignals = globalThis.process?.versions?.node !== undefined;
  const shouldListen = hasSignals && !wasListening;
  removers = shouldListen ? ["SIGINT", ...terminationEvents()].map((name) => listenTo(name, onSignal)) : [];
}

/** A listener keeps the signal from ending the process. So if it is the only one, it does that. */
async function onSignal(name: string): Promise<void> {
  const exit = () => process.exit(exitCodes[name === "SIGINT" ? name : "SIGTERM"]);
  const isUnhandled =
    process.listenerCount(name) - (name === "message" || name === "SIGBREAK" ? 0 : countSignalExitListeners()) <=
    countOwnListeners(name);
  if (current) {
    // The program's listener may have removed itself, and raised the signal again.
    current.isUnhandled ||= isUnhandled;
    return performance.now() - current.began > duplicateWindow ? exit() : undefined;
  }
  current = { began: performance.now(), closing: shutDown(lifecycles), isUnhandled };
  for (const lifecycle of lifecycles) lifecycle.closing = current.closing;
  await current.closing;
  // Of several releases of this package, the last one to finish ends the process.
  if (current.isUnhandled) for (const remove of removers) remove();
  if (current.isUnhandled && countOwnListeners(name) === 0) exit();
  current = undefined;
  for (const lifecycle of lifecycles) {
    lifecycle.closing = undefined;
    updateSignalListeners(lifecycle);
  }
}

/** Many packages load signal-exit, version 3 or 4, which leaves the exit to any other listener. */
function countSignalExitListeners(): number {
  const countOf = (owner: object, key: PropertyKey): number => Reflect.get(owner, key)?.count ?? 0;
  return countOf(process, "__signal_exit_emitter__") + countOf(globalThis, Symbol.for("signal-exit: emitter"));
}
