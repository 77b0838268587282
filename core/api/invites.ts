/** The join codes of this datacenter (docs/join-codes.md). */
import type { JoinCodeTerms, ListedJoinCode } from "../catalog/join-code-records.ts";
import type { WriteOptions } from "./store.ts";

export type Sender = Pick<WriteOptions, "token">;

/** Every method rejects with `no-leader` while the servers have none. */
export interface InvitesApi {
  /**
   * Makes a code that is redeemed at this server, or at the one that this client asks. It cannot be
   * shown again. By default it admits one agent within an hour. Rejects with `bad-request` for
   * terms that are out of range.
   */
  create(
    terms?: Partial<JoinCodeTerms>,
    sender?: Sender,
  ): Promise<{ readonly id: string; readonly code: string; readonly isEncrypted: boolean }>;
  list(sender?: Sender): Promise<readonly ListedJoinCode[]>;
  /** Agents that have joined stay. Rejects with `not-found`. */
  revoke(id: string, sender?: Sender): Promise<void>;
}
