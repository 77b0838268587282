/** `consul reload`: makes the agent read its configuration again. */
import { openApi } from "../api/api.ts";
import { clientFlags } from "../client-flags.ts";
import { defineCommand, orFail, printLine } from "../command.ts";

export const command = defineCommand({
  usage: "consul reload [options]",
  description: `
Makes the agent read its configuration files again, as the signal SIGHUP does: services, checks, log level and everything
else that may change while it runs. Errors are in the agent's log.`,
  examples: [{ purpose: "Apply a changed service definition", line: "consul reload" }],
  flags: clientFlags,
  async run(call) {
    const api = await openApi(call);
    await orFail("Error reloading", api.put("/v1/agent/reload"));
    printLine(call.context, "Configuration reload triggered");
    return 0;
  },
});
