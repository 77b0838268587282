/** Guarded reads and writes against a model that decides and filters row by row. */
import { isDeepStrictEqual } from "node:util";
import type { Change, RetentionHorizon } from "../../../../../core/state/catalog/model/changes.ts";
import type { Query, QueryKind, QueryResults } from "../../../../../core/state/catalog/model/queries.ts";
import type { NodeInfo } from "../../../../../core/state/catalog/model/records.ts";
import { assert, describe, it } from "../../../../support/harness.ts";
import { fc } from "../../../../support/property.ts";
import { checkFields, registration, serviceFields } from "../../../../support/registration.ts";
import { settle } from "../../../../support/virtual-clock.ts";
import { fillCatalog } from "../../../state/catalog/long-catalog.ts";
import { anyCommand, sessionIds } from "../../../state/catalog/random-commands.ts";
import { Fixture, kvOp, set, waitMillis } from "../fixture.ts";

const nodeNames = ["", "n", "n1", "n2", "N2"];
const names = { key: ["", "a", "a/", "a/b", "b"], node: nodeNames, session: nodeNames, service: ["", "w", "web", "db", "proxy"] };
const subjects = Object.entries(names).flatMap(([kind, all]) =>
  all.flatMap((name) => [`${kind}:${name}`, `${kind}_prefix:${name}`]),
);
const anyRights = fc.record({
  defaultPolicy: fc.constantFrom("allow", "deny"),
  levels: fc.dictionary(fc.constantFrom(...subjects), fc.constantFrom("deny", "read", "write"), { minKeys: 4, maxKeys: 20 }),
});
interface Rights {
  readonly defaultPolicy: "allow" | "deny";
  readonly levels: Readonly<Record<string, string>>;
}

function levelOf({ levels, defaultPolicy }: Rights, kind: string, given: string): string {
  const folded = (text: string) => (kind === "key" ? text : text.toLowerCase());
  const ruled = (subject: string) =>
    ["deny", "write", "read"].find((one) =>
      Object.entries(levels).some(([key, level]) => folded(key) === subject && level === one),
    );
  const name = folded(given);
  let level = ruled(`${kind}:${name}`);
  for (let length = name.length; length >= 0; length--) level ??= ruled(`${kind}_prefix:${name.slice(0, length)}`);
  return level ?? (defaultPolicy === "allow" ? "write" : "deny");
}

function fixtureWith({ levels, defaultPolicy }: Rights): Fixture {
  const fixture = new Fixture({ defaultPolicy });
  fixture.grant(
    "t",
    Object.entries(levels)
      .map((rule) => rule.join(":"))
      .join(" "),
  );
  return fixture;
}

/** A reader from whom nothing can be hidden has the indexes of an agent without ACLs. */
function narrowed(rights: Rights): Rights {
  return { ...rights, levels: { ...rights.levels, "key:a/z": "deny", "node:z": "deny", "session:z": "deny" } };
}

const queries: readonly Query[] = [
  ...["", "a/"].flatMap((prefix): Query[] => [
    { kind: "kvList", prefix },
    { kind: "kvKeys", prefix, separator: "/" },
    { kind: "txnRead", ops: [kvOp("get-tree", prefix || "a")] },
  ]),
  ...(["nodes", "services", "nodeDump", "serviceDump", "sessions", "coordinates", "changes"] as const).map((kind) => ({ kind })),
  ...["n1", "n2"].flatMap((node) =>
    (["nodeServices", "nodeChecks", "nodeInfo", "nodeSessions"] as const).map((kind) => ({ kind, node })),
  ),
  ...["web", "DB"].flatMap((service): Query[] => [
    { kind: "serviceInstances", service, tags: ["x"] },
    { kind: "serviceInstances", service, through: "connect" },
    { kind: "checkedInstances", service, passingOnly: false },
    { kind: "serviceChecks", service },
  ]),
  { kind: "changes", resets: true },
  { kind: "nodes", filter: 'Meta.rack == "r1"' },
  { kind: "checksInState", state: "any", nodeMeta: { rack: "r1" } },
  { kind: "checksSince", node: "", service: "" },
  { kind: "byAddress", address: "10.0.0.1" },
  { kind: "session", id: sessionIds[0] as string },
];

/** Tells the kind of a row by its fields, so that it shares nothing with the ACL layer's tables. */
function isVisible(rights: Rights, given: unknown): boolean {
  const row = given as Readonly<Record<string, unknown>>;
  const may = (kind: string, field: string) => !row[field] || levelOf(rights, kind, row[field] as string) !== "deny";
  if (typeof row["node"] === "object")
    return isVisible(rights, row["node"]) && isVisible(rights, { ...(row["service"] as object), node: "" });
  return (
    may("key", "key") &&
    may("behavior" in row ? "session" : "node", "node") &&
    may("service", "service") &&
    may("service", "serviceName")
  );
}

function expected(fixture: Fixture, rights: Rights, query: Query): unknown {
  const whole = <Kind extends QueryKind>(request: Query & { kind: Kind }) =>
    fixture.catalog.evaluate<QueryKind>(request).result as QueryResults[Kind];
  const kept = <Row>(rows: readonly Row[]) => rows.filter((row) => row !== undefined && isVisible(rights, row));
  const keptServices = (all: NodeInfo["services"]) => all.filter(({ service }) => isVisible(rights, { service }));
  const inner = (info?: Partial<NodeInfo>) =>
    info && { ...info, services: keptServices(info.services ?? []), ...(info.checks && { checks: kept(info.checks) }) };
  switch (query.kind) {
    case "kvKeys": {
      const keys = kept(whole({ kind: "kvList", prefix: query.prefix })).map(({ key }) => key);
      return [...new Set(keys.map((key) => key.slice(0, key.indexOf("/", query.prefix.length) + 1 || undefined)))];
    }
    case "txnRead":
      return { errors: [], results: whole<"txnRead">(query).results.filter(({ record }) => isVisible(rights, record)) };
    case "changes":
      return whole<"changes">(query).flatMap((change): (Change | RetentionHorizon)[] => {
        if (change.kind === "horizon" || change.kind === "reset" || change.kind === "ready") return [change];
        const [before] = kept([change.before]);
        const [after] = kept([change.after]);
        return before || after ? [{ ...change, before, after } as Change] : [];
      });
    case "nodeDump":
      return kept(whole<"nodeDump">(query)).map(inner);
    case "nodeInfo":
    case "nodeServices":
      return inner(kept([whole<"nodeInfo" | "nodeServices">(query)])[0]);
    case "session":
      return kept([whole(query)])[0];
    case "byAddress":
      return { nodes: kept(whole<"byAddress">(query).nodes), services: kept(whole<"byAddress">(query).services) };
    default:
      return "through" in query && !isVisible(rights, { service: query.service }) ? [] : kept(whole(query) as readonly unknown[]);
  }
}

const anyPast = fc.array(anyCommand, { minLength: 15, maxLength: 40 });
/** The answers of these show every visible row that they look at. */
const plain = queries.filter((query) => !/changes|txnRead|kvKeys|"services"|tags|filter|nodeMeta/.test(JSON.stringify(query)));

describe("AclStore with random permissions and catalogs", () => {
  it("AclStore reads equal the unfiltered result with each unreadable row removed", async () => {
    await fc.assert(
      fc.property(anyRights, anyPast, async (rights, past) => {
        const fixture = fixtureWith(rights);
        fixture.grant("all", "key_prefix::read node_prefix::read service_prefix::read session_prefix::read");
        fixture.apply(...past);
        for (const query of queries) {
          const wanted = expected(fixture, rights, query);
          await fixture.read("all", query);
          assert.deepEqual((await fixture.read("t", query)).rendered.result, wanted);
          assert.deepEqual(
            fixture.aclStore.sharedNow<{ result: unknown }>(fixture.keyOf(query), "default", "t")?.rendered.result,
            wanted,
          );
          assert.deepEqual((await fixture.aclStore.read<QueryKind>(query, { consistency: "stale", token: "t" })).result, wanted);
        }
      }),
      { numRuns: 60 },
    );
  });

  it("AclStore wakes a blocking query and changes its index exactly when the filtered result changes", async () => {
    await fc.assert(
      fc.property(anyRights, anyPast, anyCommand, async (given, past, next) => {
        const fixture = fixtureWith(narrowed(given));
        fixture.apply(...past);
        const before = await Promise.all(plain.map(async (query) => ({ query, ...(await fixture.read("t", query)) })));
        const waiting = before.map(async ({ query, meta, rendered }) => {
          const after = await fixture.read("t", query, meta.index);
          const isNews = !isDeepStrictEqual(after.rendered.result, rendered.result);
          const seen = { query, isWoken: fixture.clock.monotonic() === 0, hasMoved: after.meta.index !== meta.index };
          return [seen, { query, isWoken: isNews, hasMoved: isNews }];
        });
        await settle();
        fixture.apply(next);
        await settle();
        await fixture.clock.advance(waitMillis);
        for (const [seen, wanted] of await Promise.all(waiting)) assert.deepEqual(seen, wanted);
      }),
      { numRuns: 150 },
    );
  });

  it("AclStore's index for an uncached read rises with every visible change and with no hidden one", async () => {
    const lists: Query[] = [
      ...queries.filter(({ kind }) => !/changes|txnRead|coordinates/.test(kind)),
      { kind: "checksInState", state: "passing" },
    ];
    await fc.assert(
      fc.property(anyRights, anyPast, async (given, past) => {
        const fixture = fixtureWith(narrowed(given));
        const read = (peer: Fixture) =>
          Promise.all(lists.map((query) => peer.aclStore.read<QueryKind>(query, { consistency: "stale", token: "t" })));
        // A service's name may be shown without its node.
        const mayShow = (row?: object) => row !== undefined && isVisible(given, "service" in row ? { ...row, node: "" } : row);
        let before = await read(fixture.peer());
        for (const command of past) {
          const cursor = { index: fixture.catalog.lastIndex };
          fixture.apply(command);
          const changes = fixture.catalog.evaluate({ kind: "changes", after: cursor }).result;
          const isHidden = !changes.some((change) => change.kind !== "horizon" && [change.before, change.after].some(mayShow));
          const after = await read(fixture.peer());
          for (const [at, { result, meta }] of after.entries()) {
            const old = before[at] as (typeof before)[number];
            const rise = Math.sign(meta.index - old.meta.index);
            const allowed = !isDeepStrictEqual(result, old.result) ? [1] : isHidden ? [0] : [0, 1];
            assert.ok(allowed.includes(rise), `${JSON.stringify(lists[at])}: from ${old.meta.index} to ${meta.index}`);
          }
          before = after;
        }
      }),
      { numRuns: 15 },
    );
  });

  it("AclStore writes change only rows the token may write, even when other commands commit first", async () => {
    await fc.assert(
      fc.property(anyRights, anyPast, anyPast, async (rights, past, tried) => {
        const fixture = fixtureWith(rights);
        // The end of a session releases keys, whoever causes it.
        const others = past.filter(({ kind }) => kind !== "sessionCreate");
        fixture.apply(...others);
        const changes: (Change | RetentionHorizon)[] = [];
        for (const [at, command] of tried.filter(({ kind }) => kind !== "sessionCreate").entries()) {
          fixture.ahead.push(...others.slice(at, at + 3));
          const index = fixture.catalog.lastIndex + fixture.ahead.length;
          await Promise.allSettled([fixture.aclStore.write(command, { token: "t" })]);
          if (fixture.catalog.lastIndex > index)
            changes.push(...fixture.catalog.evaluate({ kind: "changes", after: { index } }).result);
        }
        const may = (kind: string, name: string) => levelOf(rights, kind, name) === "write";
        for (const change of changes) {
          if (change.kind === "key") assert.ok([change.before, change.after].every((row) => !row || may("key", row.key)));
          if (change.kind === "node") assert.ok([change.before, change.after].every((row) => !row || may("node", row.node)));
          if (change.kind === "service" && change.after) assert.ok(may("service", change.after.service));
          if (change.kind !== "check" || change.after === undefined) continue;
          for (const { node, serviceName } of [change.before ?? change.after, change.after])
            assert.ok(serviceName === "" ? may("node", change.after.node) : may("service", serviceName), node);
        }
      }),
    );
  });
});

describe("AclStore with large results", () => {
  it("AclStore filters large results like small ones, and treats a fully hidden one as small", async () => {
    const levels = { "key_prefix:app/1/n00": "read", "node_prefix:n000": "read", "node:n1": "read", "service:web": "read" };
    const rights = { defaultPolicy: "deny", levels } as const;
    const fixture = fixtureWith(rights);
    fixture.grant("blind", "");
    fillCatalog((command) => fixture.apply(command));
    for (let at = 0; at <= 2000; at++)
      fixture.apply(
        registration("n1", { service: serviceFields(`s${at}`), checks: [checkFields(`c${at}`, { serviceId: `s${at}` })] }),
      );
    const long = queries.filter((query) => fixture.catalog.isLong(query));
    assert.ok(long.length >= 15);
    for (const query of long) {
      assert.deepEqual((await fixture.read("t", query)).rendered.result, expected(fixture, rights, query));
      if (query.kind === "changes") await assert.rejects(fixture.read("blind", query), { code: "permission-denied" });
      else assert.equal((await fixture.read("blind", query)).rendered.isLong, false);
    }
    const list = { kind: "kvList", prefix: "" } as const;
    const { meta } = await fixture.read("t", list);
    const waiting = fixture.read("t", list, meta.index);
    for (const key of ["hidden", "app/1/n00"]) {
      await settle();
      fixture.apply(set(key));
    }
    assert.deepEqual((await waiting).meta, { ...meta, index: fixture.catalog.lastIndex, isFiltered: true });
  });
});
