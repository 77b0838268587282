import { RunningAgent } from "../../support/program.ts";
import { describeDeployment } from "../suites.ts";

await describeDeployment("a development agent", async (cleanup) => {
  const agent = await RunningAgent.start();
  cleanup.after(() => agent.stop());

  const address = `http://${agent.address}:${agent.ports.http}`;
  return { address, agent: "proconsul", servers: "proconsul", hasAcls: false, adminToken: "" };
});
