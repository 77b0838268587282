/** `consul rendezvous token create`: makes a token for the agents of one infrastructure. */
import { CommandError, defineCommand, orFail, say } from "../command.ts";
import { adminFlags, askAsAdmin } from "../rendezvous/admin.ts";

export const command = defineCommand({
  usage: "consul rendezvous token create [options] INFRASTRUCTURE",
  description: `
Prints a new token for -atlas-token. It opens only this infrastructure. The rendezvous server keeps only its hash, so it cannot be
shown again. The rendezvous server need not be running.`,
  examples: [{ purpose: "Make a token", line: "consul rendezvous token create me/infrastructure" }],
  flags: { description: { kind: "string", initial: "", help: "A note for the list of tokens." }, ...adminFlags },
  flagsAnywhere: true,
  async run(call) {
    const [infrastructure, ...more] = call.args;
    if (infrastructure === undefined || more.length > 0)
      throw new CommandError("Name one infrastructure, such as me/infrastructure.");
    const body = { infrastructure, description: call.flags.description };
    const { token } = await orFail(
      "Error creating the token",
      askAsAdmin(call, { method: "POST", path: "/v1/admin/tokens", body }),
    );
    say(call.context, String(token));
    return 0;
  },
});
