/** The keys that encrypt gossip. */
import type { StringMap } from "../types/json.ts";

/** Manages the keys on every member of every pool (core/agent/members/keyring.ts). */
export interface KeyringApi {
  /**
   * Returns one answer for each pool, that of the WAN pool first. Rejects with `no-datacenter` if
   * another datacenter does not answer, and with `rejected` if this agent has no pools.
   */
  run(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
}

export interface KeyringRequest {
  readonly operation: "list" | "install" | "use" | "remove";
  /** Encoded in base64. The operation "list" ignores it. */
  readonly key: string;
  /** Each member sends its answer through this many other members as well. 0 to 5. */
  readonly relayFactor: number;
  /** Asks only the LAN pool of this datacenter. For the operation "list". */
  readonly localOnly: boolean;
  /**
   * Set by a server of another datacenter. Limits every operation to the LAN pool of this
   * datacenter.
   */
  readonly forwarded?: boolean;
  /** Needs keyring:read to list, else keyring:write, in every datacenter. */
  readonly token?: string;
}

/** The answers of the members of one pool. */
export interface KeyringResponse {
  readonly wan: boolean;
  readonly datacenter: string;
  readonly segment: string;
  /** By member, its error or its message. */
  readonly messages: StringMap;
  /** By key in base64, the number of members that have the key. */
  readonly keys: Readonly<Record<string, number>>;
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** The number of members that were asked. */
  readonly nodes: number;
  /** "" if all members did what was asked. Otherwise Serf's text. */
  readonly error: string;
}
