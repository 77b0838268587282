/** A server with `read_threads`: which thread answers, and that clients cannot tell. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/patience.ts";
import { freePorts, needsDig, RunningAgent, temporaryFolder } from "../support/program.ts";
import { environmentWithThreads, skipWithoutThreads } from "../support/threads.ts";

const plugin = `
import { httpRoutes } from "proconsul/http";
export default {
  name: "own",
  setup(context) {
    for (const path of ["/v1/kv/own/", "/v1/session/list"])
      context.extend(httpRoutes, { path, methods: ["GET"], handle: () => new Response("plugin") });
    const handle = async (request) => new Response(await request.body(100));
    context.extend(httpRoutes, { path: "/v1/echo", methods: ["POST"], streams: () => true, handle });
  },
};`;

describe("a server with two replicas", { skip: skipWithoutThreads() }, () => {
  const folder = temporaryFolder();
  const env = environmentWithThreads();
  const args = ["-dev", "-node=s1", "-hcl=read_threads = 2"];
  let agent: RunningAgent;

  const put = (path: string, body: object) => agent.request("PUT", path, JSON.stringify(body));
  const reads = async () =>
    ((await agent.json("/v1/internal/threads")) as { Reads: number }[]).slice(1).map(({ Reads }) => Reads);

  async function isReadByReplica(ask: () => Promise<unknown>): Promise<boolean> {
    const earlier = await reads();
    await ask();
    return String(await reads()) !== String(earlier);
  }

  before(async () => {
    writeFileSync(join(folder, "own.mjs"), plugin);
    const config = {
      plugins: { "./own.mjs": {} },
      telemetry: { prometheus_retention_time: "1h" },
      performance: { leave_drain_time: "1ms" },
    };
    writeFileSync(join(folder, "agent.json"), JSON.stringify(config));
    agent = await RunningAgent.start({ args: [...args, `-config-file=${join(folder, "agent.json")}`], env });
  });
  after(() => agent?.stop());

  it("shows each write at once, at both replicas", async () => {
    let value = 0;
    const writeAndRead = async () => {
      await put("/v1/kv/a", [++value]);
      assert.deepEqual(await agent.json("/v1/kv/a?raw"), [value]);
      return reads();
    };
    await insist(writeAndRead, (counts) => counts.filter((count) => count > 0).length === 2);
  });

  it("reads its own catalog in replicas, and all else on the main thread", async () => {
    for (const path of ["catalog/nodes?dc=dc1", "health/service/consul?cached", "config/service-defaults", "connect/intentions"])
      assert.ok(await isReadByReplica(() => agent.json(`/v1/${path}`)), path);
    for (const path of ["catalog/datacenters", "coordinate/datacenters", "agent/self", "discovery-chain/web"])
      assert.ok(!(await isReadByReplica(() => agent.json(`/v1/${path}`))), path);
    assert.match((await agent.request("GET", "/v1/kv/a?d%63=far")).body, /No path to datacenter/);
  });

  it("counts a request once, whichever thread answers", async () => {
    for (let count = 0; count < 5; count++) await agent.json("/v1/catalog/services");
    await agent.request("GET", "/v1/catalog/services?dc=far");
    const scrape = async () => (await agent.request("GET", "/v1/agent/metrics?format=prometheus")).body;
    await insist(scrape, (text) => /^consul_client_api_catalog_services\S* 6$/m.test(text));
  });

  it("prefers the routes of a plugin, and passes its stream on", async () => {
    for (const path of ["/v1/kv/own/a", "/v1/session/list"]) assert.equal((await agent.request("GET", path)).body, "plugin");
    assert.equal((await agent.request("POST", "/v1/echo", "hello")).body, "hello");
  });

  it("keeps foreign pages away in every thread", async () => {
    const headers = { Host: "evil.example", Origin: "http://evil.example" };
    for (const path of ["/v1/kv/a", "/v1/agent/self", "/v1/agent/monitor"])
      assert.equal((await agent.request("GET", path, undefined, headers)).status, 403, path);
  });

  it("takes a long value, and refuses one beyond the limit", async () => {
    const long = "0123456789".repeat(50_000);
    await agent.request("PUT", "/v1/kv/long", long);
    assert.ok((await agent.request("GET", "/v1/kv/long?raw")).body === long);
    const tooLong = { "Content-Length": "600000", Expect: "100-continue" };
    assert.equal((await agent.request("PUT", "/v1/kv/long", undefined, tooLong)).status, 413);
  });

  it("streams the log of its replicas", async () => {
    const response = await fetch(`http://127.0.0.1:${agent.ports.http}/v1/agent/monitor?loglevel=debug`);
    await agent.request("GET", "/v1/kv/logged");
    let log = "";
    for await (const piece of response.body as unknown as AsyncIterable<Uint8Array>) {
      log += Buffer.from(piece).toString();
      if (log.includes("/v1/kv/logged")) break;
    }
    assert.match(log, /agent\.http: Request finished: method=GET url=\/v1\/kv\/logged/);
  });

  it("answers DNS, also if an alias leads to a prepared query", needsDig, async () => {
    await put("/v1/catalog/register", { Node: "n1", Address: "192.0.2.1", Service: { Service: "web" } });
    await put("/v1/catalog/register", { Node: "alias", Address: "any.query.consul" });
    await agent.request("POST", "/v1/query", JSON.stringify({ Name: "any", Service: { Service: "web" } }));
    for (const transport of ["+notcp", "+tcp"]) {
      const dig = (name: string) => agent.dig(transport, "+short", name);
      assert.ok(await isReadByReplica(async () => assert.equal(await dig("web.service.consul"), "192.0.2.1\n")));
      assert.equal(await dig("alias.node.consul"), "any.query.consul.\n192.0.2.1\n");
      assert.match(await agent.dig(transport, "web.service.far.consul"), /NXDOMAIN/);
    }
  });

  it("does not share its port with a second agent", async () => {
    const [dns, server, serfLan, serfWan] = (await freePorts(4)) as [number, number, number, number];
    const ports = { http: agent.ports.http, dns, server, serfLan, serfWan };
    await assert.rejects(RunningAgent.start({ args, env, ports }), /address already in use/);
  });

  it("answers the request to leave, and ends", async () => {
    assert.equal((await agent.request("PUT", "/v1/agent/leave")).status, 200);
    assert.equal((await agent.ended()).code, 0);
  });
});
