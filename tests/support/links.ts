/** The two ends of a link in one thread. */
import type { Clock } from "../../core/ports/clock.ts";
import { Link } from "../../core/threads/link.ts";

/** Messages are cloned, and arrive in a microtask. */
export function linkPair(clock: Clock): { readonly main: Link; readonly replica: Link } {
  const receivers: ((message: unknown) => void)[] = [];
  const end = (other: number): Link => {
    const send = (message: unknown): void => void Promise.resolve(structuredClone(message)).then(receivers[other]);
    return new Link({ send, onMessage: (receive) => void receivers.push(receive) }, clock);
  };
  return { main: end(1), replica: end(0) };
}
