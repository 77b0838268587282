import { type Address, parseAddress } from "../../../core/ports/net.ts";

const tcpPrefix = "tcp://";

/** The addresses of an agent's TCP listeners, which it reports as "tcp://127.0.0.1:8600". */
export function tcpAddressesOf(listeners: readonly string[]): readonly Address[] {
  const tcpListeners = listeners.filter((listener) => listener.startsWith(tcpPrefix));
  return tcpListeners.flatMap((listener) => parseAddress(listener.slice(tcpPrefix.length)) ?? []);
}
