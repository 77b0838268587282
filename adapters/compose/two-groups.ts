/** Warns when two embedded servers meet that have each begun a cluster, which never become one. */
import { serverOf } from "../../core/agent/members/servers.ts";
import type { Plugin } from "../../core/plugin/plugin.ts";

/** The warning goes to standard error if there is no log, because the mistake has no other sign. */
export function twoGroupsWarning(hasLog: boolean): Plugin {
  return {
    name: "two-groups",
    setup({ agent, hooks, logger, runtime }) {
      hooks.onNotify("memberJoined", (member) => {
        const { bootstrap, datacenter, nodeName } = agent.config;
        const other = serverOf(member, datacenter);
        if (!bootstrap || other?.bootstrap !== true || other.id === agent.nodeId) return;
        const warning =
          `The servers "${nodeName}" and ${JSON.stringify(other.name)} have each begun a cluster, and will never share their data. ` +
          "Create the second with config: { retry_join: [first.joinAddress] }, or use createCluster";
        if (hasLog) logger.log("warn", warning);
        else runtime.host?.stderr(`proconsul: ${warning}\n`);
      });
    },
  };
}
