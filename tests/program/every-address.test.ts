/**
 * An agent that listens at all addresses of its machine. A DNS client drops an answer that comes
 * from another address than it asked.
 */
import { networkInterfaces } from "node:os";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { digTimeouts, needsDig, RunningAgent, run } from "../support/program.ts";

describe("an agent with -client=0.0.0.0", needsDig, () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ args: ["-dev", "-node=n1", "-client=0.0.0.0"] });
  });
  after(() => agent?.stop());

  const here = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  const listed = here.filter(({ family }) => family === "IPv4").map(({ address }) => address);
  // All of 127.0.0.0/8 belongs to a machine, although only one address is listed.
  for (const address of new Set([...listed, ...(process.platform === "linux" ? ["127.0.0.5", "127.1.2.3"] : [])]))
    it(`DNS bound to 0.0.0.0 answers a query to ${address} from that same address`, async () => {
      const result = await run("dig", [`@${address}`, "-p", `${agent.ports.dns}`, ...digTimeouts, "+short", "n1.node.consul"]);
      assert.equal(result.stdout, "127.0.0.1\n");
    });
});
