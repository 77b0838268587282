/** `consul reload`: makes the agent read its configuration again. */
import { openApi } from "../api/api.ts";
import { clientFlags } from "../client-flags.ts";
import { defineCommand, orFail, printError, printLine } from "../command.ts";

export const command = defineCommand({
  usage: "consul reload [options]",
  description: `
Makes the agent read its configuration files again, as the signal SIGHUP does: services, checks, log level and everything
else that may change while it runs. It names the changed settings that need a restart, and still exits with 0. Errors
are in the agent's log.`,
  examples: [{ purpose: "Apply a changed service definition", line: "consul reload" }],
  flags: clientFlags,
  async run(call) {
    const api = await openApi(call);
    const { headers } = await orFail("Error reloading", api.put("/v1/agent/reload"));
    printLine(call.context, "Configuration reload triggered");

    const restartKeys = headers["x-consul-restart-required"];
    if (restartKeys) printError(call.context, `These changed settings take effect only after a restart: ${restartKeys}`);
    return 0;
  },
});
