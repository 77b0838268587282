/** The fields that registrations gained after Consul 1.8, through client and server. */
import { aclConfig, managementSecret, tokenWith } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { recordedClient, recordedServer } from "../support/recordings.ts";
import { waitFor } from "../support/wait-limit.ts";

const Locality = { Region: "eu", Zone: "a" };
const proxy = {
  EnvoyExtensions: [{ Name: "builtin/lua", Required: true, Arguments: { n: 1.5 }, ConsulVersion: "", EnvoyVersion: ">1" }],
  DestinationServiceName: "web",
  LocalServiceSocketPath: "/run/web",
  Mode: "transparent",
  Upstreams: [
    {
      DestinationType: "service",
      DestinationPeer: "east",
      DestinationName: "db",
      Datacenter: "",
      LocalBindSocketPath: "/run/db",
      LocalBindSocketMode: "0600",
      MeshGateway: {},
    },
    { DestinationType: "service", DestinationName: "*", Datacenter: "", MeshGateway: {}, CentrallyConfigured: true },
  ],
  MeshGateway: {},
  Expose: {},
  TransparentProxy: { OutboundListenerPort: 15_001, DialedDirectly: true },
  MutualTLSMode: "permissive",
  AccessLogs: { Enabled: true, Type: "file", Path: "/log", JSONFormat: "{}" },
};
const later = { Kind: "connect-proxy", SocketPath: "/run/proxy", Locality, Proxy: proxy };

describe("service fields added after Consul 1.8", () => {
  it("service fields added after Consul 1.8 round-trip through agent, catalog and txn registration", async () => {
    await using server = (await recordedServer()).server;
    await using client = await recordedClient(server, { locality: { region: "eu", zone: "a" } });
    const headers = { "X-Consul-Token": "root" };
    for (const [path, body] of [
      ["agent/service/register", { ID: "agent", Name: "p", ...later }],
      ["catalog/register", { Node: "x", Address: "10.0.0.1", Locality, Service: { ID: "catalog", Service: "p", ...later } }],
      ["txn", [{ Service: { Verb: "set", Node: "x", Service: { ID: "txn", Service: "p", ...later } } }]],
    ] as const) {
      const response = await client.fetch(`/v1/${path}`, { method: "PUT", headers, body: JSON.stringify(body) });
      assert.equal(response.status, 200, await response.text());
    }
    const filter = encodeURIComponent('Service.Proxy.Mode == transparent and Service.SocketPath == "/run/proxy"');
    const read = async () =>
      (await (await client.fetch(`/v1/health/service/p?filter=${filter}`, { headers })).json()) as {
        Node: { Locality: unknown };
        Service: typeof later;
      }[];
    for (const { Node, Service } of await waitFor(read, (instances) => instances.length === 3)) {
      assert.deepEqual(Node.Locality, Locality);
      assert.deepEqual({ ...Service, ...later }, Service);
    }
  });

  it("PUT /v1/txn rejects a proxy whose destination service the token may not write", async () => {
    await using agent = await createAgent({ listen: "none", config: { ...aclConfig, node_name: "x" } });
    const body = JSON.stringify([{ Service: { Verb: "set", Node: "x", Service: { Service: "p", ...later } } }]);
    const statusWith = async (token: string) =>
      (await agent.fetch("/v1/txn", { method: "PUT", headers: { "X-Consul-Token": token }, body })).status;
    assert.equal(await statusWith(await tokenWith(agent.fetch, 'service "p" { policy = "write" }')), 409);
    assert.equal(await statusWith(managementSecret), 200);
  });
});
