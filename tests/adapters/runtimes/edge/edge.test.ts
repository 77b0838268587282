/** The Durable Object with a real agent. tests/targets/edge runs it in workerd. */
import { Consul, type ConsulOptions, type ConsulVariables, forward } from "../../../../adapters/runtimes/edge/edge.ts";
import { uiPlugin } from "../../../../plugins/ui/plugin.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { waitFor } from "../../../support/wait-limit.ts";
import { FakeStorage } from "./fake-storage.ts";

const token = "a-token-of-enough-length";
const anonymous = { headers: {} };
const withUi = { plugins: [uiPlugin] };

function objectWith(variables: ConsulVariables = {}, options: ConsulOptions = {}, storage = new FakeStorage()) {
  const state = { storage, blockConcurrencyWhile: <Result>(act: () => Promise<Result>) => act() };
  const object = new Consul(state, { CONSUL_HTTP_TOKEN: token, ...variables }, { idleTimeout: 50, ...options });
  const send = async (path: string, init: RequestInit = {}) => {
    const response = await object.fetch(new Request(`http://consul${path}`, { headers: { "X-Consul-Token": token }, ...init }));
    return { status: response.status, text: await response.text() };
  };
  return { object, storage, send };
}

/** A snapshot that is under way keeps deleted values in memory until it ends. */
const untilAccepted = (write: () => Promise<{ status: number; text: string }>) => waitFor(write, ({ status }) => status !== 507);

describe("the Durable Object", () => {
  it("forward passes a request on, unless URL normalization would change its path", async () => {
    const object = { fetch: async () => new Response("passed") };
    assert.equal(await (await forward(new Request("http://consul/v1/kv/a"), object)).text(), "passed");
    // Only the platform makes a request whose URL is not normalized.
    const rejected = await forward({ url: "http://consul/v1/kv/x/../a" } as Request, object);
    assert.equal(rejected.status, 400);
  });

  it("the Durable Object stores nothing and starts no agent for a request without its exact token", async () => {
    const { storage, send } = objectWith();
    for (const path of ["/v1/kv/a", `/v1/kv/a?token=${token}x`, "/ui/", "/rendezvous", "/rendezvousx/v1/health"])
      assert.equal((await send(path, anonymous)).status, 403, path);
    assert.equal(storage.cellCount, 0);
  });

  it("a full Durable Object refuses new keys with 507, also in a burst and after a restart, but deletes them", async () => {
    const { storage, send } = objectWith();
    const write = { method: "PUT", body: new Uint8Array(500_000) };
    const burst = await Promise.all(Array.from({ length: 100 }, (_, at) => send(`/v1/kv/burst/${at}`, write)));
    assert.ok(burst.some(({ status }) => status === 507));
    await send("/v1/kv/burst/?recurse", { method: "DELETE" });
    await untilAccepted(() => send("/v1/kv/0", write));

    let count = 0;
    while (count < 100 && (await send(`/v1/kv/${count}`, write)).status === 200) count++;
    assert.ok(count >= 43 && count <= 50, `${count} values`);

    const restarted = objectWith({}, {}, storage);
    const refused = await restarted.send("/v1/kv/small", { method: "PUT", body: "x" });
    assert.match(`${refused.status} ${refused.text}`, /^507 .*remove unused keys/);
    assert.equal((await restarted.send("/v1/kv/1?recurse", { method: "DELETE" })).text, "true");
    assert.equal((await untilAccepted(() => restarted.send("/v1/kv/small", { method: "PUT", body: "x" }))).text, "true");
  });

  it("the Durable Object answers 500 to everybody while its token is missing or weak", async () => {
    for (const weak of [undefined, "", "short"]) {
      const { send } = objectWith({ CONSUL_HTTP_TOKEN: weak } as ConsulVariables);
      const { status, text } = await send(`/v1/kv/a?token=${weak ?? ""}`, anonymous);
      assert.deepEqual([status, text.includes("CONSUL_HTTP_TOKEN")], [500, true]);
    }
  });

  it("the Durable Object keeps keys and deadlines in its storage, and blocks leave and reload", async () => {
    const { storage, send } = objectWith();
    assert.equal((await send(`/v1/kv/a?token=${token}`, { ...anonymous, method: "PUT", body: "kept" })).text, "true");
    await send("/v1/session/create", { method: "PUT", body: '{"TTL":"1h"}' });
    assert.notEqual(storage.alarmTimes.length, 0);
    for (const action of ["leave", "reload"]) assert.equal((await send(`/v1/agent/${action}`, { method: "PUT" })).status, 403);
    assert.notEqual((await send("/v1/acl/token/self")).status, 200);
    const { Config, DebugConfig } = JSON.parse((await send("/v1/agent/self")).text);
    assert.deepEqual([Config.NodeName, DebugConfig.DisableCoordinates, DebugConfig.UIConfig.Enabled], ["edge", true, false]);

    const next = objectWith({}, {}, storage.copy());
    await next.object.alarm();
    assert.deepEqual([next.storage.alarmTimes.length, (await next.send("/v1/kv/a?raw")).text], [1, "kept"]);
  });

  it("the Durable Object takes CONSUL_LOCAL_CONFIG as JSON or as an object", async () => {
    for (const config of ['{"datacenter":"far"}', { datacenter: "far" }]) {
      const { text } = await objectWith({ CONSUL_LOCAL_CONFIG: config }).send("/v1/catalog/datacenters");
      assert.deepEqual(JSON.parse(text), ["far"]);
    }
  });

  it("the Durable Object says why its agent cannot start only to a request with the token", async () => {
    const { send } = objectWith({ CONSUL_LOCAL_CONFIG: "{secret" }, withUi);
    const { status, text } = await send("/v1/kv/a");
    assert.deepEqual([status, text.startsWith("CONSUL_LOCAL_CONFIG must be JSON")], [500, true]);
    assert.deepEqual(await send("/ui/", anonymous), { status: 500, text: "The agent cannot start" });
  });

  it("the Durable Object serves only GET requests for the UI's files without the token", async () => {
    const { send } = objectWith({}, withUi);
    for (const path of ["/ui", "/ui/", "/ui/..a", "/ui/a..", "/ui/.%2Fa"])
      assert.notEqual((await send(path, anonymous)).status, 403, path);
    assert.equal((await send("/ui/", { ...anonymous, method: "PUT" })).status, 403);
    for (const path of [
      "/uix",
      "/v1/kv/ui/a",
      "/ui/..%2Fv1/kv/a",
      "/ui/%2e%2E%2fv1/kv/a",
      "/ui/x%2F..",
      "/ui/x%2F../a",
      "/v1/acl/token/self",
    ])
      assert.equal((await send(path, anonymous)).status, 403, path);
  });

  it("the Durable Object lets the UI sign in without ACLs, and changes no other response", async () => {
    const { send } = objectWith({}, { plugins: [{ name: "other", setup() {} }, uiPlugin] });
    const { text } = await send("/v1/acl/token/self");
    assert.deepEqual(JSON.parse(text), { AccessorID: "00000000-0000-0000-0000-000000000000", Description: "CONSUL_HTTP_TOKEN" });
    assert.notEqual((await send("/v1/acl/tokens")).status, 200);
  });

  it("the Durable Object opens no path for a user's plugin that is named ui", async () => {
    const { send } = objectWith({}, { plugins: [{ name: "ui", setup() {} }] });
    assert.equal((await send("/ui/", anonymous)).status, 403);
  });

  it("the Durable Object serves the rendezvous server below /rendezvous, with its token as the admin token", async () => {
    const { send } = objectWith();
    assert.deepEqual(await send("/rendezvous/v1/health", anonymous), { status: 200, text: '{"status":"ok"}' });
    const listTokens = (bearer: string) =>
      send("/rendezvous/v1/admin/tokens", { headers: { Authorization: `Bearer ${bearer}` } });
    assert.deepEqual([(await listTokens(token)).status, (await listTokens(`${token}x`)).status], [200, 401]);
  });

  it("the Durable Object refuses an invalid option", () => {
    assert.throws(() => objectWith({}, { idleTimeout: "soon" }), {
      code: "config-invalid",
      message: /Consul.*idleTimeout|idleTimeout.*Consul/,
    });
  });

  it("the Durable Object leaves an unexpected error to the platform, and shows it to no client", async () => {
    const { storage, send } = objectWith();
    storage.list = () => Promise.reject(new Error("internal detail"));
    await assert.rejects(send("/rendezvous/v1/health", anonymous), /internal detail/);
  });

  it("the Durable Object writes the agent's log to the console, by default only its errors", async () => {
    const { log } = console;
    const lines: string[] = [];
    console.log = (line) => void lines.push(line);
    try {
      await objectWith().send("/v1/kv/a");
      assert.deepEqual(lines, []);
      await objectWith({ CONSUL_LOCAL_CONFIG: { log_level: "info" } }).send("/v1/kv/a");
      assert.match(lines.join(), /INFO/);
    } finally {
      console.log = log;
    }
  });
});
