/** How the HTTP and DNS plugins open an address, whichever threads will listen there. */
import type { Address } from "../ports/net.ts";
import type { Millis } from "../types/ids.ts";
import type { ExtensionPoint, PluginContext } from "./plugin.ts";

export type SocketKind = "http" | "https" | "dns_udp" | "dns_tcp" | "dns_tls";

export interface Listening {
  readonly local: Address;
  /** Current requests get `deadline` milliseconds. A second call may shorten that. */
  close(deadline: Millis): Promise<void>;
}

/**
 * Listens in the calling thread. Rejects with `address-in-use`, and with `not-supported` if the
 * runtime cannot share such a socket.
 */
export type Listen = (at: Address, isShared: boolean) => Promise<Listening>;

export interface Offer {
  readonly kind: SocketKind;
  readonly at: Address;
  readonly listen: Listen;
}

/** The threads that listen in place of the main thread. */
export interface Front {
  /** Resolves when some thread listens. Rejects as `listen` does. */
  open(offer: Offer): Promise<Listening>;
  /** Brings the threads' latest numbers into the agent's metrics. Never rejects. */
  collectMetrics(): Promise<void>;
}

/** Has one extension if the agent runs with `read_threads`, and none otherwise. */
export const fronts: ExtensionPoint<Front> = { name: "fronts" };

/** Offers an address to the front. Without one, this thread listens. */
export function offer(context: Pick<PluginContext<unknown>, "extensions">, offered: Offer): Promise<Listening> {
  return context.extensions(fronts)[0]?.open(offered) ?? offered.listen(offered.at, false);
}
