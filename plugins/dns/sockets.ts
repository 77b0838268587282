/** Puts the DNS server and its sockets together, in the same way in every thread. */
import type { Listen } from "../../core/plugin/listening.ts";
import type { ByteStream, DatagramSocket, Logger, Packet, Runtime } from "../../core/ports/mod.ts";
import { AgentError, assert } from "../../core/types/errors.ts";
import type { CatalogParts } from "./catalog-reads.ts";
import { Lookup } from "./lookup.ts";
import { Recursors } from "./recursors.ts";
import { type Answer, DnsServer } from "./server.ts";
import { TcpConnections } from "./tcp.ts";

export interface DnsParts {
  readonly agent: CatalogParts["agent"];
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export type DnsSockets = Readonly<Record<"dns_udp" | "dns_tcp" | "dns_tls", Listen>>;

/** `forward` gets the questions for which the agent says `not-here`. */
export function createAnswer({ agent, runtime, logger }: DnsParts, forward?: Answer): Answer {
  const { clock, crypto, metrics } = runtime;
  const parts = { agent, clock, logger, metrics, random: runtime.random.fork("dns") };
  const recursors = new Recursors({ ...parts, ...networkOf(runtime), crypto, random: runtime.random.fork("recursors") });
  const lookup = new Lookup({ ...parts, resolve: (name, types, settings) => recursors.resolve(name, types, settings) });
  const server = new DnsServer({ ...parts, lookup, recursors, forward });
  return (packet, transport, host) => server.answer(packet, transport, host);
}

/** Returns the ways to listen for questions, which all lead to `answer`. */
export function createSockets({ agent, runtime, logger }: DnsParts, answer: Answer): DnsSockets {
  const { name, clock, metrics, tls } = runtime;
  const { datagrams, streams } = networkOf(runtime);
  const connections = new TcpConnections({
    clock,
    logger,
    metrics,
    descriptorsMax: runtime.host?.fileDescriptorsMax(),
    answer: (packet, host) => answer(packet, "tcp", host),
  });
  return {
    async dns_udp(at, isShared) {
      let socket: DatagramSocket | undefined;
      const receive = ({ from, payload }: Packet): void => {
        const reply = answer(payload, "udp", from.host);
        // `answer` never rejects. A socket that is already closed drops the reply.
        if (reply instanceof Promise) void reply.then((later) => later !== undefined && socket?.send(from, later));
        else if (reply !== undefined) socket?.send(from, reply);
      };
      socket = await datagrams.bind(at, receive, { answers: true, inBatches: true, isShared });
      return socket;
    },
    dns_tcp: (at, isShared) => streams.listen(at, (stream) => connections.accept(stream), { isShared }),
    async dns_tls(at, isShared) {
      if (tls === undefined)
        throw new AgentError("config-invalid", { message: `The runtime "${name}" has no TLS: set ports.dns_tls to -1` });
      const secure = (stream: ByteStream) => tls.wrap(stream, "server", { ...agent.tls.serving("dns"), protocols: ["dot"] });
      return streams.listen(at, (stream) => connections.accept(stream, secure), { isShared });
    },
  };
}

function networkOf({ datagrams, streams }: Runtime) {
  assert(datagrams !== undefined && streams !== undefined, "the host checks what a plugin needs");
  return { datagrams, streams };
}
