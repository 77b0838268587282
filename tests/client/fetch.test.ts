/** `proconsul/client` before our agent, on the `fetch`, the TLS and the servers of the runtime. */
import { after, before } from "node:test";
import { Hono } from "hono";
import type { HttpServer } from "../../adapters/client/mesh/mesh.ts";
import { createCertificateRenewal } from "../../adapters/client/mesh/renewal.ts";
import { createTransport } from "../../adapters/client/transport.ts";
import { cases, codeOf, createSite } from "../adapters/fetch/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";

function countRequests() {
  const requests = {
    open: 0,
    hasBlocked: false,
    fetch(url: string, init: RequestInit) {
      requests.open++;
      requests.hasBlocked ||= url.includes("index=");
      return fetch(url, init).finally(() => requests.open--);
    },
  };
  return requests;
}

describe("consul.fetch", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: { connect: { enabled: true } } });
  });
  after(() => agent.stop());

  for (const [name, run] of Object.entries(cases))
    it(name, async () => {
      using site = createSite(agent.url!);
      await run(site, agent.url!);
    });

  it("consul.fetch applies a router's header changes, and pins a header value to an instance by ring_hash", async () => {
    using site = createSite(agent.url!);
    for (const id of ["s1", "s2", "s3"]) await site.start("sticky", id);
    await site.configure("service-defaults", "sticky", { Protocol: "http" });
    const LoadBalancer = { Policy: "ring_hash", HashPolicies: [{ Field: "header", FieldValue: "user" }] };
    await site.configure("service-resolver", "sticky", { LoadBalancer });
    const Destination = { RequestHeaders: { Set: { via: "router" } }, ResponseHeaders: { Add: { seen: "yes" } } };
    await site.configure("service-router", "sticky", { Routes: [{ Match: { HTTP: { PathPrefix: "/" } }, Destination }] });
    const responses: string[] = [];
    for (let user = 0; user < 50; user++)
      responses.push(...Object.keys(await site.count("http://sticky/", 3, { headers: { user: `${user}` } })));
    assert.deepEqual([responses.length, [...new Set(responses)].sort()], [50, ["s1 router", "s2 router", "s3 router"]]);
    assert.equal((await site.consul.fetch("http://sticky/")).headers.get("seen"), "yes");
  });

  for (const [Policy, Field] of [
    ["maglev", "cookie"],
    ["ring_hash", "query_parameter"],
  ])
    it(`consul.fetch sends requests with the same ${Field} to the same instance under ${Policy}`, async () => {
      using site = createSite(agent.url!);
      const name = `by-${Field!.slice(0, 5)}`;
      for (const id of ["1", "2"]) await site.start(name, name + id, {}, (_, response) => response.end(id));
      await site.configure("service-defaults", name, { Protocol: "http" });
      await site.configure("service-resolver", name, { LoadBalancer: { Policy, HashPolicies: [{ Field, FieldValue: "user" }] } });
      const send = (user: number, other: number) =>
        Field === "cookie"
          ? site.said(`http://${name}/?user=${other}`, { headers: { cookie: `superuser=${other}; user=${user}` } })
          : site.said(`http://${name}/?superuser=${other}&user=${user}`, { headers: { cookie: `user=${other}` } });
      const pairs = new Set<string>();
      for (let user = 0; user < 40; user++) pairs.add((await send(user, user)) + (await send(user, user + 1)));
      assert.deepEqual([...pairs].sort(), ["11", "22"]);
    });

  it("consul.fetch picks instances randomly under `random`, and avoids a busy one under `least_request`", async () => {
    using site = createSite(agent.url!);
    let hold: ((release: () => void) => void) | undefined;
    for (const Policy of ["random", "least_request"]) {
      const name = Policy.split("_")[0]!;
      for (const id of ["a", "b"])
        await site.start(name, name + id, {}, ({ url }, response) =>
          url === "/" ? response.end(id) : hold!(() => response.end(id)),
        );
      await site.configure("service-defaults", name, { Protocol: "http" });
      await site.configure("service-resolver", name, { LoadBalancer: { Policy } });
    }
    let order = "";
    while (order.length < 60) order += await site.said("http://random/");
    assert.ok(/aa|bb/.test(order) && /ab|ba/.test(order), order);

    const held = new Promise<() => void>((resolve) => (hold = resolve));
    const busy = site.said("http://least/hold");
    const release = await held;
    const counts = await site.count("http://least/", 20);
    release();
    assert.deepEqual(counts, { [(await busy) === "a" ? "b" : "a"]: 20 });
  });

  it("consul.fetch retries the statuses in a route's RetryOn for GET, but never for POST", async () => {
    using site = createSite(agent.url!);
    let arrivals = 0;
    await site.start("moody", "moody", {}, ({ url }, response) => {
      arrivals++;
      response.writeHead(Number(url!.slice(-3))).end();
    });
    const retried = { "5xx": [500, 502, 504], "gateway-error": [502, 504], "retriable-4xx": [409] };
    const Routes = Object.keys(retried).map((condition) => ({
      Match: { HTTP: { PathPrefix: `/${condition}` } },
      Destination: { RetryOn: [condition], NumRetries: 1 },
    }));
    await site.configure("service-defaults", "moody", { Protocol: "http" });
    await site.configure("service-router", "moody", { Routes });
    for (const [condition, statuses] of Object.entries(retried))
      for (const status of [404, 409, 500, 502, 504])
        for (const method of ["GET", "POST"]) {
          arrivals = 0;
          await site.said(`http://moody/${condition}/${status}`, { method });
          assert.equal(arrivals, method === "GET" && statuses.includes(status) ? 2 : 1, `${method} ${condition} ${status}`);
        }
  });

  it("consul.fetch fails over to another datacenter when the local instance turns critical", async () => {
    using site = createSite(agent.url!);
    const [wan] = await site.consul.request<{ Addr: string; Port: number }[]>("/v1/agent/members", { query: { wan: 1 } });
    await using other = await createAgent({ config: { datacenter: "dc2", retry_join_wan: [`${wan!.Addr}:${wan!.Port}`] } });
    using far = createSite(other.url!);
    await far.start("global", "far");
    const near = await site.start("global", "near");
    await site.configure("service-resolver", "global", { Failover: { "*": { Datacenters: ["dc2"] } } });
    assert.deepEqual(await site.count("http://global/", 5), { near: 5 });
    await site.list("global", "near", near.port, { Status: "critical" });
    await site.reaches("http://global/", "far");
  });

  it("consul.fetch without Connect stops idle watches, and uses the last instances while the agent is down", async () => {
    await using own = await createAgent({ config: { connect: { enabled: false } } });
    const requests = countRequests();
    using site = createSite(own.url!, { idleTimeout: 1, fetch: requests.fetch });
    await site.start("lasting", "lasting");
    assert.equal(await site.said("http://lasting/"), "lasting");
    // On a busy machine, a watch can end before the call that has started it returns.
    await waitFor(
      () => site.said("http://lasting/"),
      () => requests.hasBlocked,
    );
    await waitFor(async () => requests.open === 0, Boolean);
    await own.stop();
    assert.equal(await site.said("http://lasting/"), "lasting");
    assert.equal(await codeOf(site.said("http://never-seen/")), "unavailable");
  });

  it("consul.fetch keeps at most 30 blocking queries open", async () => {
    const requests = countRequests();
    using site = createSite(agent.url!, { idleTimeout: waitLimit, fetch: requests.fetch });
    for (let at = 0; at < 15; at++) assert.equal(await codeOf(site.said(`http://name${at}/`)), "unknown-service");
    await waitFor(
      async () => requests.open,
      (open) => open === 30,
    );
  });

  it("consul.fetch serves concurrent first requests to more services than its watch limit covers", async () => {
    await using own = await createAgent({ config: { connect: { enabled: true }, limits: { http_max_conns_per_client: 1000 } } });
    using site = createSite(own.url!);
    const { port } = await site.start("many", "many");
    const names = Array.from({ length: 80 }, (_, at) => `many${at}`);
    await Promise.all(names.map((name) => site.list(name, name, port)));
    assert.deepEqual(new Set(await Promise.all(names.map((name) => site.said(`http://${name}/`)))), new Set(["many"]));
  });

  it("createCertificateRenewal() keeps watching certificates when a request from before suspend() fails late", async () => {
    const requests = countRequests();
    let fail: ((error: Error) => void) | undefined;
    const sender = createCertificateRenewal(
      "late",
      createTransport({
        address: agent.url!,
        timeout: waitLimit,
        fetch: (url, init) => (fail ? requests.fetch(url, init) : new Promise((_, reject) => (fail = reject))),
      }),
    );
    const overtaken = sender.prepare();
    await waitFor(async () => fail, Boolean);
    sender.suspend();
    await sender.prepare();
    fail!(new Error("lost"));
    await overtaken;
    await fetch(`${agent.url}/v1/status/leader`).then((response) => response.text());
    await waitFor(async () => requests.open >= 2, Boolean).finally(sender.suspend);
  });

  for (const enabled of [true, false])
    it(`consul.fetch distinguishes denied from unknown services, and never leaks its token (Connect ${enabled})`, async () => {
      const acl = { enabled: true, default_policy: "deny", tokens: { initial_management: "root" } };
      await using own = await createAgent({ config: { acl, connect: { enabled } } });
      using root = createSite(own.url!, { token: "root" });
      await root.start("open", "open", {}, ({ rawHeaders }, response) => response.end(rawHeaders.join()));
      for (const name of ["secret", "open-hidden"]) await root.start(name, name);
      const Rules = 'service_prefix "open" { policy = "read" } node "open" { policy = "read" }';
      await root.put("/v1/acl/policy", { Name: "open", Rules });
      const { SecretID: token, AccessorID } = (await root.put("/v1/acl/token", { Policies: [{ Name: "open" }] })) as Record<
        "SecretID" | "AccessorID",
        string
      >;
      using site = createSite(own.url!, { token });
      assert.equal((await site.said("http://open/")).includes(token), false);
      const codes = ["secret", "open-hidden", "open-missing"].map((name) => codeOf(site.said(`http://${name}/`)));
      assert.deepEqual(await Promise.all(codes), ["permission-denied", "permission-denied", "unknown-service"]);
      await root.consul.request(`/v1/acl/token/${AccessorID}`, { method: "DELETE" });
      await site.consul.close();
      await site.reaches("http://open/", "permission-denied");
    });

  it("register() of proconsul/client accepts a Bun or Deno server, but rejects a bare Hono app", async () => {
    using site = createSite(agent.url!);
    const app = new Hono().get("/", (context) => context.text("hono"));
    assert.equal(await codeOf(site.consul.register(app as never, { name: "hono" })), "bad-request");
    type Serving = { serve(...given: unknown[]): HttpServer & { stop?(): unknown; shutdown?(): unknown } };
    const { Bun, Deno } = globalThis as { Bun?: Serving; Deno?: Serving };
    const server = Bun?.serve({ port: 0, fetch: app.fetch }) ?? Deno?.serve({ port: 0, onListen() {} }, app.fetch);
    // Node's own server is among the cases above.
    if (!server) return;
    const { id } = await site.consul.register(server, { name: "hono" });
    await site.reaches("http://hono/", "hono");
    await (server.shutdown ? server.shutdown() : server.stop?.());
    assert.equal(id in (await site.consul.request<object>("/v1/agent/services")), false);
  });
});
