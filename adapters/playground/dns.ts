/** The real DNS plugin, on a socket that exists only in the page. */
import type { Plugin } from "../../core/plugin/plugin.ts";
import type { Address, Clock, Datagrams, Packet, Streams } from "../../core/ports/mod.ts";
import { withTimeout } from "../../core/time/with-timeout.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import { dnsPlugin } from "../../plugins/dns/plugin.ts";

const answerTimeMax = 5_000;

export function dnsInPage(clock: Clock): { readonly plugin: Plugin; readonly ask: (packet: Bytes) => Promise<Bytes> } {
  let server: ((packet: Packet) => void) | undefined;
  /** The server answers to the very object that a packet came from. */
  const askers = new WeakMap<Address, (answer: Bytes) => void>();
  const close = async (): Promise<void> => {
    server = undefined;
  };
  const datagrams: Datagrams = {
    async bind(local, receive) {
      server = receive;
      return { local, send: (to, payload) => askers.get(to)?.(payload), close };
    },
  };
  const streams: Streams = {
    listen: async (local) => ({ local, close }),
    connect: () => Promise.reject(new AgentError("not-supported", { message: "a page has no sockets" })),
  };
  return {
    plugin: {
      name: dnsPlugin.name,
      setup: (context) => dnsPlugin.setup({ ...context, runtime: { ...context.runtime, datagrams, streams } }),
    },
    ask(payload) {
      const from = { host: "127.0.0.1", port: 0 };
      const answer = new Promise<Bytes>((resolve) => askers.set(from, resolve));
      server?.({ from, payload, receivedAt: clock.monotonic() });
      return withTimeout(clock, answerTimeMax, answer, "connection timed out; no servers could be reached");
    },
  };
}
