/** `consul intention list`: lists all intentions. */
import { precedenceOf } from "../../../core/connect/intentions.ts";
import { openApi } from "../api/api.ts";
import { endText, intentionsFrom, intentionsPath } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, refuseArguments, say } from "../command.ts";
import { table } from "../table.ts";

export const command = defineCommand({
  usage: "consul intention list [options]",
  description: "Lists the intentions in order of precedence. The exit code is 2 if there are none.",
  examples: [{ purpose: "List all intentions", line: "consul intention list" }],
  flags: clientAndServerFlags,
  async run(call) {
    refuseArguments(call.args);
    const api = await openApi(call);
    const all = intentionsFrom(await orFail("Failed to retrieve the intentions list", api.getJson(intentionsPath)));
    if (all.length === 0) throw new CommandError("There are no intentions.", 2);
    const rows = all.map((row) => [row.id, endText(row.source), row.action, endText(row.destination), String(precedenceOf(row))]);
    say(call.context, table([["ID", "Source", "Action", "Destination", "Precedence"], ...rows]));
    return 0;
  },
});
