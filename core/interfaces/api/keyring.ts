import type { KeyringResponse } from "../../state/catalog/model/operator-shapes.ts";

export type { KeyringResponse };

/** Manages the keys on every member of every pool (core/agent/members/keyring.ts). */
export interface KeyringApi {
  /**
   * Returns one response for each pool, the WAN pool's first. Rejects with `no-datacenter` if
   * another datacenter does not respond, and with `rejected` if this agent has no pools.
   */
  run(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
}

export interface KeyringRequest {
  readonly operation: "list" | "install" | "use" | "remove";
  /** Encoded in base64. The operation "list" ignores it. */
  readonly key: string;
  /** Each member also relays its response through this many other members. 0 to 5. */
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
