/** The cluster of docs/guides/secure-cluster.md. */
import { temporaryFolder } from "../../support/program.ts";
import { secureCluster } from "../../support/secure-cluster.ts";
import { describeDeployment } from "../suites.ts";

await describeDeployment("a client agent of three servers with TLS and ACLs", async (cleanup) => {
  const { start, invite, management } = await secureCluster(cleanup, 3);
  const agent = await start(4, temporaryFolder(), ["-node=app", await invite()]);

  const address = `http://${agent.address}:${agent.ports.http}`;
  return { address, agent: "proconsul", servers: "proconsul", hasAcls: true, adminToken: management };
});
