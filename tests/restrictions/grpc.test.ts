/** The permissions of gRPC calls. tests/plugins/grpc has the subscriptions within a datacenter. */
import { after, before } from "node:test";
import { managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { GrpcClient, request, viewOf } from "../support/grpc.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createToken, MemoryCluster, manage } from "./memory-cluster.ts";

describe("gRPC calls with a restricted token", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: GrpcClient;

  before(async () => {
    server = await cluster.startServer("server", { primary_datacenter: "dc1" });
    client = new GrpcClient(await cluster.connect(server));
  });
  after(() => cluster.stop());

  it("two tokens that subscribe to a service in another datacenter each get only the instances that they may read", async () => {
    const { SecretID } = await createToken(server, "service:web:read node:shown:read");
    const secondary = await cluster.startSecondary("dc2", server);
    for (const Node of ["hidden", "shown"])
      await manage(secondary, "PUT catalog/register", { Node, Address: "10.9.0.1", Service: { Service: "web" } });

    async function instancesFor(token: string): Promise<string[]> {
      const { events } = client.subscribe("web", { token, datacenter: "dc2" });
      await client.peer.until(() => viewOf(events()).index > 0);
      return Object.keys(viewOf(events()).instances).sort();
    }
    assert.deepEqual(await instancesFor(managementSecret), ["hidden/web", "shown/web"]);
    assert.deepEqual(await instancesFor(SecretID), ["shown/web"]);
  });

  for (const [method, enough, tooLittle] of [
    ["peering.PeeringService/PeeringList", 'peering = "read"', 'mesh = "read"'],
    ["peering.PeeringService/PeeringRead", 'peering = "read"', 'mesh = "read"'],
    ["peering.PeeringService/TrustBundleListByService", "service:web:write", "service:web:read service:db:write"],
    ["peering.PeeringService/TrustBundleRead", "service:db:write", "service_prefix::read"],
    ["configentry.ConfigEntryService/GetResolvedExportedServices", 'mesh = "read"', 'peering = "read"'],
  ] as const)
    it(`the gRPC method ${method} serves a token with ${enough}, and none with ${tooLittle}`, async () => {
      async function statusWith(rules: string): Promise<string> {
        const { SecretID } = await createToken(server, rules);
        const path = `/hashicorp.consul.internal.${method}`;
        return client.status(client.send(path, request({ 1: "web" }), { "x-consul-token": SecretID }));
      }
      assert.equal(await statusWith(enough), "0 ");
      assert.match(await statusWith(tooLittle), /Permission denied/);
    });
});
