/**
 * An answer that is made item by item equals the one that is made at once, whatever is written
 * meanwhile.
 */

import { utf8 } from "../../../../../core/base/bytes.ts";
import { Catalog } from "../../../../../core/state/catalog/catalog.ts";
import type { Command, KvOp } from "../../../../../core/state/catalog/model/commands.ts";
import { type Query, resultFromItems, type StreamedEvaluation } from "../../../../../core/state/catalog/model/queries.ts";
import { ResultFilter } from "../../../../../core/state/catalog/model/result-filter.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { registration, serviceFields } from "../../../../support/registration.ts";
import { fillCatalog } from "../long-catalog.ts";

class World {
  readonly catalog = new Catalog();
  #index = 0;

  apply(command: Command): void {
    this.catalog.apply(++this.#index, command);
  }

  kv(op: KvOp): void {
    this.apply({ kind: "kv", op, now: 0 });
  }

  set(key: string, value = key): void {
    this.kv({ op: "set", key, value: utf8(value), flags: 0 });
  }
}

/** Some of its keys are deleted again. */
function filled(): World {
  const world = new World();
  fillCatalog((command) => world.apply(command));
  for (let at = 0; at < 2001; at++) world.apply(registration("large", { service: serviceFields("on-large", { id: `s${at}` }) }));
  world.kv({ op: "deleteTree", prefix: "app/7/" });
  world.kv({ op: "delete", key: "app/8/n0008" });
  return world;
}

const queries: readonly Query[] = [
  { kind: "kvList", prefix: "" },
  { kind: "kvList", prefix: "app/" },
  { kind: "kvKeys", prefix: "", separator: "" },
  { kind: "kvKeys", prefix: "app/", separator: "/" },
  { kind: "kvKeys", prefix: "app", separator: "/n" },
  { kind: "nodes" },
  { kind: "services" },
  { kind: "serviceInstances", service: "web" },
  { kind: "checkedInstances", service: "web", passingOnly: true },
  { kind: "serviceChecks", service: "web", filter: 'Status == "critical"' },
  { kind: "checksInState", state: "any" },
  { kind: "checksInState", state: "passing" },
  { kind: "nodeServices", node: "large" },
  { kind: "nodeServices", node: "large", filter: 'Service == "on-large"' },
  { kind: "nodeInfo", node: "large" },
  { kind: "nodeDump" },
  { kind: "nodeDump", filter: 'Checks.Status == "critical"' },
  { kind: "serviceDump" },
  { kind: "serviceDump", filter: '"t3" in Service.Tags' },
];

describe("Catalog.evaluateLong", () => {
  for (const query of queries) {
    it(`evaluateLong ignores concurrent writes: ${JSON.stringify(query)}`, () => {
      const world = filled();
      const { result, index, watchTopics, invalidationTopics } = world.catalog.evaluate(query);
      const long = world.catalog.evaluateLong(query);
      assert.ok(long !== undefined);
      const found: unknown[] = [];
      const items = long.items();
      let next = items.next();
      for (let at = 0; next.done !== true; next = items.next(), at++) {
        if (next.value !== undefined) found.push(next.value);
        if (at % 100 !== 0) continue;
        // Change, delete and add rows before and after the current position.
        world.set(`app/29/n${String(2999 - 30 * (at / 100)).padStart(4, "0")}`, "changed");
        world.kv({ op: "deleteTree", prefix: `app/${(at / 100) % 30}/` });
        world.set(`app/${at % 30}/new`);
        world.apply({
          kind: "deregister",
          node: `n${String(at).padStart(4, "0")}`,
          serviceId: undefined,
          checkId: undefined,
          now: 0,
        });
      }
      long.release();
      assert.deepEqual(resultFromItems(query.kind, found as never), result);
      assert.deepEqual(
        { index: next.value, watchTopics: long.watchTopics, invalidationTopics: long.invalidationTopics },
        { index, watchTopics, invalidationTopics },
      );
    });
  }

  const folders = { kind: "kvKeys", prefix: "tree/", separator: "/" } as const;

  function withFolders(): World {
    const world = new World();
    for (let at = 0; at < 9000; at++) world.set(`tree/${at % 3}/${at}`);
    return world;
  }

  function listFolders({ catalog }: World, resultFilter?: ResultFilter) {
    const long = catalog.evaluateLong(folders, resultFilter) as StreamedEvaluation;
    const items = long.items();
    const all: unknown[] = [];
    let next = items.next();
    for (; next.done !== true; next = items.next()) all.push(next.value);
    long.release();
    const result = all.filter((item) => item !== undefined);
    return { index: next.value, result, pauses: all.length - result.length };
  }

  it("a repeated listing with a separator pauses once for each folder, however many keys it has", () => {
    const world = withFolders();
    assert.ok(listFolders(world).pauses > 30);
    world.set("tree/1/4", "changed");
    assert.deepEqual(listFolders(world), { index: 9001, result: ["tree/0/", "tree/1/", "tree/2/"], pauses: 4 });
  });

  it("a listing that skips folders has the index and names of one that visits every key", () => {
    const world = withFolders();
    const write = { on: "kv", verb: "set", key: "tree/0/undone", value: utf8(""), flags: 0, index: 1, session: "" } as const;
    const failing = [write, { ...write, verb: "cas" }] as const;
    const changes = [
      () => world.set("outside"),
      () => world.set("tree/1/\u{10ffff}a"),
      () => world.set("tree/1/\u{10ffff}b"),
      () => world.set("tree/10"),
      () => world.apply({ kind: "txn", ops: failing, now: 0 }),
      () => world.kv({ op: "delete", key: "tree/10" }),
      () => world.apply({ kind: "tombstonesReap", index: world.catalog.lastIndex }),
      () => world.kv({ op: "deleteTree", prefix: "tree/2" }),
    ];
    for (const change of changes) {
      listFolders(world);
      change();
      const { index, result } = world.catalog.evaluate(folders);
      assert.equal(listFolders(world).index, index);
      assert.deepEqual(listFolders(world).result, result);
    }
  });

  it("a repeated listing with a separator still shows a restricted reader only what it may see", () => {
    const world = withFolders();
    listFolders(world);
    const shows = (_subject: string, key: string) => key === "tree/1/4" || key === "tree/1/7";
    const resultFilter = new ResultFilter({ shows, showsKeysBelow: () => true, secretMask: "" });
    assert.deepEqual([listFolders(world, resultFilter).result, resultFilter.latest], [["tree/1/"], 8]);
  });

  it("Catalog.evaluateLong returns 3,000 node sessions or coordinates incrementally", () => {
    const world = filled();
    const coordinate = { vec: [0], error: 1, adjustment: 0, height: 0 };
    const fields = { name: "", lockDelay: 0, behavior: "release", ttl: "", serviceChecks: undefined, checks: undefined } as const;
    for (let at = 0; at < 3000; at++) {
      const number = String(at).padStart(4, "0");
      const id = `00000000-0000-0000-0000-00000000${number}`;
      world.apply({ kind: "sessionCreate", session: { ...fields, id, node: "large", nodeChecks: [] }, now: 0 });
      world.apply({ kind: "coordinates", updates: [{ node: `n${number}`, segment: "", coordinate }] });
    }
    for (const query of [{ kind: "nodeSessions", node: "large" }, { kind: "coordinates" }] as const) {
      const items = [...(world.catalog.evaluateLong(query)?.items() ?? [])].filter((item) => item !== undefined);
      assert.equal(items.length, 3000, query.kind);
    }
  });

  it("Catalog.evaluateLong returns undefined for a small result in a large catalog", () => {
    const { catalog } = filled();
    const short: readonly Query[] = [
      { kind: "kvGet", key: "app/1/n0001" },
      { kind: "kvList", prefix: "app/1/" },
      { kind: "kvKeys", prefix: "app/2", separator: "" },
      { kind: "serviceInstances", service: "db" },
      { kind: "checksInState", state: "critical" },
      { kind: "nodeServices", node: "n0001" },
    ];
    for (const query of short) assert.equal(catalog.evaluateLong(query), undefined, JSON.stringify(query));
  });

  it("Catalog.isLong is true for a KV list of a few large values, but not for their keys", () => {
    const world = new World();
    for (let at = 0; at < 5; at++) world.set(`large/${at}`, "x".repeat(300_000));
    assert.equal(world.catalog.isLong({ kind: "kvList", prefix: "large/" }), true);
    assert.equal(world.catalog.isLong({ kind: "kvKeys", prefix: "large/", separator: "" }), false);
  });
});
