/** Calls by service name before a living agent, which may be the real Consul. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type ClientOptions, type ConsulError, createClient } from "../../../adapters/client/mesh/mesh.ts";
import { assert } from "../../support/harness.ts";
import { serveAs } from "../../support/mesh-client.ts";
import { waitFor, waitLimit } from "../../support/wait-limit.ts";

export const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "no error",
    (error: ConsulError) => error.code,
  );

/** Matches the error of a call that has timed out. On a busy machine, it may not have connected. */
export const timeoutPattern = (millis: number): RegExp =>
  new RegExp(`requestTimeout of ${millis} ms|no connection within the timeout of the request`);

/** A client, and instances that answer with their ID, the path and the header "via". */
export function createSite(address: string, options: ClientOptions = {}) {
  const consul = createClient({ address, timeout: waitLimit, onError() {}, ...options });
  const put = (path: string, body: object) => consul.request(path, { method: "PUT", body });
  const kills: (() => void)[] = [];
  const said = async (url: string | Request, init?: RequestInit) => (await consul.fetch(url, init)).text();
  const list = (Service: string, ID: string, Port: number, { Status = "passing", ...fields }: Record<string, unknown> = {}) =>
    put("/v1/catalog/register", {
      Node: ID,
      Address: "127.0.0.1",
      Service: { Service, ID, Port, ...fields },
      Check: { CheckID: ID, Name: ID, ServiceID: ID, Status },
    });
  return {
    consul,
    put,
    said,
    list,
    configure: (Kind: string, Name: string, fields: object) => put("/v1/config", { Kind, Name, ...fields }),
    async start(service: string, id: string, fields: Record<string, unknown> = {}, handler?: RequestListener) {
      const respond: RequestListener = ({ url, headers }, response) =>
        response.end([id, url === "/" ? "" : url, headers.via].filter(Boolean).join(" "));
      const server = createServer(handler ?? respond).listen(0, "127.0.0.1");
      await once(server, "listening");
      const { port } = server.address() as AddressInfo;
      const sockets = new Set<{ destroy(): void }>();
      server.on("connection", (socket) => sockets.add(socket));
      const kill = (): void => {
        server.close();
        for (const socket of sockets) socket.destroy();
      };
      kills.push(kill);
      await list(service, id, port, fields);
      return { id, port, kill };
    },
    async count(url: string, times: number, init?: RequestInit) {
      const counts: Record<string, number> = {};
      for (let at = 0; at < times; at++) {
        const text = await said(url, init);
        counts[text] = (counts[text] ?? 0) + 1;
      }
      return counts;
    },
    reaches: (url: string, expected: string) =>
      waitFor(
        () => said(url).catch((error: ConsulError) => error.code),
        (text) => text === expected,
      ),
    [Symbol.dispose]() {
      void consul.close();
      for (const kill of kills) kill();
    },
  };
}

export const cases: Record<string, (site: ReturnType<typeof createSite>, address: string) => Promise<void>> = {
  async "consul.fetch balances requests by weight and skips critical instances"({ start, list, count, reaches }) {
    const heavy = await start("weighed", "heavy", { Weights: { Passing: 3, Warning: 1 } });
    const weak = await start("weighed", "weak", { Weights: { Passing: 9, Warning: 1 }, Status: "warning" });
    await start("weighed", "sick", { Status: "critical" });
    assert.deepEqual(await count("http://weighed/", 40), { heavy: 30, weak: 10 });
    for (const { id, port } of [heavy, weak]) await list("weighed", id, port, { Status: "critical" });
    await reaches("http://weighed/", "no-instance");
  },

  async "consul.fetch finds a name with capitals in the mesh, but accepts no certificate of a third spelling"(_, address) {
    const options = { consul: { address, timeout: waitLimit, shutdownDelay: 0 }, address: "127.0.0.1" };
    using site = createSite(address, { as: "web" });
    await using _lower = await serveAs("spelt", () => new Response("lower"), options);
    await using upper = await serveAs("SPELT", () => new Response("upper"), options);
    // The first list of instances decides which spelling the client trusts.
    for await (const rows of site.consul.watch<object[]>("/v1/health/connect/spelt")) if (rows.length === 2) break;
    await site.reaches("http://SPELT/", "upper");
    await site.list("spelt", "impostor", upper.port, { Connect: { Native: true } });
    for (const name of ["Spelt", "spelt"]) assert.deepEqual(await site.count(`http://${name}/`, 6), { lower: 6 });
    await upper.close();
    await site.reaches("http://SPELT/", "no-instance");
  },

  async "consul.fetch applies the option plaintext and a resolver to a name in any letter case"(_, address) {
    using site = createSite(address, { as: "web", plaintext: ["cased"] });
    for (const id of ["cased1", "cased2"]) await site.start("cased", id);
    const Subsets = { first: { Filter: "Service.ID == cased1" } };
    await site.configure("service-resolver", "cased", { DefaultSubset: "first", Subsets });
    assert.deepEqual(await site.count("http://Cased/", 4), { cased1: 4 });
  },

  async "consul.fetch rejects unknown services, invalid URLs and malformed instance addresses"({ consul, list }) {
    assert.equal(await codeOf(consul.fetch("http://localhost/")), "unknown-service");
    for (const url of ["/path", "http://web:80a/", "http://web:81/", "ftp://web/", "http://a:b@web/"])
      assert.equal(await codeOf(consul.fetch(url)), "bad-request", url);
    await list("odd", "odd", 80, { Address: "127.0.0.1:8500/v1/agent/self?" });
    assert.equal(await codeOf(consul.fetch("http://odd/")), "no-instance");
  },

  async "consul.fetch retries a POST only if it could not connect, and a GET also after it was sent"({ consul, start, said }) {
    (await start("half", "dead", { Weights: { Passing: 100, Warning: 1 } })).kill();
    await start("half", "echo", {}, (request, response) => request.pipe(response));
    assert.equal(await said(new Request("http://half/", { method: "POST", body: "once" })), "once");
    const large = "x".repeat(3_000_000);
    assert.ok((await said(new Request("http://half/", { method: "POST", body: large }))) === large);

    let arrivals = 0;
    const hangUp: RequestListener = ({ socket }) => {
      arrivals++;
      socket.destroy();
    };
    for (const id of ["rude1", "rude2"]) await start("rude", id, {}, hangUp);
    assert.equal(await codeOf(consul.fetch("http://rude/", { method: "POST", body: "a" })), "unavailable");
    const stream = { method: "PUT", body: new Blob(["a"]).stream(), duplex: "half" as const };
    assert.equal(await codeOf(consul.fetch("http://rude/", stream)), "unavailable");
    assert.equal(await codeOf(consul.fetch("http://rude/", { method: "POST" })), "unavailable");
    assert.equal(arrivals, 3);
    assert.equal(await codeOf(consul.fetch("http://rude/")), "unavailable");
    assert.equal(arrivals - 3, 4);
    await assert.rejects(consul.fetch("http://half/", { headers: { "a b": "c" } }), TypeError);
  },

  async "consul.fetch ejects an instance after five consecutive errors"({ start, count }) {
    await start("flaky", "good");
    await start("flaky", "bad", {}, (_, response) => response.writeHead(500).end("bad"));
    assert.deepEqual(await count("http://flaky/", 40), { good: 35, bad: 5 });
  },

  async "consul.fetch follows a service-splitter's 90:10 split between subsets, and a change of the split"({
    start,
    configure,
    count,
    reaches,
  }) {
    for (const version of ["v1", "v2"]) await start("shop", version, { Meta: { version } });
    await configure("service-defaults", "shop", { Protocol: "http" });
    const subset = (version: string) => ({ Filter: `Service.Meta.version == ${version}` });
    await configure("service-resolver", "shop", { Subsets: { old: subset("v1"), new: subset("v2") } });
    const split = (...weights: number[]) =>
      configure("service-splitter", "shop", {
        Splits: weights.map((Weight, at) => ({ Weight, ServiceSubset: at ? "new" : "old" })),
      });
    await split(90, 10);
    const { v1 = 0, v2 = 0 } = await count("http://shop/", 300);
    assert.ok(Math.abs(v2 / 3 - 10) <= 2 && v1 + v2 === 300, `${v1} to ${v2}`);
    await split(0, 100);
    await waitFor(
      () => count("http://shop/", 10),
      (counts) => counts.v2 === 10,
    );
    await reaches("http://shop/", "v2");
  },

  async "consul.fetch follows a service-router's matches, prefix rewrites, retries and timeouts"(site) {
    const { consul, start, configure, said } = site;
    let tries = 0;
    for (const name of ["front", "admin"]) await start(name, name);
    await start("busy", "busy", {}, ({ url }, response) => url === "/slow" || response.writeHead(++tries % 3 ? 503 : 200).end());
    for (const name of ["front", "admin", "busy"]) await configure("service-defaults", name, { Protocol: "http" });
    const route = (HTTP: object, fields = {}) => ({ Match: { HTTP }, Destination: { Service: "admin", ...fields } });
    const Routes = [
      route({ PathPrefix: "/admin", Methods: ["GET"] }, { PrefixRewrite: "/inner/" }),
      route({ PathRegex: "/[0-9]+" }),
      route({ Header: [{ Name: "role", Prefix: "guest", Invert: true }] }),
      route({ QueryParam: [{ Name: "debug", Present: true }] }),
      route({ PathExact: "/busy" }, { Service: "busy", NumRetries: 2, RetryOnStatusCodes: [503] }),
      route({ PathExact: "/slow" }, { Service: "busy", RequestTimeout: "20ms" }),
    ];
    await configure("service-router", "front", { Routes });
    const get = (path: string, init?: RequestInit) => said(`http://front${path}`, init);
    assert.deepEqual([await get("/adminx?a=1"), await get("/admin", { method: "POST" })], ["admin /inner/x?a=1", "front /admin"]);
    assert.equal(await codeOf(get("/admin../secret")), "bad-request");
    assert.deepEqual([await get("/12"), await get("/12a"), await get("/?debug")], ["admin /12", "front /12a", "admin /?debug"]);
    assert.deepEqual(
      [await get("/", { headers: { role: "root" } }), await get("/", { headers: { role: "guest1" } })],
      ["admin", "front"],
    );
    assert.equal((await consul.fetch("http://front/busy")).status, 200);
    assert.deepEqual([(await consul.fetch("http://front/busy", { method: "POST" })).status, tries], [503, 4]);
    await assert.rejects(get("/slow"), timeoutPattern(20));
  },

  async "consul.fetch follows a service-resolver's redirect, and fails over past an unreachable datacenter"({
    start,
    configure,
    said,
  }) {
    const main = await start("main", "main");
    await start("spare", "spare");
    await configure("service-resolver", "main", { Failover: { "*": { Service: "spare", Datacenters: ["nowhere", "dc1"] } } });
    await configure("service-resolver", "alias", { Redirect: { Service: "main" } });
    assert.equal(await said("http://alias/"), "main");
    main.kill();
    assert.equal(await said("http://alias/"), "spare");
  },

  async "consul.fetch calls mesh services with mutual TLS and never falls back to plaintext"({ consul, start, list }, address) {
    const options = { consul: { address, timeout: waitLimit, onError() {} }, address: "127.0.0.1" };
    await using server = await serveAs("vault", (_request, { peer }) => new Response(peer.service), options);
    const plain = await start("legacy", "legacy");
    await start("other", "other");
    await list("vault", "impostor", plain.port, { Connect: { Native: true }, Weights: { Passing: 100, Warning: 1 } });
    await list("thief", "thief", server.port, { Connect: { Native: true } });
    using web = createSite(address, { as: "web", plaintext: ["legacy", "thief"] });
    await web.reaches("http://vault/", "web");
    assert.deepEqual(await web.count("http://vault/", 5, { method: "POST", body: "a" }), { web: 5 });
    assert.equal(await web.said("http://legacy/"), "legacy");
    assert.equal(await codeOf(web.said("http://other/")), "no-instance");
    // The connection to "vault" is open, and has the address that "thief" names.
    await assert.rejects(web.said("https://thief/"), /certificate mismatch/);
    await assert.rejects(web.said("http://thief/"), /is in the mesh/);
    await assert.rejects(consul.fetch("http://vault/"), /is in the mesh/);
    await web.consul.close();
    assert.equal(await web.said("https://vault/"), "web");
  },

  async "consul.register registers a node:http server and deregisters it before it closes"({ consul, reaches }) {
    const server = createServer((_, response) => response.end("hello")).listen(0, "127.0.0.1");
    const { id } = await consul.register(server, { name: "greeter" });
    await reaches("http://greeter/", "hello");
    const closed = once(server.close(), "close");
    assert.equal(server.listening, true);
    await closed;
    assert.equal(id in (await consul.request<object>("/v1/agent/services")), false);
  },

  async "first calls of 60 services by two clients at once succeed within the agent's default limit of connections"(
    first,
    address,
  ) {
    using second = createSite(address);
    const { port } = await first.start("burst", "burst");
    const names = Array.from({ length: 250 }, (_, at) => `burst${at}`);
    await Promise.all(names.map((name) => first.list(name, name, port)));
    const calls = [first, second].flatMap((site) => names.slice(0, 60).map((name) => site.said(`http://${name}/`)));
    assert.deepEqual(new Set(await Promise.all(calls)), new Set(["burst"]));
    await first.list("burst59", "burst59", port, { Status: "critical" });
    await first.reaches("http://burst59/", "no-instance");
  },
};
