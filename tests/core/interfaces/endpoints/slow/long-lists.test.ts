/**
 * Tests long lists between a server and a client agent. They are encoded and decoded in turns, and
 * must be the same as if they were handled at once.
 */

import { ResponseDecoder } from "../../../../../core/agent/client/response-decoder.ts";
import { type Bytes, equalBytes } from "../../../../../core/base/bytes.ts";
import { Fields } from "../../../../../core/formats/codec/fields.ts";
import { decode, type Encodable, type Encoded, encode } from "../../../../../core/formats/codec/msgpack.ts";
import { sourceFromBytes, ValueReader } from "../../../../../core/formats/codec/value-stream.ts";
import { disabledAclApi } from "../../../../../core/interfaces/api/acl.ts";
import type { SharedRead, StoreApi } from "../../../../../core/interfaces/api/store.ts";
import { rpcEndpoints } from "../../../../../core/interfaces/endpoints/endpoints.ts";
import { readMethodOf } from "../../../../../core/interfaces/endpoints/methods.ts";
import { CancelSource } from "../../../../../core/scheduling/time/cancel-source.ts";
import type { Command } from "../../../../../core/state/catalog/model/commands.ts";
import type { Query, QueryKind } from "../../../../../core/state/catalog/model/queries.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { registration, serviceFields } from "../../../../support/registration.ts";
import { VirtualClock } from "../../../../support/virtual-clock.ts";
import { withoutSince } from "../../../../support/without-since.ts";
import { platformCrypto } from "../../../protocols/swim/support.ts";
import { fillCatalog } from "../../../state/catalog/long-catalog.ts";
import {
  catalogOnly,
  catalogStore,
  clientOf,
  cluster,
  recordingLogger,
  servedCatalog,
  startServer,
  testConfig,
} from "../rpc-pair.ts";

const meta = { index: 7, knownLeader: true, lastContact: 0 };

/** Calls a handler, and returns the shared read that it asks of the store. */
async function sharedReadOf(
  method: string,
  args: { readonly [field: string]: Encodable },
): Promise<SharedRead<QueryKind, Reply>> {
  let captured: SharedRead<QueryKind, Reply> | undefined;
  const store = {
    readShared(request: SharedRead<QueryKind, Reply>) {
      captured = request;
      return Promise.resolve({ meta, rendered: { fields: {}, bytes: 0 } });
    },
  } as unknown as StoreApi;
  const config = await testConfig();
  const logger = recordingLogger([]);
  const { handlers } = rpcEndpoints({
    ...catalogOnly,
    acl: disabledAclApi,
    store,
    cluster: cluster(),
    config: () => config,
    clock: new VirtualClock(),
    crypto: platformCrypto,
    logger,
  });
  const from = { host: "127.0.0.9", port: 1 };
  const call = { method, from, cancel: new CancelSource() };
  await handlers.get(method)?.(new Fields(decode(encode({ Datacenter: "dc1", ...args }))), call);
  return captured as SharedRead<QueryKind, Reply>;
}

interface Reply {
  readonly fields: { readonly [field: string]: Encoded };
  readonly bytes: number;
}

const calls: readonly (readonly [method: string, args: { readonly [field: string]: Encodable }])[] = [
  ["KVS.List", { Key: "app/" }],
  ["KVS.ListKeys", { Prefix: "" }],
  ["Catalog.ListNodes", {}],
  ["Catalog.ListNodes", { Filter: "Node == none" }],
  ["Catalog.ListNodes", { NodeMetaFilters: new Map([["rack", "none"]]) }],
  ["Catalog.ListServices", {}],
  ["Catalog.ServiceList", {}],
  ["Catalog.ServiceNodes", { ServiceName: "web" }],
  ["Health.ServiceNodes", { ServiceName: "web" }],
  ["Health.ServiceChecks", { ServiceName: "web" }],
  ["Health.ChecksInState", { State: "any" }],
  ["Catalog.NodeServices", { Node: "n0000" }],
  ["Catalog.NodeServiceList", { Node: "n0000" }],
  ["Internal.NodeInfo", { Node: "n0000" }],
  ["Internal.NodeDump", {}],
  ["Internal.NodeDump", { Filter: "Node == none" }],
  ["Internal.ServiceDump", {}],
  ["Session.List", {}],
];

describe("incremental encoding of long RPC responses", () => {
  const { catalog, apply } = catalogStore(new VirtualClock());
  fillCatalog(apply);
  addServices(apply);

  for (const [method, args] of calls) {
    it(`${method} ${JSON.stringify(args)} encodes the same response incrementally as at once`, async () => {
      const { query, render, renderLong } = await sharedReadOf(method, args);
      const { result } = catalog.evaluate<QueryKind>(query);
      const whole = render(result as never, meta);
      const steps = renderLong?.(itemsOf(result) as never, () => meta);
      assert.ok(steps !== undefined);
      let turns = 0;
      let step = steps.next();
      for (; step.done !== true; step = steps.next()) turns++;
      const bytesOf = (reply: Reply): Bytes => encode(reply.fields);
      assert.ok(equalBytes(bytesOf(step.value), bytesOf(whole)));
      assert.equal(step.value.bytes, whole.bytes);
      assert.ok(turns >= Math.floor(whole.bytes / 50_000), `${turns} turns for ${whole.bytes} bytes`);
    });
  }

  it("the RPC methods for KV, catalog, health and session lists support incremental encoding", () => {
    const lists = [
      "kvList",
      "kvKeys",
      "nodes",
      "services",
      "serviceInstances",
      "serviceChecks",
      "checksInState",
      "sessions",
      "checkedInstances",
      "nodeDump",
      "serviceDump",
    ] as const;
    for (const kind of lists) assert.ok(readMethodOf(kind).list !== undefined, kind);
  });
});

/** An answer that is no list is the only item. */
function itemsOf(result: unknown): readonly unknown[] {
  return Array.isArray(result) ? result : [result];
}

const long: readonly Query[] = [
  { kind: "kvList", prefix: "" },
  { kind: "nodes" },
  { kind: "services" },
  { kind: "checkedInstances", service: "web", passingOnly: false },
  { kind: "checkedInstances", service: "web", passingOnly: true },
  { kind: "checksInState", state: "any" },
  { kind: "nodeServices", node: "n0000" },
];

/** A shared read whose rendering is the list of items. */
function collecting(query: Query): SharedRead<QueryKind, { readonly items: readonly unknown[]; readonly index: number }> {
  return {
    key: JSON.stringify(query),
    query,
    options: { consistency: "default" },
    render: () => assert.fail("it is not rendered in one go"),
    *renderLong(all, said) {
      const items: unknown[] = [];
      for (const item of all as Iterable<unknown>) {
        if (item !== undefined) items.push(item);
        yield;
      }
      return { items, index: said().index };
    },
  };
}

/** Adds 3000 services with one instance each. A reply that lists them has half a megabyte. */
function addServices(apply: (command: Command) => unknown): void {
  for (let at = 0; at < 3000; at++) {
    const service = serviceFields(`s${at}`, { tags: ["b".repeat(150), "a"] });
    apply(registration("n0000", { skipNodeUpdate: true, service }));
  }
}

describe("incremental decoding of long RPC responses", () => {
  it("a client agent reads the same long lists as the server has, both incrementally and whole", async () => {
    const served = await servedCatalog();
    fillCatalog(served.apply);
    addServices(served.apply);
    await startServer(served, "127.0.0.1");
    const { store } = await clientOf(served, ["127.0.0.1"]);
    for (const query of long) {
      const expected = served.catalog.evaluate<QueryKind>(query);
      const options = { consistency: "default" } as const;
      const { result, meta: said } = await served.world.settle(store.read(query, options));
      assert.deepEqual(result, withoutSince(expected.result), JSON.stringify(query));
      assert.equal(said.index, expected.index);
      const shared = await served.world.settle(store.readShared(collecting(query)));
      assert.deepEqual(shared.rendered.items, withoutSince(itemsOf(expected.result)), JSON.stringify(query));
      assert.deepEqual([shared.meta.index, shared.rendered.index], [expected.index, expected.index]);
    }
  });

  it("a client agent reuses the unchanged entries of a long list of services", async () => {
    const served = await servedCatalog();
    fillCatalog(served.apply);
    addServices(served.apply);
    await startServer(served, "127.0.0.1");
    const { store } = await clientOf(served, ["127.0.0.1"]);
    const read = async () => (await served.world.settle(store.read({ kind: "services" }, { consistency: "default" }))).result;
    const before = new Set(await read());
    assert.equal((await read()).filter((entry) => before.has(entry)).length, before.size);
  });

  const method = readMethodOf("kvList");
  const query: Query = { kind: "kvList", prefix: "" };
  const entry = { Key: "k", Value: new Uint8Array(100), Flags: 0, LockIndex: 0, Session: "", CreateIndex: 1, ModifyIndex: 1 };
  const reply = encode({ Entries: Array.from({ length: 3000 }, () => entry), Index: 9, KnownLeader: true, LastContact: 0 });

  it("ResponseDecoder yields to other work during a long list, even if all of it has arrived", async () => {
    let turns = 0;
    let looks = 0;
    const soon = (turn: () => void): void => {
      turns++;
      queueMicrotask(turn);
    };
    const clock = Object.assign(new VirtualClock(), { monotonic: () => ++looks, soon });
    const { rendered } = await new ResponseDecoder(clock).rendered(
      method,
      collecting(query),
    )(new ValueReader(sourceFromBytes(reply)));
    assert.deepEqual([(rendered as { items: unknown[] }).items.length, (rendered as { index: number }).index], [3000, 9]);
    assert.ok(turns > 5, `${turns} turns`);
  });

  it("ResponseDecoder rejects a list that is too large to be kept whole", async () => {
    const read = (bytesMax: number) =>
      new ResponseDecoder(new VirtualClock(), bytesMax).whole(method, query)(new ValueReader(sourceFromBytes(reply)));
    await read(4 * reply.length);
    await assert.rejects(read(3 * reply.length), { code: "rate-limited" });
  });
});
