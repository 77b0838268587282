/** `consul checks run`: runs a check now. */
import { checkFlags, reportCheck } from "../check-report.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  usage: "consul checks run [options] ID",
  description: `
Runs a check without waiting for its interval, and shows the result. The run counts like any other. The exit code is 0 if
the check passes afterwards, 2 if it does not, and 1 if it could not be run.`,
  examples: [{ purpose: "See whether a repair has helped", line: "consul checks run -node=api-03 service:web" }],
  flags: checkFlags,
  run: async (call) => ((await reportCheck(call, "check/run")) === "passing" ? 0 : 2),
});
