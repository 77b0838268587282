/** `consul reload`: makes the agent read its configuration again. */
import { openApi } from "../api/api.ts";
import { clientFlags } from "../client-flags.ts";
import { defineCommand, orFail, printError, printLine } from "../command.ts";

export const command = defineCommand({
  usage: "consul reload [options]",
  description: `
Reloads the agent's configuration files, as SIGHUP does. This updates services, checks, the log level and all other reloadable
settings. If changed settings require a restart, the command lists them and still exits with 0. See the agent's log for
errors.`,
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
