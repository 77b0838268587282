/** A replica's side of the front: it listens where the main thread tells it to. */
import type { Listen, Listening, SocketKind } from "../plugin/listening.ts";
import { type Address, formatAddress } from "../ports/net.ts";
import { type Link, topic } from "../threads/link.ts";
import type { Millis } from "../types/ids.ts";

interface Place {
  readonly kind: SocketKind;
  readonly at: Address;
}

/** Answered when the thread is able to listen. */
export const readiness = topic<undefined>("front.ready");
export const opening = topic<Place & { readonly isShared: boolean }>("front.open");
/** Does nothing where the thread does not listen. */
export const closing = topic<Place & { readonly deadline: Millis }>("front.close");

/** Call this in the turn that makes the link. */
export function servePorts(link: Link, sockets: Promise<Readonly<Record<SocketKind, Listen>>>): void {
  const opened = new Map<string, Promise<Listening | undefined>>();
  const keyOf = ({ kind, at }: Place): string => `${kind} ${formatAddress(at)}`;
  link.serve(readiness, async () => void (await sockets));
  link.serve(opening, async (order) => {
    const listening = sockets.then((listen) => listen[order.kind](order.at, order.isShared));
    const unlessFailed = listening.catch(() => undefined);
    opened.set(keyOf(order), unlessFailed);
    await listening;
  });
  link.serve(closing, async (order) => {
    const listening = opened.get(keyOf(order));
    opened.delete(keyOf(order));
    await (await listening)?.close(order.deadline);
  });
}
