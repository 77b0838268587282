/** The fields of prepared queries. */
import { after, before } from "node:test";
import { managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { variable } from "../support/jwt.ts";
import { createToken, type Json, MemoryCluster, manage, saveAndRestore, send, statusOf } from "./memory-cluster.ts";

/** Each node has one instance of "web", and differs from the others as its name says. */
const nodes: Record<string, Json> = {
  plain: {},
  warning: { Check: { CheckID: "load", Name: "load", Status: "warning" } },
  critical: { Check: { CheckID: "disk", Name: "disk", Status: "critical" } },
  tagged: { Service: { Tags: ["v2"] } },
  "node-meta": { NodeMeta: { zone: "a" } },
  "service-meta": { Service: { Meta: { stage: "live" } } },
  native: { Service: { Connect: { Native: true } } },
};
const healthy = Object.keys(nodes).filter((name) => name !== "critical");
const without = (name: string) => healthy.filter((other) => other !== name);

describe("prepared queries that are written at a client agent", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;
  /** It has no instances, so its queries fail over to dc1. */
  let secondary: AgentHandle;

  before(async () => {
    server = await cluster.startServer("server", { primary_datacenter: "dc1" });
    client = await cluster.startClient("client", server, { acl: { token_ttl: "0s" } });
    secondary = await cluster.startSecondary("dc2", server);
    for (const [Node, fields] of Object.entries(nodes)) {
      const Service = { Service: "web", Port: 80, ...fields.Service };
      await manage(server, "PUT catalog/register", { Node, Address: "10.9.0.1", ...fields, Service });
    }
  });
  after(() => cluster.stop());

  /** Creates a query, and writes it back as it was read. */
  async function createQuery(fields: Json): Promise<Json> {
    const Service = { Service: "web", ...fields.Service };
    const { ID } = await manage(client, "POST query", { Name: crypto.randomUUID().slice(0, 8), ...fields, Service });
    const [query] = await manage(client, `GET query/${ID}`);
    await manage(client, `PUT query/${ID}`, query);
    return query;
  }

  /** Returns the nodes in the order of `nodes`, or the status of an error. */
  async function execute(name: string, secret = managementSecret, agent = client, options = ""): Promise<string[] | number> {
    const { status, body } = await send(agent, secret, `GET query/${name}/execute${options}`);
    if (status !== 200) return status;
    return Object.keys(nodes).filter((node) => body.Nodes.some(({ Node }: Json) => Node.Node === node));
  }

  const filters: readonly (readonly [criteria: object, selected: readonly string[]])[] = [
    [{ OnlyPassing: false, Tags: [], NodeMeta: {}, ServiceMeta: {}, IgnoreCheckIDs: [], Connect: false }, healthy],
    [{ OnlyPassing: true }, without("warning")],
    [{ IgnoreCheckIDs: ["load"], OnlyPassing: true }, healthy],
    [{ Tags: ["v2"] }, ["tagged"]],
    [{ Tags: ["!v2"] }, without("tagged")],
    [{ NodeMeta: { zone: "a" } }, ["node-meta"]],
    [{ ServiceMeta: { stage: "live" } }, ["service-meta"]],
    [{ Connect: true }, ["native"]],
  ];

  it("a prepared query selects only the instances that match its filters, also after an update and a restore", async () => {
    for (const [at, [Service]] of filters.entries()) await createQuery({ Name: `filter-${at}`, Service });
    await saveAndRestore(client);

    for (const [at, [criteria, selected]] of filters.entries())
      assert.deepEqual(await execute(`filter-${at}`), selected, JSON.stringify(criteria));
  });

  it("a template that fails over selects only the instances in the other datacenter that match its filters", async () => {
    for (const [at, [criteria, selected]] of filters.entries()) {
      const Service = { ...criteria, Service: variable("name.suffix"), Failover: { Datacenters: ["dc1"] } };
      await manage(secondary, "POST query", { Name: `${at}-`, Template: { Type: "name_prefix_match" }, Service });
      assert.deepEqual(await execute(`${at}-web`, managementSecret, secondary), selected, JSON.stringify(criteria));
    }
  });

  it("a prepared query does not fail over unless its Failover says so", async () => {
    const Failover = { NearestN: 0, Datacenters: [] };
    await manage(secondary, "POST query", { Name: "here", Service: { Service: "web", Failover } });
    assert.deepEqual(await execute("here", managementSecret, secondary), []);
  });

  it("a prepared query without a Token returns only what its caller may read, also from the cache", async () => {
    const { Name } = await createQuery({ Token: "" });
    const { SecretID } = await createToken(client, "service:web:read node:plain:read");
    for (const options of ["", "?cached"]) {
      assert.deepEqual(await execute(Name, managementSecret, client, options), healthy);
      assert.deepEqual(await execute(Name, SecretID, client, options), ["plain"]);
      assert.deepEqual(await execute(Name, "", client, options), []);
    }
  });

  it("a prepared query returns only what its Token may read, whoever calls it, and nothing once that has expired", async () => {
    const { SecretID } = await createToken(client, "service:web:read node:plain:read", { ExpirationTTL: "1m" });
    const { Name } = await createQuery({ Token: SecretID });
    await saveAndRestore(client);
    await manage(secondary, "POST query", { Name, Token: SecretID, Service: { Service: "web", Failover: { NearestN: 1 } } });
    for (const agent of [client, secondary])
      for (const secret of [managementSecret, ""]) assert.deepEqual(await execute(Name, secret, agent), ["plain"]);

    cluster.stepWallClock(60_001);
    for (const agent of [client, secondary]) assert.equal(await execute(Name, managementSecret, agent), 403);
  });

  it("an update of a prepared query that leaves out its Token removes the token", async () => {
    const query = await createQuery({ Token: managementSecret });
    assert.deepEqual(await execute(query.Name, ""), healthy);

    const { SecretID } = await createToken(client, "query_prefix::write");
    assert.equal(await statusOf(client, SecretID, `PUT query/${query.ID}`, { ...query, Token: "" }), 200);
    assert.deepEqual(await execute(query.Name, ""), []);
  });

  it("the Token of a prepared query or template is hidden without acl:write when it is read, listed or explained", async () => {
    const { SecretID } = await createToken(client, "query_prefix::write");
    for (const Template of [{}, { Type: "name_prefix_match" }]) {
      const { ID, Name } = await createQuery({ Token: managementSecret, Template });
      for (const agent of [server, client])
        for (const path of ["query", `query/${ID}`, `query/${Name}/explain`]) {
          assert.ok(JSON.stringify(await manage(agent, `GET ${path}`)).includes(managementSecret), path);
          const shown = JSON.stringify((await send(agent, SecretID, `GET ${path}`)).body);
          assert.deepEqual([shown.includes(ID), shown.includes(managementSecret)], [true, false], path);
        }
    }
  });

  it("a prepared query is deleted with its Session, also after an update and a restore, and stays without one", async () => {
    const { ID } = await manage(client, "PUT session/create", { Node: "plain", NodeChecks: [] });
    const bound = await createQuery({ Session: ID });
    const unbound = await createQuery({ Session: "" });
    await saveAndRestore(client);

    await manage(client, `PUT session/destroy/${ID}`);
    assert.deepEqual([await execute(bound.ID), await execute(unbound.ID)], [404, healthy]);
    await assert.rejects(createQuery({ Name: "" }), /Must be bound to a session/);
  });
});
