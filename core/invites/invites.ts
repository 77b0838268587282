/**
 * Join codes. An issuer, which is a server or a rendezvous, keeps an invite for each code. A
 * newcomer redeems the code there, and gets a grant: all that it needs to join.
 *
 *   code = the issuer's address + a secret ──► newcomer ── request ──► issuer: is the invite open?
 *                                                 ▲                       │ counts the use, durably
 *                                                 └──── sealed grant ◄────┘
 *
 * Invariants
 * - A code contains nothing of the grant, so it is worthless once its invite is closed.
 * - An invite does not contain enough to redeem its code.
 * - A use brings at most one agent token, for a name that no node has (core/agent/server/invites.ts).
 * - A use belongs to one key pair. Only its owner can read the grant, and may ask again for free,
 *   but never gets a later gossip key that way.
 *
 * This file has the rules of counting, which both kinds of issuers share. code.ts has the text of a
 * code, exchange.ts the two messages, ciphers.ts the primitives, and listing.ts what operators see.
 */
import type { EpochMillis, Millis } from "../types/ids.ts";

/** The values that an issuer keeps instead of a code's secret, in hex. */
export interface InviteKeys {
  /** Public. It names the invite in lists and logs. */
  readonly id: string;
  readonly requestKey: string;
  /** A hash of the proof that a request must carry. */
  readonly verifier: string;
  /** Set by a server if the code's maker may write ACLs. Only such a code brings an agent token. */
  readonly grantsToken?: true;
}

export interface Invite extends InviteKeys {
  /** Wall time of the issuer. */
  readonly expires: EpochMillis;
  readonly usesMax: number;
  readonly uses: readonly Use[];
}

export interface Use {
  /** A hash of the newcomer's public key. */
  readonly claim: string;
  /** The name that the newcomer gave. An agent token is for this name. */
  readonly node: string;
  /**
   * A hash of the gossip key that a server granted, and of the name if it granted a token. The
   * grant of a rendezvous never changes.
   */
  readonly fingerprint?: string;
}

export interface Terms {
  readonly ttl: Millis;
  readonly usesMax: number;
}

export const inviteIdForm = /^[\da-f]{12}$/;
export const defaultTerms: Terms = { ttl: 3_600_000, usesMax: 1 };
const termsMax: Terms = { ttl: 720 * 3_600_000, usesMax: 1000 };
/** The maximum number of invites of a datacenter or a rendezvous that have not expired. */
export const invitesMax = 256;
export const tooManyInvites = `${invitesMax} join codes have not expired yet, which is the limit. Revoke some of them`;

/** Says what is wrong with the terms, if anything. */
export function termsFault({ ttl, usesMax }: Terms): string | undefined {
  if (!(ttl > 0 && ttl <= termsMax.ttl)) return `The TTL of a join code must be above 0 and at most ${termsMax.ttl / 3_600_000}h`;
  if (Number.isInteger(usesMax) && usesMax >= 1 && usesMax <= termsMax.usesMax) return undefined;
  return `A join code must have between 1 and ${termsMax.usesMax} uses`;
}

/** The reasons for which a code is refused. A wrong secret is "unknown", too. */
export type Denial = "unknown" | "expired" | "used-up";
/** The reasons for which a server refuses the holder of an open code. They cost no use. */
export const obstacles = ["needs-tls", "name-taken", "name-invalid"] as const;
export type Obstacle = (typeof obstacles)[number];

export function statusOf(invite: Invite, now: EpochMillis): "open" | "expired" | "used-up" {
  if (now >= invite.expires) return "expired";
  return invite.uses.length < invite.usesMax ? "open" : "used-up";
}

/** Returns the invite with `use` counted, or the same object if it was counted before. */
export function withUse<Kept extends Invite>(invite: Kept | undefined, use: Use, now: EpochMillis): Kept | Denial {
  if (invite === undefined) return "unknown";
  const status = statusOf(invite, now);
  const earlier = invite.uses.find(({ claim }) => claim === use.claim);
  if (status !== "expired" && earlier !== undefined) return earlier.fingerprint === use.fingerprint ? invite : "used-up";
  return status === "open" ? { ...invite, uses: [...invite.uses, use] } : status;
}
