import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { codeOf, createSite } from "../../adapters/fetch/suite.ts";
import { createAgent, createCluster } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { waitFor } from "../../support/wait-limit.ts";
import { bundleWorker, deploy, token } from "./deployment.ts";

const worker = await bundleWorker(`
  import { Consul as Original } from "proconsul/edge";
  import { followPlugin, uiPlugin } from "proconsul/features";

  export class Consul extends Original {
    constructor(state, env) {
      super(state, env, { plugins: [followPlugin, uiPlugin], idleTimeout: 500 });
    }
  }
  export { default } from "./worker.js";
`);

const withoutIndexes = (json: string) => json.replace(/,"CreateIndex":\d+,"ModifyIndex":\d+/g, "");

async function listen(test: TestContext, handle: Parameters<typeof createServer>[1]): Promise<string> {
  const server = createServer(handle);
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  test.after(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe("a Durable Object that follows a cluster", () => {
  it("consul.fetch finds instances at a Durable Object replica, which lacks the plugin connect", async (test) => {
    await using agent = await createAgent();
    using origin = createSite(agent.url!);
    const first = await origin.start("web", "first");
    const edge = await deploy(test, worker, { CONSUL_LOCAL_CONFIG: { follow: { address: agent.url, services: ["web"] } } });
    using site = createSite(edge.workerd.url, { token });
    await site.reaches("http://web/", "first");
    await origin.list("web", "first", first.port, { Status: "critical" });
    await site.reaches("http://web/", "no-instance");
    assert.equal(await codeOf(site.said("http://nothing/")), "unknown-service");
  });

  it("a Durable Object replica converges after kills and failovers and reports its staleness in an outage", async (test) => {
    await using cluster = await createCluster({ servers: 3, clients: 1 });
    const origin = cluster.clients[0] ?? assert.fail();
    const follow = { address: origin.url, kv_prefixes: ["app/"], services: ["web"] };
    const edge = await deploy(test, worker, { CONSUL_LOCAL_CONFIG: { follow } });
    const write = (path: string, body: unknown, method = "PUT") =>
      waitFor(
        async () => (await origin.fetch(path, { method, body: JSON.stringify(body) })).status,
        (status) => status === 200,
      );
    async function change(round: number): Promise<void> {
      for (let at = 0; at < 20; at++) await write(`/v1/kv/app/${(7 * round + at) % 30}`, round, at % 4 === 3 ? "DELETE" : "PUT");
      const Check = { Name: "alive", ServiceID: "web", Status: round % 2 === 0 ? "passing" : "critical" };
      await write("/v1/catalog/register", { Node: `n${round}`, Address: "10.0.0.1", Service: { Service: "web" }, Check });
      await write("/v1/catalog/deregister", { Node: `n${round - 2}` });
    }
    const paths = ["/v1/kv/app/?recurse", "/v1/health/service/web"];
    const contentOf = async (send: (path: string) => Promise<Response>) =>
      withoutIndexes((await Promise.all(paths.map(async (path) => (await send(path)).text()))).join());

    let expected = "";
    for (let round = 0; round < 4; round++) {
      const leader = round % 2 === 1 ? await cluster.leader() : undefined;
      await leader?.kill();
      await Promise.all([change(round), edge.send("/v1/kv/app/0").then(() => edge.killAndRestart())]);
      await leader?.restart();
      expected = await contentOf((path) => origin.fetch(path));
      await waitFor(
        () => contentOf(edge.send),
        (content) => content === expected,
      );
    }

    await cluster.stop();
    const stopped = Date.now();
    await edge.killAndRestart();
    const away = Date.now() - stopped;
    assert.equal(await contentOf(edge.send), expected);
    const age = Number((await edge.send("/v1/kv/app/?keys")).headers.get("X-Consul-LastContact"));
    assert.ok(age >= away && age < 600_000, `${age} ms old after ${away} ms`);
    assert.equal((await edge.send("/v1/kv/app/0", { method: "PUT" })).status, 403);
  });

  it("a Durable Object replica does not follow a redirect with its token", async (test) => {
    const paths = new Set<string>();
    const address = await listen(test, (request, response) => {
      paths.add(String(request.url).replace(/\?.*/, ""));
      response.writeHead(307, { Location: "/elsewhere" }).end();
    });
    const edge = await deploy(test, worker, { CONSUL_LOCAL_CONFIG: { follow: { address, token: "secret", services: ["*"] } } });
    assert.match(await (await edge.send("/v1/catalog/services")).text(), /has no data.*307/);
    assert.deepEqual([...paths], ["/v1/changes"]);
  });
});

describe("a standalone Durable Object", () => {
  it("a Durable Object agent runs an HTTP check by alarms and counts its failures across sleep", async (test) => {
    let status = 200;
    let runs = 0;
    const url = await listen(test, (_, response) => void response.writeHead(status).end(`run ${++runs}`));
    const edge = await deploy(test, worker);
    const Check = { HTTP: url, Interval: "1s", Timeout: "1s", FailuresBeforeCritical: 2, FailuresBeforeWarning: 2 };
    await edge.put("/v1/agent/service/register", { Name: "web", Check });
    const has = (wanted: string) =>
      waitFor(
        () => edge.get("/v1/health/checks/web"),
        ([check]) => check?.Status === wanted,
      );
    await has("passing");
    await edge.killAndRestart();
    [status, runs] = [500, 0];
    // No request wakes the object meanwhile.
    await waitFor(
      async () => runs,
      (count) => count >= 3,
    );
    assert.equal((await edge.get("/v1/health/checks/web"))[0].Status, "critical");
  });

  it("a Durable Object's HTTP check drops its token on a redirect to another port, and closes an endless response", async (test) => {
    let names: readonly string[] = [];
    const other = await listen(test, (request, response) => {
      response.on("close", () => (names = Object.keys(request.headers))).write(new Uint8Array(4 * 1024 * 1024));
    });
    const url = await listen(test, (_, response) => void response.writeHead(302, { Location: other }).end());
    const edge = await deploy(test, worker);
    const Header = { "X-Consul-Token": ["secret"], Cookie: ["secret"], "X-Plain": ["kept"] };
    await edge.put("/v1/agent/check/register", { Name: "c", HTTP: url, Interval: "1s", Header });
    assert.deepEqual(
      (
        await waitFor(
          async () => names,
          ({ length }) => length > 0,
        )
      ).filter((name) => /^(?:x-|cookie)/.test(name)),
      // As in Go, a cookie belongs to the host, whatever the port.
      ["cookie", "x-plain"],
    );
  });

  it("a Durable Object agent serves the web UI's files without a token but requires one for the API", async (test) => {
    const edge = await deploy(test, worker);
    const open = (path: string) => edge.send(path, { headers: {}, redirect: "manual" });
    const page = await (await open("/ui/")).text();
    const script = /<script type="module" src="(.*?)"/.exec(page)?.[1] ?? assert.fail(page);
    assert.match(await (await open(`/ui/${script}`)).text(), /import/);
    for (const path of [
      "/v1/acl/token/self",
      "/ui/..%2Fv1/kv/a",
      "/ui/%2e%2e%2fv1/kv/a",
      "/ui/x%2F..%2F..%2Fv1/kv/a",
      "/ui%2F..%2Fv1/kv/a",
      "/uix",
    ])
      assert.equal((await open(path)).status, 403, path);
    assert.equal((await edge.send("/v1/acl/token/self", { headers: { "X-Consul-Token": token } })).status, 200);
  });
});
