/** Calls across the whole API, as a client agent of Consul made and answered them. */
import { createRuntime } from "../../adapters/runtimes/node/runtime.ts";
import { Fields } from "../../core/formats/codec/fields.ts";
import { type Address, formatAddress } from "../../core/ports/mod.ts";
import { RpcClient } from "../../core/protocols/rpc/client.ts";
import { assert, describe, it } from "../support/harness.ts";
import {
  clusterIdIn,
  type Exchange,
  httpRecording,
  Replay,
  recordedClient,
  recordedServer,
  recordedVersions,
  recording,
  registerRecordedClient,
  rpcRecording,
} from "../support/recordings.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";

const headers = { "X-Consul-Token": "root" };

const ofBoth = {
  "ui *: body.*.Port": "the server has a free port",
  "ui *: body.*.Meta.grpc_tls_port": "there is no gRPC port for Envoy",
  "ui overview*: body.Services": "Consul's overview lags behind the catalog",
  "ca conf*: body.Config.cluster_id": "this test sets it",
  "*: body.Chain.*VirtualIPs": "there are no virtual IPs",
  "sidecar in catalog*: body.*.ServiceTaggedAddresses": "there are no virtual IPs",
};

const ofRpc = {
  ...ofBoth,
  "*/ACL.Token*: body.Token*.Type": "agents of 1.8 know a management token by it",
  "*/ACL.PolicyList: body.Policies.*.Rules": "Consul's agents ignore it",
  "event/*: body.Index": "agents show 0 as 1",
  "query exec/*: body.Index": "agents show 0 as 1",
  "query exec/*: body.Shuffled": "it is for our own agents",
  "check/Intention.Check: body.Index": "Consul's agents ignore it",
  "check/Intention.Check: body.KnownLeader": "Consul's agents ignore it",
  "ca conf/*: body.ClusterID": "Consul's agents do not show it",
  "keyring/*: body.Responses": "the recorded client is no member here, and an empty key is not counted",
};

const ofHttp = {
  ...ofBoth,
  "*: headers.content-type": "an empty body has no type",
  "health *: headers.x-consul-query-backend": "under servers of Consul, our agents use blocking queries",
  "health cached: headers": "only in Consul does a blocking query fill the cache",
  "ui services: body.*.ConnectedWithGateway": "only Consul's own web UI reads it",
  "ui overview: headers": "ours is a blocking query",
};

const ofLongerRun = {
  "coords*: body": "the recorded agents had run long enough to store coordinates",
  "ui overview*: body.Nodes": "Consul's overview lags behind the catalog",
  "ui overview*: body.Checks": "Consul's overview lags behind the catalog",
};

const ofVersions = {
  "2.1": {
    rpc: { ...ofLongerRun, "*/Operator.FeatureGateGet": "there are no feature gates" },
    http: {
      ...ofLongerRun,
      "health *blocking*: headers.x-consul-knownleader": "Consul says false whenever it answers from a stream",
      "*: body.*.ServicePorts": "we leave it out if it is empty",
      "*: body.*.ServiceAI": "only Consul Enterprise fills it",
    },
    self: {},
  },
  "1.21": {
    rpc: {},
    http: { "usage: body.Usage.*.inference-gateway": "Consul counts this kind since 2.1" },
    self: { "*: body.Config.BindAddr": "Consul has it since 1.22" },
  },
};

describe("the recorded calls of Consul", () => {
  for (const version of recordedVersions) {
    const connect = { ca_config: { cluster_id: clusterIdIn(rpcRecording(`${version}/rpc/calls`)) } };

    it(`a server's responses to a Consul ${version} client's recorded RPC calls match the recording`, async () => {
      const { server, rpc } = await recordedServer({ connect });
      await using _ = server;
      await registerRecordedClient(server, {
        ID: "65611215-cb7d-4ae1-d956-008a983e8883",
        NodeMeta: { "consul-version": version },
      });
      const replay = new Replay({ ...ofRpc, ...ofVersions[version].rpc });
      await replay.rpc(rpc, [...rpcRecording(`${version}/rpc/start-and-idle`), ...rpcRecording(`${version}/rpc/calls`)]);
      replay.finish();
    });

    it(`a client agent's HTTP responses match those recorded from Consul ${version}`, async () => {
      await using server = (await recordedServer({ connect })).server;
      await using client = await recordedClient(server);
      const replay = new Replay({ ...ofHttp, ...ofVersions[version].http });
      const count = async (path: string) => Object.keys((await (await client.fetch(path, { headers })).json()) as object).length;
      for (const exchange of httpRecording(`${version}/http/calls`)) {
        await replay.http(client.fetch, [exchange]);
        if (exchange.request.path !== "/v1/agent/service/register") continue;
        const counts = () => Promise.all(["/v1/agent/services", "/v1/catalog/services?filter=Node==c"].map(count));
        await waitFor(counts, ([local, synced]) => local === synced);
      }
      replay.finish();
    });

    it(`GET /v1/agent/self and the Serf tags match those recorded from Consul ${version}`, async () => {
      await using server = (await recordedServer({ bootstrap: true })).server;
      await using client = await recordedClient(server);
      const replay = new Replay({
        "*: body.*Tags.proconsul": "our agents know each other by it",
        "*: body.*Tags.proconsul_start": "a new leader learns by it that an agent has restarted",
        "*: body.*Tags.proconsul_warnings": "it marks the agents that report their warnings",
        "*: body.*Tags.grpc_tls_port": "there is no gRPC port for Envoy",
        "*: body.*Tags.*port": "the agents have free ports",
        "*: body.*Port": "the agents have free ports",
        "*: body.*Tags.acls": "agents of 1.8 read it also from clients",
        "server: body.xDS": "there is no gRPC port for Envoy",
        ...ofVersions[version].self,
      });
      const get = async (agent: typeof client, path: string) => (await agent.fetch(`/v1/agent/${path}`, { headers })).json();
      const contract = (self: unknown) => ({ ...(self as object), DebugConfig: null, Stats: null, Coord: null });
      for (const [name, agent] of Object.entries({ server, client }))
        replay.compare(
          name,
          contract(recording<Exchange>(`${version}/http/agent-self-${name}`).body),
          contract(await get(agent, "self")),
        );
      const lan = ((await get(server, "members")) as { Name: string }[]).sort((left, right) =>
        left.Name.localeCompare(right.Name),
      );
      replay.compare("members", recording(`${version}/rpc/serf-tags`), { lan, wan: await get(server, "members?wan=1") });
      replay.finish();
    });
  }

  it("the Health.ServiceNodes RPC filters unhealthy instances by HealthFilterType", async () => {
    const { server, rpc } = await recordedServer();
    await using _ = server;
    for (const Status of ["critical", "passing", "warning"]) {
      const Check = { Name: "health", ServiceID: "web", Status };
      await registerRecordedClient(server, { Node: Status, Service: { Service: "web" }, Check });
    }
    const client = new RpcClient(createRuntime({}));
    await using _client = { [Symbol.asyncDispose]: () => client.close() };
    const found = [];
    for (const HealthFilterType of [0, 1, 2]) {
      const args = { ServiceName: "web", Token: "root", HealthFilterType };
      const reply = new Fields(await client.call(rpc, "Health.ServiceNodes", args, { timeout: waitLimit }));
      found.push(reply.list("Nodes").map((each) => new Fields(each).fields("Node").text("Node")));
    }
    assert.deepEqual(found, [["critical", "passing", "warning"], ["passing", "warning"], ["passing"]]);
  });

  it("the Operator.Usage RPC with Global returns the usage of all datacenters", async () => {
    const first = await recordedServer();
    await using server = first.server;
    await using other = (await recordedServer({ datacenter: "dc2" })).server;
    await server.cluster.join([formatAddress(other.api.addresses("serf_wan")[0] as Address)], "wan");
    const client = new RpcClient(createRuntime({}));
    await using _client = { [Symbol.asyncDispose]: () => client.close() };
    const reply = await client.call(first.rpc, "Operator.Usage", { Token: "root", Global: true }, { timeout: waitLimit });
    assert.deepEqual([...new Fields(reply).fields("Usage").names()].sort(), ["dc1", "dc2"]);
  });

  it("PUT /v1/agent/force-leave with ?wan does not match members of the LAN pool", async () => {
    await using server = (await recordedServer()).server;
    await using _client = await recordedClient(server);
    await waitFor(
      async () => (await server.fetch("/v1/agent/members", { headers })).text(),
      (text) => text.includes('"Name":"c"'),
    );
    const response = await server.fetch("/v1/agent/force-leave/c?wan", { method: "PUT", headers });
    assert.match(await response.text(), /No node found with name 'c'/);
  });

  it("?merge-central-config merges service-defaults into a proxy, and blocks until they change", async () => {
    await using server = (await recordedServer()).server;
    await using client = await recordedClient(server);
    const Service = { Kind: "connect-proxy", Service: "proxy", Port: 1, Proxy: { DestinationServiceName: "web" } };
    await registerRecordedClient(server, { Node: "far", Service });
    const setProtocol = (Protocol: string) =>
      server.fetch("/v1/config", {
        method: "PUT",
        headers,
        body: JSON.stringify({ Kind: "service-defaults", Name: "web", Protocol }),
      });
    for (const path of ["catalog/service/proxy", "health/connect/web", "catalog/node-services/far"]) {
      const get = (query: string) => client.fetch(`/v1/${path}?${query}`, { headers });
      await setProtocol("http");
      assert.doesNotMatch(await (await get("")).text(), /"protocol"/);
      const first = await get("merge-central-config");
      assert.match(await first.text(), /"protocol":"http"/);
      const waiting = get(`merge-central-config&index=${first.headers.get("X-Consul-Index")}`);
      await setProtocol("grpc");
      assert.match(await (await waiting).text(), /"protocol":"grpc"/);
    }
  });

  it("service-defaults without a protocol mean tcp, regardless of proxy-defaults", async () => {
    await using server = (await recordedServer()).server;
    const listener = (Protocol: string) => ({
      Kind: "ingress-gateway",
      Name: "gateway",
      Listeners: [{ Port: 1, Protocol, Services: [{ Name: "db" }] }],
    });
    const statuses = [];
    for (const entry of [
      { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } },
      { Kind: "service-defaults", Name: "db" },
      { Kind: "service-defaults", Name: "spare", Protocol: "tcp" },
      { Kind: "service-resolver", Name: "db", Failover: { "*": { Service: "spare" } } },
      listener("tcp"),
      listener("grpc"),
    ])
      statuses.push((await server.fetch("/v1/config", { method: "PUT", headers, body: JSON.stringify(entry) })).status);
    assert.deepEqual(statuses, [200, 200, 200, 200, 200, 500]);
  });

  it("GET /v1/peerings requires peering:read, falling back to the operator rule", async () => {
    await using server = (await recordedServer()).server;
    const put = async (path: string, body: object) =>
      (await server.fetch(`/v1/acl/${path}`, { method: "PUT", headers, body: JSON.stringify(body) })).json();
    const statuses = [];
    for (const [at, Rules] of ['peering = "read"', 'operator = "read"', 'operator = "read" peering = "deny"', ""].entries()) {
      await put("policy", { Name: `p${at}`, Rules });
      const { SecretID } = (await put("token", { Policies: [{ Name: `p${at}` }] })) as { SecretID: string };
      statuses.push((await server.fetch(`/v1/peerings?token=${SecretID}`)).status);
    }
    assert.deepEqual(statuses, [200, 200, 403, 403]);
  });
});
