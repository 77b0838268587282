/** Runs the shutdown on SIGINT and SIGTERM, while a client has a registration, server or lock. */
import { type Lifecycle, shutDown } from "./shutdown.ts";

/** Those that a shell reports. Raising the signal again instead would not end PID 1. */
const exitCodes = { SIGINT: 130, SIGTERM: 143 } as const;
/** Signals this close together count as one: npm forwards a signal that its group also got. */
const duplicateWindow = 250;

/** Signals belong to the process, so all clients share these. */
const lifecycles = new Set<Lifecycle>();
let current: { readonly began: number; readonly closing: Promise<void>; isUnhandled: boolean } | undefined;
/** A program can have several copies of this package. The last one to finish ends the process. */
const ownListener = Symbol.for("proconsul.signalListener");
Object.assign(onSignal, { [ownListener]: true });

/** The `onChange` of a life cycle. */
export function updateSignalListeners(lifecycle: Lifecycle): void {
  const wasListening = lifecycles.size > 0;
  const needsShutdown = [...lifecycle.participants].some((each) => each.deregister ?? each.drain ?? each.abort);
  if (needsShutdown && lifecycle.options.signals !== false) {
    lifecycles.add(lifecycle);
    lifecycle.closing ??= current?.closing;
  } else if (!current) lifecycles.delete(lifecycle);
  if (wasListening === lifecycles.size > 0) return;
  // Ours comes first, so that it still sees the program's listeners that are called only once.
  for (const name of Object.keys(exitCodes))
    if (wasListening) globalThis.process?.off(name, onSignal);
    else globalThis.process?.prependListener(name as "SIGINT", onSignal);
}

/** A listener keeps the signal from ending the process. So if it is the only one, it does that. */
async function onSignal(name: string): Promise<void> {
  const exit = () => process.exit(exitCodes[name as keyof typeof exitCodes]);
  const countOwn = () => process.listeners(name as "SIGINT").filter((listener) => ownListener in listener).length;
  const isUnhandled = process.listenerCount(name) - countSignalExitListeners() <= countOwn();
  if (current) {
    // The program's listener may have removed itself, and raised the signal again.
    current.isUnhandled ||= isUnhandled;
    return performance.now() - current.began > duplicateWindow ? exit() : undefined;
  }
  current = { began: performance.now(), closing: shutDown(lifecycles), isUnhandled };
  for (const lifecycle of lifecycles) lifecycle.closing = current.closing;
  await current.closing;
  if (current.isUnhandled) process.off(name, onSignal);
  if (current.isUnhandled && countOwn() === 0) exit();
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
