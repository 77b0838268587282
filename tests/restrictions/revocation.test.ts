/**
 * No cache of the read path outlives a permission. core/scheduling/README.md lists the caches, and
 * the reads below pass through them.
 */
import { after, before } from "node:test";
import { hcl, managementSecret } from "../support/acl.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { GrpcClient } from "../support/grpc.ts";
import { assert, describe, it } from "../support/harness.ts";
import { createPolicy, createToken, type Json, MemoryCluster, manage, send } from "./memory-cluster.ts";

const shortTtls = { token_ttl: "1s", policy_ttl: "1s", role_ttl: "1s" };
/** Long enough for replication, and for `shortTtls`. */
const propagation = 1500;

/** Each response contains the word "private" if the token may read the key and the service. */
const reads: readonly (readonly [line: string, body?: unknown])[] = [
  ["GET kv/data/private?raw"],
  ["GET kv/data/?keys"],
  ["GET kv/data/?recurse&stale"],
  ["PUT txn", [{ KV: { Verb: "get-tree", Key: "data/" } }]],
  ["GET catalog/services"],
  ["GET catalog/services?cached"],
  ["GET catalog/service/web?cached"],
  ["GET catalog/node/db-1"],
  ["GET health/service/web"],
  ["GET health/service/web?stale&index=1"],
  ["GET health/service/web?cached"],
  ["GET query/web/execute"],
];
const blockingReads = ["kv/data/?recurse", "catalog/services?stale", "health/service/web?stale", "health/service/web?cached"];

const mentions = (value: unknown, text: string): boolean => JSON.stringify(value).includes(text);

/** A token that gets its permissions from a policy, through a role. */
interface Grant {
  readonly token: Json;
  readonly role: Json;
  readonly policy: Json;
}
type Revoke = (grant: Grant) => Promise<unknown>;

describe("the caches of servers and client agents after a token has lost its permissions", () => {
  const cluster = new MemoryCluster();
  let server: AgentHandle;
  let client: AgentHandle;

  /** Stores a new text in a key and in a tag of the service, and returns it. */
  async function publish(): Promise<string> {
    const text = crypto.randomUUID();
    await manage(server, `PUT kv/data/${text}`);
    const Service = { Service: "web", Tags: ["private", text] };
    await manage(server, "PUT catalog/register", { Node: "db-1", Address: "10.9.0.1", Service });
    await cluster.pass(100);
    return text;
  }

  before(async () => {
    server = await cluster.startServer("server");
    client = await cluster.startClient("client", server, { acl: shortTtls });
    await manage(server, "PUT kv/data/private", "private");
    await publish();
    await manage(server, "POST query", { Name: "web", Service: { Service: "web" } });
  });
  after(() => cluster.stop());

  async function createGrant(): Promise<Grant> {
    const policy = await createPolicy(server, "key_prefix:data/:read service:web:read node_prefix::read");
    const role = await manage(server, "PUT acl/role", { Name: policy.Name, Policies: [{ ID: policy.ID }] });
    const token = await manage(server, "PUT acl/token", { Roles: [{ ID: role.ID }], ExpirationTTL: "1m" });
    return { token, role, policy };
  }

  async function readsThatShowData(secret: string, tried = reads): Promise<string[]> {
    const showing: string[] = [];
    for (const agent of [server, client])
      for (const [line, body] of tried) {
        const reply = await send(agent, secret, line, body);
        const isShown = reply.status === 200 && mentions(reply.body, "private");
        if (isShown) showing.push(`${line} at the ${agent.config.nodeName}`);
      }
    return showing;
  }

  async function fillCaches(secret: string, tried = reads): Promise<void> {
    assert.equal((await readsThatShowData(secret, tried)).length, 2 * tried.length);
    // The caches start their blocking queries.
    await cluster.pass(1);
  }

  /** Returns a list to which each response is added when it arrives. */
  async function startBlockingReads(secret: string): Promise<unknown[]> {
    const responses: unknown[] = [];
    for (const agent of [server, client])
      for (const path of blockingReads) {
        const { headers } = await send(agent, secret, `GET ${path}`);
        const waiting = send(agent, secret, `GET ${path}&index=${headers.get("X-Consul-Index")}`);
        void waiting.then(({ body }) => responses.push([path, agent.config.nodeName, body]));
      }
    await cluster.pass(1);
    return responses;
  }

  const revocations: Record<string, Revoke> = {
    "has expired": () => cluster.pass(60_001),
    "is deleted": ({ token }) => manage(server, `DELETE acl/token/${token.AccessorID}`),
    "has a policy that gets other rules": ({ policy }) =>
      manage(server, `PUT acl/policy/${policy.ID}`, { ...policy, Rules: hcl("key:other:read") }),
  };
  /** To the caches, these are the same as a change of rules, so fewer reads are enough. */
  const lostLinks: Record<string, Revoke> = {
    "loses its role": ({ token }) => manage(server, `PUT acl/token/${token.AccessorID}`, { Roles: [] }),
    "has a role that is deleted": ({ role }) => manage(server, `DELETE acl/role/${role.ID}`),
    "has a role that loses its policy": ({ role }) => manage(server, `PUT acl/role/${role.ID}`, { ...role, Policies: [] }),
    "has a policy that is deleted": ({ policy }) => manage(server, `DELETE acl/policy/${policy.ID}`),
    "has a policy that is restricted to another datacenter": ({ policy }) =>
      manage(server, `PUT acl/policy/${policy.ID}`, { ...policy, Datacenters: ["dc2"] }),
  };

  it("every blocking query and gRPC subscription delivers a change to a token that keeps its permissions", async () => {
    const { token } = await createGrant();
    const responses = await startBlockingReads(token.SecretID);
    const subscription = new GrpcClient(await cluster.connect(server)).subscribe("web", { token: token.SecretID });
    await subscription.shows("db-1/web");

    const update = await publish();
    assert.equal(responses.filter((response) => mentions(response, update)).length, 2 * blockingReads.length);
    assert.ok(mentions(subscription.events(), update));
  });

  for (const [event, revoke] of Object.entries(revocations))
    it(`no cached read, blocking query or gRPC subscription serves a token that ${event}`, async () => {
      const grant = await createGrant();
      const secret = grant.token.SecretID;
      await fillCaches(secret);
      const responses = await startBlockingReads(secret);
      const subscription = new GrpcClient(await cluster.connect(server)).subscribe("web", { token: secret });
      await subscription.shows("db-1/web");

      await revoke(grant);
      await cluster.pass(propagation);
      assert.deepEqual(await readsThatShowData(secret), []);

      const update = await publish();
      const leaks = [...responses, ...subscription.events()].filter((received) => mentions(received, update));
      assert.deepEqual(leaks, []);
    });

  for (const [event, revoke] of Object.entries(lostLinks))
    it(`no cached read of a service serves a token that ${event}`, async () => {
      const grant = await createGrant();
      const cachedRead = reads.filter(([line]) => line === "GET health/service/web?cached");
      await fillCaches(grant.token.SecretID, cachedRead);

      await revoke(grant);
      await cluster.pass(propagation);
      assert.deepEqual(await readsThatShowData(grant.token.SecretID, cachedRead), []);
    });

  it("no cached read serves a token that a restored snapshot does not have", async () => {
    const headers = { "X-Consul-Token": managementSecret };
    const snapshot = await (await server.fetch("/v1/snapshot", { headers })).arrayBuffer();
    const { token } = await createGrant();
    await fillCaches(token.SecretID);

    await server.fetch("/v1/snapshot", { method: "PUT", headers, body: snapshot });
    await cluster.pass(propagation);
    assert.deepEqual(await readsThatShowData(token.SecretID), []);
  });

  it("no response that is cached for one token is served to a token without permissions, or to none", async () => {
    const { token } = await createGrant();
    const powerless = await manage(server, "PUT acl/token", {});
    for (const secret of [managementSecret, token.SecretID]) await fillCaches(secret);

    for (const secret of [powerless.SecretID, ""]) assert.deepEqual(await readsThatShowData(secret), []);
  });
});

describe("a change of permissions that no blocking query of a client agent's cache sees", () => {
  it("a ?cached response ends within acl.token_ttl if its token loses a policy before the watch begins", async () => {
    await using cluster = new MemoryCluster();
    const server = await cluster.startServer("server");
    // The rate limit holds the blocking query back for a second after the first read.
    const client = await cluster.startClient("client", server, { cache: { entry_fetch_rate: 1, entry_fetch_max_burst: 1 } });
    await manage(server, "PUT catalog/register", { Node: "db-1", Address: "10.9.0.1", Service: { Service: "web" } });
    await cluster.pass(5000);
    const { SecretID, Policies } = await createToken(server, "service:web:read node:db-1:read");
    const cachedReads = ["health/service/web", "catalog/service/web", "catalog/services"];
    const readsThatShowWeb = async () => {
      const replies = await Promise.all(cachedReads.map((path) => send(client, SecretID, `GET ${path}?cached`)));
      return cachedReads.filter((_, at) => mentions(replies[at]?.body, "web"));
    };
    assert.deepEqual(await readsThatShowWeb(), cachedReads);

    await manage(server, `DELETE acl/policy/${Policies[0].ID}`);
    await cluster.pass(31_500);
    assert.deepEqual(await readsThatShowWeb(), []);
  });

  it("a cached prepared query of another datacenter ends when its token loses a policy that applies only there", async () => {
    await using cluster = new MemoryCluster();
    const server = await cluster.startServer("server", { primary_datacenter: "dc1" });
    const client = await cluster.startClient("client", server, { acl: shortTtls });
    const secondary = await cluster.startSecondary("dc2", server, { acl: shortTtls });
    await manage(secondary, "PUT catalog/register", { Node: "private", Address: "10.9.0.1", Service: { Service: "web" } });
    await manage(secondary, "POST query", { Name: "web", Service: { Service: "web" } });
    const policy = await createPolicy(server, "service:web:read node_prefix::read", { Datacenters: ["dc2"] });
    const { SecretID } = await manage(server, "PUT acl/token", { Policies: [{ ID: policy.ID }] });
    await cluster.pass(propagation);
    const showsData = async () => mentions((await send(client, SecretID, "GET query/web/execute?cached&dc=dc2")).body, "private");
    assert.equal(await showsData(), true);

    await manage(server, `PUT acl/policy/${policy.ID}`, { ...policy, Datacenters: ["dc3"] });
    await cluster.pass(propagation);
    assert.equal(await showsData(), false);
  });
});

describe("a cached prepared query that has a token of its own", () => {
  async function cachedQuery(cluster: MemoryCluster) {
    const server = await cluster.startServer("server");
    const client = await cluster.startClient("client", server, { acl: shortTtls });
    await manage(server, "PUT catalog/register", { Node: "private", Address: "10.9.0.1", Service: { Service: "web" } });
    const token = await createToken(server, "service:web:read node_prefix::read");
    await manage(server, "POST query", { Name: "web", Token: token.SecretID, Service: { Service: "web" } });
    const showsData = async () => mentions((await send(client, "", "GET query/web/execute?cached")).body, "private");
    assert.equal(await showsData(), true);
    return { server, token, showsData };
  }

  it("a cached prepared query ends within acl.token_ttl after its own token is deleted", async () => {
    await using cluster = new MemoryCluster();
    const { server, token, showsData } = await cachedQuery(cluster);
    await manage(server, `DELETE acl/token/${token.AccessorID}`);
    await cluster.pass(propagation);
    assert.equal(await showsData(), false);
  });

  it("a cached prepared query outlasts acl.token_ttl while no server responds", async () => {
    await using cluster = new MemoryCluster();
    const { server, showsData } = await cachedQuery(cluster);
    await Promise.all([server.stop(), cluster.pass(10_000)]);
    const [isShown] = await Promise.all([showsData(), cluster.pass(20_000)]);
    await Promise.all([cluster.stop(), cluster.pass(30_000)]);
    assert.equal(isShown, true);
  });
});
