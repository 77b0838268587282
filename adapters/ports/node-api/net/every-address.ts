/**
 * Datagrams for a server that listens on all addresses of a machine. A response must come from the
 * address that the request was sent to, because clients, firewalls and containers drop it
 * otherwise. The runtimes do not report at which address a packet arrived, and let the system
 * choose the source address of a response.
 *
 *   10.0.0.5:8600 ─ socket ──┐
 *   172.17.0.1:8600 ─ socket ┼─► receive ─► send(packet.from): through the socket where it arrived
 *   0.0.0.0:8600 ─ socket ───┘
 *
 * The system delivers a packet to the socket whose address matches best. Each address therefore has
 * its own socket, and the wildcard socket receives only packets for new addresses, which are
 * discovered that way.
 */
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import { formatIp } from "../../../../core/formats/go/ip.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { DatagramSocket, Datagrams, Packet } from "../../../../core/ports/datagrams.ts";
import type { Address } from "../../../../core/ports/net.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { isGranted } from "../system/permissions.ts";

const files = lazyBuiltin<typeof import("node:fs/promises")>("node:fs/promises");
const os = lazyBuiltin<typeof import("node:os")>("node:os");

/** The other sockets that may have the port of a socket. The names are those of node:dgram. */
export interface PortReuseOptions {
  /** Members of a multicast group. On Linux: any socket of any user. */
  readonly reuseAddr?: boolean;
  /** Sockets of the same user. */
  readonly reusePort?: boolean;
}

/** For the sockets of one server. Each system has its own option for that. */
const sharedPort: PortReuseOptions = process.platform === "linux" ? { reusePort: true } : { reuseAddr: true };

/** Opens one socket. */
export type OpenSocket = (at: Address, receive: (packet: Packet) => void, reuse: PortReuseOptions) => Promise<DatagramSocket>;

/** Beyond this many addresses, responses come from the address that the system chooses. */
const addressesMax = 256;
/** How often the machine's addresses are listed, at most. */
const listInterval: Millis = 1_000;
/** How many responses may wait while the destination address of their query is looked up. */
const searchesMax = 64;
/** How long to wait for a closed socket to give up its port. */
const rebindPause: Millis = 5;
const rebindAttemptsMax = 20;

export function createPerAddressDatagrams(clock: Clock, open: OpenSocket): Datagrams {
  return {
    bind(at, receive, options) {
      const everywhere = (at.host === "0.0.0.0" || at.host === "::") && process.platform !== "win32";
      return options?.repliesFromDestination === true && everywhere
        ? bindEverywhere(clock, open, at, receive)
        : open(at, receive, {});
    },
  };
}

async function bindEverywhere(
  clock: Clock,
  open: OpenSocket,
  at: Address,
  receive: (packet: Packet) => void,
): Promise<DatagramSocket> {
  // A socket that shares its port does not notice that another program is using the port. This
  // exclusive probe does.
  const probe = await open(at, () => {}, {});
  const { port } = probe.local;
  await probe.close();
  for (let attempt = 1; ; attempt++) {
    try {
      return await new WildcardSocket(clock, open, receive).start({ host: at.host, port });
    } catch (error) {
      // Deno sometimes reports that the probe is closed while it still has the port.
      if (!(error instanceof AgentError && error.code === "address-in-use") || attempt === rebindAttemptsMax) throw error;
    }
    await new Promise<void>((resolve) => void clock.after(rebindPause, resolve));
  }
}

/** The sender of a packet, together with the socket at which the packet arrived. */
class PacketSender implements Address {
  readonly host: string;
  readonly port: number;
  readonly #via: DatagramSocket | undefined;

  constructor({ host, port }: Address, via: DatagramSocket | undefined) {
    this.host = host;
    this.port = port;
    this.#via = via;
  }

  /**
   * Returns undefined for an unknown sender, or if its packet went to an address without a socket.
   */
  static socketFor(to: Address): DatagramSocket | undefined {
    return #via in to ? to.#via : undefined;
  }
}

class WildcardSocket implements DatagramSocket {
  readonly #clock: Clock;
  readonly #open: OpenSocket;
  readonly #receive: (packet: Packet) => void;
  readonly #own = new Map<string, DatagramSocket>();
  #any: DatagramSocket | undefined;
  #listedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The sockets that were added when the addresses were last listed. */
  #latest: Promise<readonly DatagramSocket[]> = Promise.resolve([]);
  #searches = 0;
  #closed = false;

  constructor(clock: Clock, open: OpenSocket, receive: (packet: Packet) => void) {
    this.#clock = clock;
    this.#open = open;
    this.#receive = receive;
  }

  get local(): Address {
    return (this.#any as DatagramSocket).local;
  }

  async start(at: Address): Promise<this> {
    const deliver = (packet: Packet): void => this.#deliver(packet, undefined);
    // On a system that cannot share the port, this socket alone serves all addresses.
    this.#any = await this.#open(at, deliver, sharedPort).catch(() => this.#open(at, deliver, {}));
    await this.#newSockets();
    return this;
  }

  send(to: Address, payload: Bytes): void {
    const via = PacketSender.socketFor(to);
    if (via !== undefined) via.send(to, payload);
    // Without per-address sockets, the runtime cannot share a port, so searching is pointless.
    else if (!(to instanceof PacketSender) || this.#own.size === 0 || this.#searches >= searchesMax) this.#any?.send(to, payload);
    else {
      this.#searches++;
      void this.#replySocketFor(to).then((socket) => {
        this.#searches--;
        socket?.send(to, payload);
      });
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#any, ...this.#own.values()].map((socket) => socket?.close()));
  }

  #deliver({ from, payload, receivedAt }: Packet, via: DatagramSocket | undefined): void {
    this.#receive({ from: new PacketSender(from, via), payload, receivedAt });
  }

  /**
   * Finds the socket for responding to a packet that arrived at an address without its own socket.
   */
  async #replySocketFor(client: Address): Promise<DatagramSocket | undefined> {
    const added = await this.#newSockets();
    const destination = await destinationOf(client, this.local.port);
    if (destination !== undefined) return (await this.#socketAt(destination)) ?? this.#any;
    const isV6 = client.host.includes(":");
    return added.find(({ local }) => local.host.includes(":") === isV6) ?? this.#any;
  }

  /** Opens a socket for each new address of the machine, and closes those of removed addresses. */
  #newSockets(): Promise<readonly DatagramSocket[]> {
    const now = this.#clock.monotonic();
    if (now - this.#listedAt < listInterval) return this.#latest;
    this.#listedAt = now;
    this.#latest = this.#listed();
    return this.#latest;
  }

  async #listed(): Promise<readonly DatagramSocket[]> {
    const there = new Set(machineAddresses(this.local.host === "::"));
    for (const [host, socket] of this.#own) {
      if (there.has(host) || host.startsWith("127.")) continue;
      this.#own.delete(host);
      void socket.close();
    }
    const added: DatagramSocket[] = [];
    for (const host of there) {
      const socket = this.#own.has(host) ? undefined : await this.#socketAt(host);
      if (socket !== undefined) added.push(socket);
    }
    return added;
  }

  /**
   * Returns undefined if binding fails. The address may have just been removed, or not be ready
   * yet.
   */
  async #socketAt(host: string): Promise<DatagramSocket | undefined> {
    const known = this.#own.get(host);
    if (known !== undefined || this.#own.size >= addressesMax || this.#closed) return known;
    const deliver = (packet: Packet): void => this.#deliver(packet, socket);
    const socket = await this.#open({ host, port: this.local.port }, deliver, sharedPort).catch(() => undefined);
    if (socket === undefined) return undefined;
    const other = this.#own.get(host);
    if (other !== undefined || this.#closed) await socket.close();
    else this.#own.set(host, socket);
    return other ?? socket;
  }
}

function machineAddresses(withV6: boolean): string[] {
  const found = Object.entries(os().networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, family }) => ({
      isV6: family === "IPv6",
      host: /^fe[89ab]/i.test(address) && !address.includes("%") ? `${address}%${name}` : address,
    })),
  );
  return found.filter(({ isV6 }) => withV6 || !isV6).map(({ host }) => host);
}

/**
 * Every address from 127.0.0.1 to 127.255.255.254 belongs to this machine, but only the first is
 * listed. Clients of these addresses are local, so the system can tell their destination: it is the
 * remote end of their socket. Returns undefined for other clients, and for unconnected sockets.
 */
async function destinationOf(client: Address, port: number): Promise<string | undefined> {
  const hex = (value: number): string => value.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(`: ([0-9A-F]+):${hex(client.port)} ([0-9A-F]+):${hex(port)} `, "g");
  for (const table of ["/proc/net/udp", "/proc/net/udp6"]) {
    if (!isGranted({ name: "read", path: table })) continue;
    const text = await files()
      .readFile(table, "latin1")
      .catch(() => "");
    for (const [, near = "", far = ""] of text.matchAll(row)) if (ipIn(near) === client.host) return ipIn(far);
  }
  return undefined;
}

/** The system prints addresses as numbers of 32 bits, in the order of its CPU. */
function ipIn(hex: string): string | undefined {
  const words = Uint32Array.from(hex.match(/.{8}/g) ?? [], (word) => Number.parseInt(word, 16));
  return formatIp(new Uint8Array(words.buffer));
}
