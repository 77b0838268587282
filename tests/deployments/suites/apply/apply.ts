/** `consul apply`. The tests of this folder use fixed names, which no other suite has. */
import { checkLifecycle, checkRenames } from "../../../support/apply.ts";
import { it } from "../../../support/harness.ts";
import { type Deployment, hasConsul18Servers } from "../../deployment.ts";
import { describeAclRecords } from "./acl-records.ts";
import { commandsOf } from "./commands.ts";
import { describeDatacenters } from "./datacenters.ts";
import { describeIntentions } from "./intentions.ts";
import { describeKeys } from "./keys.ts";
import { describeRuns } from "./runs.ts";

export function describeApply(deployment: Deployment): void {
  const { address, agent, adminToken, hasAcls, servers, primaryDatacenter } = deployment;

  if (hasAcls) {
    // Consul 1.8 cannot delete a config entry with `cas`, so our client agent refuses that.
    const canPrune = agent === "consul" || !hasConsul18Servers(deployment);
    // A dump in a secondary datacenter reads replicas, which lag behind.
    if (canPrune && primaryDatacenter === undefined)
      it("apply creates, updates, dumps and prunes every kind, and a second run changes nothing", () =>
        checkLifecycle(commandsOf(deployment).consul));

    it("apply reverts in place the records whose names were changed by hand", () =>
      checkRenames(address, adminToken, primaryDatacenter));
  }

  describeKeys(deployment);
  describeRuns(deployment);
  if (servers !== "edge") describeIntentions(deployment);
  if (primaryDatacenter !== undefined) describeDatacenters(deployment, primaryDatacenter);
  else if (hasAcls) describeAclRecords(deployment);
}
