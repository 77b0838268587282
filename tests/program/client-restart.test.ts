/** Restarts of registered programs, before our own agent with ACLs. */
import { after, before } from "node:test";
import { describe } from "../support/harness.ts";
import { RunningAgent, request } from "../support/program.ts";
import { testRestarts } from "../support/restarts.ts";
import { waitFor } from "../support/wait-limit.ts";

describe("the restart of a registered program", () => {
  const token = crypto.randomUUID();
  let agent: RunningAgent;
  before(async () => {
    const acl = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${token}", agent = "${token}" } }`;
    agent = await RunningAgent.start({ args: ["-dev", `-hcl=${acl}`] });
    await waitFor(
      () => request(agent.ports.http, "GET", "/v1/acl/token/self", undefined, { "X-Consul-Token": token }),
      ({ status }) => status === 200,
    );
  });
  after(() => agent.stop());

  testRestarts(() => `127.0.0.1:${agent.ports.http}`, token);
});
