/** The bare `provider=mdns` would meet other test runs, so it gets a network of its own. */
import { join } from "node:path";
import { assert, it } from "../support/harness.ts";
import { Network } from "../support/network.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

enterOwnNetwork();

it("three machines on one LAN form a cluster with provider=mdns alone", { skip: Network.missing() ?? false }, async () => {
  const network = await Network.create(3);
  const folder = temporaryFolder();
  const agents = await Promise.all(
    network.machines.map((machine, at) => {
      const args = [`-node=m${at}`, `-data-dir=${join(folder, `m${at}`)}`, "-retry-join", "provider=mdns"];
      return RunningAgent.start({ ...machine, args: ["-server", "-bootstrap-expect=3", ...args], ready: /Discovered servers/ });
    }),
  );
  try {
    for (const agent of agents) await until<string[]>(agent, "/v1/status/peers", (peers) => peers.length === 3);
    const { stdout, stderr } = await run(network.machines[0]?.command as string, ["discover", "provider=mdns"]);
    assert.match(stdout, /^(10\.\d+\.7\.[123]:8301\n)+$/, stderr);
  } finally {
    await Promise.all(agents.map((agent) => agent.stop()));
    network.remove();
  }
});
