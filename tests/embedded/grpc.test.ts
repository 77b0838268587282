/** gRPC at whole agents. tests/recordings/subscribe.test.ts has the usual calls. */
import { Buffer } from "node:buffer";
import { createAgent } from "../support/embedded.ts";
import { freePorts } from "../support/free-ports.ts";
import { connectTo, GrpcClient, request, subscribePath, viewOf } from "../support/grpc.ts";
import { assert, type Cleanup, describe, itWithCleanup as it } from "../support/harness.ts";
import { word } from "../support/http2-peer.ts";
import { recordedClient, recordedServer } from "../support/recordings.ts";
import { waitFor } from "../support/wait-limit.ts";

type Agent = Awaited<ReturnType<typeof createAgent>>;

const peering = "/hashicorp.consul.internal.peering.PeeringService";
const root = { "x-consul-token": "root" };

async function started(test: Cleanup, config: object = {}) {
  const { server, rpc } = await recordedServer(config);
  test.after(() => server.stop());
  return { server, rpc, client: new GrpcClient(await connectTo(rpc)) };
}

async function send(agent: Agent, method: string, path: string, body?: object) {
  const response = await agent.fetch(path, { method, headers: root, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text === "" ? undefined : JSON.parse(text);
}

function register(agent: Agent, ID: string): Promise<unknown> {
  return send(agent, "PUT", "/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service: { ID, Service: "web" } });
}

describe("gRPC on the server port", () => {
  it("the gRPC server returns a descriptive status for invalid calls, and keeps the connection usable", async (test) => {
    const { client } = await started(test);
    const message = (...bytes: number[]) => Buffer.concat([Uint8Array.of(0), word(bytes.length), Uint8Array.from(bytes)]);
    const web = request({ 1: 1, 2: "web" });
    const cases: readonly (readonly [Uint8Array, RegExp])[] = [
      [message(0x12, 100, 1), /^3 the message is not valid protobuf/],
      [message(0x10, 1), /^3 .*wrong wire type for a string or message field/],
      [message(...Array(4000).fill(0x7b)), /^3 .*recursion/],
      [web.subarray(0, 7), /^3 The stream ends inside a message/],
      [Buffer.concat([web, web]), /^3 A call needs exactly one message/],
      [Buffer.alloc(0), /^3 A call needs exactly one message/],
      [Buffer.concat([Uint8Array.of(0), word(2 ** 32 - 1)]), /^8 A message has 4294967295 bytes/],
      [Buffer.concat([Uint8Array.of(1), web.subarray(1)]), /^12 Compressed/],
      [request({ 1: 4, 2: "web" }), /^12 Cannot subscribe to the topic 4/],
      [request({ 1: 1, 2: "web", 8: "far" }), /^12 .*peering/],
      [request({ 1: 1, 2: "web", 6: "team" }), /^12 .*namespace/],
      [request({ 1: 1 }), /^3 .*name of one service/],
      [request({ 1: 1, 2: "web", 5: "nowhere" }), /^2 No path to datacenter/],
    ];
    for (const [body, status] of cases) assert.match(await client.status(client.send(subscribePath, body)), status);
    assert.equal(
      await client.status(client.send("/other.Service/100%", web)),
      "12 This server has no method /other.Service/100%",
    );
    assert.match(await client.status(client.send(subscribePath, web, { "content-type": "text/plain" })), /^3 .*content type/);
    await client.subscribe("CONSUL", { token: "root" }).shows("s/consul");
  });

  it("gRPC Subscribe returns an error, not an empty snapshot, on a server that never had a leader", async (test) => {
    const [port = 0] = await freePorts(1);
    const config = { bootstrap: false, bootstrap_expect: 3, ports: { server: port }, performance: { rpc_hold_timeout: "50ms" } };
    const server = await createAgent({ config });
    test.after(() => server.stop());
    const subscription = new GrpcClient(await connectTo({ host: "127.0.0.1", port })).subscribe("web");
    assert.equal(await subscription.status(), "2 No cluster leader");
    assert.deepEqual(subscription.events(), []);
  });

  it("gRPC connections count against rpc_max_conns_per_client", async (test) => {
    const { client, rpc } = await started(test, { limits: { rpc_max_conns_per_client: 1 } });
    await client.peer.ping();
    await assert.rejects(new GrpcClient(await connectTo(rpc)).peer.ping());
  });

  it("gRPC PeeringService methods enforce ACLs, also when the token is deleted during a blocking call", async (test) => {
    const { server, client } = await started(test);
    const { ID } = await send(server, "PUT", "/v1/acl/policy", { Name: "web", Rules: 'service "web" { policy = "write" }' });
    const { SecretID, AccessorID } = await send(server, "PUT", "/v1/acl/token", { Policies: [{ ID }] });
    const call = (method: string, name: string, headers = {}) =>
      client.send(`${peering}/${method}`, request({ 1: name }), { "x-consul-token": SecretID, ...headers });
    assert.equal(await client.status(call("TrustBundleListByService", "web")), "0 ");
    assert.equal(await client.status(call("TrustBundleRead", "far")), "0 ");
    assert.match(await client.status(call("TrustBundleListByService", "db")), /^2 Permission denied.*service:write/);
    assert.match(await client.status(call("PeeringRead", "far")), /^2 Permission denied.*peering:read/);
    assert.match(await client.status(call("TrustBundleRead", "far", { "x-consul-token": "" })), /^2 Permission denied/);
    assert.match(await client.status(call("TrustBundleRead", "far", { "max-query-time": "soon" })), /^3 /);
    const blocking = call("TrustBundleListByService", "web", { "min-query-index": "1" });
    await client.status(call("TrustBundleListByService", "web"));
    assert.equal(client.peer.stream(blocking).hasEnded, false);
    await send(server, "DELETE", `/v1/acl/token/${AccessorID}`);
    assert.equal(await client.status(blocking), "2 ACL not found");
  });

  it("gRPC Subscribe follows a service in another datacenter, also through a snapshot restore there", async (test) => {
    const { server, client } = await started(test, { acl: { enabled: false } });
    const [{ Addr, Port }] = await send(server, "GET", "/v1/agent/members?wan=1");
    const other = await createAgent({ config: { datacenter: "dc2", retry_join_wan: [`${Addr}:${Port}`] } });
    test.after(() => other.stop());
    await register(other, "a");
    const saved = await (await other.fetch("/v1/snapshot")).arrayBuffer();
    await waitFor(
      () => server.fetch("/v1/catalog/service/web?dc=dc2"),
      ({ ok }) => ok,
    );
    const subscription = client.subscribe("web", { datacenter: "dc2" });
    await subscription.shows("n/a");
    await register(other, "b");
    await subscription.shows("n/a", "n/b");
    assert.equal(subscription.events().length, 3, "only the new instance is sent");
    await send(other, "PUT", "/v1/catalog/deregister", { Node: "n", ServiceID: "a" });
    await subscription.shows("n/b");
    const index = (await other.fetch("/v1/health/service/web")).headers.get("X-Consul-Index");
    assert.equal(viewOf(subscription.events()).index, Number(index));
    await other.fetch("/v1/snapshot", { method: "PUT", body: saved });
    await subscription.shows("n/a");
  });

  it("a client agent forwards POST /v1/operator/raft/transfer-leader to its server over gRPC", async (test) => {
    const { server } = await started(test, { autopilot: { server_stabilization_time: "1ms" } });
    const second = await recordedClient(server, { node_name: "s2", server: true, bootstrap: false });
    const agent = await recordedClient(server);
    test.after(() => Promise.all([agent.stop(), second.stop()]));
    const servers = async (): Promise<{ Node: string; Voter: boolean; Leader: boolean }[]> =>
      (await send(agent, "GET", "/v1/operator/raft/configuration")).Servers;
    await waitFor(servers, (all) => all.filter(({ Voter }) => Voter).length === 2);
    const path = "/v1/operator/raft/transfer-leader";
    assert.equal((await agent.fetch(path, { method: "POST" })).status, 403);
    await assert.rejects(send(agent, "POST", `${path}?id=nobody`), /nobody/);
    // The client keeps its server, so one of the two requests arrives at a follower.
    for (const leader of ["s2", "s"]) {
      assert.deepEqual(await send(agent, "POST", path), { Success: true });
      assert.equal((await servers()).find(({ Leader }) => Leader)?.Node, leader);
    }
  });
});
