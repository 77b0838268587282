import type { Clock } from "../../core/ports/clock.ts";
import type { Datagrams, DatagramSocket, Packet } from "../../core/ports/datagrams.ts";
import { type Address, formatAddress } from "../../core/ports/net.ts";
import type { Bytes } from "../../core/types/bytes.ts";
import { AgentError } from "../../core/types/errors.ts";
import { createDatagrams as createNodeDatagrams, fromSocketHost, toSocketHost } from "../node-api/datagrams.ts";
import { datagramsOver, type Reuse } from "../node-api/every-address.ts";
import { bindErrorCode, errnoOf, goText } from "../node-api/go-errors.ts";

/** The part of Bun's own sockets that is used here. No installed package declares it. */
interface BunSocket {
  readonly hostname: string;
  readonly port: number;
  /**
   * False if the system's buffer is full; the packet is then lost. Throws if the packet cannot be
   * sent at all.
   */
  send(payload: Bytes, port: number, host: string): boolean;
  close(): void;
}

interface BunSockets {
  udpSocket(options: {
    readonly hostname: string;
    readonly port: number;
    readonly binaryType: "uint8array";
    readonly flags?: number;
    readonly socket: {
      data(socket: BunSocket, payload: Bytes, port: number, host: string): void;
      error(error: Error): void;
    };
  }): Promise<BunSocket>;
}

/**
 * If an earlier packet was refused (ICMP: nobody listens there), the next send on the same socket
 * may fail, whatever its destination. The packet of that send must then be sent again. Each attempt
 * consumes one such report.
 */
const sendAttemptsMax = 4;
/** SO_REUSEADDR, in the numbers of libuv, which Bun's node:dgram passes here, too. */
const reuseAddress = 4;

/**
 * `Datagrams` over Bun's own sockets. Receiving one packet and sending another takes 5.4 µs of
 * processor time; with node:dgram it takes 6.6.
 */
export function createDatagrams(clock: Clock): Datagrams {
  const own = datagramsOver(clock, (at, receive, reuse) => open(clock, at, receive, reuse));
  // Bun's own sockets cannot share an address.
  return {
    bind: (at, receive, options) => (options?.isShared === true ? createNodeDatagrams(clock) : own).bind(at, receive, options),
  };
}

async function open(clock: Clock, at: Address, receive: (packet: Packet) => void, reuse: Reuse): Promise<DatagramSocket> {
  try {
    const socket = await bunSockets().udpSocket({
      hostname: at.host,
      port: at.port,
      binaryType: "uint8array",
      ...(reuse.reuseAddr === true ? { flags: reuseAddress } : {}),
      socket: {
        data: (_socket, payload, port, host) =>
          receive({ from: { host: fromSocketHost(host), port }, payload, receivedAt: clock.monotonic() } satisfies Packet),
        // Reports that the other side refused a packet (ICMP). Datagrams promise no delivery, so
        // that is ignored.
        error: () => {},
      },
    });
    return new BunDatagramSocket(socket);
  } catch (error) {
    const code = bindErrorCode(error, at.port);
    throw new AgentError(code, { message: `listen udp ${formatAddress(at)}: bind: ${goText(error)}`, cause: error });
  }
}

class BunDatagramSocket implements DatagramSocket {
  readonly local: Address;
  readonly #socket: BunSocket;
  #closed = false;

  constructor(socket: BunSocket) {
    this.#socket = socket;
    this.local = { host: socket.hostname, port: socket.port };
  }

  send(to: Address, payload: Bytes): void {
    const host = toSocketHost(this.local, to.host);
    for (let attempt = 1; attempt <= sendAttemptsMax && !this.#closed; attempt++) {
      try {
        this.#socket.send(payload, to.port, host);
        return;
      } catch (error) {
        if (errnoOf(error) !== "ECONNREFUSED") return;
      }
    }
  }

  close(): Promise<void> {
    if (!this.#closed) this.#socket.close();
    this.#closed = true;
    return Promise.resolve();
  }
}

function bunSockets(): BunSockets {
  return (globalThis as unknown as { readonly Bun: BunSockets }).Bun;
}
