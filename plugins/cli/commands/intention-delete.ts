/** `consul intention delete`: deletes one intention. */
import { openApi } from "../api/api.ts";
import { pathFromArguments } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { defineCommand, orFail, say } from "../command.ts";

export const command = defineCommand({
  usage: "consul intention delete [options] SRC DST | ID",
  description: "Deletes an intention. A less exact one decides from then on, or else the default.",
  examples: [{ purpose: "Delete the intention from web to db", line: "consul intention delete web db" }],
  flags: clientAndServerFlags,
  async run(call) {
    const api = await openApi(call);
    // Consul says "reading" here, too.
    await orFail("Error reading the intention", api.delete(await pathFromArguments(api, call.args)));
    say(call.context, "Intention deleted.");
    return 0;
  },
});
