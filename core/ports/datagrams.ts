import type { Bytes } from "../types/bytes.ts";
import type { Cancel } from "../types/cancel.ts";
import type { Millis } from "../types/ids.ts";
import type { NetworkAddress } from "./host.ts";
import type { Address } from "./net.ts";

/** Opens UDP sockets. */
export interface Datagrams {
  /** @unstable The largest payload that can be sent, if the system allows less than UDP does. */
  readonly payloadBytesMax?: number;
  /**
   * Port 0 picks a free port. Rejects with `address-in-use` when the port is taken, and with
   * `exhausted`.
   */
  bind(at: Address, receive: (packet: Packet) => void, options?: BindOptions): Promise<DatagramSocket>;
  /**
   * Sends one datagram from a socket of its own to an address, whose host may also be a name.
   * Resolves to the first answer, or to undefined if none came in time. Rejects with
   * `connection-refused` and Go's message if the other machine says that nobody listens there, and
   * with `cancelled`. Left out where there are no such sockets.
   */
  exchange?(
    to: Address,
    payload: Bytes,
    options: { readonly timeout: Millis; readonly cancel?: Cancel },
  ): Promise<Bytes | undefined>;
  /**
   * Opens a socket at the port of a multicast group, which other sockets and programs may share.
   * A datagram that it sends to `group` leaves through the interface of `via`, and reaches all
   * members there, including this socket. It may also receive from other interfaces, and datagrams
   * that were sent to its port directly. Rejects as `bind` does, and with `not-supported` if the
   * interface cannot join. Left out where there is no multicast.
   */
  joinGroup?(group: Address, via: MulticastInterface, receive: (packet: Packet) => void): Promise<DatagramSocket>;
}

/** An interface, and one of its addresses in the group's family. */
export type MulticastInterface = Pick<NetworkAddress, "name" | "address">;

interface BindOptions {
  /**
   * For servers. If the socket listens at all addresses of the machine, what is sent to the very
   * object `from` of a packet leaves from the address to which that packet was sent.
   */
  readonly repliesFromDestination?: boolean;
  /**
   * Trades order for speed: a packet may be passed on after the `Clock.soon` of its turn. Not for a
   * protocol that takes silence for a failure.
   */
  readonly inBatches?: boolean;
}

/**
 * A received datagram. It is valid only until `receive` returns, so copy what you keep.
 * `receivedAt` is as close to the actual arrival as the runtime allows.
 */
export interface Packet {
  readonly from: Address;
  readonly payload: Bytes;
  readonly receivedAt: Millis;
}

/** A bound UDP socket. `local` has the port that it got. */
export interface DatagramSocket {
  readonly local: Address;
  /**
   * Sends on a best-effort basis: the datagram may be lost, duplicated or reordered. Never throws
   * and never waits. Takes ownership of `payload`.
   */
  send(to: Address, payload: Bytes): void;
  close(): Promise<void>;
}
