import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, before } from "node:test";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import axios from "axios";
import got from "got";
import { createClient as createRedis } from "redis";
// Under the bare name, Bun has a module of its own, without dispatchers.
import undici from "undici/index.js";
import { WebSocket, WebSocketServer } from "ws";
import { createSite } from "../adapters/fetch/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { serveAs } from "../support/mesh-client.ts";
import { needsRedis, startRedis } from "../support/redis.ts";
import { waitFor, waitLimit } from "../support/wait-limit.ts";

type Site = ReturnType<typeof createSite>;
type Post = (url: string, body: string) => Promise<string>;

const httpClients: Record<string, (consul: Site["consul"]) => Post> = {
  axios(consul) {
    const client = axios.create({ httpAgent: consul.httpAgent(), proxy: false, validateStatus: null });
    return async (url, body) => (await client.post(url, body)).data;
  },
  got(consul) {
    const client = got.extend({ agent: { http: consul.httpAgent() }, throwHttpErrors: false });
    return (url, body) => client.post(url, { body }).text();
  },
  "undici-request"(consul) {
    const dispatcher = consul.dispatcher(new undici.Agent());
    return async (url, body) => (await undici.request(url, { dispatcher, method: "POST", body })).body.text();
  },
  "undici-fetch"(consul) {
    const dispatcher = consul.dispatcher(new undici.Agent());
    return async (url, body) => (await undici.fetch(url, { dispatcher, method: "POST", body })).text();
  },
};

async function tally(times: number, call: () => Promise<string>): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let at = 0; at < times; at++) {
    const text = await call();
    counts[text] = (counts[text] ?? 0) + 1;
  }
  return counts;
}

async function splitWithCanary(site: Site, name: string, Protocol: string): Promise<void> {
  for (const each of [name, `${name}-canary`]) await site.configure("service-defaults", each, { Protocol });
  await site.configure("service-splitter", name, { Splits: [{ Weight: 80 }, { Weight: 20, Service: `${name}-canary` }] });
}

const encode = (text: string) => Buffer.from(text);
const methodOf = (name: string) => ({
  path: `/test.Echo/${name}`,
  requestStream: false,
  responseStream: false,
  requestSerialize: encode,
  requestDeserialize: String,
  responseSerialize: encode,
  responseDeserialize: String,
});

async function startGrpcServer(site: Site, service: string, id: string) {
  const server = new grpc.Server();
  const respond: grpc.handleUnaryCall<string, string> = (_, callback) => callback(null, id);
  const methods = { Say: methodOf("Say"), Admin: methodOf("Admin"), Hang: methodOf("Hang") };
  server.addService(methods, { Say: respond, Admin: respond, Hang() {} });
  const port = await promisify(server.bindAsync.bind(server))("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  await site.list(service, id, port);
  return { port, [Symbol.dispose]: () => server.forceShutdown() };
}

function connectGrpc({ consul }: Site, service: string, options: grpc.ChannelOptions = {}) {
  consul.registerGrpcResolver(grpc);
  const client = new grpc.Client(`consul:///${service}`, grpc.credentials.createInsecure(), {
    "grpc.enable_http_proxy": 0,
    ...options,
  });
  const call = (method = "Say", metadata = new grpc.Metadata()) =>
    new Promise<string>((resolve, reject) =>
      client.makeUnaryRequest(methodOf(method).path, encode, String, "hello", metadata, (error, text) =>
        error ? reject(error) : resolve(text!),
      ),
    );
  return { client, call, [Symbol.dispose]: () => client.close() };
}

async function startListedRedis(site: Site, service: string) {
  const { port, kill } = await site.start(service, service);
  kill();
  return startRedis("", port);
}

describe("other clients with the discovery of consul.fetch", () => {
  let agent: AgentHandle;
  before(async () => {
    agent = await createAgent({ config: { connect: { enabled: true } } });
  });
  after(() => agent.stop());

  for (const [name, create] of Object.entries(httpClients)) {
    it(`${name} calls by service name, follows a splitter over kept connections, and skips a dead instance`, async () => {
      using site = createSite(agent.url!);
      const sockets = new Set();
      await site.start(name, name, {}, (request, response) => sockets.add(request.socket) && request.pipe(response));
      await site.start(`${name}-canary`, "canary");
      (await site.start(name, "dead", { Weights: { Passing: 100, Warning: 1 } })).kill();
      await splitWithCanary(site, name, "http");
      const post = create(site.consul);
      const { body = 0, canary = 0 } = await tally(50, () => post(`http://${name}/`, "body"));
      assert.ok(Math.abs(canary - 10) <= 2 && body + canary === 50, `${body} to ${canary}`);
      assert.ok(sockets.size < 20, `${sockets.size} connections`);
    });

    it(`${name} ejects an instance that keeps failing, and never sends a POST twice`, async () => {
      using site = createSite(agent.url!);
      await site.start(`${name}-flaky`, "good");
      await site.start(`${name}-flaky`, "bad", {}, (_, response) => response.writeHead(500).end("bad"));
      const post = create(site.consul);
      assert.deepEqual(await tally(20, () => post(`http://${name}-flaky/`, "")), { good: 15, bad: 5 });
      let arrivals = 0;
      await site.start(`${name}-rude`, "rude", {}, ({ socket }) => ++arrivals && socket.destroy());
      await assert.rejects(post(`http://${name}-rude/`, "a"));
      assert.equal(arrivals, 1);
    });

    it(`${name} is refused an unknown service and a route that rewrites its request`, async () => {
      using site = createSite(agent.url!);
      await site.configure("service-defaults", "rewriting", { Protocol: "http" });
      await site.configure("service-router", "rewriting", {
        Routes: [{ Destination: { RequestHeaders: { Remove: ["cookie"] } } }],
      });
      const errorOf = (url: string) => create(site.consul)(url, "").catch((error) => `${error} ${error.cause}`);
      assert.match(await errorOf("http://nothing//rewriting/"), /No service "nothing"/);
      assert.match(await errorOf("http://rewriting/"), /changes the path or headers/);
    });
  }

  it("httpAgent() uses mutual TLS under `as`, and the clients that cannot are refused", async () => {
    const consul = { address: agent.url!, timeout: waitLimit, shutdownDelay: 0 };
    await using _server = await serveAs("safe", (_, { peer }) => new Response(peer.service), { consul, address: "127.0.0.1" });
    using site = createSite(agent.url!, { as: "web" });
    await site.reaches("http://safe/", "web");
    const post = httpClients.axios!(site.consul);
    assert.deepEqual(await tally(3, () => post("http://safe/", "")), { web: 3 });
    using channel = connectGrpc(site, "safe");
    const refused = [
      () => httpClients["undici-request"]!(site.consul)("http://safe/", ""),
      () => site.consul.pickEndpoint("safe"),
      channel.call,
    ];
    for (const call of refused) await assert.rejects(call, /cannot use mutual TLS/);
  });

  it("httpAgent() refuses the TLS options of a request", async () => {
    using site = createSite(agent.url!);
    const https = { checkServerIdentity: () => new Error("wrong pin") };
    await assert.rejects(got("https://web/", { agent: { https: site.consul.httpAgent() }, https }), /takes no TLS options/);
  });

  it("ws opens a WebSocket to a service by its name", async () => {
    using site = createSite(agent.url!);
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (socket) => socket.send("hello"));
    await once(server, "listening");
    await site.list("chat", "chat", (server.address() as AddressInfo).port);
    const socket = new WebSocket("ws://chat/", { agent: site.consul.httpAgent() });
    assert.equal(`${(await once(socket, "message"))[0]}`, "hello");
    socket.terminate();
    server.close();
  });

  it("grpc-js follows a splitter and a router by method, skips a dead instance, and follows a redeployment", async () => {
    using site = createSite(agent.url!);
    using old = await startGrpcServer(site, "rpc", "old");
    using _canary = await startGrpcServer(site, "rpc-canary", "canary");
    (await site.start("rpc", "dead")).kill();
    await splitWithCanary(site, "rpc", "grpc");
    const route = { Match: { HTTP: { PathExact: "/test.Echo/Admin" } }, Destination: { Service: "rpc-canary" } };
    await site.configure("service-router", "rpc", { Routes: [route] });
    using channel = connectGrpc(site, "rpc");
    const responses = await Promise.all(Array.from({ length: 50 }, () => channel.call()));
    assert.ok(Math.abs(responses.filter((id) => id === "canary").length - 10) <= 2, responses.join());
    assert.deepEqual(await tally(5, () => channel.call("Admin")), { canary: 5 });
    using _next = await startGrpcServer(site, "rpc", "next");
    await site.list("rpc", "old", old.port, { Status: "critical" });
    await waitFor(
      () => tally(10, channel.call),
      (counts) => counts.old === undefined,
    );
  });

  it("grpc-js fails for an unknown service unless it waits for readiness, and keeps its service config", async () => {
    using site = createSite(agent.url!);
    const methodConfig = [{ name: [{ service: "test.Echo", method: "Hang" }], timeout: "0.05s" }];
    using channel = connectGrpc(site, "late", { "grpc.service_config": JSON.stringify({ methodConfig }) });
    const waiting = channel.call("Say", new grpc.Metadata({ waitForReady: true }));
    const ready = promisify(channel.client.waitForReady.bind(channel.client))(Date.now() + waitLimit);
    await assert.rejects(channel.call(), /UNAVAILABLE.*No service "late"/);
    using _server = await startGrpcServer(site, "late", "late");
    assert.deepEqual(await Promise.all([waiting, ready]), ["late", undefined]);
    await assert.rejects(channel.call("Hang"), /DEADLINE_EXCEEDED/);
  });

  it("redis follows watchEndpoint to a failover, back, and away from a crashed server", needsRedis, async () => {
    using site = createSite(agent.url!);
    using primary = await startListedRedis(site, "redis");
    using spare = await startListedRedis(site, "redis-spare");
    await site.configure("service-resolver", "redis", { Failover: { "*": { Service: "redis-spare" } } });
    const steps = [
      () => site.list("redis", "redis", primary.port, { Status: "critical" }),
      () => site.list("redis", "redis", primary.port),
      () => primary.child.kill("SIGKILL"),
    ];
    const ports: number[] = [];
    let disconnect = () => {};
    for await (const endpoint of site.consul.watchEndpoint("redis")) {
      disconnect();
      const redis = createRedis({ url: `redis://${endpoint.host}` }).on("error", () => endpoint.report("connect-failure"));
      disconnect = () => redis.destroy();
      await redis.connect();
      ports.push(Number((await redis.configGet("port")).port));
      if (steps.length === 0) break;
      await steps.shift()!();
    }
    disconnect();
    assert.deepEqual(ports, [primary.port, spare.port, primary.port, spare.port]);
  });
});
