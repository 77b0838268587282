/** `consul rendezvous token revoke`: ends a token and its leases. */
import { CommandError, defineCommand, orFail, say } from "../command.ts";
import { adminFlags, askAsAdmin } from "../rendezvous/admin.ts";

export const command = defineCommand({
  usage: "consul rendezvous token revoke [options] ID",
  description: `
Revokes the token with this ID; the whole token will do, too. The rendezvous server stops naming the agents that have registered
with it. They stay members of their cluster.`,
  examples: [{ purpose: "Revoke a token", line: "consul rendezvous token revoke 3fa94c1e07b2d865" }],
  flags: adminFlags,
  flagsAnywhere: true,
  async run(call) {
    const id = call.args[0]?.split(".")[0];
    if (!id || call.args.length > 1) throw new CommandError('Name one ID. "consul rendezvous token list" shows them.');
    await orFail(
      "Error revoking the token",
      askAsAdmin(call, { method: "DELETE", path: `/v1/admin/tokens/${encodeURIComponent(id)}` }),
    );
    say(call.context, `Revoked the token ${id}`);
    return 0;
  },
});
