/**
 * The invites of `consul invite`. No query reads them and no topic follows them, so clients of the
 * catalog never notice them.
 */
import { invitesMax, statusOf, tooManyInvites, withUse } from "../invites/invites.ts";
import { unreachable } from "../types/errors.ts";
import type { InviteCommand } from "./commands.ts";
import { Refusal } from "./refusal.ts";
import type { Tables } from "./tables.ts";

/** False if a use is denied, or if there is nothing to revoke. */
export function applyInvite({ invites }: Tables, command: InviteCommand): boolean {
  switch (command.kind) {
    case "inviteCreate": {
      const { keys, terms, now } = command;
      for (const old of invites.rows()) if (statusOf(old, now) === "expired") invites.delete(old.id);
      if (invites.size >= invitesMax) throw new Refusal(tooManyInvites);
      invites.put({ ...keys, expires: now + terms.ttl, usesMax: terms.usesMax, uses: [] });
      return true;
    }
    case "inviteUse": {
      const used = withUse(invites.get(command.id), command.use, command.now);
      if (typeof used === "string") return false;
      invites.put(used);
      return true;
    }
    case "inviteRevoke":
      if (invites.get(command.id) === undefined) return false;
      invites.delete(command.id);
      return true;
    default:
      return unreachable(command);
  }
}
