import type { Bytes } from "../base/bytes.ts";
import type { Cancel } from "../base/types/cancel.ts";
import type { Millis } from "../base/types/ids.ts";
import type { Address } from "./net.ts";
import type { NetworkAddress } from "./system.ts";

/** Opens UDP sockets. */
export interface Datagrams {
  /** @unstable The largest payload that can be sent, if the system allows less than UDP does. */
  readonly payloadBytesMax?: number;
  /**
   * Binds a socket. Port 0 picks a free port. Rejects with `address-in-use` if the port is taken,
   * or with `exhausted` if the system is out of file descriptors or memory.
   */
  bind(at: Address, receive: (packet: Packet) => void, options?: BindOptions): Promise<DatagramSocket>;
  /**
   * Sends one datagram from a temporary socket. The host may be a name. Resolves with the first
   * response, or with undefined on timeout. Rejects with `cancelled`, or with `connection-refused`
   * and Go's error message if the remote machine reports that the port is closed. Undefined on
   * runtimes without such sockets.
   */
  exchange?(
    to: Address,
    payload: Bytes,
    options: { readonly timeout: Millis; readonly cancel?: Cancel },
  ): Promise<Bytes | undefined>;
  /**
   * Opens a socket at the port of a multicast group, which other sockets and programs may share. A
   * datagram that it sends to `group` leaves through the interface of `via`, and reaches all
   * members there, including this socket. It may also receive from other interfaces, and datagrams
   * that were sent to its port directly. Rejects as `bind` does, and with `not-supported` if the
   * interface cannot join. Undefined on runtimes without multicast.
   */
  joinGroup?(group: Address, via: MulticastInterface, receive: (packet: Packet) => void): Promise<DatagramSocket>;
}

/** An interface, and one of its addresses in the group's family. */
export type MulticastInterface = Pick<NetworkAddress, "name" | "address">;

interface BindOptions {
  /**
   * For servers that listen on a wildcard address. A reply is then sent from the address at which
   * the request arrived, provided that `send` is passed the packet's own `from` object, not a copy.
   */
  readonly repliesFromDestination?: boolean;
  /**
   * Delivers packets in batches, which is faster, but a packet may be delivered after the
   * `Clock.soon` callbacks of the turn in which it arrived. Do not use it for protocols that treat
   * a missing response as a failure.
   */
  readonly inBatches?: boolean;
  /**
   * The size of the system's queue for packets that arrive while the thread is busy. The runtime or
   * the system may grant less.
   */
  readonly receiveBufferBytes?: number;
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

/** A bound UDP socket. `local` contains the port that was actually assigned. */
export interface DatagramSocket {
  /** The bound address. If port 0 was requested, it has the port that the system assigned. */
  readonly local: Address;
  /**
   * Sends on a best-effort basis: the datagram may be lost, duplicated or reordered. Never throws
   * and never waits. Takes ownership of `payload`.
   */
  send(to: Address, payload: Bytes): void;
  /** Stops receiving, and resolves when the socket is closed. */
  close(): Promise<void>;
}
