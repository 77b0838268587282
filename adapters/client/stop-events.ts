/** The events of `process` that ask a program to stop. The agent uses them, too. */

/** SIGTERM and its equals. On Windows, SIGBREAK is Ctrl-Break, and SIGHUP a closed console. */
export const terminationEvents = (): readonly string[] => [
  "SIGTERM",
  ...(process.platform === "win32" ? ["SIGBREAK", "SIGHUP"] : []),
  ...(process.connected ? ["message"] : []),
];

/** A program can have several copies of this package, which know each other's listeners by this. */
const ownListener = Symbol.for("proconsul.signalListener");
const channelEvents = ["message", "disconnect"];
let followsChannel = false;

export const countOwnListeners = (event: string): number =>
  process.listeners(event as "SIGINT").filter((listener) => ownListener in listener).length;

/** Returns the function that stops listening. Of all messages, only PM2's "shutdown" counts. */
export function listenTo(event: string, receive: (event: string) => void): () => void {
  const listener = (message: unknown): unknown => (event !== "message" || message === "shutdown") && receive(event);
  if (event === "message" && !followsChannel) {
    followsChannel = true;
    for (const change of ["newListener", "removeListener"]) process.on(change, () => queueMicrotask(updateChannel));
  }
  // Ours comes first, so that it still sees the program's listeners that are called only once.
  process.prependListener(event as "SIGINT", Object.assign(listener, { [ownListener]: true }));
  return () => process.off(event, listener);
}

/** Only the program's listeners keep it alive. After one `unref`, Node no longer counts them. */
function updateChannel(): void {
  const isNeeded = channelEvents.some((event) => process.listenerCount(event) > countOwnListeners(event));
  process.channel?.[isNeeded ? "ref" : "unref"]?.();
}
