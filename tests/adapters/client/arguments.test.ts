/** Arguments as plain JavaScript gives them, to the client and to an embedded agent. */
import { Readable } from "node:stream";
import { createClient } from "../../../adapters/client/mesh/mesh.ts";
import { duration } from "../../../core/base/argument-rules.ts";
import type { ConfigInput } from "../../../core/config/input.ts";
import { parseDuration } from "../../../core/formats/go/duration.ts";
import { createAgent } from "../../support/embedded.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { waitLimit } from "../../support/wait-limit.ts";

/** A call that gets as far as a request rejects with "unavailable", not with "bad-request". */
const offline = { fetch: () => Promise.reject(new Error("a request was sent")) };
const consul = createClient(offline);
const { kv } = consul;
const { serve } = createClient({ ...offline, as: "web" });
const work = () => {};
const http = "http://127.0.0.1:2/";
const untyped = (call: (...given: never[]) => unknown, ...given: unknown[]) => call(...(given as never[])) as Promise<unknown>;

describe("the arguments of the client", () => {
  // biome-ignore format: one line for each call
  const rejected: readonly (readonly [string, RegExp, ...Parameters<typeof untyped>])[] = [
    ["a number as a key", /key/, kv.get, 7],
    ["a key with a lone surrogate", /well-formed/, kv.get, "\ud800"],
    ["a value with a lone surrogate", /well-formed/, kv.put, "a", "\ud800"],
    ["an undefined prefix", /key/, kv.list, undefined],
    ["a method for kv.get", /"method"/, kv.get, "a", { method: "DELETE" }],
    ["dc", /nearest is "datacenter"/, kv.get, "a", { dc: "dc2" }],
    ["an AbortController as a signal", /signal/, kv.get, "a", { signal: new AbortController() }],
    ["a signal in place of options", /options/, kv.get, "a", AbortSignal.abort()],
    ...[undefined, Number.NaN, "3", null, -1].map((cas) => [`cas: ${cas}`, /cas/, kv.put, "a", "b", { cas }] as const),
    ...[-1, 1.5, "1", 2 ** 53, 2n ** 64n].map((flags) => [`flags: ${flags}`, /flags/, kv.put, "a", "b", { flags }] as const),
    ["an operation outside a list", /operations must be an array/, kv.transaction, { verb: "get", key: "a" }],
    ["an unknown verb", /operations\[0\].verb must be one of/, kv.transaction, [{ verb: "put", key: "a" }]],
    ["a set without a value", /value is required/, kv.transaction, [{ verb: "set", key: "a" }]],
    ["a set with an index", /no "index"/, kv.transaction, [{ verb: "set", key: "a", value: 1, index: 1 }]],
    ["a cas without an index", /index is required/, kv.transaction, [{ verb: "cas", key: "a", value: 1, index: undefined }]],
    ["a delete-tree of all keys", /key must be non-empty/, kv.transaction, [{ verb: "delete-tree", key: "" }]],
    ["an unknown status", /status must be one of/, consul.health.checks, { status: "failing" }],
    ["a string for recurse", /recurse/, kv.delete, "a", { recurse: "false" }],
    ["a value in place of the function of kv.update", /change/, kv.update, "a", 1],
    ["a body for GET", /body/, consul.request, "/v1/txn", { body: [] }],
    ["an object in a query", /query.a/, consul.request, "/v1/x", { query: { a: {} } }],
    ["swapped arguments of lock", /work must/, consul.lock, "a", {}, work],
    ["a consistency for lock", /"consistency"/, consul.lock, "a", work, { consistency: "stale" }],
    ["a wait without a unit", /wait/, consul.lock, "a", work, { wait: "10" }],
    ["seconds as the ttl of a lock", /ttl/, consul.lock, "a", work, { ttl: 15 }],
    ["a Map as the value of a lock", /value/, consul.lock, "a", work, { value: new Map() }],
    ["a registration without options", /name/, consul.register],
    ["Name", /nearest is "name"/, consul.register, { Name: "web" }],
    ["an infinite ttl", /ttl/, consul.register, { name: "web", ttl: Infinity }],
    ["a check with two targets", /check/, consul.register, { name: "web", check: { http, tcp: "a:1", interval: "1s" } }],
    ["a misspelt option for a server", /nearest is "tags"/, consul.register, { close() {} }, { name: "a", tag: [] }],
    ["serve without the option as", /as: "web"/, consul.serve, work],
    ["swapped arguments of serve", /handler/, serve, {}, work],
    ["a wrong port for serve", /port/, serve, work, { port: "http" }],
  ];
  for (const [flaw, message, ...call] of rejected)
    it(`the client rejects ${flaw} before it sends anything`, () =>
      assert.rejects(untyped(...call), { code: "bad-request", message }));

  it("createClient() and service() throw for options that cannot work", () => {
    for (const options of ["", null, "a:undefined", { address: [] }, { token: 1 }, { timeout: 0 }, { as: undefined }])
      assert.throws(() => untyped(createClient, options), { code: "bad-request" });
    assert.throws(() => untyped(createClient, { host: "a" }), /nearest is "address"/);
    assert.throws(() => untyped(consul.service, "a", { tag: "v2" }), /nearest is "tags"/);
  });

  it("kv.put() rejects each value that JSON would drop or empty, also a nested one", async () => {
    const objects = [new Map(), new Set(), Promise.resolve(), new Error("a"), new Date(Number.NaN), new (class {})()];
    const values = [...objects, new ReadableStream(), new Readable(), work, Symbol("a"), 1n, Number.NaN];
    const nested = [...values, new Blob([]), new Uint8Array(1)].map((value) => ({ a: [value] }));
    for (const value of [...values, ...nested, undefined, [undefined]])
      await assert.rejects(untyped(kv.put, "a", value), { code: "bad-request" });
  });

  it("the client reads a duration as the agent does", () => {
    for (const text of ["1m30s", "1.5h", ".5s", "250ms", "0s"])
      assert.deepEqual({ kind: "duration", millis: duration(text, "it") }, parseDuration(text));
    for (const text of ["", "s", "1d", "1 s", "-1s", "1m30"]) assert.throws(() => duration(text, "it"));
  });

  it("register() asks for removal after a minute, after the given time, or never", async () => {
    const sent: unknown[] = [];
    const fetch = async (_: string, { method, body }: RequestInit) => {
      if (body) sent.push(JSON.parse(body as string).check.deregisterCriticalServiceAfter);
      return method === "GET" ? Response.json({}) : new Response();
    };
    for (const option of [{}, { deregisterCriticalServiceAfter: "1h" }, { deregisterCriticalServiceAfter: "never" }])
      await (await createClient({ fetch }).register({ name: "a", ttl: "1h", ...option })).deregister();
    assert.deepEqual(sent, ["60000ms", "3600000ms", undefined]);
  });
});

describe("the arguments of an embedded agent", () => {
  it("register() and agent.local.registerService() accept and reject the same definitions", async () => {
    await using agent = await createAgent();
    const { register } = createClient({ address: agent.url, timeout: waitLimit });
    const { local } = agent.api;
    const checks = [
      { id: "http", http, method: "HEAD", interval: "1m30s", timeout: 2000, failures_before_critical: 2 },
      { id: "tcp", tcp: "127.0.0.1:2", interval: 90_000, failuresBeforeCritical: 3 },
      { id: "grpc", grpc: "127.0.0.1:2", interval: "1h" },
    ];
    const check = { id: "ttl", ttl: "1h" };
    const web = { name: "web", id: "web", port: "80", tags: ["v2"], meta: { a_b: "c" }, weights: { passing: 5 }, check, checks };
    const state = () => [local.services.get("web")?.service, [check, ...checks].map(({ id }) => local.checkRuns(id).definition)];
    const registration = await register(web);
    const byClient = state();
    await registration.deregister();
    await agent.local.registerService(web);
    assert.deepEqual(state(), byClient);

    const wrongChecks = [{ http }, {}, { http, interval: 10 }, { ttl: Infinity }].map((check) => ({ check }));
    for (const flaw of [...wrongChecks, { tags: "v2" }, { port: undefined }, { port: 0.5 }, { weights: { passing: 0 } }]) {
      await assert.rejects(untyped(register, { name: "a", ...flaw }), { code: "bad-request" });
      await assert.rejects(untyped(agent.local.registerService, { name: "a", ...flaw }), { name: "AgentError" });
    }
  });

  it("an embedded agent rejects arguments of a wrong type", async () => {
    for (const options of ["dc1", { config: [] }, { dataDir: "" }, { logger: "stdout" }, { overrides: [work] }])
      await assert.rejects(untyped(createAgent, options), { code: "config-invalid" });
    await using agent = await createAgent({ listen: "none" });
    const { setMaintenance } = agent.node(agent.config.nodeName);
    await assert.rejects(untyped(setMaintenance, true, { serviceId: undefined }), /serviceId/);
    for (const call of [setMaintenance, agent.history, agent.fetch, agent.local.deregisterService])
      await assert.rejects(untyped(call, { id: "a" }), { code: "bad-request" });
    assert.throws(() => untyped(agent.changes, { signal: new AbortController() }), /AbortSignal/);
  });

  it("agent.store.write() rejects a value of a key that is not bytes, before it reaches the log", async () => {
    await using agent = await createAgent({ listen: "none" });
    const op = { op: "set", key: "a", value: "text" as never, flags: 0 } as const;
    await assert.rejects(agent.store.write({ kind: "kv", op, now: agent.store.now() }), { code: "bad-request" });
  });

  it("agent.fetch() takes a URL, and applies its second argument to a Request", async () => {
    await using agent = await createAgent({ listen: "none" });
    await agent.fetch(new Request("http://agent/v1/kv/a"), { method: "PUT", body: "b" });
    assert.equal(await (await agent.fetch(new URL("http://agent/v1/kv/a?raw"))).text(), "b");
  });

  it("ConfigInput has exactly the keys that the plugins follow and snapshot-schedule take", async () => {
    type Schedule = NonNullable<ConfigInput["snapshot_schedule"]>;
    const expectKeys = <Section>(config: object, keys: Record<keyof NonNullable<Section>, 1>) =>
      assert.rejects(createAgent({ listen: "none", config }), new RegExp(`keys are ${Object.keys(keys).join(", ")}$`));
    await expectKeys<ConfigInput["follow"]>({ follow: { a: 1 } }, { address: 1, token: 1, kv_prefixes: 1, services: 1 });
    await expectKeys<Schedule>({ snapshot_schedule: { a: 1 } }, { interval: 1, retain: 1, path: 1, s3: 1 });
    const texts = { endpoint: 1, region: 1, access_key_id: 1, secret_access_key: 1, session_token: 1, kms_key: 1 } as const;
    const s3 = { ...texts, server_side_encryption: 1, enable_kms: 1, force_path_style: 1, allow_http: 1 } as const;
    await expectKeys<Schedule["s3"]>({ snapshot_schedule: { path: "s3://bucket", s3: { a: 1 } } }, s3);
  });
});
