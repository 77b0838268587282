/**
 * Materialized views and one server's handlers. tests/simulations/views.test.ts adds faults and
 * ACLs.
 */

import { HealthViews, type HealthViewsOptions } from "../../../../core/agent/client/health-views.ts";
import { subscribeHandlers } from "../../../../core/agent/server/subscriptions/rpc.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { decode, type Encodable, encode } from "../../../../core/formats/codec/msgpack.ts";
import { disabledAclApi } from "../../../../core/interfaces/api/acl.ts";
import type { CachedResult, Consistency } from "../../../../core/interfaces/api/store.ts";
import { argsOf } from "../../../../core/interfaces/endpoints/dispatch/method.ts";
import { encodeCheckServiceNode } from "../../../../core/interfaces/endpoints/wire/records.ts";
import type { RpcCall } from "../../../../core/protocols/rpc/server.ts";
import { CacheBudget } from "../../../../core/scheduling/limits/cache-budget.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command } from "../../../../core/state/catalog/model/commands.ts";
import type { QueryOf } from "../../../../core/state/catalog/model/queries.ts";
import type { CheckServiceNode } from "../../../../core/state/catalog/model/records.ts";
import { parseEntry } from "../../../../core/state/connect/entry-rules.ts";
import { noLag } from "../../../support/current-server.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { constantRandom, settle, VirtualClock } from "../../../support/virtual-clock.ts";
import { anyCommand, anyGatewayCommand, register } from "../../state/catalog/random-commands.ts";

type Query = Partial<QueryOf<"checkedInstances">>;
type Result = CachedResult<{ readonly instances: readonly CheckServiceNode[] }>;

interface ClientOptions extends Pick<HealthViewsOptions, "limits" | "cacheBudget"> {
  readonly error?: AgentError;
  readonly hasLeader?: boolean;
  /** Runs while the reply to a call is on its way. */
  readonly meanwhile?: () => Promise<void>;
}

function clientWith({ limits, cacheBudget, error, meanwhile, hasLeader = true }: ClientOptions = {}) {
  const catalog = new Catalog();
  const clock = new VirtualClock();
  const meta = (index: number) => ({ index, knownLeader: true, lastContact: 7 });
  const store = { fresh: async () => {}, meta, hasLeader: () => hasLeader };
  const aclStore = { readShared: () => assert.fail("without ACLs, nothing is hidden") };
  const handlers = new Map(
    subscribeHandlers({ clock, acl: disabledAclApi, catalog, store, lag: noLag, aclStore, datacenter: "dc1" }),
  );
  const avoided: string[] = [];
  const sent = { calls: [] as string[], bytes: 0, streams: 0 };
  const overWire = (body: Encodable) => {
    const bytes = encode(body);
    sent.bytes += bytes.length;
    return decode(bytes);
  };
  const serve = async (method: string, args: Encodable, call: Partial<RpcCall>) => {
    sent.calls.push(method);
    if (error !== undefined) throw error;
    const from = { host: "10.0.0.2", port: 1 };
    const handler = handlers.get(method) ?? assert.fail(method);
    return overWire(
      (await handler(new Fields(overWire(args)), { method, from, cancel: new CancelSource(), ...call })) as Encodable,
    );
  };
  const servers = { areUp: true };
  const dns = { allowStale: true, serveStaleMaxAge: 60_000, maxStale: 60_000 };
  const views = new HealthViews({
    clock,
    random: constantRandom(),
    config: () => ({ datacenter: "dc1", acl: {}, dns, defaultQueryTime: 600_000, maxQueryTime: 600_000 }) as AgentConfig,
    probe: async () => servers.areUp,
    grantsOf: async () => "acls-disabled",
    isEnabled: () => true,
    cacheBudget,
    ...(limits && { limits }),
    async call(call, options) {
      const reply = await serve(call.method, argsOf(call, { ...options, datacenter: "dc1" }), {});
      await meanwhile?.();
      return call.result(reply);
    },
    calls: {
      avoid: (server) => void avoided.push(server),
      stream({ method, args, cancel }, take) {
        sent.streams++;
        const ended = serve(method, args, { cancel, push: async (body) => void (await take(overWire(body))) });
        return { server: "s1", ended: ended.finally(() => sent.streams--).then(async (last) => void (await take(last))) };
      },
    },
    async send({ query, render }, { minIndex }) {
      sent.calls.push(`Health.ServiceNodes ${minIndex}`);
      const { index, result } = catalog.evaluate(query);
      return { meta: meta(index), rendered: render(result, meta(index)) };
    },
  });
  const settled = async (): Promise<void> => {
    await settle();
    await clock.advance(0);
  };
  const start = (
    query: Query,
    consistency: Consistency,
    more: { minIndex?: number; keepsView?: true; datacenter?: string; maxStale?: number; token?: string } = {},
  ) => {
    const { minIndex = 0, keepsView, datacenter = "", maxStale, token = "" } = more;
    const request = {
      key: JSON.stringify([query, consistency]),
      query: { kind: "checkedInstances", service: "web", passingOnly: false, ...query } as const,
      options: { consistency, datacenter, token, ...(maxStale && { maxStale }) },
      render: (instances: unknown) => ({ instances }),
      ...(keepsView && { keepsView }),
    };
    return views.read(request, { minIndex, wait: 0 }) as Promise<Result> | undefined;
  };
  return {
    catalog,
    clock,
    views,
    sent,
    avoided,
    servers,
    serve,
    start,
    settled,
    async apply(...commands: readonly Command[]): Promise<void> {
      for (const command of commands) catalog.apply(catalog.lastIndex + 1, command);
      catalog.watches.flush();
      await settled();
    },
    /** Asks as DNS does. */
    async lookUp(query: Query = {}): Promise<Result | undefined> {
      const result = start(query, "stale", { keepsView: true });
      await settled();
      return result;
    },
  };
}

const instancesOf = (service: string, count: number): Command[] =>
  Array.from({ length: count }, (_, at) => register(`n${1000 + at}`, { id: service, service }));

describe("a materialized view", () => {
  it("a materialized view makes the client avoid a server that has no leader", async () => {
    const client = clientWith({ hasLeader: false });
    await client.lookUp();
    assert.deepEqual(client.avoided, ["s1"]);
  });

  it("a materialized view returns the catalog's instances, order and index after random commands", async () => {
    const selections: Query[] = [
      {},
      { passingOnly: true },
      { tags: ["X"] },
      { nodeMeta: { rack: "1" } },
      { filter: "Service.Port == 2" },
      { through: "connect" },
    ];
    const commands = fc.array(fc.oneof(anyCommand, anyCommand, anyGatewayCommand), { maxLength: 40, size: "max" });
    const property = fc.property(commands, async (all) => {
      const client = clientWith();
      for (const command of all) {
        await client.apply(command);
        const results = selections.map((query) => client.start(query, "stale", { keepsView: true }));
        await client.settled();
        for (const [at, selection] of selections.entries()) {
          const query = { kind: "checkedInstances", service: "web", passingOnly: false, ...selection } as const;
          const expected = client.catalog.evaluate<"checkedInstances">(query);
          const { meta, rendered } = (await results[at]) as Result;
          assert.deepEqual(rendered.instances.map(encodeCheckServiceNode), expected.result.map(encodeCheckServiceNode));
          assert.equal(client.catalog.instances.indexOf(query), expected.index);
          if (at === 0) assert.equal(meta.index, expected.index);
        }
      }
    });
    await fc.assert(property, { numRuns: 30 });
  });

  it("a materialized view receives the same number of bytes for one change among 3 or 500 instances", async () => {
    const bytesOfChange = async (count: number): Promise<number> => {
      const client = clientWith();
      await client.apply(...instancesOf("other", 1000 - count), ...instancesOf("web", count));
      const before = (await client.lookUp()) as Result;
      const watcher = client.start({}, "stale", { minIndex: before.meta.index });
      client.sent.bytes = 0;
      await client.apply(register("n1000", { port: 81 }));
      const { instances } = ((await watcher) as Result).rendered;
      assert.equal(instances[0]?.service.port, 81);
      assert.deepEqual(client.sent.calls, ["Health.Subscribe"]);
      return client.sent.bytes;
    };
    assert.equal(await bytesOfChange(500), await bytesOfChange(3));
  });

  it("a materialized view keeps its decoded instances only if all views of the service have more than 32", async () => {
    const keepsInstances = async (count: number, tokens: readonly string[]): Promise<boolean> => {
      const client = clientWith();
      await client.apply(...instancesOf("web", count));
      await Promise.all([...tokens.map((token) => client.start({}, "stale", { keepsView: true, token })), client.settled()]);
      const before = (await client.lookUp()) as Result;
      await client.apply(register("n1000", { port: 81 }));
      const { instances } = ((await client.lookUp()) as Result).rendered;
      return instances.slice(1).every((instance, at) => instance === before.rendered.instances[at + 1]);
    };
    const kept = [await keepsInstances(32, []), await keepsInstances(33, []), await keepsInstances(17, ["other"])];
    assert.deepEqual(kept, [false, true, true]);
  });

  it("a materialized view serves a default-consistency read only after a server confirms its index", async () => {
    const client = clientWith();
    await client.apply(register("n1", {}));
    await client.lookUp();
    client.catalog.apply(client.catalog.lastIndex + 1, register("n2", {}));
    const result = client.start({}, "default");
    await client.settled();
    assert.equal((await result)?.rendered.instances.length, 2);
    assert.deepEqual(client.sent.calls, ["Health.Subscribe", "Health.ServiceIndex"]);
  });

  it("a materialized view fetches the server's last contact for a blocking query with max_stale below 1m", async () => {
    const client = clientWith();
    await client.apply(register("n0"), register("n1", {}));
    await client.lookUp();
    const results = [60_000, 59_000].map((maxStale) => client.start({}, "stale", { minIndex: 1, maxStale }));
    await client.settled();
    assert.deepEqual(
      (await Promise.all(results)).map((result) => result?.meta.lastContact),
      [0, 7],
    );
  });

  it("a new materialized view starts at the catalog's index, even if it rose without an instance change", async () => {
    const client = clientWith();
    await client.apply(register("n1", { connectNative: true }));
    await client.lookUp({ through: "connect" });
    await client.apply({ kind: "configEntryPut", entry: parseEntry({ Kind: "terminating-gateway", Name: "tg" }) });
    const query = { kind: "checkedInstances", service: "WEB", through: "connect", passingOnly: false } as const;
    assert.equal((await client.lookUp(query))?.meta.index, client.catalog.evaluate(query).index);
  });

  it("HealthViews does not serve consistent, cross-datacenter, near, merged-config or ingress queries", async () => {
    const client = clientWith();
    await client.apply(register("n1", {}));
    await client.lookUp();
    assert.equal(client.start({}, "consistent", { minIndex: 1 }), undefined);
    assert.equal(client.start({}, "stale", { minIndex: 1, datacenter: "dc2" }), undefined);
    for (const query of [{ near: "n1" }, { mergesDefaults: true }, { through: "ingress" }] as const)
      assert.equal(client.start(query, "stale", { minIndex: 1 }), undefined);
  });

  it("HealthViews starts no view for a single read and keeps none for a service without instances", async () => {
    const client = clientWith();
    assert.equal(client.start({}, "stale"), undefined);
    assert.deepEqual((await client.lookUp())?.rendered.instances, []);
    await client.settled();
    assert.deepEqual([client.views.counts.views, client.sent.streams], [0, 0]);
  });

  it("a materialized view closes after five idle minutes and leaves no stream or timer", async () => {
    const client = clientWith();
    await client.apply(register("n1", {}));
    await client.lookUp();
    await client.clock.advance(299_000);
    assert.equal(client.sent.streams, 1);
    await client.clock.advance(1000);
    assert.deepEqual(
      [client.views.counts, client.sent.streams, client.clock.pending],
      [{ views: 0, bytes: 0, waiters: 0 }, 0, 0],
    );
  });

  it("HealthViews sends a blocking query to the servers when its index is ahead of the view", async () => {
    const client = clientWith();
    await client.apply(register("n1", {}));
    await Promise.all([client.start({}, "stale", { minIndex: 7 }), client.settled()]);
    assert.deepEqual(client.sent.calls, ["Health.Subscribe", "Health.ServiceNodes 7"]);
  });

  it("HealthViews falls back to a blocking RPC when gossip reports the subscribed server as failed", async () => {
    const client = clientWith();
    await client.apply(register("n1", {}));
    const watcher = client.start({}, "stale", { minIndex: 1 });
    await client.settled();
    client.views.serverFailed("s1");
    await watcher;
    assert.deepEqual(client.sent.calls, ["Health.Subscribe", "Health.ServiceNodes 1"]);
  });
});

describe("HealthViews", () => {
  it("HealthViews shares one encoded response among tokens that see the same instances", async () => {
    const client = clientWith();
    await client.apply(...instancesOf("web", 200));
    const minIndex = client.catalog.lastIndex;
    const watchers = [];
    for (const token of ["a", "b", "c"]) {
      watchers.push(client.start({}, "stale", { minIndex, token }));
      await client.settled();
    }
    await client.apply(register("n1000", { port: 81 }));
    const results = await Promise.all(watchers);
    assert.deepEqual([client.sent.streams, new Set(results.map((result) => result?.rendered)).size], [3, 1]);
  });

  it("HealthViews does not serve another token from a view newer than the server's check of that token", async () => {
    const changes = [register("n2", {})];
    const client = clientWith({ meanwhile: (): Promise<void> => client.apply(...changes.splice(0)) });
    await client.apply(register("n1", {}));
    await client.lookUp();
    await client.start({}, "default", { token: "other" });
    assert.deepEqual(client.sent.calls.splice(0), ["Health.Subscribe", "Health.ServiceIndex", "Health.ServiceNodes 0"]);
    await client.start({}, "default", { token: "other" });
    assert.deepEqual(client.sent.calls, ["Health.ServiceIndex"]);
  });

  it("HealthViews counts an instance's memory once, however many tokens see it", async () => {
    const client = clientWith();
    await client.apply(...instancesOf("web", 40));
    const bytes = [];
    for (const token of ["a", "b"]) {
      await Promise.all([client.start({}, "stale", { keepsView: true, token }), client.settled()]);
      bytes.push(client.views.counts.bytes);
    }
    assert.equal(bytes[1], bytes[0]);
    await client.apply(register("n1000", { port: 81 }));
    client.views.serverFailed("s1");
    assert.equal(client.views.counts.bytes, 0);
  });

  it("HealthViews keeps a response that is read again, but none that was read once for each change", async () => {
    const client = clientWith();
    const others = Array.from({ length: 64 }, (_, at) => `other${at}`);
    await client.apply(...["web", ...others].flatMap((service) => instancesOf(service, 1)));
    const isKeptAfterOthers = async (tag: string): Promise<boolean> => {
      await client.lookUp();
      for (const service of others) await client.lookUp({ service, tags: [tag] });
      return client.views.now(JSON.stringify([{}, "stale"]), "") !== undefined;
    };
    assert.equal(await isKeptAfterOthers("a"), false);
    await client.apply(register("n1000", { port: 81 }));
    assert.deepEqual([await isKeptAfterOthers("b"), await isKeptAfterOthers("c")], [false, true]);
    client.views.serverFailed("s1");
    assert.equal(client.views.counts.bytes, 0);
  });

  it("HealthViews encodes a fast response without waiting for a slow one of the same service", async () => {
    const client = clientWith();
    await client.apply(...instancesOf("web", 200));
    await client.lookUp();
    const order: string[] = [];
    function* renderLong() {
      for (let step = 0; step < 100 && order.length === 0; step++) yield void client.clock.skip(10);
      return { name: order.push("long") };
    }
    const query = { kind: "checkedInstances", service: "web", passingOnly: false } as const;
    const request = { query, options: { consistency: "stale" }, keepsView: true } as const;
    const blocking = { minIndex: 0, wait: 0 };
    const long = client.views.read({ ...request, key: "long", render: () => ({}), renderLong }, blocking);
    const short = client.views.read({ ...request, key: "short", render: () => ({ name: order.push("short") }) }, blocking);
    await client.settled();
    await client.clock.advance(2000);
    await Promise.all([long, short]);
    assert.deepEqual(order, ["short", "long"]);
  });

  it("HealthViews evicts the least recently used view, but never one with a blocking query", async () => {
    const client = clientWith({ limits: { viewsMax: 2, bytesMax: 1e6 } });
    await client.apply(...["a", "b", "c"].flatMap((service) => instancesOf(service, 1)));
    for (const service of ["a", "b", "a", "c", "a"]) {
      await client.lookUp({ service });
      await client.clock.advance(1);
    }
    assert.equal(client.sent.calls.length, 3);
    for (const service of ["a", "c"])
      void client.start({ service }, "stale", { minIndex: client.catalog.instances.indexOf({ service }) });
    await client.settled();
    assert.equal(await client.lookUp({ service: "b" }), undefined);
  });

  it("HealthViews counts towards the cache budget, which ends views without a blocking query", async () => {
    const cacheBudget = new CacheBudget({ clock: new VirtualClock() });
    cacheBudget.start();
    const client = clientWith({ cacheBudget });
    await client.apply(...instancesOf("web", 1), ...instancesOf("db", 1));
    await client.lookUp({ service: "db" });
    void client.start({}, "stale", { minIndex: client.catalog.instances.indexOf({ service: "web" }) });
    await client.settled();
    cacheBudget.trim(0);
    assert.deepEqual([client.views.counts.views, client.views.counts.waiters], [1, 1]);
  });

  it("HealthViews keeps its stale views through an outage, however full the cache budget is", async () => {
    const cacheBudget = new CacheBudget({ clock: new VirtualClock() });
    cacheBudget.start();
    const client = clientWith({ cacheBudget });
    await client.apply(...instancesOf("web", 1));
    const query = { kind: "checkedInstances", service: "web", passingOnly: false } as const;
    const request = { key: "web", query, options: { consistency: "stale" }, render: () => ({}) } as const;
    const lookUp = () => client.views.stale.read(request, async () => (await client.lookUp()) ?? assert.fail("no view"));
    await lookUp();
    client.servers.areUp = false;
    client.views.serverFailed("s1");
    await client.settled();
    cacheBudget.trim(0);
    assert.equal((await lookUp()).meta.isStale, true);
  });

  it("HealthViews ends a view without readers when its last instance leaves", async () => {
    const client = clientWith();
    await client.apply(...instancesOf("web", 1));
    await client.lookUp();
    await client.apply(register("n1000", { id: "web", service: "renamed" }));
    assert.deepEqual(client.views.counts, { views: 0, bytes: 0, waiters: 0 });
  });

  it("HealthViews falls back to the servers for a service that exceeds its memory limit", async () => {
    const client = clientWith({ limits: { viewsMax: 2, bytesMax: 10_000 } });
    await client.apply(...instancesOf("web", 100));
    assert.equal((await client.lookUp())?.rendered.instances.length, 100);
    assert.deepEqual(client.views.counts, { views: 0, bytes: 0, waiters: 0 });
    assert.equal(await client.lookUp(), undefined);
  });

  it("HealthViews waits five minutes to retry when a server lacks Health.Subscribe", async () => {
    const client = clientWith({ error: new AgentError("unknown-method", { message: "rpc: can't find method" }) });
    await client.lookUp();
    await client.clock.advance(299_000);
    assert.equal(await client.lookUp(), undefined);
    await client.clock.advance(1000);
    assert.notEqual(await client.lookUp(), undefined);
  });

  it("HealthViews stays enabled after a subscription's token is denied", async () => {
    const client = clientWith({ error: new AgentError("permission-denied", { message: "ACL not found" }) });
    await client.lookUp();
    assert.notEqual(await client.lookUp(), undefined);
  });
});

describe("Health.Subscribe", () => {
  it("Health.Subscribe rejects a connection without yamux", async () => {
    await assert.rejects(clientWith().serve("Health.Subscribe", { ServiceName: "web" }, {}), /without yamux/);
  });

  it("Health.Subscribe drops a subscriber that reads too slowly and removes its listeners", async () => {
    const client = clientWith();
    const listeners = new Set<unknown>();
    const cancel = {
      aborted: false,
      reason: undefined,
      addEventListener: (_: string, listener: unknown) => void listeners.add(listener),
      removeEventListener: (_: string, listener: unknown) => void listeners.delete(listener),
    };
    const ended = client.serve("Health.Subscribe", { ServiceName: "web" }, { cancel, push: () => new Promise(() => {}) });
    for (let port = 1; port < 40; port++) await client.apply(register("n1", { port, tags: ["x".repeat(300_000)] }));
    assert.equal(new Fields(await ended).text("Ending"), "too-slow");
    assert.equal(listeners.size, 0);
  });
});
