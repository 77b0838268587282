/** The token that a request carries to another datacenter, on each path that leads there. */
import { after, before } from "node:test";
import { managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type Json, MemoryCluster, manage, send } from "./memory-cluster.ts";

describe("requests for another datacenter", () => {
  const cluster = new MemoryCluster();
  const localSecret = "10ca1000-0000-0000-0000-000000000000";
  let server: AgentHandle;
  let client: AgentHandle;
  let sessionId: string;

  // Each datacenter is its own primary. dc2 would allow everything to the secret if it arrived.
  before(async () => {
    server = await cluster.startServer("server");
    client = await cluster.startClient("client", server);
    const far = await cluster.startServer("far", { datacenter: "dc2", start_join_wan: [server.config.advertiseAddr] });
    await cluster.pass(1000);

    const token = { SecretID: localSecret, Policies: [{ Name: "global-management" }] };
    await manage(server, "PUT acl/token", { ...token, Local: true });
    await manage(far, "PUT acl/token", token);
    sessionId = (await manage(far, "PUT session/create", {})).ID;
  });
  after(() => cluster.stop());

  const requests: readonly (readonly [line: string, body?: Json])[] = [
    ["PUT kv/a", "1"],
    ["GET kv/a"],
    ["PUT txn", [{ KV: { Verb: "set", Key: "a" } }]],
    ["PUT session/renew/SESSION"],
    ["PUT coordinate/update", { Node: "far", Coord: { Vec: Array(8).fill(0) } }],
    ["GET internal/ui/service-topology/web"],
    ["GET acl/policies"],
    ["PUT acl/role", { Name: "" }],
    ["GET connect/ca/configuration"],
    ["GET operator/autopilot/health"],
    ["GET operator/snapshot-schedule"],
    ["GET operator/usage"],
  ];
  for (const [line, body] of requests)
    it(`${line} carries a global token to another datacenter, but not a Local one`, async () => {
      for (const agent of [server, client]) {
        const outcomeWith = async (secret: string) => {
          const reply = await send(agent, secret, `${line.replace("SESSION", sessionId)}?dc=dc2&kind=`, body);
          return JSON.stringify(reply.body);
        };
        assert.doesNotMatch(await outcomeWith(managementSecret), /lacks permission/, agent.config.nodeName);
        assert.match(await outcomeWith(localSecret), /anonymous token lacks permission/, agent.config.nodeName);
      }
    });
});
