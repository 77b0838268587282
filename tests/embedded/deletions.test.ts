/** A deletion that leaves its target in place fails, and a repeated one succeeds. */
import { aclConfig, managementSecret } from "../support/acl.ts";
import { type AgentHandle, createAgent, createCluster } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { typeHere } from "../support/type-here.ts";
import { waitFor } from "../support/wait-limit.ts";

/** Resolves with the status and the text of the response. */
async function send(agent: AgentHandle, line: string, body?: object): Promise<string> {
  const [method = "", path = ""] = line.split(" ");
  const headers = { "X-Consul-Token": managementSecret };
  const response = await agent.fetch(`/v1/${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  return `${response.status} ${await response.text()}`;
}

const create = async (agent: AgentHandle, path: string, body: object) =>
  JSON.parse((await send(agent, `PUT ${path}`, body)).slice(4));

async function secondaryOf(primary: AgentHandle, config: object = {}): Promise<AgentHandle> {
  const retry_join_wan = primary.cluster.members("wan").map(({ address, port }) => `${address}:${port}`);
  const secondary = await createAgent({ config: { ...config, datacenter: "dc2", primary_datacenter: "dc1", retry_join_wan } });
  await waitFor(
    () => send(primary, "GET catalog/nodes?dc=dc2"),
    (text) => text.startsWith("200"),
  );
  return secondary;
}

describe("deleting ACL records", () => {
  it("an ACL deletion by a secret, a name or another kind's ID fails at every agent, and a repeated one succeeds", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1, config: aclConfig });
    for (const [at, agent] of [await cluster.leader(), cluster.clients[0]!].entries()) {
      const policy = await create(agent, "acl/policy", { Name: `p${at}` });
      const role = await create(agent, "acl/role", { Name: `r${at}` });
      const { AccessorID, SecretID } = await create(agent, "acl/token", {});

      const bySecret = await send(agent, `DELETE acl/token/${SecretID}`);
      assert.match(bySecret, new RegExp(`^[45]00 .*Delete the token by its AccessorID, ${AccessorID}`));
      assert.ok(!bySecret.includes(SecretID));
      assert.match(await send(agent, `DELETE acl/policy/${policy.Name}`), new RegExp(`^[45]00 .*${policy.ID}`));
      assert.match(await send(agent, `DELETE acl/role/${role.Name}`), new RegExp(`^[45]00 .*${role.ID}`));
      assert.match(await send(agent, `DELETE acl/policy/${role.ID}`), /^[45]00 .*the ID of a role/);

      for (const id of [AccessorID, AccessorID, SecretID]) assert.equal(await send(agent, `DELETE acl/token/${id}`), "200 true");
    }
  });

  it("consul acl token delete names the AccessorID for a secret, and does not print the secret", async () => {
    await using agent = await createAgent({ config: aclConfig });
    const { AccessorID, SecretID } = await create(agent, "acl/token", {});
    const env = { CONSUL_HTTP_ADDR: String(agent.url), CONSUL_HTTP_TOKEN: managementSecret };
    const { code, stderr } = await typeHere(["acl", "token", "delete", `-accessor-id=${SecretID}`], { env });
    assert.equal(code, 1);
    assert.match(stderr, new RegExp(`Delete the token by its AccessorID, ${AccessorID}`));
    assert.ok(!stderr.includes(SecretID));
  });

  it("deleting a local token in another datacenter fails, and names the right one", async () => {
    const tokens = { agent: managementSecret, replication: managementSecret };
    await using primary = await createAgent({ config: { ...aclConfig, primary_datacenter: "dc1" } });
    await using secondary = await secondaryOf(primary, { acl: { enabled: true, enable_token_replication: true, tokens } });
    const { AccessorID, SecretID } = await waitFor(
      () => create(secondary, "acl/token", { Local: true }).catch(() => ({})),
      (token) => token.AccessorID !== undefined,
    );
    await waitFor(
      () => secondary.fetch("/v1/acl/token/self", { headers: { "X-Consul-Token": SecretID } }),
      ({ ok }) => ok,
    );

    for (const id of [AccessorID, SecretID]) assert.match(await send(primary, `DELETE acl/token/${id}`), /^400 .*datacenter dc2/);
    assert.match(await send(secondary, `DELETE acl/token/${SecretID}`), /^[45]00 .*secret of a token/);
    for (const agent of [secondary, secondary, primary])
      assert.equal(await send(agent, `DELETE acl/token/${AccessorID}`), "200 true");
  });
});

describe("deregistering", () => {
  it("agent/service/deregister fails for a name and for another node's ID, but not when it is repeated", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1 });
    const server = await cluster.leader();
    const client = cluster.clients[0]!;
    await send(client, "PUT agent/service/register", { Name: "web", ID: "web-1" });
    assert.match(await send(client, "PUT agent/service/deregister/web"), /^404 .*not the service name/);
    assert.match(await send(server, "PUT agent/service/deregister/web-1"), /^404 .*"client-1" has it/);

    for (const agent of [server, client]) await send(agent, "PUT agent/service/register", { Name: "web" });
    for (const id of ["web", "web", "never"]) assert.equal(await send(client, `PUT agent/service/deregister/${id}`), "200 ");
  });

  it("catalog/deregister fails for a name and a node's ID, but not when it is repeated", async () => {
    await using agent = await createAgent({ listen: "none" });
    const ID = "40e4a748-2192-161a-0510-9bf59fe950b5";
    const register = (fields: object) => send(agent, "PUT catalog/register", { Node: "a", ID, Address: "10.0.0.1", ...fields });
    const deregister = (fields: object) => send(agent, "PUT catalog/deregister", { Node: "a", ...fields });
    await register({ Service: { Service: "web", ID: "web-1" }, Check: { CheckID: "c1", Name: "disk" } });

    assert.match(await deregister({ ServiceID: "web" }), /^404 .*"web-1"/);
    assert.match(await deregister({ CheckID: "disk" }), /^404 .*"c1"/);
    assert.match(await deregister({ Node: ID }), /^404 .*"a"/);
    assert.equal(await deregister({ Node: "b", ServiceID: "web-1" }), "200 true");

    await register({ Service: { Service: "web" } });
    for (const fields of [{ ServiceID: "web" }, { ServiceID: "web" }, {}, {}]) assert.equal(await deregister(fields), "200 true");
  });

  it("a repeated catalog/deregister succeeds at another agent, although the ID or the name is still in use", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1 });
    const server = await cluster.leader();
    const client = cluster.clients[0]!;
    const register = (Node: string, fields: object) =>
      send(server, "PUT catalog/register", { Node, Address: "10.0.0.1", ...fields });
    for (const Node of ["a", "b"]) await register(Node, { Service: { Service: "web" }, Check: { Name: "disk" } });
    await register("b", { Service: { Service: "web", ID: "web-2" }, Check: { Name: "disk", CheckID: "disk-2" } });

    for (const Node of ["a", "b"])
      for (const fields of [{ ServiceID: "web" }, { CheckID: "disk" }])
        for (const agent of [server, client])
          assert.equal(await send(agent, "PUT catalog/deregister", { Node, ...fields }), "200 true");
  });

  it("a repeated agent/service/deregister succeeds after the agent has restarted", async () => {
    await using server = await createAgent();
    const config = {
      node_name: "c",
      node_id: "40e4a748-2192-161a-0510-9bf59fe950b5",
      server: false,
      retry_join: [server.joinAddress],
    };
    await send(server, "PUT agent/service/register", { Name: "web" });
    for (const isFirstRun of [true, false]) {
      await using client = await createAgent({ config });
      await waitFor(
        () => send(client, "GET catalog/service/web"),
        (text) => text.includes("ServiceID"),
      );
      if (isFirstRun) await send(client, "PUT agent/service/register", { Name: "web" });
      assert.equal(await send(client, "PUT agent/service/deregister/web"), "200 ");
    }
  });

  it("a repeated deregistration succeeds if the stream of changes has forgotten the first", async () => {
    await using agent = await createAgent({ config: { changes: { max_count: 0 } } });
    for (const ID of ["web", "web-2"]) await send(agent, "PUT agent/service/register", { Name: "web", ID });
    for (const id of ["web", "web"]) assert.equal(await send(agent, `PUT agent/service/deregister/${id}`), "200 ");
  });

  it("catalog/deregister fails for the service of a running agent, but a script can retire that agent's node", async () => {
    await using cluster = await createCluster({ servers: 1, clients: 1 });
    const server = await cluster.leader();
    const client = cluster.clients[0]!;
    await send(client, "PUT agent/service/register", { Name: "web" });
    await waitFor(
      () => send(server, "GET health/node/client-1"),
      (text) => text.includes("serfHealth"),
    );

    for (const agent of [server, client])
      assert.match(await send(agent, "PUT catalog/deregister", { Node: "client-1", ServiceID: "web" }), /^409 /);

    assert.equal(await send(server, "PUT catalog/deregister", { Node: "client-1" }), "200 true");
    for (const agent of [client, server]) assert.equal(await send(agent, "PUT agent/force-leave/client-1"), "200 ");
  });

  for (const [acls, config] of Object.entries({ with: aclConfig, without: {} }))
    it(`catalog/deregister ${acls} ACLs fails only for the rows that a running agent has, at every agent`, async () => {
      await using cluster = await createCluster({ servers: 1, clients: 2, config });
      const server = await cluster.leader();
      const [owner = assert.fail(), other = assert.fail()] = cluster.clients;
      await waitFor(
        () => send(server, "GET health/node/client-1"),
        (text) => text.includes("serfHealth"),
      );

      const Node = "client-1";
      for (const [at, agent] of [server, owner, other].entries()) {
        const deregister = (fields: object) => send(agent, "PUT catalog/deregister", { Node, ...fields });
        await send(owner, "PUT agent/service/register", { Name: `web${at}`, Check: { TTL: "1m" } });
        const ghosts = { Service: { Service: "ghost" }, Check: { Name: "disk" } };
        assert.equal(await send(server, "PUT catalog/register", { Node, SkipNodeUpdate: true, ...ghosts }), "200 true");

        assert.equal(await deregister({ ServiceID: "ghost" }), "200 true");
        assert.equal(await deregister({ CheckID: "disk" }), "200 true");
        assert.match(await deregister({ CheckID: `service:web${at}` }), /^409 /);
        assert.match(await deregister({ ServiceID: `web${at}` }), /^409 /);
      }
    });

  it("catalog/deregister with ?dc removes nothing if that datacenter has the target", async () => {
    await using first = await createAgent();
    await using second = await secondaryOf(first);
    for (const agent of [first, second]) await send(agent, "PUT catalog/register", { Node: "a", Address: "10.0.0.1" });
    assert.match(await send(first, "PUT catalog/deregister?dc=dc2", { Node: "a" }), /^400 .*"Datacenter": "dc2"/);
    assert.match(await send(first, "GET catalog/node/a"), /10\.0\.0\.1/);
  });
});

describe("deleting sessions and keys", () => {
  it("session/destroy fails for a session's name, and in the wrong datacenter", async () => {
    await using first = await createAgent();
    await using second = await secondaryOf(first);
    const { ID } = await create(second, "session/create", { Name: "job" });
    assert.doesNotMatch(await send(second, "PUT session/destroy/job"), /^200/);
    assert.match(await send(first, `PUT session/destroy/${ID}`), /^[45]00 .*datacenter dc2/);
    for (const agent of [second, second, first]) assert.equal(await send(agent, `PUT session/destroy/${ID}`), "200 true");
  });

  it("consul kv delete fails for a tree without -recurse", async () => {
    await using agent = await createAgent();
    const remove = (...args: string[]) => typeHere(["kv", "delete", ...args], { env: { CONSUL_HTTP_ADDR: String(agent.url) } });
    await agent.consul.kv.put("app/secret", "x");
    assert.match((await remove("app/")).stderr, /Nothing was deleted.*-recurse/);
    for (const args of [["-recurse", "app/"], ["app/"]]) assert.equal((await remove(...args)).code, 0);
  });
});
