/** An audit sink on an output of the agent. In these tests that is a socket, as under systemd. */
import { write } from "../support/group.ts";
import { describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";

describe("an audit log on standard output", () => {
  it("an agent prints its audit entries if its sink is /dev/stdout, which it cannot open again", async () => {
    const agent = await RunningAgent.start({
      args: ["-dev", '-hcl=audit { enabled = true sink "out" { path = "/dev/stdout" } }'],
    });
    try {
      await write(agent.ports.http, "audited", "value");
      await agent.said(/^\{"created_at":.*"endpoint":"\/v1\/kv\/audited".*\}$/m);
    } finally {
      await agent.stop();
    }
  });
});
