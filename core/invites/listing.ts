/** An invite as the HTTP APIs of both kinds of issuers show it: without its keys. */
import type { EpochMillis } from "../types/ids.ts";
import { type Invite, statusOf } from "./invites.ts";

export type ListedInvite = {
  readonly ID: string;
  /** Only at a rendezvous. */
  readonly Infrastructure?: string;
  readonly Status: ReturnType<typeof statusOf>;
  readonly SecondsLeft: number;
  readonly Uses: number;
  /** One node name for each use that is spent. */
  readonly UsedBy: readonly string[];
};

export function listed(invite: Invite, now: EpochMillis): ListedInvite {
  return {
    ID: invite.id,
    Status: statusOf(invite, now),
    SecondsLeft: Math.max(0, Math.ceil((invite.expires - now) / 1000)),
    Uses: invite.usesMax,
    UsedBy: invite.uses.map(({ node }) => node),
  };
}
