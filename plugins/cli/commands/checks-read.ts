/** `consul checks read`: how a check is defined, and how its runs went. */
import { checkFlags, reportCheck } from "../check-report.ts";
import { defineCommand } from "../command.ts";

export const command = defineCommand({
  usage: "consul checks read [options] ID",
  description: "Shows since when a check has had its status, how many times in a row it has failed, and when it runs next.",
  examples: [{ purpose: "Look at a check of another node", line: "consul checks read -node=api-03 service:web" }],
  flags: checkFlags,
  async run(call) {
    await reportCheck(call, "check/runs");
    return 0;
  },
});
