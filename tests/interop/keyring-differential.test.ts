import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { compareAgents } from "./differential/compare-agents.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);
const consul = "path" in found ? found.path : "";

describe("keyring differential tests against Consul 1.8.7", { skip }, () => {
  const agents = compareAgents({ consul, cases: "encrypted/keyring.txt", flags: ["-encrypt=tbLJg26ZJyJ9pK3qhc9jig=="] });

  it("neither Proconsul nor Consul exposes the gossip key in its log or in /v1/agent/self", async () => {
    for (const agent of agents()) {
      const { body } = await agent.request("GET", "/v1/agent/self");
      assert.doesNotMatch(body + agent.output, /tbLJg26ZJyJ9pK3qhc9jig/);
      assert.match(body, /"EncryptKey": ?"hidden"/);
      assert.match(agent.output, /Encrypt: Gossip: true, TLS-Outgoing: false/);
    }
  });
});
