/** Prepared queries beyond the comparison with Consul: ACLs, order, limits and long answers. */

import { after, before } from "node:test";
import { singleTurnRowsMax } from "../../core/scheduling/limits/work-limits.ts";
import { preparedQueryFromJson } from "../../core/state/catalog/model/prepared-query-fields.ts";
import { aclConfig, managementSecret, tokenWith } from "../support/acl.ts";
import { createCluster } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { registration, serviceFields } from "../support/registration.ts";
import { waitFor } from "../support/wait-limit.ts";

type Cluster = Awaited<ReturnType<typeof createCluster>>;
type Agent = Cluster["servers"][number];

const Template = { Type: "name_prefix_match" };
const managing = { token: managementSecret };

describe("a prepared query at a client agent", () => {
  let cluster: Cluster;
  let server: Agent;
  let client: Agent;

  /** The JSON of the answer, or the status and text of an error. */
  async function send(line: string, token = managementSecret, body?: object) {
    const [method = "", path] = line.split(" ");
    const reply = await client.fetch(`/v1/${path}`, {
      method,
      headers: { "X-Consul-Token": token },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await reply.text();
    return reply.ok ? JSON.parse(text || "null") : `${reply.status} ${text.replace("rpc error making call: ", "")}`;
  }
  const create = (query: object) => send("POST query", managementSecret, { Service: { Service: "web" }, ...query });
  const nodes = async (path: string, token?: string): Promise<string> =>
    (await send(`GET query/${path}`, token)).Nodes.map(({ Node }: { Node: { Node: string } }) => Node.Node).join("");
  const readerOf = (node: string) =>
    tokenWith(server.fetch, `node "${node}" { policy = "read" } service "web" { policy = "read" }`);

  before(async () => {
    cluster = await createCluster({ servers: 1, clients: 1, config: aclConfig });
    [server, client] = [cluster.servers[0] as Agent, cluster.clients[0] as Agent];
    for (const [node, position] of Object.entries({ a: 0, b: 5, c: 1, d: 3 })) {
      await server.store.write(registration(node, { service: serviceFields("web") }), managing);
      const coordinate = { vec: [position, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 0.001 };
      await server.store.write({ kind: "coordinates", updates: [{ node, segment: "", coordinate }] }, managing);
    }
    await create({ Name: "plain" });
  });
  after(() => cluster.stop());

  it("a prepared query sorts by ?near before applying ?limit, and shuffles without ?near", async () => {
    assert.deepEqual([await nodes("plain/execute?near=a&cached"), await nodes("plain/execute?near=b&cached")], ["acdb", "bdca"]);
    assert.equal(await nodes("plain/execute?near=b&limit=2"), "bd");
    assert.ok(new Set(await Promise.all(Array.from({ length: 20 }, () => nodes("plain/execute?limit=1")))).size > 1);
  });

  it("a repeated prepared query follows changes of instances, node metadata and coordinates", async () => {
    const register = (node: string, zone: string) =>
      send("PUT catalog/register", managementSecret, {
        Node: node,
        Address: "10.0.0.1",
        NodeMeta: { zone },
        Service: { Service: "db" },
      });
    const place = (node: string, position: number) => {
      const coordinate = { vec: [position, 0, 0, 0, 0, 0, 0, 0], error: 1, adjustment: 0, height: 0.001 };
      return server.store.write({ kind: "coordinates", updates: [{ node, segment: "", coordinate }] }, managing);
    };
    const nearest = () => nodes("moving/execute?near=a");
    await create({ Name: "moving", Service: { Service: "db", NodeMeta: { zone: "east" } } });
    await register("x", "east");
    await place("x", 1);
    assert.equal(await nearest(), "x");
    await register("y", "east");
    await place("y", 2);
    assert.equal(await nearest(), "xy");
    await place("x", 3);
    assert.equal(await nearest(), "yx");
    await register("y", "west");
    assert.equal(await nearest(), "x");
  });

  it("a prepared query with Near=_agent sorts from the client agent that received the request", async () => {
    await create({ Name: "here", Service: { Service: "everywhere", Near: "_agent" } });
    const body = JSON.stringify({ Name: "everywhere" });
    for (const agent of [server, client])
      await agent.fetch(`/v1/agent/service/register?token=${managementSecret}`, { method: "PUT", body });
    const both = client.api.config.nodeName + server.api.config.nodeName;
    await waitFor(
      () => nodes("here/execute"),
      ({ length }) => length === both.length,
    );
    for (let round = 0; round < 10; round++) assert.equal(await nodes("here/execute"), both);
  });

  it("a prepared query executes with its stored token or else the caller's, and explain redacts that token", async () => {
    const Token = await readerOf("a");
    const caller = await readerOf("b");
    await create({ Name: "lent", Token });
    assert.deepEqual([await nodes("plain/execute?cached", caller), await nodes("plain/execute?cached", "")], ["b", ""]);
    assert.deepEqual([await nodes("lent/execute", caller), await nodes("lent/execute", "")], ["a", "a"]);
    const denied = /^403 Permission denied: token with AccessorID '[0-9a-f-]{36}' lacks permission 'query:read'$/;
    assert.match(await send("GET query/lent/explain", caller), denied);
    const reader = await tokenWith(server.fetch, 'query "lent" { policy = "read" }');
    assert.equal((await send("GET query/LENT/explain", reader)).Query.Token, "<hidden>");
  });

  it("deleting a prepared query wakes a blocking GET /v1/query with a restricted token", async () => {
    const token = await tokenWith(server.fetch, 'query "brief" { policy = "read" }');
    const { ID } = await create({ Name: "brief" });
    const { meta } = await client.store.read({ kind: "preparedQueries" }, { consistency: "default", token });
    const waiting = send(`GET query?index=${meta.index}`, token);
    await send(`GET query/${ID}`);
    await send(`DELETE query/${ID}`);
    assert.deepEqual([await waiting, await send(`GET query/${ID}`)], [[], "404 Query not found"]);
  });

  it("a prepared query template with an empty name matches all other names, and only one may exist", async () => {
    const Failover = { NearestN: 0, Datacenters: null, Targets: [{ Peer: "", Datacenter: "dc2" }] };
    const { ID } = await create({ Template, Service: { Service: `\${name.full}`, Failover } });
    assert.equal(await nodes("web/execute?near=a"), "acdb");
    assert.deepEqual((await send("GET query/plainer/explain")).Query.Service.Failover, Failover);
    assert.equal(await create({ Template }), "500 a query template with an empty name already exists");
    await send(`DELETE query/${ID}`);
  });

  it("a prepared query is rejected for invalid failover targets, oversized fields or a costly regexp", async () => {
    const failing = (Failover: object) => create({ Name: "f", Service: { Service: "web", Failover } });
    assert.match(await failing({ NearestN: 1, Targets: [{ Datacenter: "dc2", Peer: "" }] }), /Targets cannot be populated/);
    assert.match(await failing({ Targets: [{ Peer: "p" }] }), /^400 .*peerings/);
    assert.match(await create({ Name: "n".repeat(513) }), /at most 512/);
    assert.match(await create({ Name: "n", Token: "t".repeat(20_000) }), /at most 16384/);
    assert.match(await create({ Template: { ...Template, Regexp: "x{1000}".repeat(21) } }), /expression too large/);
    await create({ Name: "x", Template: { ...Template, Regexp: "(x?){900}y" } });
    assert.match(await send(`GET query/${"x".repeat(500)}/execute`), /takes too long/);
  });

  it("a prepared query beyond the size limit can be changed if it came from Consul, and no other can grow beyond it", async () => {
    const Service = { Service: "web", Tags: Array.from({ length: 2000 }, (_, at) => `!retired-${at}`) };
    const ID = "00000000-0000-4000-8000-000000000001";
    const query = preparedQueryFromJson({ ID, Name: "moved", Service });
    await server.store.write({ kind: "preparedQueryPut", mode: "create", query }, managing);
    assert.equal(await send(`PUT query/${ID}`, managementSecret, { Name: "moved", Service, DNS: { TTL: "10s" } }), null);
    assert.equal((await send(`GET query/${ID}`))[0].DNS.TTL, "10s");

    assert.equal(await send(`PUT query/${ID}`, managementSecret, { Name: "moved", Service: { Service: "web" } }), null);
    assert.match(await send(`PUT query/${ID}`, managementSecret, { Name: "moved", Service }), /at most 16384/);
    await send(`DELETE query/${ID}`);
  });

  it("a session owns at most 64 prepared queries, and destroying it deletes them", async () => {
    const { length } = await send("GET query");
    const { ID: Session } = await send("PUT session/create", managementSecret, { Node: "a", Checks: [], NodeChecks: [] });
    await Promise.all(Array.from({ length: 64 }, () => send("POST query", "", { Session, Service: { Service: "web" } })));
    assert.match(await create({ Session }), /at most 64/);
    assert.deepEqual([(await send("GET query")).length, await send("GET query", "")], [length + 64, []]);
    await send(`PUT session/destroy/${Session}`);
    assert.equal((await send("GET query")).length, length);
  });

  it("a prepared query returns all instances, sorted, when there are more than singleTurnRowsMax", async () => {
    const register = (at: number) =>
      registration(at === 7 ? "b" : "a", { service: serviceFields(`m${at}`, { service: "many" }) });
    await Promise.all(Array.from({ length: singleTurnRowsMax + 1 }, (_, at) => server.store.write(register(at), managing)));
    await create({ Name: "many", Service: { Service: "many", Near: "d" } });
    assert.equal(await nodes("many/execute"), `b${"a".repeat(singleTurnRowsMax)}`);
  });
});
