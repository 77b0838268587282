/** The cluster of docs/guides/secure-cluster.md. */
import { skipAsNotApplicable } from "../../support/harness.ts";
import { temporaryFolder } from "../../support/program.ts";
import { secureCluster } from "../../support/secure-cluster.ts";
import { describeDeployment } from "../suites.ts";

const name = "a client agent of three servers with TLS and ACLs";

if (process.platform === "darwin") {
  skipAsNotApplicable(name, "each agent needs its own loopback address, and macOS has only one");
} else {
  await describeDeployment(name, async (cleanup) => {
    const { start, invite, management } = await secureCluster(cleanup, 3);
    const agent = await start(4, temporaryFolder(), ["-node=app", await invite()]);

    const address = `http://${agent.address}:${agent.ports.http}`;
    return { address, agent: "proconsul", servers: "proconsul", hasAcls: true, adminToken: management };
  });
}
