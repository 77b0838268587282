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
 * Invariants:
 *
 *   - No packet can cause an exception outside the server.
 *   - Waiting questions, open connections and requests to recursors each have a limit.
 *   - A UDP answer is never longer than the client accepts.
 *   - Questions for names that do not exist leave nothing in memory.
 */
import type { ListenAddress } from "../../core/config/config.ts";
import type { Lifecycle, Plugin, PluginContext } from "../../core/plugin/plugin.ts";
import type { Address, ByteStream, Datagrams, DatagramSocket, Packet, StreamListener, Streams } from "../../core/ports/mod.ts";
import { AgentError, assert } from "../../core/types/errors.ts";
import { Lookup } from "./lookup.ts";
import { Recursors } from "./recursors.ts";
import { DnsServer } from "./server.ts";
import { TcpConnections } from "./tcp.ts";

/**
 * The system chooses a free UDP port for port 0, but the same TCP port may be taken. This is how
 * many UDP ports are tried.
 */
const portAttemptsMax = 16;

interface Listening {
  readonly datagrams: DatagramSocket;
  readonly streams: StreamListener;
}

export const dnsPlugin: Plugin = {
  name: "dns",
  needs: ["datagrams", "streams"],
  setup(context: PluginContext<undefined>): Lifecycle {
    const { agent, logger, runtime } = context;
    const { clock, crypto, datagrams, metrics, streams } = runtime;
    assert(datagrams !== undefined && streams !== undefined, "the host checks what a plugin needs");
    const listening: (DatagramSocket | StreamListener)[] = [];

    return {
      async start() {
        const random = runtime.random.fork("dns");
        const order = runtime.random.fork("recursors");
        const recursors = new Recursors({ clock, crypto, datagrams, streams, logger, metrics, random: order });
        const lookup = new Lookup({
          agent,
          clock,
          logger,
          metrics,
          random,
          resolve: (name, types, settings) => recursors.resolve(name, types, settings),
        });
        const server = new DnsServer({ agent, clock, logger, metrics, random, lookup, recursors });
        const connections = new TcpConnections({
          clock,
          logger,
          metrics,
          answer: (packet, client) => server.answer(packet, "tcp", client),
        });
        const receive: ListenParts["receive"] = (socket, { from, payload }) => {
          const reply = server.answer(payload, "udp", from.host);
          // `server.answer` never rejects. A socket that is already closed drops the answer.
          if (reply instanceof Promise) void reply.then((later) => later !== undefined && socket()?.send(from, later));
          else if (reply !== undefined) socket()?.send(from, reply);
        };
        for (const at of agent.config.dnsAddrs) {
          const listener = await listen(withPort(at), {
            datagrams,
            streams,
            receive,
            accept: (stream) => connections.accept(stream),
          });
          listening.push(listener.datagrams, listener.streams);
          const { local } = listener.datagrams;
          context.announce("dns", local, ["udp", "tcp"]);
        }
        for (const at of agent.config.dnsTlsAddrs) listening.push(await listenWithTls(withPort(at), context, connections));
      },
      async stop() {
        await Promise.all(listening.splice(0).map((listener) => listener.close()));
      },
    };
  },
};

function withPort(at: ListenAddress): Address {
  if ("path" in at) throw new AgentError("config-invalid", { message: `DNS address cannot be a unix socket: ${at.path}` });
  return at;
}

async function listenWithTls(
  at: Address,
  context: PluginContext<undefined>,
  connections: TcpConnections,
): Promise<StreamListener> {
  const { name, streams, tls } = context.runtime;
  if (streams === undefined || tls === undefined)
    throw new AgentError("config-invalid", { message: `The runtime "${name}" has no TLS: set ports.dns_tls to -1` });
  const secure = (stream: ByteStream) => tls.wrap(stream, "server", { ...context.agent.tls.serving("dns"), protocols: ["dot"] });
  const listener = await streams.listen(at, (stream) => connections.accept(stream, secure));
  context.announce("dns_tls", listener.local);
  return listener;
}

interface ListenParts {
  readonly datagrams: Datagrams;
  readonly streams: Streams;
  readonly receive: (socket: () => DatagramSocket | undefined, packet: Packet) => void;
  readonly accept: Parameters<Streams["listen"]>[1];
}

/**
 * Listens on one port with UDP and TCP. With port 0 the system chooses the port. Rejects with
 * `address-in-use`.
 */
async function listen(at: Address, parts: ListenParts): Promise<Listening> {
  for (let attempt = 1; ; attempt++) {
    const datagrams = await bind(at, parts);
    try {
      const streams = await parts.streams.listen({ host: at.host, port: datagrams.local.port }, parts.accept);
      return { datagrams, streams };
    } catch (error) {
      await datagrams.close();
      const anotherMayBeFree = at.port === 0 && error instanceof AgentError && error.code === "address-in-use";
      if (!anotherMayBeFree || attempt === portAttemptsMax) throw error;
    }
  }
}

async function bind(at: Address, parts: ListenParts): Promise<DatagramSocket> {
  let socket: DatagramSocket | undefined;
  socket = await parts.datagrams.bind(at, (packet) => parts.receive(() => socket, packet), { answers: true });
  return socket;
}
