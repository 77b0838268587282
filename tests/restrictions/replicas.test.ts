/** Agents that hold a copy of the data, and may not change it. */
import { assert, describe } from "../support/harness.ts";
import { denyByDefault, itInSimulation, type SimulatedAgent } from "./simulated-agents.ts";

async function contentOf(replica: SimulatedAgent) {
  return {
    keys: await replica.call<string[]>("/v1/kv/?keys"),
    services: Object.keys(await replica.call<object>("/v1/catalog/services")),
  };
}

describe("a `follow` replica", () => {
  itInSimulation(
    "a `follow` replica holds only what it selects and its token may read, also after a restart",
    async (simulation) => {
      const origin = await simulation.startServer(denyByDefault);
      const write = async (suffix: string) => {
        for (const prefix of ["a", "b", "hidden", "other"]) await origin.call(`/v1/kv/${prefix}/${suffix}`, { body: "1" });
        for (const Service of ["web", "db", "hidden"])
          await origin.call("/v1/catalog/register", { body: { Node: `n${suffix}`, Address: "192.0.2.1", Service: { Service } } });
      };
      await write("1");
      const { secret } = await origin.createToken(
        "key_prefix::read key_prefix:hidden:deny node_prefix::read service:web:read service:db:read",
      );
      const follow = (selection: string) =>
        `follow { address = "https://${origin.host.address}" token = "${secret}" ${selection} }`;

      // With more than four prefixes, the replica fetches their common prefix and filters it.
      const replica = await simulation.startServer(
        follow('kv_prefixes = ["a/", "b/", "c/", "d/", "hidden/"] services = ["web", "hidden"]'),
      );
      await write("2");
      await simulation.pass(1000);
      assert.deepEqual(await contentOf(replica), { keys: ["a/1", "a/2", "b/1", "b/2"], services: ["web"] });

      await replica.restart(follow('kv_prefixes = ["b/"]'));
      assert.deepEqual(await contentOf(replica), { keys: ["b/1", "b/2"], services: [] });
      for (const { redirectsMax, tls } of replica.sent) assert.deepEqual([redirectsMax, tls?.skipVerify], [0, undefined]);
    },
  );

  itInSimulation("a `follow` replica refuses writes, and drops what its token may no longer read", async (simulation) => {
    const origin = await simulation.startServer(denyByDefault);
    for (const key of ["a", "b"]) await origin.call(`/v1/kv/${key}`, { body: "1" });
    const { secret, accessor, policy } = await origin.createToken("key_prefix::read");
    const replica = await simulation.startServer(
      `follow { address = "https://${origin.host.address}" token = "${secret}" kv_prefixes = [""] }`,
    );
    assert.deepEqual((await contentOf(replica)).keys, ["a", "b"]);
    for (const path of ["/v1/kv/a", "/v1/snapshot"]) assert.equal(await replica.status(path, { body: "2" }), 403);

    await origin.call(`/v1/acl/policy/${policy}`, { body: { Name: "narrow", Rules: 'key "a" { policy = "read" }' } });
    await simulation.pass(2000);
    assert.deepEqual((await contentOf(replica)).keys, ["a"]);

    await origin.call(`/v1/acl/token/${accessor}`, { method: "DELETE" });
    await simulation.pass(2000);
    assert.equal(await replica.status("/v1/kv/a"), 503);
  });

  itInSimulation("a `follow` replica that has lost its origin reports its age, and enforces max_stale", async (simulation) => {
    const origin = await simulation.startServer();
    await origin.call("/v1/kv/a", { body: "1" });
    const replica = await simulation.startServer(`follow { address = "https://${origin.host.address}" kv_prefixes = [""] }`);
    assert.equal(await replica.status("/v1/kv/a?max_stale=20s"), 200);

    await origin.stop();
    await simulation.pass(30_000);
    const { status, headers } = await replica.request("/v1/kv/a");
    assert.deepEqual([status, Number(headers["x-consul-lastcontact"]) > 20_000], [200, true]);
    assert.equal(await replica.status("/v1/kv/a?max_stale=20s"), 503);
  });

  const follow = 'follow { address = "https://192.0.2.1" kv_prefixes = [""] }';
  for (const [settings, reason] of [
    ['follow { address = "http://192.0.2.1" kv_prefixes = [""] }', /must begin with https/],
    ['follow { address = "http://127.0.0.1.example.com" kv_prefixes = [""] }', /must begin with https/],
    ['follow { address = "https://192.0.2.1" }', /nothing is selected/],
    [`${follow} snapshot_copy = false`, /a replica is read-only/],
    [`${follow} acl { enabled = true }`, /cannot enforce ACLs/],
  ] as const)
    itInSimulation(`an agent does not start with ${settings}`, (simulation) =>
      assert.rejects(simulation.startServer(settings), reason),
    );
});

describe("other copies", () => {
  itInSimulation("a snapshot_copy agent refuses writes and joins", async (simulation) => {
    const server = await simulation.startServer("", []);
    const copy = await simulation.startServer("snapshot_copy = true");
    assert.equal(await copy.status("/v1/kv/a", { body: "1" }), 403);
    assert.equal(await copy.status("/v1/txn", { body: [{ KV: { Verb: "set", Key: "a" } }] }), 403);
    assert.equal(await copy.status("/v1/session/create", { body: {} }), 403);

    assert.notEqual(await copy.status(`/v1/agent/join/${server.host.address}`, { method: "PUT" }), 200);
    await assert.rejects(server.agent.cluster.join([copy.host.address], "lan"));
  });

  itInSimulation("autopilot promotes a new server to a voter, but not one with read_replica", async (simulation) => {
    const leader = await simulation.startServer('autopilot { server_stabilization_time = "0s" }');
    for (const isReplica of [true, false])
      await simulation
        .add(`replica-${isReplica}`, 'server = true retry_join = ["10.0.0.1"]', [])
        .restart(`read_replica = ${isReplica}`);
    await simulation.pass(11_000);

    const { Servers } = await leader.call<{ Servers: { Node: string; Voter: boolean }[] }>("/v1/operator/raft/configuration");
    const votes = Object.fromEntries(Servers.map(({ Node, Voter }) => [Node, Voter]));
    assert.deepEqual(votes, { "server-1": true, "replica-true": false, "replica-false": true });
  });
});
