import type { Socket, SocketOptions } from "node:dgram";
import type { Bytes } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { Cancel } from "../../../../core/base/types/cancel.ts";
import type { Millis } from "../../../../core/base/types/ids.ts";
import type { Clock } from "../../../../core/ports/clock.ts";
import type { DatagramSocket, Datagrams, MulticastInterface, Packet } from "../../../../core/ports/datagrams.ts";
import { type Address, formatAddress } from "../../../../core/ports/net.ts";
import { ipv4MappedPrefix, unmapIpv4 } from "../../../../core/scheduling/limits/client-network.ts";
import { type BatchedSocket, SocketIoBatcher } from "../../portable/batches.ts";
import { type LookupOptions, resolveHostAddresses } from "../../portable/http/dial.ts";
import { lazyBuiltin } from "../system/builtin.ts";
import { bindErrorCode, goErrorText, isResourceExhaustion, socketErrorText } from "../system/go-errors.ts";
import { requireNetPermission } from "../system/permissions.ts";
import { createPerAddressDatagrams, type OpenSocket, type PortReuseOptions } from "./every-address.ts";
import { libraryForReusePort, rebindWithReusePort } from "./reuse-port.ts";

const dgram = lazyBuiltin<typeof import("node:dgram")>("node:dgram");
const net = lazyBuiltin<typeof import("node:net")>("node:net");

/**
 * How many packets the platform may still be sending. Further ones are dropped, as by a full socket
 * buffer.
 */
const sendsInFlightMax = 4096;
/**
 * On Bun, an ICMP error about an earlier packet fails the next send on the same socket, whatever
 * its destination. Such an error can have any code, such as ECONNREFUSED or EHOSTUNREACH, so every
 * failed send is repeated. Each attempt consumes one such error.
 */
export const sendAttemptsMax = 4;
/**
 * Node needs no callback for a send, because it counts its queue and reports no refusals. Without
 * the callback and the address lookup, a response takes a quarter less CPU time.
 */
const sendsDirectly = !("Bun" in globalThis || "Deno" in globalThis);
const withoutLookup: Pick<SocketOptions, "lookup"> = { lookup: (host, _options, found) => found(null, host, 0) };
/**
 * Deno allocates as much memory for each packet as the receive buffer has. With a large buffer, a
 * packet therefore takes ten times the CPU time.
 */
const resizesReceiveBuffer = !("Deno" in globalThis);

/** `Datagrams` over node:dgram. */
export function createDatagrams(clock: Clock): Datagrams {
  return {
    bind(at, receive, options = {}) {
      const batches = options.inBatches === true ? new SocketIoBatcher(clock) : undefined;
      const openSocket: OpenSocket = async (...parameters) => {
        const socket = await open(clock, ...parameters, batches);
        if (options.receiveBufferBytes !== undefined) socket.resizeReceiveBuffer(options.receiveBufferBytes);
        return socket;
      };
      return createPerAddressDatagrams(clock, openSocket).bind(at, receive, options);
    },
  };
}

function open(
  clock: Clock,
  at: Address,
  receive: (packet: Packet) => void,
  reuse: PortReuseOptions,
  batches?: SocketIoBatcher,
): Promise<NodeDatagramSocket> {
  return new Promise((resolve, reject) => {
    requireNetPermission(at);
    const lookup = sendsDirectly && net().isIP(at.host) !== 0 ? withoutLookup : {};
    const socket = dgram().createSocket({ type: at.host.includes(":") ? "udp6" : "udp4", ...reuse, ...lookup });
    const refuse = (error: Error): void => {
      socket.close();
      const code = bindErrorCode(error, at.port);
      reject(
        new AgentError(code, { message: `listen udp ${formatAddress(at)}: bind: ${socketErrorText(error, at)}`, cause: error }),
      );
    };
    socket.once("error", refuse);
    const library = reuse.reusePort === true ? libraryForReusePort() : undefined;
    const first = library === undefined ? { address: at.host, port: at.port } : { port: 0 };
    socket.bind({ ...first, exclusive: true }, () => {
      socket.off("error", refuse);
      const { address: host, port } = socket.address();
      try {
        if (library !== undefined) rebindWithReusePort(library, port, at);
        resolve(new NodeDatagramSocket(socket, library === undefined ? { host, port } : at, clock, receive, batches));
      } catch (error) {
        refuse(error as Error);
      }
    });
  });
}

/** Implements {@link Datagrams.joinMulticastGroup}. */
export async function joinMulticastGroup(
  clock: Clock,
  group: Address,
  via: MulticastInterface,
  receive: (packet: Packet) => void,
): Promise<DatagramSocket> {
  const isIpv6 = group.host.includes(":");
  const socket = await open(clock, { host: isIpv6 ? "::" : "0.0.0.0", port: group.port }, receive, { reuseAddr: true });
  try {
    socket.join(group, isIpv6 ? `::%${via.name}` : via.address);
    return socket;
  } catch (cause) {
    await socket.close();
    throw new AgentError("not-supported", { message: `join ${group.host} on ${via.name}: ${goErrorText(cause)}`, cause });
  }
}

/**
 * Implements {@link Datagrams.exchange}. Only a connected socket gets "port unreachable" errors.
 */
export async function exchange(
  { clock, resolve }: LookupOptions,
  to: Address,
  payload: Bytes,
  { timeout, cancel }: { readonly timeout: Millis; readonly cancel?: Cancel },
): Promise<Bytes | undefined> {
  const refused = (error: unknown): AgentError =>
    new AgentError(isResourceExhaustion(error) ? "exhausted" : "connection-refused", {
      message: `dial udp ${formatAddress(to)}: connect: ${goErrorText(error)}`,
      cause: error,
    });
  const isAddress = net().isIP(to.host) !== 0;
  const [host = ""] = isAddress ? [to.host] : await resolveHostAddresses({ clock, resolve }, "udp", to, { timeout, cancel });
  requireNetPermission({ host, port: to.port });
  const socket = dgram().createSocket(net().isIPv6(host) ? "udp6" : "udp4");
  let over = false;
  let end = (): void => {};
  try {
    return await new Promise((resolve, reject) => {
      const timer = clock.after(timeout, () => resolve(undefined));
      const onCancel = (): void => reject(cancel?.reason);
      end = () => {
        timer.cancel();
        cancel?.removeEventListener("abort", onCancel);
      };
      cancel?.addEventListener("abort", onCancel);
      if (cancel?.aborted === true) onCancel();
      socket.on("error", (error) => reject(refused(error)));
      socket.on("message", (reply) => resolve(reply));
      socket.connect(to.port, host, () => {
        // A socket that was closed meanwhile would throw.
        if (!over) socket.send(payload, (error) => error !== null && reject(refused(error)));
      });
    });
  } finally {
    over = true;
    end();
    socket.close();
  }
}

/**
 * Converts an address for use with a socket that is bound to `local`. A socket that is bound to
 * "::" serves IPv4 as well, but writes such addresses as "::ffff:10.0.0.1".
 */
export function toSocketHost(local: Address, host: string): string {
  return local.host.includes(":") && net().isIPv4(host) ? ipv4MappedPrefix + host : host;
}

class NodeDatagramSocket implements DatagramSocket {
  readonly local: Address;
  readonly #socket: Socket;
  readonly #receive: (packet: Packet) => void;
  #closed = false;
  #sendsInFlight = 0;
  /** The packet whose response waits for the rest of its batch. */
  #current: BatchedPacket | undefined;

  /** With `batches`, packets are treated as queries, and their responses are sent together. */
  constructor(
    socket: Socket,
    local: Address,
    clock: Clock,
    receive: (packet: Packet) => void,
    batches: SocketIoBatcher | undefined,
  ) {
    this.#socket = socket;
    this.#receive = receive;
    this.local = local;
    // Some systems report here that the other side refused a packet (ICMP). Datagrams promise no
    // delivery, so that is ignored.
    socket.on("error", () => {});
    socket.on("message", (payload, from) => {
      if (this.#closed) return;
      const packet = { from: { host: unmapIpv4(from.address), port: from.port }, payload, receivedAt: clock.monotonic() };
      if (batches === undefined) receive(packet);
      else batches.add(new BatchedPacket(this, packet));
    });
  }

  resizeReceiveBuffer(bytes: number): void {
    try {
      if (resizesReceiveBuffer) this.#socket.setRecvBufferSize(bytes);
    } catch {
      // BSD rejects a size above its limit, and the socket then keeps its default size.
    }
  }

  /** Delivers the packet, and holds back the first packet that is sent meanwhile. */
  work(batched: BatchedPacket): void {
    if (this.#closed) return;
    this.#current = batched;
    this.#receive(batched.packet);
    this.#current = undefined;
  }

  send(to: Address, payload: Bytes): void {
    if (this.#current !== undefined) {
      this.#current.reply = { to, payload };
      this.#current = undefined;
      return;
    }
    // The platform would look up a name for each packet.
    if (this.#closed || net().isIP(to.host) === 0) return;
    const host = toSocketHost(this.local, to.host);
    try {
      requireNetPermission(to);
      if (!sendsDirectly) this.#post({ host, port: to.port }, payload, sendAttemptsMax);
      else if (this.#socket.getSendQueueCount() < sendsInFlightMax) this.#socket.send(payload, to.port, host);
    } catch {
      // The port is invalid or the address is not permitted, so the packet is lost.
    }
  }

  join(group: Address, via: string): void {
    this.#socket.addMembership(group.host, via);
    this.#socket.setMulticastInterface(via);
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    return new Promise((resolve) => this.#socket.close(() => resolve()));
  }

  #post(to: Address, payload: Bytes, attemptsLeft: number): void {
    if (this.#closed || this.#sendsInFlight >= sendsInFlightMax) return;
    this.#sendsInFlight++;
    try {
      this.#socket.send(payload, to.port, to.host, (error) => {
        this.#sendsInFlight--;
        if (error !== null && attemptsLeft > 1) this.#post(to, payload, attemptsLeft - 1);
      });
    } catch {
      this.#sendsInFlight--;
    }
  }
}

/** A packet in a batch. */
class BatchedPacket implements BatchedSocket {
  readonly #socket: NodeDatagramSocket;
  readonly packet: Packet;
  reply: { readonly to: Address; readonly payload: Bytes } | undefined;

  constructor(socket: NodeDatagramSocket, packet: Packet) {
    this.#socket = socket;
    this.packet = packet;
  }

  work(): void {
    this.#socket.work(this);
  }

  send(): void {
    if (this.reply !== undefined) this.#socket.send(this.reply.to, this.reply.payload);
  }
}
