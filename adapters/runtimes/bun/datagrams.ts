import type { Bytes } from "../../../core/base/bytes.ts";
import { AgentError } from "../../../core/base/errors/errors.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { DatagramSocket, Datagrams, Packet } from "../../../core/ports/datagrams.ts";
import { type Address, formatAddress } from "../../../core/ports/net.ts";
import { unmapIpv4 } from "../../../core/scheduling/limits/client-network.ts";
import { createDatagrams as createNodeDatagrams, sendAttemptsMax, toSocketHost } from "../../ports/node-api/net/datagrams.ts";
import { createPerAddressDatagrams, type PortReuseOptions } from "../../ports/node-api/net/every-address.ts";
import { bindErrorCode, socketErrorText } from "../../ports/node-api/system/go-errors.ts";

/** The part of Bun's own sockets that is used here. No installed package declares it. */
interface BunSocket {
  readonly hostname: string;
  readonly port: number;
  /**
   * False if the system's buffer is full; the packet is then lost. Throws if the packet cannot be
   * sent at all.
   */
  send(payload: Bytes, port: number, host: string): boolean;
  /** Takes payload, port and host of each packet. Returns how many were sent, or throws. */
  sendMany(packets: readonly (Bytes | number | string)[]): number;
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

/** The flag with which Bun sets SO_REUSEPORT: sockets of the same user may share the port. */
const reusePort = 4;
/** A server's answers of one turn leave with one call of the system, up to this many. */
const repliesPerBatchMax = 32;

/**
 * `Datagrams` over Bun's own sockets. In a single measurement, receiving one packet and sending
 * another took 5.4 µs of CPU time with them, and 6.6 µs with node:dgram.
 */
export function createDatagrams(clock: Clock): Datagrams {
  return {
    bind(at, receive, options) {
      // Bun's own sockets cannot resize their buffers.
      if (options?.receiveBufferBytes !== undefined) return createNodeDatagrams(clock).bind(at, receive, options);

      const batchMax = options?.repliesFromDestination === true ? repliesPerBatchMax : 1;
      return createPerAddressDatagrams(clock, (...socket) => open(clock, batchMax, ...socket)).bind(at, receive, options);
    },
  };
}

async function open(
  clock: Clock,
  batchMax: number,
  at: Address,
  receive: (packet: Packet) => void,
  reuse: PortReuseOptions,
): Promise<DatagramSocket> {
  try {
    const socket = await bunSockets().udpSocket({
      hostname: at.host,
      port: at.port,
      binaryType: "uint8array",
      ...(reuse.reusePort || reuse.reuseAddr ? { flags: reusePort } : {}),
      socket: {
        data: (_socket, payload, port, host) =>
          receive({ from: { host: unmapIpv4(host), port }, payload, receivedAt: clock.monotonic() } satisfies Packet),
        // Reports that the other side refused a packet (ICMP). Datagrams promise no delivery, so
        // that is ignored.
        error: () => {},
      },
    });
    return new BunDatagramSocket(socket, batchMax);
  } catch (error) {
    const code = bindErrorCode(error, at.port);
    throw new AgentError(code, { message: `listen udp ${formatAddress(at)}: bind: ${socketErrorText(error, at)}`, cause: error });
  }
}

class BunDatagramSocket implements DatagramSocket {
  readonly local: Address;
  readonly #socket: BunSocket;
  readonly #batchMax: number;
  /** In the form that `sendMany` takes. */
  #batch: (Bytes | number | string)[] = [];
  #closed = false;

  constructor(socket: BunSocket, batchMax: number) {
    this.#batchMax = batchMax;
    this.#socket = socket;
    this.local = { host: socket.hostname, port: socket.port };
  }

  send(to: Address, payload: Bytes): void {
    if (this.#closed) return;
    const packets = this.#batch.push(payload, to.port, toSocketHost(this.local, to.host)) / 3;
    if (packets === this.#batchMax) this.#flush();
    else if (packets === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const batch = this.#batch;
    this.#batch = [];
    let sent = 0;
    try {
      if (batch.length > 3) sent = this.#socket.sendMany(batch);
    } catch {
      // One bad packet must not cost the others, so each is sent alone. Some may arrive twice.
    }
    for (let at = 3 * sent; at < batch.length; at += 3)
      this.#sendAlone(batch[at] as Bytes, batch[at + 1] as number, batch[at + 2] as string);
  }

  #sendAlone(payload: Bytes, port: number, host: string): void {
    for (let attempt = 1; attempt <= sendAttemptsMax; attempt++) {
      try {
        this.#socket.send(payload, port, host);
        return;
      } catch {
        // The error may be that of an earlier packet.
      }
    }
  }

  close(): Promise<void> {
    this.#flush();
    if (!this.#closed) this.#socket.close();
    this.#closed = true;
    return Promise.resolve();
  }
}

function bunSockets(): BunSockets {
  return (globalThis as unknown as { readonly Bun: BunSockets }).Bun;
}
