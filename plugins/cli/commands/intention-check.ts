/** `consul intention check`: asks whether a connection would be allowed. */
import { messageOf } from "../../../core/types/errors.ts";
import { isObject } from "../../../core/types/json.ts";
import { openApi } from "../api/api.ts";
import { intentionsPath } from "../api/intentions.ts";
import { clientAndServerFlags } from "../client-flags.ts";
import { CommandError, defineCommand, orFail, say } from "../command.ts";

export const command = defineCommand({
  usage: "consul intention check [options] SRC DST",
  description: `
Tells whether the service SRC may connect to the service DST. The exit code is 0 if it may, 1 if it may not, and 2 if there
is no answer.`,
  examples: [{ purpose: "Ask whether web may connect to db", line: "consul intention check web db" }],
  flags: clientAndServerFlags,
  async run(call) {
    const [source = "", destination = ""] = call.args;
    try {
      if (call.args.length !== 2) throw new CommandError("Error: command requires exactly two arguments: src and dst");
      const api = await openApi(call);
      const answer = await orFail(
        "Error checking the connection",
        api.getJson(`${intentionsPath}/check`, { source, destination }),
      );
      const isAllowed = isObject(answer) && answer["Allowed"] === true;
      say(call.context, isAllowed ? "Allowed" : "Denied");
      return isAllowed ? 0 : 1;
    } catch (error) {
      throw new CommandError(messageOf(error), 2);
    }
  },
});
