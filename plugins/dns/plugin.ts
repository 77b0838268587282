/**
 * DNS: answers questions about the services, nodes and addresses of the catalog, over UDP and TCP
 * on the same port, and over TLS on another.
 *
 *   UDP packet ─┐                                   ┌─► catalog: this agent's own, or a server's
 *               ├─► decode ─► target ─► lookup ─────┼─► zones of plugins (extension)
 *   TCP frame ──┘   (message)  (names)   (lookup)   └─► recursors: names outside our zones
 *                                           │
 *                       packet ◄─ fit ◄─ records (instances, prepared)
 *                                (size, writer)
 *
 * Invariants:
 *
 *   - No packet can cause an exception outside the server.
 *   - Waiting questions, open connections and requests to recursors each have a limit.
 *   - A UDP answer is never longer than the client accepts.
 *   - Names that do not exist leave nothing in the store.
 */

import { AgentError, assert, hasErrorCode } from "../../core/base/errors/errors.ts";
import { recursorInvalid, recursorLoop } from "../../core/base/warnings/features.ts";
import type { ListenAddress } from "../../core/config/config.ts";
import type { AgentApi } from "../../core/interfaces/api/agent.ts";
import {
  type InternalContext,
  type InternalPlugin,
  type Lifecycle,
  queryExecutors,
} from "../../core/interfaces/plugin/plugin.ts";
import type { Address, ByteStream, DatagramSocket, Datagrams, Packet, StreamListener } from "../../core/ports/mod.ts";
import { listenOnIpv6Loopback } from "../shared/ipv6-loopback.ts";
import { dnsZones, failedDnsZones } from "./extension.ts";
import { Lookup } from "./lookup.ts";
import { Recursors } from "./recursors.ts";
import { DnsServer } from "./server.ts";
import { settingsOf } from "./settings.ts";
import { TcpConnections } from "./tcp.ts";

/**
 * The system chooses a free UDP port for port 0, but the same TCP port may be taken. This is how
 * many UDP ports are tried.
 */
const portAttemptsMax = 16;

export const dnsPlugin: InternalPlugin = {
  kind: "internal",
  name: "dns",
  needs: ["datagrams", "streams"],
  setup(context: InternalContext<undefined>): Lifecycle {
    const { agent, logger, runtime } = context;
    const { name, clock, crypto, datagrams, metrics, streams, tls } = runtime;
    assert(datagrams !== undefined && streams !== undefined, "the runtime has UDP and TCP sockets");
    const listening: (DatagramSocket | StreamListener)[] = [];
    const { warnings } = agent;
    context.hooks.onNotify("configReloaded", () => warnOfInvalidRecursors(agent));
    return {
      async start() {
        warnOfInvalidRecursors(agent);
        const parts = { agent, clock, logger, warnings, metrics, random: runtime.random.fork("dns") };
        const recursors = new Recursors({ ...parts, datagrams, streams, crypto, random: runtime.random.fork("recursors") });
        const [executor] = context.extensions(queryExecutors);
        const lookup = new Lookup({
          ...parts,
          executor,
          zones: [...context.extensions(dnsZones), ...context.extensions(failedDnsZones)],
          resolve: (name, types, settings) => recursors.resolve(name, types, settings),
        });
        const server = new DnsServer({
          ...parts,
          lookup,
          recursors,
          budget: streams.budget?.(),
          udpBytesMax: datagrams.payloadBytesMax,
        });
        const connections = new TcpConnections({
          clock,
          logger,
          warnings,
          metrics,
          descriptorsMax: runtime.host?.fileDescriptorsMax(),
          respond: (packet, host) => server.respond(packet, "tcp", host),
        });
        const listen = async (at: Address): Promise<Address> => {
          const [udp, tcp] = await openBoth(at, {
            udp: (address) => bind(datagrams, address, server),
            tcp: (address) => streams.listen(address, (stream) => connections.accept(stream)),
          });
          listening.push(udp, tcp);
          return udp.local;
        };
        const bound: Address[] = [];
        for (const at of agent.config.dnsAddrs) bound.push(await listen(withPort(at)));
        for (const at of bound) context.announce("dns", at, ["udp", "tcp"]);
        await listenOnIpv6Loopback(bound, logger, listen);
        for (const at of agent.config.dnsTlsAddrs) {
          if (tls === undefined)
            throw new AgentError("config-invalid", { message: `The runtime "${name}" has no TLS: set ports.dns_tls to -1` });
          const secure = (stream: ByteStream) => tls.wrap(stream, "server", { ...agent.tls.serving("dns"), protocols: ["dot"] });
          const listener = await streams.listen(withPort(at), (stream) => connections.accept(stream, secure));
          listening.push(listener);
          context.announce("dns_tls", listener.local);
        }
      },
      async stop() {
        await Promise.all(listening.splice(0).map((listener) => listener.close()));
      },
    };
  },
};

function warnOfInvalidRecursors({ config, warnings }: AgentApi): void {
  const { badRecursors, ownRecursors } = settingsOf(config);
  if (badRecursors.length === 0) warnings.clear(recursorInvalid);
  else warnings.raise(recursorInvalid, `These entries are invalid: ${badRecursors.join(", ")}`);

  if (ownRecursors.length === 0) warnings.clear(recursorLoop);
  else warnings.raise(recursorLoop, `This agent listens at ${ownRecursors.join(", ")}`);
}

async function bind(datagrams: Datagrams, at: Address, server: DnsServer): Promise<DatagramSocket> {
  let socket: DatagramSocket | undefined;
  const receive = ({ from, payload }: Packet): void => {
    const reply = server.respond(payload, "udp", from.host);
    // `respond` never rejects. A socket that is already closed drops the reply.
    if (reply instanceof Promise) void reply.then((later) => later !== undefined && socket?.send(from, later));
    else if (reply !== undefined) socket?.send(from, reply);
  };
  socket = await datagrams.bind(at, receive, { repliesFromDestination: true, inBatches: true });
  return socket;
}

function withPort(at: ListenAddress): Address {
  if ("path" in at) throw new AgentError("config-invalid", { message: `DNS address cannot be a unix socket: ${at.path}` });
  return at;
}

/**
 * Listens on one port with UDP and TCP. With port 0 the system chooses the port. Rejects with
 * `address-in-use`.
 */
async function openBoth(
  at: Address,
  open: { udp(at: Address): Promise<DatagramSocket>; tcp(at: Address): Promise<StreamListener> },
): Promise<readonly [DatagramSocket, StreamListener]> {
  for (let attempt = 1; ; attempt++) {
    const udp = await open.udp(at);
    try {
      return [udp, await open.tcp({ host: at.host, port: udp.local.port })];
    } catch (error) {
      await udp.close();
      const anotherMayBeFree = at.port === 0 && hasErrorCode(error, "address-in-use");
      if (!anotherMayBeFree || attempt === portAttemptsMax) throw error;
    }
  }
}
