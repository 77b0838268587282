import { FilteredCatalogs } from "../../../../core/agent/acl/view.ts";
import { messageOf } from "../../../../core/base/errors/errors.ts";
import type { AclConfig } from "../../../../core/config/acl.ts";
import { singleTurnAclRulesLengthMax } from "../../../../core/scheduling/limits/work-limits.ts";
import type { Command, TxnOp } from "../../../../core/state/catalog/model/commands.ts";
import type { Query } from "../../../../core/state/catalog/model/queries.ts";
import { removalsMax } from "../../../../core/state/catalog/tables/removal-log.ts";
import { putPolicy } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { checkFields, registration, serviceFields } from "../../../support/registration.ts";
import { settle } from "../../../support/virtual-clock.ts";
import { crypto, deleteTree, Fixture, kvOp, set } from "./fixture.ts";

const id = "10de0000-0000-0000-0000-000000000000";
const asT = { token: "t", consistency: "default" } as const;
const list: Query = { kind: "kvKeys", prefix: "", separator: "" };
const revoke: Command = { kind: "aclDelete", table: "tokens", id: "id-t" };
const txn = (...ops: TxnOp[]): Command => ({ kind: "txn", ops, now: 0 });
const web = serviceFields("web");
const proxy = serviceFields("web", { kind: "connect-proxy", proxy: { DestinationServiceName: "db" } });
const onN1: typeof registration = (node, more) => registration(node, { skipNodeUpdate: true, ...more });
const setService = (service: typeof web): TxnOp => ({
  on: "service",
  verb: "set",
  node: "n1",
  service: { ...service, modifyIndex: 0 },
});
const checkOp = (verb: "set" | "delete", checkId: string): TxnOp => ({
  on: "check",
  verb,
  node: "n1",
  check: { ...checkFields(checkId, { serviceId: "web" }), modifyIndex: 0 },
});
const removal = (serviceId?: string): Command => ({ kind: "deregister", node: "n1", serviceId, checkId: undefined, now: 0 });
const proxyDefaults = { kind: "configEntryPut", entry: { Kind: "proxy-defaults", Name: "global" } } as Command;
const ofDb: (...fields: Parameters<typeof checkFields>) => Command = (checkId, more) =>
  onN1("n1", { checks: [checkFields(checkId, { serviceId: "db", ...more })] });

function fixtureWith(rules: string): Fixture {
  const fixture = new Fixture();
  fixture.grant("t", rules);
  fixture.apply(
    registration("n1", { id, service: serviceFields("db"), checks: [checkFields("serfHealth")] }),
    ofDb("up", { status: "passing" }),
    ofDb("down", { status: "critical" }),
    registration("bare"),
    set("a/1"),
    set("b/1"),
  );
  return fixture;
}

describe("AclStore write authorization", () => {
  const team = "service:web:write";
  const tree = "key_prefix:a/:write key:a/1:read";
  const cases: readonly (readonly [title: string, rules: string, command: Command, rejection: RegExp | undefined])[] = [
    ["ACLs allow a recursive KV delete with key_prefix write", "key_prefix:a/:write", deleteTree("a/"), undefined],
    [
      "ACLs deny a recursive KV delete that covers a read-only key (CVE-2019-12291)",
      tree,
      deleteTree("a/"),
      /"a\/" and all keys/,
    ],
    [
      "ACLs deny a recursive KV delete above the writable prefix (CVE-2019-12291)",
      "key_prefix:a/:write",
      deleteTree(""),
      /key:write/,
    ],
    [
      "ACLs deny a recursive KV delete with only an exact key rule (CVE-2019-12291)",
      "key:a/:write",
      deleteTree("a/"),
      /key:write/,
    ],
    [
      "ACLs deny a transaction's delete-tree that covers a read-only key (CVE-2019-12291)",
      tree,
      txn(kvOp("set", "a/2"), kvOp("delete-tree", "a/")),
      /key:write/,
    ],
    [
      "ACLs deny registering a proxy without write on its destination (CVE-2021-38698)",
      team,
      onN1("n1", { service: proxy }),
      /on "db"/,
    ],
    [
      "ACLs deny a proxy in a transaction without write on its destination (CVE-2021-38698)",
      team,
      txn(setService(proxy)),
      /on "db"/,
    ],
    [
      "ACLs allow a proxy in a transaction with write on its destination",
      `${team} service:db:write`,
      txn(setService(proxy)),
      undefined,
    ],
    [
      "ACLs allow registering a service on an existing node with only service:write",
      team,
      onN1("n1", { service: web }),
      undefined,
    ],
    ["ACLs deny registering a service on a new node without node:write", team, onN1("n2", { service: web }), /node:write/],
    [
      "ACLs deny replacing a hidden service, without revealing its name",
      team,
      onN1("n1", { service: { ...web, id: "DB" } }),
      /'service:write'$/,
    ],
    [
      "ACLs allow a check for a service that the same transaction registers",
      team,
      txn(setService(web), checkOp("set", "c")),
      undefined,
    ],
    [
      "ACLs deny replacing a node check with a service check without node:write",
      team,
      txn(setService(web), checkOp("set", "SERFHEALTH")),
      /node:write/,
    ],
    [
      "ACLs deny deleting a node check without node:write",
      team,
      txn(setService(web), checkOp("delete", "serfHealth")),
      /node:write/,
    ],
    [
      "ACLs deny setting the node maintenance check without node:write",
      team,
      txn(setService(web), checkOp("set", "_Node_maintenance")),
      /node:write/,
    ],
    [
      "ACLs deny setting another service's maintenance check without node:write",
      team,
      txn(setService(web), checkOp("set", "_service_maintenance:db")),
      /node:write/,
    ],
    [
      "ACLs allow setting a service's maintenance check with service:write",
      team,
      txn(setService(web), checkOp("set", "_service_maintenance:web")),
      undefined,
    ],
    [
      "ACLs deny creating a serfHealth check without node:write",
      team,
      onN1("bare", { service: web, checks: [checkFields("serfHealth", { serviceId: "web" })] }),
      /node:write/,
    ],
    [
      "ACLs allow node:write to set a passing service check to critical",
      "node:n1:write",
      ofDb("up", { status: "critical", output: "x" }),
      undefined,
    ],
    [
      "ACLs allow node:write to set a passing service check to warning",
      "node:n1:write",
      ofDb("up", { status: "warning" }),
      undefined,
    ],
    [
      "ACLs deny setting a service check to critical with write on another node",
      "node:bare:write",
      ofDb("up", { status: "critical" }),
      /service:write/,
    ],
    [
      "ACLs deny setting a critical service check to passing with only node:write",
      "node:n1:write",
      ofDb("down", { status: "passing" }),
      /service:write/,
    ],
    [
      "ACLs deny setting a critical service check to warning with only node:write",
      "node:n1:write",
      ofDb("down", { status: "warning" }),
      /service:write/,
    ],
    [
      "ACLs deny changing the notes of a failing service check with only node:write",
      "node:n1:write",
      ofDb("up", { status: "critical", notes: "x" }),
      /service:write/,
    ],
    [
      "ACLs deny adding a critical service check with only node:write",
      "node:n1:write",
      ofDb("new", { status: "critical" }),
      /service:write/,
    ],
    ["ACLs allow deregistering a service with node:write", "node:n1:write", removal("db"), undefined],
    ["ACLs deny deregistering a service with write on another service only", team, removal("db"), /service:write/],
    ["AclStore rejects deregistering an unknown service", team, removal("zz"), /Unknown service 'zz'/],
    ["ACLs deny deregistering a node with only service:write", "service:db:write", removal(), /node:write/],
    [
      "ACLs deny registering a read-only node under its upper-case name",
      "node_prefix::write node:n1:read",
      registration("N1"),
      /on "N1"/,
    ],
    [
      "ACLs deny a write transaction that also gets an unreadable key",
      tree,
      txn(kvOp("get", "b/1"), kvOp("set", "a/2")),
      /key:read/,
    ],
    ["ACLs allow writing proxy-defaults with mesh:write", 'mesh = "write"', proxyDefaults, undefined],
    ["ACLs allow writing proxy-defaults with operator:write", 'operator = "write"', proxyDefaults, undefined],
    [
      "ACLs deny writing proxy-defaults with operator:write when mesh is read-only",
      'operator = "write" mesh = "read"',
      proxyDefaults,
      /mesh:write/,
    ],
    ["AclStore rejects a raw policy command even with acl:write", 'acl = "write"', putPolicy("p"), /internal to servers/],
  ];
  for (const [title, rules, command, rejection] of cases) {
    it(title, async () => {
      const fixture = fixtureWith(rules);
      const before = fixture.catalog.lastIndex;
      const said = await fixture.aclStore
        .write(command, asT)
        .then(
          (result) => (result.kind === "txn" ? result.errors[0]?.what : result.kind === "rejected" ? result.message : undefined),
          messageOf,
        );
      assert.match(said ?? "", rejection ?? /^$/);
      assert.equal(fixture.catalog.lastIndex > before, rejection === undefined);
    });
  }
});

describe("registrations that are authorized when the log entry is applied", () => {
  const replacingDb = registration("n1", { id, service: { ...web, id: "db" } });
  const state = (fixture: Fixture) => fixture.catalog.evaluate({ kind: "nodeDump" });
  for (const [title, rules, command, denial] of [
    ["a node with another's ID", "node:n2:write", registration("n2", { id }), /'node:write'$/],
    ["a service in place of another's", "node:n1:write service:web:write", replacingDb, /'service:write'$/],
  ] as const) {
    it(`registering ${title} is denied after one log entry and changes no row or index`, async () => {
      const fixture = fixtureWith(rules);
      const before = state(fixture);
      const entries = fixture.catalog.lastIndex;
      await assert.rejects(fixture.aclStore.write(command, asT), denial);
      assert.deepEqual(state(fixture), before);
      assert.equal(fixture.catalog.lastIndex, entries + 1);
    });
  }

  it("ACLs deny a check for another service's instance whose ID is the name of the registered service", async () => {
    const fixture = fixtureWith("node:n1:write service:web:write");
    fixture.apply(onN1("n1", { service: serviceFields("web", { service: "bank" }) }));
    const command = onN1("n1", { service: { ...web, id: "web-2" }, checks: [checkFields("c", { serviceId: "web" })] });
    await assert.rejects(fixture.aclStore.write(command, asT), /'service:write'$/);
  });

  it("AclStore lets a registration replace another service when the token may write both", async () => {
    const fixture = fixtureWith("node:n1:write service_prefix::write");
    assert.deepEqual(await fixture.aclStore.write(replacingDb, asT), { kind: "done" });
    assert.equal(fixture.catalog.rows.service("n1", "db")?.service, "web");
  });
});

describe("AclStore", () => {
  it("the change log lists no keys without key:list when enable_key_list_policy is set", async () => {
    const fixture = new Fixture({ demandsKeyList: true });
    fixture.grant("t", "key_prefix::read key_prefix:a/:list node_prefix::read service_prefix::read session_prefix::read");
    fixture.apply(set("a/1"), set("b/1"), set("b/12"), set("c/1"), deleteTree("c/"));
    const names = async (more: object) => {
      const { rendered } = await fixture.read("t", { kind: "changes", ...more } as Query);
      return JSON.stringify(rendered.result).match(/[abc]\/\d*/g);
    };
    assert.deepEqual(await names({}), ["a/1"]);
    assert.deepEqual(await names({ resets: true }), ["a/1"]);
    assert.deepEqual(await names({ prefix: "b/1" }), ["b/1"]);
  });

  it("AclStore shares cached responses only between tokens with equal permissions, and never denials", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    fixture.grant("u", "key_prefix:a/:read");
    fixture.grant("v", "key_prefix:b/:read");
    const { rendered } = await fixture.read("t", list);
    assert.equal(fixture.aclStore.sharedNow(fixture.keyOf(list), "default", "u")?.rendered, rendered);
    const key = { kind: "kvGet", key: "b/1" } as const;
    await fixture.read("v", key);
    for (const token of ["v", "", "unknown"])
      assert.equal(fixture.aclStore.sharedNow(fixture.keyOf(list), "default", token), undefined);
    for (const token of ["t", "u"]) {
      assert.equal(fixture.aclStore.sharedNow(fixture.keyOf(key), "default", token), undefined);
      await assert.rejects(fixture.read(token, key), new RegExp(`'id-${token}' lacks permission 'key:read'`));
    }
  });

  it("AclStore keeps a key's first read in a scan only if the caller has asked for caching", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    const get = (key: string): Query => ({ kind: "kvGet", key: `a/${key}` });
    const isCached = (query: Query) => fixture.aclStore.sharedNow(fixture.keyOf(query), "default", "t") !== undefined;
    for (let key = 0; key < 600; key++) await fixture.read("t", get(`scanned-${key}`));

    await fixture.read("t", get("once"));
    const query = get("cached");
    const render = (result: unknown) => ({ result });
    await fixture.aclStore.readShared({ key: fixture.keyOf(query), query, options: asT, render, mustCache: true });

    assert.deepEqual([isCached(get("once")), isCached(query)], [false, true]);
  });

  it("AclStore responds the same for hidden and nonexistent services, nodes and keys", async () => {
    const about = (service: string, node: string, key: string): Query[] => [
      { kind: "checkedInstances", service, passingOnly: false },
      { kind: "nodeServices", node },
      { kind: "nodeChecks", node },
      { kind: "kvGet", key },
      { kind: "kvHistory", key },
      { kind: "kvList", prefix: key },
      { kind: "kvKeys", prefix: key, separator: "" },
      { kind: "txnRead", ops: [kvOp("get-tree", key)] },
      { kind: "txnRead", ops: [kvOp("get", key), kvOp("get", "a/1")] },
      { kind: "txnRead", ops: [kvOp("check-index", key), kvOp("check-not-exists", key)] },
    ];
    const fixture = fixtureWith("key_prefix:a/:read");
    const resultsOf = async (queries: Query[]) =>
      JSON.stringify(await Promise.all(queries.map((query) => fixture.read("t", query).catch(messageOf))));
    assert.equal(await resultsOf(about("db", "n1", "b/1")), (await resultsOf(about("no", "no", "b/9"))).replaceAll("b/9", "b/1"));
  });

  it("a transaction's get of a node, service or check hidden by ACLs behaves as if it were missing", async () => {
    const node = { id, node: "", address: "", datacenter: "", taggedAddresses: undefined, meta: undefined, modifyIndex: 0 };
    const ofNode = { on: "check", node: "n1", check: { ...checkFields("serfHealth"), modifyIndex: 0 } };
    const services = ["", "db", "web"].map((service) => setService({ ...web, id: "db", service }));
    const gets = [{ on: "node", node }, ofNode, checkOp("set", "serfHealth"), ...services].map(
      (op) => ({ ...op, verb: "get" }) as TxnOp,
    );
    async function outcomes(get: TxnOp, ...past: Command[]) {
      const fixture = fixtureWith("key:a/1:write service:web:read");
      fixture.apply(...past);
      const { result, meta } = await fixture.aclStore.read({ kind: "txnRead", ops: [get] }, asT);
      return [result, meta.isFiltered, await fixture.aclStore.write(txn(get, kvOp("set", "a/1")), asT)];
    }
    for (const get of gets) assert.deepEqual(await outcomes(get), await outcomes(get, removal()));
  });

  it("the catalog rejects a split deregistration whose ACL preconditions no longer hold", () => {
    const fixture = fixtureWith("");
    fixture.apply(...Array.from({ length: 2000 }, (_, at) => onN1("n1", { service: serviceFields(`s${at}`) })));
    const command: Command = { ...removal(), preconditions: [["node", "n1", "", "n1"]] };
    const parts = fixture.catalog.splitCommand(command);
    assert.equal(fixture.apply(registration("N1"), ...parts)?.kind, "rejected");
    assert.deepEqual(fixture.catalog.splitCommand(command), []);
  });

  it("a filter expression cannot match on rows hidden by ACLs", async () => {
    const filter = 'Services.Service == "db"';
    const dump = async (rules: string) =>
      (await fixtureWith(rules).aclStore.read<"nodeDump">({ kind: "nodeDump", filter }, asT)).result.length;
    assert.deepEqual([await dump("node:n1:read"), await dump("node:n1:read service:db:read")], [0, 1]);
    const { rendered } = await fixtureWith("service:db:read").read("t", { kind: "services", filter: 'Node == "n1"' });
    assert.deepEqual(rendered.result, []);
  });

  it("the change log reports a large recursive delete only to tokens that may read keys under it", async () => {
    const fixture = fixtureWith("key_prefix:a/1:read");
    fixture.grant("u", "key_prefix:b/:read");
    fixture.apply(...Array.from({ length: 2500 }, (_, at) => set(`a/${at}`)), deleteTree("a/"));
    const query = { kind: "changes", after: { index: fixture.catalog.lastIndex - 1 } } as const;
    const kinds = async (token: string) =>
      (await fixture.aclStore.read<"changes">(query, { ...asT, token })).result.map(({ kind }) => kind);
    assert.deepEqual([await kinds("t"), await kinds("u")], [["horizon", "tree"], ["horizon"]]);
  });

  it("AclStore requires key:list to list keys when enable_key_list_policy is set", async () => {
    const fixture = new Fixture({ demandsKeyList: true });
    fixture.grant("t", "key_prefix::read");
    await assert.rejects(fixture.read("t", list), /key:list/);
    fixture.grant("t", "key_prefix::list");
    await fixture.read("t", list);
  });

  it("AclStore's token list shows secrets only with acl:write and omits expired tokens", async () => {
    const fixture = fixtureWith('acl = "read"');
    fixture.grant("w", 'acl = "write"');
    fixture.grant("old", "", { expires: fixture.clock.wall() });
    const secrets = async (token: string) =>
      (await fixture.aclStore.read<"aclTokens">({ kind: "aclTokens" }, { ...asT, token })).result.map(({ secret }) => secret);
    assert.deepEqual(
      [await secrets("w"), await secrets("t")],
      [
        ["t", "w"],
        ["<hidden>", "<hidden>"],
      ],
    );
    fixture.grant("<hidden>", 'acl = "write"');
    for (const token of ["<hidden>", "old"]) await assert.rejects(secrets(token), /ACL not found/);
    await assert.rejects(fixture.read("w", { kind: "aclGrants", by: "secretHash", value: "x" }), /internal to servers/);
  });

  it("AclStore does not forward a local token to another datacenter (CVE-2020-13170)", async () => {
    const fixture = fixtureWith("");
    fixture.grant("local", "", { isLocal: true });
    for (const token of ["t", "local", "local-there"]) await fixture.aclStore.write(set("k"), { token, datacenter: "dc2" });
    assert.deepEqual(fixture.sent, ["t", "", "local-there"]);
  });

  it("KV history takes each version's author from the token, not the command, and keeps it in snapshots", async () => {
    const fixture = fixtureWith("key:a/1:write");
    fixture.apply({ kind: "kvHistorySet", prefix: "a/", isEnabled: true });
    fixture.grant("u", "key:a/1:write", { description: `${"x".repeat(127)}😀` });
    await fixture.aclStore.write({ ...set("a/1", "2"), author: "forged" } as Command, asT);
    await fixture.aclStore.write(txn(kvOp("delete", "a/1")), { token: "u" });
    fixture.apply(set("a/1", "3"));
    for (const value of ["4", "5", "6"]) await fixture.aclStore.write(set("a/1", value), asT);
    const copy = fixture.peer().catalog;
    const authors = copy.evaluate({ kind: "kvHistory", key: "a/1" }).result.map(({ author }) => author);
    assert.deepEqual(authors, ["id-t", "id-t", "id-t", undefined, "x".repeat(127), "id-t", undefined]);
  });
});

describe("blocking queries under ACLs", () => {
  async function outcomeOf(act: (fixture: Fixture) => unknown): Promise<unknown> {
    const fixture = fixtureWith("");
    fixture.grant("t", "key_prefix:a/:read", { expires: fixture.clock.wall() + 500 });
    let outcome: unknown = "waits";
    void fixture
      .read("t", list, (await fixture.read("t", list)).meta.index)
      .then(({ rendered }) => rendered.result, messageOf)
      .then((said) => (outcome = said));
    await settle();
    await act(fixture);
    await settle();
    assert.equal(fixture.shared.counts.waiters, outcome === "waits" ? 1 : 0);
    return outcome;
  }
  const cases: readonly (readonly [title: string, act: (fixture: Fixture) => unknown, outcome: unknown])[] = [
    ["a blocking query fails when its token is revoked", (fixture) => fixture.apply(revoke), "ACL not found"],
    [
      "a blocking query does not return a write from the batch that revokes its token",
      (fixture) => fixture.apply(set("a/2"), revoke),
      "ACL not found",
    ],
    ["a blocking query fails when its token expires", (fixture) => fixture.clock.advance(500), "ACL not found"],
    [
      "a blocking query returns the newly visible keys when its token's permissions change",
      (fixture) => fixture.grant("t", "key_prefix:b/:read"),
      ["b/1"],
    ],
    [
      "a blocking query keeps waiting through changes to other tokens and hidden keys",
      (fixture) => [fixture.grant("u", ""), fixture.apply(set("b/2"))],
      "waits",
    ],
  ];
  for (const [title, act, outcome] of cases) it(title, async () => assert.deepEqual(await outcomeOf(act), outcome));

  it("a token's watch reports no change when its long compiled rules were only evicted", async () => {
    const fixture = fixtureWith(`key_prefix:a/:read${" ".repeat(singleTurnAclRulesLengthMax)}`);
    const resolving = fixture.acl.resolve("t");
    await fixture.clock.advance(1);
    let changes = 0;
    fixture.acl.watch(await resolving, () => changes++);
    for (const [expected, secret] of ["u", "t"].entries()) {
      fixture.cacheBudget.trim(0, () => false);
      fixture.grant(secret, "");
      await fixture.clock.advance(1);
      assert.equal(changes, expected);
    }
  });

  it("an ACL-filtered blocking query detects a deletion that has left the removal log", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    const { meta } = await fixture.read("t", list);
    fixture.apply(deleteTree("a/1"));
    const removed = fixture.catalog.lastIndex;
    for (let at = 0; at < removalsMax; at++) fixture.apply(set(`c/${at}`), deleteTree("c/"));
    assert.equal((await fixture.peer().read("t", list, meta.index)).meta.index, removed);
  });

  it("an ACL-filtered blocking query detects the deletion of a key it saw only at another server", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    await fixture.read("t", list);
    fixture.apply(set("a/2"), deleteTree("a/2"));
    await fixture.read("t", list);
    assert.equal((await fixture.read("t", list, fixture.catalog.lastIndex - 1)).meta.index, fixture.catalog.lastIndex);
  });

  it("an ACL-filtered index passes that of a reader from another server, even if caches are evicted meanwhile", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    const { catalog, clock, cacheBudget } = fixture;
    const config = { datacenter: "dc1", acl: {} as AclConfig };
    const view = new FilteredCatalogs({ catalog, clock, crypto, config, cacheBudget }).of(await fixture.acl.resolve("t"));
    view.evaluate(list);
    fixture.apply(set("a/2"), deleteTree("a/2"));
    for (const query of [list, { kind: "nodes" } as const]) view.forgetBelow(query, catalog.lastIndex - 1);
    cacheBudget.trim(0);
    assert.equal(view.evaluate(list).index, catalog.lastIndex);
  });

  it("an ACL-filtered blocking query detects the deletion of a key it saw at a server that was ahead", async () => {
    const fixture = fixtureWith("key_prefix:a/:read");
    const waiting = fixture.read("t", list, fixture.catalog.lastIndex + 1);
    await settle();
    fixture.apply(set("a/2"), deleteTree("a/2"));
    await settle();
    assert.equal(fixture.shared.counts.waiters, 0);
    assert.equal((await waiting).meta.index, fixture.catalog.lastIndex);
  });
});
