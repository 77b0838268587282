/**
 * Delays the traffic between agents, without support from the kernel. Each agent binds to one
 * loopback address and advertises another, at which this relay listens for it.
 */
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { connect, createServer, type Socket } from "node:net";

const serverPort = 8300;
const gossipPorts = [8301, 8302];

export class Relay {
  /** Milliseconds that each direction takes. */
  delay = 0;
  /** By the address and port that the agent binds to. */
  readonly #udpSockets = new Map<string, UdpSocket>();

  /** Begins to relay for the agent that binds to `address`. Returns the address to advertise. */
  add(address: string): string {
    const advertised = advertisedAddressOf(address);
    for (const port of [serverPort, ...gossipPorts]) this.#relayTcp(address, advertised, port);
    for (const port of gossipPorts) this.#relayUdp(address, advertised, port);
    return advertised;
  }

  #relayTcp(address: string, advertised: string, port: number): void {
    const options = { allowHalfOpen: true, noDelay: true };
    const server = createServer(options, (incoming) => {
      const localAddress = advertisedAddressOf(incoming.remoteAddress ?? address);
      const outgoing = connect({ ...options, host: address, port, localAddress });
      this.#forward(incoming, outgoing);
      this.#forward(outgoing, incoming);
    });
    server.listen(port, advertised);
  }

  #forward(from: Socket, to: Socket): void {
    from.on("data", (data) => this.#later(() => to.write(data)));
    from.on("end", () => this.#later(() => to.end()));
    from.on("error", () => this.#later(() => to.destroy()));
  }

  #relayUdp(address: string, advertised: string, port: number): void {
    const socket = createSocket("udp4").bind(port, advertised);
    this.#udpSockets.set(`${address}:${port}`, socket);
    socket.on("message", (packet, sender) => {
      const senderSocket = this.#udpSockets.get(`${sender.address}:${sender.port}`);
      this.#later(() => senderSocket?.send(packet, port, address));
    });
  }

  /** Timers of equal length fire in order, and the delay only grows, so bytes keep their order. */
  #later(act: () => void): void {
    setTimeout(act, this.delay);
  }
}

function advertisedAddressOf(address: string): string {
  return address.replace(/\d+$/, (host) => String(Number(host) + 100));
}
