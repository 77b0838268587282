/** The cache of a client agent, through HTTP and DNS on real sockets. */
import { Resolver } from "node:dns/promises";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { aclApi } from "../support/acl-api.ts";
import type { ClusterMember, CreateClusterOptions } from "../support/embedded.ts";
import { createCluster } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { registration, serviceFields } from "../support/registration.ts";
import { waitFor } from "../support/wait-limit.ts";

const health = "health/service/web?cached";

async function start(config: NonNullable<CreateClusterOptions["config"]>) {
  const cluster = await createCluster({ servers: 1, clients: 1, config });
  const [server, client] = [...cluster.servers, ...cluster.clients] as [ClusterMember, ClusterMember];
  const resolver = new Resolver();
  const register = (address: string, tags: readonly string[] = []) =>
    server.store.write(registration("n", { address, service: { ...serviceFields("web"), tags } }), { token: managementSecret });
  await register("10.0.0.1");
  resolver.setServers([`127.0.0.1:${client.dns?.port}`]);
  return {
    server,
    client,
    register,
    lookUp: async () => `${await resolver.resolve4("web.service.consul")} ${await resolver.resolve4("n.node.consul")}`,
    async get(path: string, token = "") {
      const response = await fetch(`${client.url}/v1/${path}`, { headers: { "X-Consul-Token": token } });
      const [cache, age, index] = ["X-Cache", "Age", "X-Consul-Index"].map((name) => response.headers.get(name));
      return { status: response.status, body: await response.text(), cache, age, index };
    },
    /** The reply of an agent, with the headers that tell how it was made. */
    async reply(agent: ClusterMember, path: string, token = "") {
      const response = await fetch(`${agent.url}/v1/health/service/web?${path}`, { headers: { "X-Consul-Token": token } });
      const names = ["Query-Backend", "Index", "Results-Filtered-By-ACLs"];
      const [backend, index, filtered] = names.map((name) => response.headers.get(`X-Consul-${name}`));
      return { status: response.status, body: await response.text(), backend, index, filtered };
    },
    [Symbol.asyncDispose]: cluster.stop,
  };
}

describe("the cache of a client agent", () => {
  it("a client agent's cache follows changes, and serves ?cached and DNS after its server dies", async () => {
    await using fixture = await start({ dns_config: { use_cache: true }, performance: { rpc_hold_timeout: "100ms" } });
    const { server, get, lookUp, register } = fixture;
    const first = await get(health);
    const second = await get(health);
    assert.deepEqual([first.cache, first.age], ["MISS", null]);
    assert.deepEqual(second, { ...first, cache: "HIT", age: "0" });
    await get(`${health}&stale`);
    assert.equal(await lookUp(), "10.0.0.1 10.0.0.1");

    const waiting = get(`${health}&index=${first.index}`);
    // The tag makes the answers so long that they are decoded in turns.
    await register("10.0.0.2", ["x".repeat(300_000)]);
    assert.match((await waiting).body, /10\.0\.0\.2/);
    await waitFor(lookUp, (found) => found === "10.0.0.2 10.0.0.2");

    await server.kill();
    const old = await waitFor(
      () => get(health),
      ({ age }) => age !== "0",
    );
    assert.deepEqual([old.cache, old.body.includes("10.0.0.2")], ["HIT", true]);
    assert.equal(await lookUp(), "10.0.0.2 10.0.0.2");
    for (const query of ["stale", "cached&max_stale=1ms"])
      assert.equal((await get(`health/service/web?${query}`)).status, 500, query);
  });

  it("a client agent's cache is per token, and follows policy changes and token deletion", async () => {
    await using fixture = await start({ acl: { ...aclConfig.acl, token_ttl: "10ms" } });
    const { server, client, get } = fixture;
    const call = aclApi((path, init) => server.fetch(path, init));
    const { ID } = await call("PUT policy", {
      Name: "p",
      Rules: 'node "n" { policy = "read" } service "web" { policy = "read" }',
    });
    const { AccessorID, SecretID: token } = await call("PUT token", { Policies: [{ ID }] });
    const send = () => get(health, token);
    const fetched = () => client.api.cache.fetch("a", { token }, async () => "").then(({ isHit }) => isHit, String);
    for (let round = 0; round < 2; round++) {
      assert.match((await send()).body, /10\.0\.0\.1/);
      assert.deepEqual(JSON.parse((await get(health)).body), []);
      assert.equal(await fetched(), round === 1);
    }
    await call(`PUT policy/${ID}`, { Name: "p", Rules: "" });
    await waitFor(send, ({ body }) => body.trim() === "[]");
    await waitFor(fetched, (isHit) => isHit === false);
    await call(`DELETE token/${AccessorID}`);
    await waitFor(send, ({ status }) => status === 403);
    await waitFor(fetched, (said) => String(said).includes("ACL not found"));
  });

  it("a client agent encodes a changed list of instances only when ?cached reads it", async () => {
    await using fixture = await start({});
    const { client, register, get } = fixture;
    const encoded: string[] = [];
    const query = { kind: "checkedInstances", service: "web", passingOnly: false } as const;
    const read = () =>
      client.api.cache.readShared<"checkedInstances", { readonly bytes: number }>({
        key: "addresses",
        query,
        options: { consistency: "stale" },
        render: ([instance]) => ({ bytes: encoded.push(instance?.node.address ?? "") }),
      });
    await read();
    // The second round of the cache's watch blocks, and so starts the view.
    let { index } = await get(health);
    for (const address of ["10.0.0.2", "10.0.0.3"]) {
      await register(address);
      ({ index } = await get(`${health}&index=${index}`));
    }

    const { isHit } = await waitFor(read, ({ meta }) => String(meta.index) === index);
    assert.deepEqual([isHit, encoded], [true, ["10.0.0.1", "10.0.0.3"]]);
    const invalid = "health/service/web?filter=Nope%3D%3D1";
    assert.deepEqual(await get(`${invalid}&cached`), await get(invalid));
  });

  it("?cached bypasses the agent cache when http_config.use_cache is off", async () => {
    await using fixture = await start({ http_config: { use_cache: false } });
    for (const path of [health, "catalog/datacenters?cached"]) {
      const { status, cache } = await fixture.get(path);
      assert.deepEqual([status, cache], [200, null]);
    }
  });
});

describe("a materialized view at a client agent", () => {
  it("a client's materialized health view returns the server's response byte for byte, also for long lists", async () => {
    await using fixture = await start({});
    const { server, client, reply } = fixture;
    for (const count of [1, 200]) {
      const service = { ...serviceFields("web"), meta: {}, tags: ["a"] };
      await Promise.all(Array.from({ length: count }, (_, at) => server.store.write(registration(`m${at}`, { service }))));
      for (const query of ["index=1", "index=1&passing&tag=a&pretty", "", "stale&filter=Node.Node%20%3D%3D%20n"])
        assert.deepEqual(await reply(client, query), { ...(await reply(server, query)), backend: "streaming" });
    }
    assert.equal((await reply(client, "index=1&filter=nonsense")).status, (await reply(server, "filter=nonsense")).status);
  });

  it("a DNS query starts a materialized view unless allow_stale, max_stale or use_streaming_backend forbids it", async () => {
    for (const [config, backend] of [
      [{}, "streaming"],
      [{ dns_config: { allow_stale: false } }, "blocking-query"],
      [{ dns_config: { max_stale: "59s" } }, "blocking-query"],
      [{ use_streaming_backend: false }, "blocking-query"],
    ] as const) {
      await using fixture = await start(config);
      assert.equal(await fixture.lookUp(), "10.0.0.1 10.0.0.1");
      assert.equal((await fixture.reply(fixture.client, "")).backend, backend);
    }
  });

  it("a materialized view is shared with another token only while that token may read everything", async () => {
    await using fixture = await start({ acl: aclConfig.acl });
    const { server, client, reply } = fixture;
    const call = aclApi((path, init) => server.fetch(path, init));
    const everything = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
    const { ID } = await call("PUT policy", { Name: "p", Rules: everything });
    const { SecretID: token } = await call("PUT token", { Policies: [{ ID }] });
    const whole = await reply(client, "index=1", managementSecret);
    assert.deepEqual(await reply(client, "", token), { ...whole, backend: "streaming" });
    await call(`PUT policy/${ID}`, { Name: "p", Rules: `${everything} node "n" { policy = "deny" }` });
    for (const other of [token, "", "unknown"]) {
      const { status, body, backend } = await reply(client, "stale", other);
      const expected = await reply(server, "stale", other);
      assert.deepEqual([status, body.includes("10.0.0.1"), backend], [expected.status, false, expected.backend]);
    }
  });

  it("a materialized view stops serving a token that is restricted or deleted, under either default policy", async () => {
    for (const policy of ["deny", "allow"]) {
      await using fixture = await start({ acl: { ...aclConfig.acl, default_policy: policy, down_policy: "allow" } });
      const { server, client, reply } = fixture;
      const call = aclApi((path, init) => server.fetch(path, init));
      const everything = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
      await reply(client, "index=1", managementSecret);
      for (const denied of ['service "web"', 'service_prefix "w"', 'node_prefix "n"', undefined]) {
        const Name = `p${denied?.length}`;
        const { ID } = await call("PUT policy", { Name, Rules: everything });
        const { AccessorID, SecretID: token } = await call("PUT token", { Policies: [{ ID }] });
        assert.equal((await reply(client, "", token)).backend, "streaming");
        if (denied === undefined) await call(`DELETE token/${AccessorID}`);
        else await call(`PUT policy/${ID}`, { Name, Rules: `${everything} ${denied} { policy = "deny" }` });
        const response = await reply(client, "stale", token);
        assert.doesNotMatch(response.body, /10\.0\.0\.1/);
        assert.equal(response.status, (await reply(server, "stale", token)).status);
      }
    }
  });

  it("a materialized view's index ignores ACL-hidden instances, and deleting its token ends reads with 403", async () => {
    await using fixture = await start({ acl: aclConfig.acl });
    const { server, client, reply } = fixture;
    const call = aclApi((path, init) => server.fetch(path, init));
    const { ID } = await call("PUT policy", {
      Name: "p",
      Rules: 'node "n" { policy = "read" } service "web" { policy = "read" }',
    });
    const { AccessorID, SecretID: token } = await call("PUT token", { Policies: [{ ID }] });
    const changeHidden = (address: string) =>
      server.store.write(registration("hidden", { address, service: serviceFields("web") }), { token: managementSecret });
    const { index, body } = await reply(server, "", token);
    for (const address of ["10.0.0.8", "10.0.0.9"]) {
      await changeHidden(address);
      const expected = { status: 200, body, backend: "streaming", index, filtered: "true" };
      assert.deepEqual(await reply(client, `index=${index}&wait=10ms`, token), expected);
    }
    assert.deepEqual(
      await reply(client, "stale&index=1&wait=10ms"),
      await reply(server, "stale"),
      "a hidden service has no view",
    );
    const waiting = reply(client, `index=${index}`, token);
    await call(`DELETE token/${AccessorID}`);
    assert.equal((await waiting).status, 403);
  });
});
