import { utf8 } from "../../../../core/base/bytes.ts";
import { datacentersCall } from "../../../../core/interfaces/endpoints/catalog.ts";
import { leaderCall, peersCall } from "../../../../core/interfaces/endpoints/status.ts";
import type { Command, TxnOp } from "../../../../core/state/catalog/model/commands.ts";
import type { Query, QueryResults } from "../../../../core/state/catalog/model/queries.ts";
import type { ServiceFields } from "../../../../core/state/catalog/model/records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { withoutSince } from "../../../support/without-since.ts";
import { clientOf, type ServedCatalog, servedCatalog, startServer } from "../../interfaces/endpoints/rpc-pair.ts";

const host = "127.0.0.1";

const web: ServiceFields = {
  kind: "",
  id: "web1",
  service: "web",
  tags: ["v1", "rails"],
  address: "10.0.0.9",
  taggedAddresses: { lan: { address: "10.0.0.9", port: 80 } },
  meta: { version: "1" },
  port: 80,
  weights: { passing: 3, warning: 1 },
  enableTagOverride: true,
  proxy: undefined,
  connectNative: false,
};

const sidecar: ServiceFields = {
  ...web,
  id: "web1-sidecar",
  service: "web-sidecar",
  kind: "connect-proxy",
  taggedAddresses: undefined,
  meta: undefined,
  tags: [],
  proxy: {
    DestinationServiceName: "web",
    LocalServicePort: 8080,
    Config: { text: "a", number: 1.5, list: [true, null, { deep: "b" }] },
    Upstreams: [{ DestinationType: "service", DestinationName: "db", LocalBindPort: 9191, Config: { x: "y" } }],
    MeshGateway: { Mode: "local" },
    Expose: { Checks: true, Paths: [{ ListenerPort: 1, Path: "/p", LocalPathPort: 2, Protocol: "http" }] },
  },
};

const registration = {
  kind: "register",
  node: "n1",
  id: "0b2ab1a5-6f0c-4a2e-9d34-111111111111",
  address: "10.0.0.1",
  datacenter: "dc1",
  taggedAddresses: { lan: "10.0.0.1" },
  nodeMeta: { rack: "r1" },
  skipNodeUpdate: false,
  now: 0,
} as const;

const check = (checkId: string, serviceId: string, status: string) => ({
  checkId,
  name: `Check ${checkId}`,
  status,
  notes: "notes",
  output: "output",
  serviceId,
  type: "http",
  definition: { HTTP: "http://a", Interval: "10s", Header: { Accept: ["a", "b"] }, TTL: 5_000_000_000, ScriptArgs: ["x"] },
});

const sessionId = "11111111-2222-3333-4444-555555555555";
const coordinate = { vec: [0, 0, 0, 0, 0, 0, 0, 1.25], error: 1.5, adjustment: 0, height: 1e-5 };

const setting: readonly Command[] = [
  { ...registration, service: web, checks: [check("c1", "", "passing"), check("c2", "web1", "critical")] },
  { ...registration, service: sidecar, checks: [] },
  {
    ...registration,
    node: "n2",
    id: "",
    address: "10.0.0.2",
    taggedAddresses: undefined,
    nodeMeta: undefined,
    service: undefined,
    checks: [],
  },
  {
    kind: "sessionCreate",
    session: {
      id: sessionId,
      name: "lock",
      node: "n1",
      lockDelay: 1500,
      behavior: "delete",
      ttl: "15s",
      nodeChecks: ["c1"],
      serviceChecks: [],
      checks: undefined,
    },
    now: 0,
  },
  { kind: "kv", op: { op: "set", key: "a/b", value: new Uint8Array([0, 255]), flags: 18446744073709551615n }, now: 0 },
  { kind: "kv", op: { op: "acquire", key: "a/c", value: utf8("held"), flags: 1, session: sessionId }, now: 0 },
  { kind: "kv", op: { op: "set", key: "empty", value: new Uint8Array(0), flags: 0 }, now: 0 },
  { kind: "coordinates", updates: [{ node: "n1", segment: "", coordinate }] },
];

const queries: readonly Query[] = [
  { kind: "kvGet", key: "a/b" },
  { kind: "kvGet", key: "a/c" },
  { kind: "kvGet", key: "empty" },
  { kind: "kvGet", key: "missing" },
  { kind: "kvList", prefix: "a/" },
  { kind: "kvList", prefix: "missing" },
  { kind: "kvKeys", prefix: "", separator: "/" },
  { kind: "kvKeys", prefix: "", separator: "" },
  { kind: "nodes" },
  { kind: "nodes", filter: "Node == n2" },
  { kind: "nodes", nodeMeta: { rack: "r1" } },
  { kind: "nodes", near: "n1" },
  { kind: "services" },
  { kind: "services", nodeMeta: { rack: "none" } },
  { kind: "nodeServices", node: "n1" },
  { kind: "nodeServices", node: "n1", filter: "Service == web" },
  { kind: "nodeServices", node: "missing" },
  { kind: "nodeChecks", node: "n1" },
  { kind: "serviceChecks", service: "web" },
  { kind: "checksInState", state: "any" },
  { kind: "checksInState", state: "critical" },
  { kind: "checkedInstances", service: "web", passingOnly: false },
  { kind: "checkedInstances", service: "web", passingOnly: true },
  { kind: "checkedInstances", service: "web", passingOnly: false, tags: ["rails", "v1"] },
  { kind: "checkedInstances", service: "web", passingOnly: false, tags: ["v2"] },
  { kind: "checkedInstances", service: "web", passingOnly: false, through: "connect" },
  { kind: "serviceDump" },
  { kind: "serviceDump", serviceKind: "connect-proxy" },
  { kind: "serviceDump", filter: "Checks.CheckID == c2" },
  { kind: "nodeInfo", node: "missing" },
  { kind: "nodeDump", filter: "Node == missing" },
  { kind: "session", id: sessionId },
  { kind: "session", id: "11111111-2222-3333-4444-555555555556" },
  { kind: "sessions" },
  { kind: "nodeSessions", node: "n1" },
  { kind: "coordinates" },
  { kind: "coordinate", node: "n1" },
  {
    kind: "txnRead",
    ops: [{ on: "kv", verb: "get-tree", key: "a/", value: new Uint8Array(0), flags: 0, index: 0, session: "" }],
  },
];

async function pair(hosts: readonly string[] = [host]) {
  const served = await servedCatalog();
  for (const command of setting) assert.notEqual(served.apply(command).kind, "rejected");
  for (const each of hosts) await startServer(served, each);
  const client = await clientOf(served, hosts);
  const settle = <Result>(promise: Promise<Result>, limit?: number) => served.world.settle(promise, limit);
  return { served, settle, ...client };
}

const page = (key: string) => ({
  key: `test ${key}`,
  query: { kind: "kvGet", key } as const,
  options: { consistency: "default" } as const,
  render: (record: { readonly value: Uint8Array } | undefined) => ({ shown: record === undefined ? "" : String(record.value) }),
});

const methodsOf = (served: ServedCatalog) => served.calls.splice(0);

describe("a client agent's store", () => {
  it("a client agent's store returns the same results and indexes as the server's catalog", async () => {
    const { served, store, settle } = await pair();
    for (const query of queries) {
      const expected = served.catalog.evaluate(query);
      const { result, meta } = await settle(store.read(query, { consistency: "default" }));
      assert.deepEqual(result, withoutSince(expected.result), JSON.stringify(query));
      if (query.kind !== "txnRead") assert.equal(meta.index, expected.index, JSON.stringify(query));
      assert.equal(meta.knownLeader, true);
    }
  });

  it("a client agent's store returns instances without node indexes, and looks up by address", async () => {
    const { served, store, settle } = await pair();
    const unapplied = { createIndex: 0, modifyIndex: 0 };
    const { result } = await settle(
      store.read<"serviceInstances">({ kind: "serviceInstances", service: "web" }, { consistency: "stale" }),
    );
    const expected = served.catalog.evaluate<"serviceInstances">({ kind: "serviceInstances", service: "web" }).result;
    assert.deepEqual(
      result,
      expected.map(({ node, service }) => ({ node: { ...node, ...unapplied }, service })),
    );
    const found = await settle(store.read<"byAddress">({ kind: "byAddress", address: "10.0.0.9" }, { consistency: "stale" }));
    assert.deepEqual(found.result.nodes, []);
    assert.deepEqual(
      found.result.services.map(({ service }) => service.id),
      ["web1", "web1-sidecar"],
    );
    const node = await settle(store.read<"byAddress">({ kind: "byAddress", address: "10.0.0.2" }, { consistency: "stale" }));
    assert.deepEqual(
      node.result.nodes.map((record) => record.node),
      ["n2"],
    );
  });

  it("a client agent's store fetches a node or service dump in one RPC", async () => {
    const { served, store, settle } = await pair();
    const withoutRest = (found: QueryResults["nodeDump"]) =>
      found.map(({ node: { id, node, address, taggedAddresses, meta }, services, checks }) => ({
        node: { id, node, address, taggedAddresses, meta },
        services,
        checks,
      }));
    const { result, meta } = await settle(store.read<"nodeDump">({ kind: "nodeDump" }, { consistency: "default" }));
    const expected = served.catalog.evaluate({ kind: "nodeDump" });
    assert.deepEqual([result, meta.index], [withoutSince(withoutRest(expected.result)), expected.index]);
    assert.equal(result[0]?.services.length, 2);
    const one = await settle(store.read<"nodeInfo">({ kind: "nodeInfo", node: "N1" }, { consistency: "default" }));
    assert.deepEqual(one.result, result[0]);
    await settle(store.read({ kind: "serviceDump" }, { consistency: "default" }));
    assert.deepEqual(methodsOf(served), ["Internal.NodeDump", "Internal.NodeInfo", "Internal.ServiceDump"]);
  });

  it("a client agent's store forwards KV, catalog and session writes and returns their results", async () => {
    const { served, store, settle } = await pair();
    const write = (command: Command) => settle(store.write(command));
    const kv = (op: Extract<Command, { kind: "kv" }>["op"]): Command => ({ kind: "kv", op, now: 0 });
    const value = utf8("x");
    assert.deepEqual(await write(kv({ op: "set", key: "k", value, flags: 7 })), { kind: "conditional", isApplied: true });
    const { modifyIndex } = served.catalog.evaluate<"kvGet">({ kind: "kvGet", key: "k" }).result ?? { modifyIndex: 0 };
    assert.deepEqual(await write(kv({ op: "cas", key: "k", value, flags: 7, index: 1 })), {
      kind: "conditional",
      isApplied: false,
    });
    assert.deepEqual(await write(kv({ op: "cas", key: "k", value: utf8("y"), flags: 7, index: modifyIndex })), {
      kind: "conditional",
      isApplied: true,
    });
    assert.deepEqual(await write(kv({ op: "acquire", key: "k", value, flags: 0, session: sessionId })), {
      kind: "conditional",
      isApplied: true,
    });
    assert.deepEqual(await write(kv({ op: "release", key: "k", value, flags: 0, session: sessionId })), {
      kind: "conditional",
      isApplied: true,
    });
    assert.deepEqual(await write(kv({ op: "deleteCas", key: "k", index: 1 })), { kind: "conditional", isApplied: false });
    assert.deepEqual(await write(kv({ op: "delete", key: "k" })), { kind: "conditional", isApplied: true });
    assert.deepEqual(await write(kv({ op: "deleteTree", prefix: "a/" })), { kind: "conditional", isApplied: true });
    assert.equal(served.catalog.evaluate<"kvList">({ kind: "kvList", prefix: "a/" }).result.length, 0);

    const again = { ...registration, node: "n3", id: "", service: sidecar, checks: [check("c9", "web1-sidecar", "warning")] };
    assert.deepEqual(await write(again), { kind: "done" });
    const n3 = served.catalog.evaluate<"nodeServices">({ kind: "nodeServices", node: "n3" }).result;
    assert.deepEqual(
      n3?.services.map(({ proxy }) => proxy),
      [sidecar.proxy],
    );
    const [kept] = served.catalog.evaluate<"nodeChecks">({ kind: "nodeChecks", node: "n3" }).result;
    assert.deepEqual(kept?.definition, check("", "", "").definition);
    assert.deepEqual(await write({ kind: "deregister", node: "n3", serviceId: undefined, checkId: "c9", now: 0 }), {
      kind: "done",
    });

    const created = await write({
      kind: "sessionCreate",
      session: {
        id: "",
        name: "s",
        node: "n1",
        lockDelay: 15_000,
        behavior: "release",
        ttl: "10s",
        nodeChecks: [],
        serviceChecks: undefined,
        checks: undefined,
      },
      now: 0,
    });
    const id = created.kind === "session" ? created.id : "";
    assert.equal(served.catalog.evaluate<"session">({ kind: "session", id }).result?.lockDelay, 15_000);
    assert.equal((await settle(store.renewSession(id)))?.id, id);
    assert.deepEqual(await write({ kind: "sessionDestroy", id, now: 0 }), { kind: "done" });
    assert.equal(await settle(store.renewSession(id)), undefined);
  });

  it("a client agent's store forwards transactions and returns their results or errors", async () => {
    const { store, settle } = await pair();
    const kv = (verb: string, key: string): TxnOp =>
      ({ on: "kv", verb, key, value: utf8("t"), flags: 0, index: 0, session: "" }) as TxnOp;
    const {
      createIndex: _c,
      modifyIndex: _m,
      ...node
    } = {
      id: "",
      node: "t1",
      address: "10.1.1.1",
      datacenter: "dc1",
      taggedAddresses: undefined,
      meta: { a: "b" },
      createIndex: 0,
      modifyIndex: 0,
    };
    const done = await settle(
      store.write({
        kind: "txn",
        ops: [
          kv("set", "t"),
          kv("get", "t"),
          { on: "node", verb: "set", node: { ...node, modifyIndex: 0 } },
          { on: "service", verb: "set", node: "t1", service: { ...web, modifyIndex: 0 } },
          { on: "check", verb: "set", node: "t1", check: { ...check("tc", "", "passing"), modifyIndex: 0 } },
        ],
        now: 0,
      }),
    );
    assert.equal(done.kind, "txn");
    if (done.kind !== "txn") return;
    assert.deepEqual(done.errors, []);
    assert.deepEqual(
      done.results.map(({ on }) => on),
      ["kv", "kv", "node", "service", "check"],
    );
    const failed = await settle(store.write({ kind: "txn", ops: [kv("get", "none")], now: 0 }));
    assert.deepEqual(failed, { kind: "txn", results: [], errors: [{ opIndex: 0, what: `key "none" doesn't exist` }] });
  });

  it('a client agent\'s store prefixes server errors with "rpc error making call"', async () => {
    const { store, settle } = await pair();
    await assert.rejects(settle(store.read({ kind: "nodes", filter: "Foo == 3" }, { consistency: "default" })), {
      code: "rejected",
      message: 'rpc error making call: Failed to create boolean expression evaluator: Selector "Foo" is not valid',
    });
    await assert.rejects(settle(store.read({ kind: "nodes" }, { consistency: "default", datacenter: "dc9" })), {
      code: "no-datacenter",
      message: "rpc error making call: No path to datacenter",
    });
    const result = await settle(
      store.write({ kind: "kv", op: { op: "acquire", key: "k", value: utf8(""), flags: 0, session: "" }, now: 0 }),
    );
    assert.deepEqual(result, { kind: "rejected", message: "rpc error making call: missing session" });
  });

  it("a client agent's store returns the server's leader, peers and datacenters", async () => {
    const { store, settle } = await pair();
    assert.equal(await settle(store.call(leaderCall)), "127.0.0.1:8300");
    assert.deepEqual(await settle(store.call(peersCall)), ["127.0.0.1:8300"]);
    assert.deepEqual(await settle(store.call(datacentersCall)), ["dc1"]);
  });
});

describe("blocking queries of a client agent", () => {
  it("a client agent serves 100 blocking queries on one key with one RPC", async () => {
    const { served, store, settle } = await pair();
    const first = await settle(store.readShared(page("a/b")));
    methodsOf(served);
    const waiting = Array.from({ length: 100 }, () =>
      store.readShared(page("a/b"), { minIndex: first.meta.index, wait: 60_000 }),
    );
    await served.world.pass(1000);
    assert.deepEqual(methodsOf(served), ["KVS.Get"]);
    served.set("a/b", "new");
    const results = await settle(Promise.all(waiting), 1000);
    assert.equal(new Set(results.map(({ rendered }) => rendered)).size, 1);
    assert.ok(results.every(({ meta }) => meta.index > first.meta.index));
    assert.deepEqual(methodsOf(served), []);
  });

  it("a client agent returns a blocking query with an older index at once while others keep waiting", async () => {
    const { served, store, settle } = await pair();
    const { meta } = await settle(store.readShared(page("a/b")));
    void store.readShared(page("a/b"), { minIndex: meta.index, wait: 60_000 });
    await served.world.pass(10);
    const late = await settle(store.readShared(page("a/b"), { minIndex: meta.index - 1, wait: 60_000 }), 1000);
    assert.equal(late.meta.index, meta.index);
  });

  it("a client agent's blocking query returns the unchanged result when its own wait time expires", async () => {
    const { served, store, settle } = await pair();
    const { meta } = await settle(store.readShared(page("a/b")));
    methodsOf(served);
    const start = served.world.now;
    const alone = await settle(store.readShared(page("a/b"), { minIndex: meta.index, wait: 10_000 }));
    assert.equal(alone.meta.index, meta.index);
    assert.ok(served.world.now - start >= 10_000 && served.world.now - start < 10_100);
    assert.deepEqual(methodsOf(served), ["KVS.Get"]);

    const long = store.readShared(page("a/b"), { minIndex: meta.index, wait: 60_000 });
    const short = await settle(store.readShared(page("a/b"), { minIndex: meta.index, wait: 5000 }), 7000);
    assert.equal(short.meta.index, meta.index);
    assert.deepEqual(methodsOf(served), ["KVS.Get", "KVS.Get"]);
    served.set("a/b", "news");
    assert.ok((await settle(long, 100)).meta.index > meta.index);
  });

  it("a client agent rejects cancelled blocking queries and still serves later RPCs", async () => {
    const { served, store, settle } = await pair();
    const { meta } = await settle(store.readShared(page("a/b")));
    const controllers = [new AbortController(), new AbortController()];
    const waiting = controllers.map((controller) =>
      store.readShared(page("a/b"), { minIndex: meta.index, wait: 60_000, cancel: controller.signal }),
    );
    const outcomes = Promise.allSettled(waiting);
    await served.world.pass(100);
    controllers[0]?.abort();
    await served.world.pass(100);
    controllers[1]?.abort();
    const settled = await settle(outcomes, 100);
    assert.ok(settled.every((outcome) => outcome.status === "rejected" && outcome.reason.code === "cancelled"));
    await served.world.pass(100);
    served.set("a/b", "nobody waits");
    assert.equal(await settle(store.call(leaderCall)), "127.0.0.1:8300");
  });

  it("stopping a client agent's store rejects its pending blocking queries", async () => {
    const { served, store, settle } = await pair();
    const { meta } = await settle(store.readShared(page("a/b")));
    const waiting = store.readShared(page("a/b"), { minIndex: meta.index, wait: 60_000 });
    const outcome = assert.rejects(waiting, { code: "closed" });
    await served.world.pass(10);
    store.stop();
    await outcome;
  });
});

describe("the servers of a client agent", () => {
  it('a client agent without servers fails a read with "No known Consul servers"', async () => {
    const { store, settle } = await pair([]);
    await assert.rejects(settle(store.read({ kind: "nodes" }, { consistency: "stale" })), { message: "No known Consul servers" });
  });

  it("a client agent immediately skips a server that refuses connections, for reads and writes", async () => {
    const { served, servers, store, settle } = await pair();
    servers.set([
      { name: "gone", address: { host: "127.0.0.2", port: 8300 } },
      { name: host, address: { host, port: 8300 } },
    ]);
    const start = served.world.now;
    await settle(store.read({ kind: "nodes" }, { consistency: "stale" }));
    servers.failed({ name: host, address: { host, port: 8300 } });
    assert.deepEqual(await settle(store.write({ kind: "kv", op: { op: "set", key: "w", value: utf8(""), flags: 0 }, now: 0 })), {
      kind: "conditional",
      isApplied: true,
    });
    assert.ok(served.world.now - start < 1000);
  });

  it("a client agent returns the last connection error after rpc_hold_timeout if no server is reachable", async () => {
    const { served, servers, store, settle } = await pair([]);
    servers.set([{ name: "gone", address: { host: "127.0.0.2", port: 8300 } }]);
    const start = served.world.now;
    await assert.rejects(settle(store.read({ kind: "nodes" }, { consistency: "stale" })), {
      message: "rpc error getting client: failed to get conn: dial tcp 127.0.0.2:8300: connect: connection refused",
    });
    const took = served.world.now - start;
    assert.ok(took >= 7000 && took < 7600, `${took}`);
  });

  it("a client agent holds an RPC for 7s without a leader and completes it once one is elected", async () => {
    const { served, store, settle } = await pair();
    served.leading = false;
    const start = served.world.now;
    await assert.rejects(settle(store.read({ kind: "nodes" }, { consistency: "default" })), {
      code: "no-leader",
      message: "rpc error making call: No cluster leader",
    });
    assert.ok(served.world.now - start >= 7000);
    const held = store.write({ kind: "kv", op: { op: "set", key: "w", value: utf8(""), flags: 0 }, now: 0 });
    await served.world.pass(3000);
    served.leading = true;
    assert.deepEqual(await settle(held, 1000), { kind: "conditional", isApplied: true });
  });

  it("a client agent retries a read on another server after a closed connection, but not a write", async () => {
    const served = await servedCatalog();
    const holding = new Map(served.handlers);
    holding.set("KVS.Get", () => new Promise(() => {}));
    holding.set("KVS.Apply", () => new Promise(() => {}));
    const dying = await startServer({ ...served, handlers: holding } as ServedCatalog, "127.0.0.2");
    await startServer(served, host);
    const { store, servers } = await clientOf(served, []);
    servers.set([{ name: "dying", address: { host: "127.0.0.2", port: 8300 } }]);
    const write = store.write({ kind: "kv", op: { op: "set", key: "w", value: utf8(""), flags: 0 }, now: 0 });
    const outcome = write.then(
      () => "",
      (error: Error) => error.message,
    );
    const read = store.read({ kind: "kvGet", key: "a" }, { consistency: "stale" });
    await served.world.pass(100);
    servers.set([
      { name: "dying", address: { host: "127.0.0.2", port: 8300 } },
      { name: host, address: { host, port: 8300 } },
    ]);
    await dying.stop();
    assert.match(await served.world.settle(outcome), /^rpc error making call: /);
    assert.equal((await served.world.settle(read)).result, undefined);
  });

  it("a client agent rebalances within three minutes to a server that responds to Status.Ping", async () => {
    const { served, servers, lines } = await pair();
    servers.set([
      { name: "gone", address: { host: "127.0.0.2", port: 8300 } },
      { name: host, address: { host, port: 8300 } },
    ]);
    methodsOf(served);
    await served.world.pass(181_000);
    assert.deepEqual(methodsOf(served), ["Status.Ping"]);
    assert.equal(servers.first()?.name, host);
    assert.ok(lines.includes("debug: Rebalanced servers, new active server"));
    servers.stop();
  });
});
