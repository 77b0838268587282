/** `createAgent`: an agent in this process, on the current runtime. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { utf8 } from "../../../core/base/bytes.ts";
import { checkDefinition } from "../../../core/config/definitions/defaults.ts";
import type { InternalPlugin } from "../../../core/interfaces/plugin/plugin.ts";
import { httpRoutes } from "../../../plugins/http/extension.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";

describe("createAgent", () => {
  it("createAgent() serves HTTP on a free port until stop()", async () => {
    const agent = await createAgent();
    const url = agent.url as string;
    assert.match(url, /^http:\/\/127\.0\.0\.1:\d+$/);
    assert.notEqual(agent.dns?.port, 0);
    const nodes = (await (await fetch(`${url}/v1/catalog/nodes`)).json()) as { ID: string }[];
    assert.deepEqual(
      nodes.map(({ ID }) => ID),
      [agent.nodeId],
    );
    await agent.stop();
    await assert.rejects(fetch(`${url}/v1/catalog/nodes`));
  });

  it("createAgent() with `listen: none` serves agent.fetch() without a socket", async () => {
    const agent = await createAgent({ listen: "none", config: { node_name: "inside", datacenter: "dc7" } });
    assert.equal(agent.url, undefined);
    await agent.fetch("/v1/kv/a", { method: "PUT", body: "1" });
    assert.equal(await (await agent.fetch("/v1/kv/a?raw")).text(), "1");
    assert.deepEqual(await (await agent.fetch("/v1/catalog/datacenters")).json(), ["dc7"]);
    await agent.stop();
  });

  it("a plugin's HTTP route can return a standard Response: buffered, streamed or from fetch()", async () => {
    const chunks = () =>
      new ReadableStream<Uint8Array>({
        start(controller) {
          for (const part of ["one ", "two"]) controller.enqueue(utf8(part));
          controller.close();
        },
      });
    const cookies: [string, string][] = ["a=1", "b=2"].map((cookie) => ["Set-Cookie", cookie]);
    const responses: Readonly<Record<string, (agentUrl: string) => Response | Promise<Response>>> = {
      whole: () => new Response("sent", { status: 201, headers: [["Content-Length", "4"], ...cookies] }),
      stream: () => new Response(chunks(), { headers: { "Content-Type": "text/plain" } }),
      proxied: (agentUrl) => fetch(`${agentUrl}/v1/status/peers`),
    };
    const plugin: InternalPlugin = {
      kind: "internal",
      name: "standard",
      setup: ({ extend }) =>
        extend(httpRoutes, {
          path: "/standard/",
          methods: ["GET"],
          streams: (_method, query) => query === "stream",
          handle: ({ rest }) => responses[rest]!(agent.url!),
        }),
    };
    await using agent = await createAgent({ plugins: [plugin] });
    const get = (path: string): Promise<Response> => fetch(`${agent.url}/standard/${path}`);
    const whole = await get("whole");
    assert.deepEqual([whole.status, await whole.text()], [201, "sent"]);
    assert.deepEqual(whole.headers.getSetCookie(), ["a=1", "b=2"]);
    assert.equal(await (await get("stream")).text(), "one two");
    assert.equal(await (await get("stream?stream")).text(), "one two");
    assert.deepEqual(await (await get("proxied")).json(), await (await fetch(`${agent.url}/v1/status/peers`)).json());
  });

  it("agent.stop() cleanly ends a /v1/agent/monitor stream over a socket", async () => {
    const agent = await createAgent();
    const log = (await fetch(`${agent.url}/v1/agent/monitor?loglevel=error`)).text();
    await agent.stop();
    assert.equal(await log, "");
  });

  it("agent.stop() completes pending blocking queries and streams of agent.fetch()", async () => {
    const agent = await createAgent({ listen: "none" });
    const events = agent.fetch("/v1/event/list?index=1");
    const log = (await agent.fetch("/v1/agent/monitor?loglevel=error")).text();
    await agent.stop();
    assert.deepEqual(await (await events).json(), []);
    await log;
  });

  it("agent.local.registerService() makes a service visible to blocking queries of the store", async () => {
    const agent = await createAgent({ listen: "none" });
    await agent.local.registerService({ name: "web", port: 80, checks: [{ ttl: 60_000, status: "passing" }] });
    const query = { kind: "checkedInstances", service: "web", passingOnly: true } as const;
    const read = (minIndex: number) =>
      agent.store.readShared(
        {
          key: "test web",
          query,
          options: { consistency: "default" },
          render: (result) => ({ ports: result.map(({ service }) => service.port) }),
        },
        { minIndex, wait: 10_000 },
      );
    let { meta, rendered } = await read(0);
    while (rendered.ports.length === 0) ({ meta, rendered } = await read(meta.index));
    assert.deepEqual(rendered.ports, [80]);
    await agent.stop();
  });

  it("agent.local.registerService() and registerCheck() reject an invalid check and register nothing", async () => {
    const agent = await createAgent({ listen: "none" });
    const http = "http://127.0.0.1:1/";
    await assert.rejects(agent.local.registerService({ name: "web", check: { http } }), /Interval must be > 0/);
    await assert.rejects(agent.local.registerService({ name: "web", check: {} }), /TTL must be > 0/);
    await assert.rejects(agent.local.registerCheck({ name: "a", ttl: "1s", status: "ok" }), /Bad check status/);
    const unparsed = checkDefinition({ name: "a", http, interval: "1s" as never });
    await assert.rejects(agent.api.local.registerCheck(unparsed), /numbers of milliseconds/);
    assert.deepEqual([...agent.api.local.services.keys(), ...agent.api.local.checks.keys()], []);
    await agent.stop();
  });

  it("createAgent() and the AgentHandle methods reject invalid values and unknown options", async () => {
    await assert.rejects(createAgent({ listen: false as never }), /listen must be one of random, none, configured/);
    await assert.rejects(createAgent({ config: { ports: { http: Number.NaN } } }), /"http" must be plain JSON data/);
    const agent = await createAgent({ listen: "none" });
    await agent.local.registerCheck({ name: "a", ttl: "1h" });
    await assert.rejects(agent.local.updateTtl("a", "fail" as never), /Invalid check status: 'fail'/);
    const misspelt: object = { serviceID: "web" };
    const unknown = /has no "serviceID"/;
    await assert.rejects(agent.node(agent.config.nodeName).setMaintenance(true, misspelt), unknown);
    await assert.rejects(agent.checkStatusTimes(misspelt), unknown);
    await assert.rejects(agent.history("key", misspelt), unknown);
    assert.throws(() => agent.node("node", misspelt), unknown);
    assert.throws(() => agent.changes(misspelt), unknown);
    await agent.stop();
  });

  it("two createAgent() agents in one process have separate KV stores and node IDs", async () => {
    const [one, two] = await Promise.all([createAgent({ listen: "none" }), createAgent({ listen: "none" })]);
    await one.fetch("/v1/kv/only", { method: "PUT", body: "here" });
    assert.equal((await two.fetch("/v1/kv/only")).status, 404);
    assert.notEqual(one.nodeId, two.nodeId);
    await Promise.all([one.stop(), two.stop()]);
  });

  it("createAgent() with dataDir keeps keys, services and the node ID across a restart", async () => {
    const folder = mkdtempSync(join(tmpdir(), "proconsul-embed-"));
    const first = await createAgent({ listen: "none", dataDir: folder });
    await first.fetch("/v1/kv/kept", { method: "PUT", body: "yes" });
    await first.local.registerService({ name: "web", port: 80, checks: [{ ttl: 60_000 }], connect: { sidecar_service: {} } });
    await first.stop();
    const second = await createAgent({ listen: "none", dataDir: folder });
    assert.equal(await (await second.fetch("/v1/kv/kept?raw")).text(), "yes");
    assert.equal(second.nodeId, first.nodeId);
    assert.equal(second.api.local.services.get("web-sidecar-proxy")?.service.port, 21_000);
    await second.local.deregisterService("web-sidecar-proxy");
    assert.deepEqual([...second.api.local.services.keys()], ["web"]);
    assert.deepEqual([...second.api.local.checks.keys()], ["service:web"]);
    await second.stop();
    rmSync(folder, { recursive: true });
  });

  it("an in-memory Raft snapshot of a large state yields to the event loop", async () => {
    let turns = 0;
    let saving = false;
    const saved: number[] = [];
    const turn = (): void => {
      turns++;
      if (saving) setImmediate(turn);
    };
    const agent = await createAgent({
      listen: "none",
      config: { raft_snapshot_threshold: 20, raft_snapshot_interval: "1ms" },
      logger: (line) => {
        if (line.includes("starting snapshot")) {
          saving = true;
          turns = 0;
          setImmediate(turn);
        } else if (line.includes("snapshot complete")) {
          saving = false;
          saved.push(turns);
        }
      },
    });
    const large = "x".repeat(400_000);
    for (let at = 0; at < 60; at++) await agent.fetch(`/v1/kv/${at}`, { method: "PUT", body: large });
    await agent.stop();
    // The last snapshots contain some megabytes, and saving them gives others a turn after each
    // value.
    assert.ok(Math.max(...saved) >= 8, `turns: ${saved}`);
  });

  it("createAgent() starts and stops a custom plugin, and passes it its configuration section", async () => {
    const received: string[] = [];
    const plugin: InternalPlugin<{ greeting: string }> = {
      kind: "internal",
      name: "greeter",
      config: { key: "greeter", schema: { parse: (section) => section as { greeting: string } } },
      setup: ({ config, agent }) => ({
        start: async () => void received.push(`${config.greeting}, ${agent.config.nodeName}`),
        stop: async () => void received.push("bye"),
      }),
    };
    const agent = await createAgent({
      listen: "none",
      plugins: [plugin],
      config: { node_name: "n1", greeter: { greeting: "hello" } } as object,
    });
    await agent.stop();
    assert.deepEqual(received, ["hello, n1", "bye"]);
  });

  it("createAgent() rejects an invalid datacenter name with Consul's error message", async () => {
    await assert.rejects(
      createAgent({ config: { datacenter: "d c" } }),
      /datacenter cannot be "d c"\. Please use only \[a-z0-9-_\]/,
    );
  });

  it("createAgent() names the unknown or invalid configuration key in its error", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), "proconsul-embed-"));
    await assert.rejects(createAgent({ config: { node_nam: "a" } as object }), /the config of createAgent: .*node_nam/s);
    await assert.rejects(createAgent({ dataDir, config: { bootstrap_expect: -1 } }), /^\S+ bootstrap_expect cannot be -1/);
    rmSync(dataDir, { recursive: true });
  });
});

describe("several agents in one process", () => {
  it("createAgent() servers and clients with retry_join form a cluster that is usable immediately", async () => {
    await using first = await createAgent({ config: { node_name: "a" } });
    const retry_join = [first.joinAddress!];
    await using second = await createAgent({ config: { node_name: "b", retry_join } });
    await using client = await createAgent({ config: { node_name: "c", server: false, retry_join } });
    await client.fetch("/v1/kv/from", { method: "PUT", body: "client" });
    for (const agent of [first, second, client]) assert.equal(await (await agent.fetch("/v1/kv/from?raw")).text(), "client");
    const peers = await second.cluster.raftServers!({ consistency: "default" });
    assert.deepEqual(peers.map(({ node }) => node).sort(), ["a", "b"]);
  });

  it("three createAgent() servers with bootstrap_expect bootstrap one cluster", async () => {
    const expecting = (node_name: string, retry_join: readonly string[]) =>
      createAgent({ config: { node_name, bootstrap_expect: 3, retry_join } });
    await using first = await expecting("a", []);
    const others = [first.joinAddress!];
    await using second = await expecting("b", others);
    await using third = await expecting("c", others);
    await Promise.all([first, second, third].map((agent) => agent.ready()));
    await first.fetch("/v1/kv/a", { method: "PUT", body: "1" });
    assert.equal(await (await third.fetch("/v1/kv/a?raw")).text(), "1");
  });

  it("GET /v1/agent/self reports the ports that createAgent() was assigned", async () => {
    await using agent = await createAgent();
    const { DebugConfig: shown } = await (await agent.fetch("/v1/agent/self")).json();
    assert.equal(`127.0.0.1:${shown.SerfPortLAN}`, agent.joinAddress);
    assert.equal(`http://127.0.0.1:${shown.HTTPPort}`, agent.url);
    assert.equal(shown.DNSPort, agent.dns?.port);
    for (const port of [shown.SerfPortWAN, shown.ServerPort]) assert.notEqual(port, 0);
  });
});
