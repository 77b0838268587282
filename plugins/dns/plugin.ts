/**
 * DNS: answers questions about the services, nodes and addresses of the catalog, over UDP and TCP
 * on the same port, and over TLS on another.
 *
 *   UDP packet ─┐                                   ┌─► catalog: this agent's own, or a server's
 *               ├─► decode ─► target ─► look-up ────┤
 *   TCP frame ──┘   (message)  (names)   (lookup)   └─► recursors: names outside our zones
 *                                           │
 *                       packet ◄─ fit ◄─ records (instances, prepared)
 *                                (size, writer)
 *
 * sockets.ts puts these parts together: here, and with `read_threads` in each replica (replica.ts).
 *
 * Invariants:
 *
 *   - No packet can cause an exception outside the server.
 *   - Waiting questions, open connections and requests to recursors each have a limit.
 *   - A UDP answer is never longer than the client accepts.
 *   - Names that do not exist leave nothing in the store, and displace no replies for other names.
 */
import type { ListenAddress } from "../../core/config/config.ts";
import { type Listening, offer } from "../../core/plugin/listening.ts";
import type { ExtensionPoint, Lifecycle, Plugin, PluginContext } from "../../core/plugin/plugin.ts";
import type { Address } from "../../core/ports/mod.ts";
import { AgentError, failedWith } from "../../core/types/errors.ts";
import type { Answer } from "./server.ts";
import { createAnswer, createSockets, type DnsSockets } from "./sockets.ts";

/**
 * The system chooses a free UDP port for port 0, but the same TCP port may be taken. This is how
 * many UDP ports are tried.
 */
const portAttemptsMax = 16;

/** The plugin extends this point before it opens its first address. Replicas forward to it. */
export const dnsEntrances: ExtensionPoint<Answer> = { name: "dns.entrances" };

type Open = (kind: keyof DnsSockets, at: Address) => Promise<Listening>;

export const dnsPlugin: Plugin = {
  name: "dns",
  needs: ["datagrams", "streams"],
  setup(context: PluginContext<undefined>): Lifecycle {
    const listening: Listening[] = [];
    return {
      async start() {
        const { dnsAddrs, dnsTlsAddrs } = context.agent.config;
        const answer = createAnswer(context);
        const sockets = createSockets(context, answer);
        const open: Open = (kind, at) => offer(context, { kind, at, listen: sockets[kind] });
        context.extend(dnsEntrances, answer);
        for (const at of dnsAddrs) {
          const [udp, tcp] = await openBoth(withPort(at), open);
          listening.push(udp, tcp);
          context.announce("dns", udp.local, ["udp", "tcp"]);
        }
        for (const at of dnsTlsAddrs) {
          const listener = await open("dns_tls", withPort(at));
          listening.push(listener);
          context.announce("dns_tls", listener.local);
        }
      },
      async stop() {
        await Promise.all(listening.splice(0).map((listener) => listener.close(0)));
      },
    };
  },
};

function withPort(at: ListenAddress): Address {
  if ("path" in at) throw new AgentError("config-invalid", { message: `DNS address cannot be a unix socket: ${at.path}` });
  return at;
}

/**
 * Listens on one port with UDP and TCP. With port 0 the system chooses the port. Rejects with
 * `address-in-use`.
 */
async function openBoth(at: Address, open: Open): Promise<readonly [udp: Listening, tcp: Listening]> {
  for (let attempt = 1; ; attempt++) {
    const udp = await open("dns_udp", at);
    try {
      return [udp, await open("dns_tcp", { host: at.host, port: udp.local.port })];
    } catch (error) {
      await udp.close(0);
      const anotherMayBeFree = at.port === 0 && failedWith(error, "address-in-use");
      if (!anotherMayBeFree || attempt === portAttemptsMax) throw error;
    }
  }
}
