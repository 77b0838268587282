/** `consul rendezvous token list`: shows the tokens without their secrets. */
import type { TokenView } from "../../auto-join/rendezvous/extension.ts";
import { defineCommand, orFail, refuseArguments, say } from "../command.ts";
import { adminFlags, askAsAdmin } from "../rendezvous/admin.ts";
import { table } from "../table.ts";

export const command = defineCommand({
  usage: "consul rendezvous token list [options]",
  description: "Lists the rendezvous server's tokens, the oldest first. A token's ID is its part before the dot.",
  examples: [{ purpose: "List the tokens", line: "consul rendezvous token list" }],
  flags: adminFlags,
  async run(call) {
    refuseArguments(call.args);
    const { tokens } = await orFail("Error listing tokens", askAsAdmin(call, { method: "GET", path: "/v1/admin/tokens" }));
    const rows = (tokens as unknown as readonly TokenView[]).map(rowOf);
    say(call.context, table([["ID", "Infrastructure", "Created", "Description"], ...rows]));
    return 0;
  },
});

function rowOf({ id, infrastructure, createdAt, description }: TokenView): readonly string[] {
  return [id, infrastructure, new Date(createdAt).toISOString(), description];
}
