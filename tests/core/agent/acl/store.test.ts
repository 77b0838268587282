import type { Command, TxnOp } from "../../../../core/catalog/model/commands.ts";
import { departuresMax } from "../../../../core/catalog/tables/removal-log.ts";
import type { Query } from "../../../../core/catalog/model/queries.ts";
import { messageOf } from "../../../../core/types/errors.ts";
import { putPolicy } from "../../../support/acl-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { checkFields, registration, serviceFields } from "../../../support/registration.ts";
import { settle } from "../../../support/virtual-clock.ts";
import { kvOp, Rig, set } from "./rig.ts";

const id = "10de0000-0000-0000-0000-000000000000";
const asT = { token: "t", consistency: "default" } as const;
const list: Query = { kind: "kvKeys", prefix: "", separator: "" };
const revoke: Command = { kind: "aclDelete", table: "tokens", id: "id-t" };
const txn = (...ops: TxnOp[]): Command => ({ kind: "txn", ops, now: 0 });
const deleteTree = (prefix: string): Command => ({ kind: "kv", op: { op: "deleteTree", prefix }, now: 0 });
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

function rigWith(rules: string): Rig {
  const rig = new Rig();
  rig.grant("t", rules);
  rig.apply(
    registration("n1", { id, service: serviceFields("db"), checks: [checkFields("serfHealth")] }),
    ofDb("up", { status: "passing" }),
    ofDb("down", { status: "critical" }),
    registration("bare"),
    set("a/1"),
    set("b/1"),
  );
  return rig;
}

describe("the ACL layer decides about a command:", () => {
  const team = "service:web:write";
  const tree = "key_prefix:a/:write key:a/1:read";
  const cases: readonly (readonly [title: string, rules: string, command: Command, refusal: RegExp | undefined])[] = [
    ["a tree", "key_prefix:a/:write", deleteTree("a/"), undefined],
    ["a tree with a protected key (CVE-2019-12291)", tree, deleteTree("a/"), /"a\/" and all keys/],
    ["a tree above the rule (CVE-2019-12291)", "key_prefix:a/:write", deleteTree(""), /key:write/],
    ["a tree by an exact rule (CVE-2019-12291)", "key:a/:write", deleteTree("a/"), /key:write/],
    ["a tree in a transaction (CVE-2019-12291)", tree, txn(kvOp("set", "a/2"), kvOp("delete-tree", "a/")), /key:write/],
    ["a proxy for a foreign service (CVE-2021-38698)", team, onN1("n1", { service: proxy }), /on "db"/],
    ["such a proxy in a transaction (CVE-2021-38698)", team, txn(setService(proxy)), /on "db"/],
    ["a proxy for one's own service", `${team} service:db:write`, txn(setService(proxy)), undefined],
    ["a service on a known node", team, onN1("n1", { service: web }), undefined],
    ["a service on a new node", team, onN1("n2", { service: web }), /node:write/],
    ["a service in place of a hidden one", team, onN1("n1", { service: { ...web, id: "DB" } }), /'service:write'$/],
    ["a check of a service of the same transaction", team, txn(setService(web), checkOp("set", "c")), undefined],
    ["a check in place of the node's", team, txn(setService(web), checkOp("set", "SERFHEALTH")), /node:write/],
    ["the deletion of the node's check", team, txn(setService(web), checkOp("delete", "serfHealth")), /node:write/],
    ["the node's maintenance", team, txn(setService(web), checkOp("set", "_Node_maintenance")), /node:write/],
    ["another's maintenance", team, txn(setService(web), checkOp("set", "_service_maintenance:db")), /node:write/],
    ["one's own maintenance", team, txn(setService(web), checkOp("set", "_service_maintenance:web")), undefined],
    [
      "gossip's check before gossip makes it",
      team,
      onN1("bare", { service: web, checks: [checkFields("serfHealth", { serviceId: "web" })] }),
      /node:write/,
    ],
    ["a failure of a service, by its node", "node:n1:write", ofDb("up", { status: "critical", output: "x" }), undefined],
    ["a warning of a service, by its node", "node:n1:write", ofDb("up", { status: "warning" }), undefined],
    ["a failure of a service, by another node", "node:bare:write", ofDb("up", { status: "critical" }), /service:write/],
    ["a recovery of a service, by its node", "node:n1:write", ofDb("down", { status: "passing" }), /service:write/],
    ["a partial recovery, by its node", "node:n1:write", ofDb("down", { status: "warning" }), /service:write/],
    ["a failure with new notes, by its node", "node:n1:write", ofDb("up", { status: "critical", notes: "x" }), /service:write/],
    ["a new failing check, by its node", "node:n1:write", ofDb("new", { status: "critical" }), /service:write/],
    ["the removal of a service by its node", "node:n1:write", removal("db"), undefined],
    ["the removal of a foreign service", team, removal("db"), /service:write/],
    ["the removal of an unknown service", team, removal("zz"), /Unknown service 'zz'/],
    ["the removal of a node", "service:db:write", removal(), /node:write/],
    ["a node in another case", "node_prefix::write node:n1:read", registration("N1"), /on "N1"/],
    ["a write if a hidden key exists", tree, txn(kvOp("get", "b/1"), kvOp("set", "a/2")), /key:read/],
    ["proxy defaults by the rule for the mesh", 'mesh = "write"', proxyDefaults, undefined],
    ["proxy defaults by an operator", 'operator = "write"', proxyDefaults, undefined],
    ["proxy defaults by an operator who may only read the mesh", 'operator = "write" mesh = "read"', proxyDefaults, /mesh:write/],
    ["a policy that nobody validated", 'acl = "write"', putPolicy("p"), /for servers/],
  ];
  for (const [title, rules, command, refusal] of cases) {
    it(title, async () => {
      const rig = rigWith(rules);
      const before = rig.catalog.lastIndex;
      const said = await rig.aclStore
        .write(command, asT)
        .then(
          (result) => (result.kind === "txn" ? result.errors[0]?.what : result.kind === "rejected" ? result.message : undefined),
          messageOf,
        );
      assert.match(said ?? "", refusal ?? /^$/);
      assert.equal(rig.catalog.lastIndex > before, refusal === undefined);
    });
  }
});

describe("a registration of the caller's own names enters the log once, and then is decided:", () => {
  const inPlaceOfDb = registration("n1", { id, service: { ...web, id: "db" } });
  const state = (rig: Rig) => rig.catalog.evaluate({ kind: "nodeDump" });
  for (const [title, rules, command, denial] of [
    ["a node with another's ID", "node:n2:write", registration("n2", { id }), /'node:write'$/],
    ["a service in place of another's", "node:n1:write service:web:write", inPlaceOfDb, /'service:write'$/],
  ] as const) {
    it(`${title} is denied, and changes no row and no index`, async () => {
      const rig = rigWith(rules);
      const [before, entries] = [state(rig), rig.catalog.lastIndex];
      await assert.rejects(rig.aclStore.write(command, asT), denial);
      assert.deepEqual(state(rig), before);
      assert.equal(rig.catalog.lastIndex, entries + 1);
    });
  }

  it("a service in place of one that the caller may write, too, is written", async () => {
    const rig = rigWith("node:n1:write service_prefix::write");
    assert.deepEqual(await rig.aclStore.write(inPlaceOfDb, asT), { kind: "done" });
    assert.equal(rig.catalog.rows.service("n1", "db")?.service, "web");
  });
});

describe("the ACL layer", () => {
  it("lists no keys among the changes for a token that enable_key_list_policy lets only read them", async () => {
    const rig = new Rig({ demandsKeyList: true });
    rig.grant("t", "key_prefix::read key_prefix:a/:list node_prefix::read service_prefix::read session_prefix::read");
    rig.apply(set("a/1"), set("b/1"), set("b/12"), set("c/1"), deleteTree("c/"));
    const names = async (more: object) => {
      const { rendered } = await rig.read("t", { kind: "changes", ...more } as Query);
      return JSON.stringify(rendered.answer).match(/[abc]\/\d*/g);
    };
    assert.deepEqual(await names({}), ["a/1"]);
    assert.deepEqual(await names({ resets: true }), ["a/1"]);
    assert.deepEqual(await names({ prefix: "b/1" }), ["b/1"]);
  });

  it("shares a rendering among equal permissions, and no denial", async () => {
    const rig = rigWith("key_prefix:a/:read");
    rig.grant("u", "key_prefix:a/:read");
    rig.grant("v", "key_prefix:b/:read");
    const { rendered } = await rig.read("t", list);
    assert.equal(rig.aclStore.sharedNow(rig.keyOf(list), "default", "u")?.rendered, rendered);
    const key = { kind: "kvGet", key: "b/1" } as const;
    await rig.read("v", key);
    for (const token of ["v", "", "unknown"]) assert.equal(rig.aclStore.sharedNow(rig.keyOf(list), "default", token), undefined);
    for (const token of ["t", "u"]) {
      assert.equal(rig.aclStore.sharedNow(rig.keyOf(key), "default", token), undefined);
      await assert.rejects(rig.read(token, key), new RegExp(`'id-${token}' lacks permission 'key:read'`));
    }
  });

  it("answers about hidden things as if they did not exist", async () => {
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
    const rig = rigWith("key_prefix:a/:read");
    const answers = async (queries: Query[]) =>
      JSON.stringify(await Promise.all(queries.map((query) => rig.read("t", query).catch(messageOf))));
    assert.equal(await answers(about("db", "n1", "b/1")), (await answers(about("no", "no", "b/9"))).replaceAll("b/9", "b/1"));
  });

  it("gives the get of a hidden ID the outcome of a missing one", async () => {
    const node = { id, node: "", address: "", datacenter: "", taggedAddresses: undefined, meta: undefined, modifyIndex: 0 };
    const ofNode = { on: "check", node: "n1", check: { ...checkFields("serfHealth"), modifyIndex: 0 } };
    const services = ["", "db", "web"].map((service) => setService({ ...web, id: "db", service }));
    const gets = [{ on: "node", node }, ofNode, checkOp("set", "serfHealth"), ...services].map(
      (op) => ({ ...op, verb: "get" }) as TxnOp,
    );
    async function outcomes(get: TxnOp, ...past: Command[]) {
      const rig = rigWith("key:a/1:write service:web:read");
      rig.apply(...past);
      const { answer, meta } = await rig.aclStore.read({ kind: "txnRead", ops: [get] }, asT);
      return [answer, meta.isFiltered, await rig.aclStore.write(txn(get, kvOp("set", "a/1")), asT)];
    }
    for (const get of gets) assert.deepEqual(await outcomes(get), await outcomes(get, removal()));
  });

  it("applies no part of a large command whose preconditions have changed", () => {
    const rig = rigWith("");
    rig.apply(...Array.from({ length: 2000 }, (_, at) => onN1("n1", { service: serviceFields(`s${at}`) })));
    const command: Command = { ...removal(), preconditions: [["node", "n1", "", "n1"]] };
    const parts = rig.catalog.splitCommand(command);
    assert.equal(rig.apply(registration("N1"), ...parts)?.kind, "rejected");
    assert.deepEqual(rig.catalog.splitCommand(command), []);
  });

  it("does not let a filter look at hidden rows", async () => {
    const filter = 'Services.Service == "db"';
    const dump = async (rules: string) =>
      (await rigWith(rules).aclStore.read<"nodeDump">({ kind: "nodeDump", filter }, asT)).answer.length;
    assert.deepEqual([await dump("node:n1:read"), await dump("node:n1:read service:db:read")], [0, 1]);
    const { rendered } = await rigWith("service:db:read").read("t", { kind: "services", filter: 'Node == "n1"' });
    assert.deepEqual(rendered.answer, []);
  });

  it("tells of the deletion of a large tree only if it may have held visible keys", async () => {
    const rig = rigWith("key_prefix:a/1:read");
    rig.grant("u", "key_prefix:b/:read");
    rig.apply(...Array.from({ length: 2500 }, (_, at) => set(`a/${at}`)), deleteTree("a/"));
    const query = { kind: "changes", after: { index: rig.catalog.lastIndex - 1 } } as const;
    const kinds = async (token: string) =>
      (await rig.aclStore.read<"changes">(query, { ...asT, token })).answer.map(({ kind }) => kind);
    assert.deepEqual([await kinds("t"), await kinds("u")], [["horizon", "tree"], ["horizon"]]);
  });

  it("demands the permission to list keys if the configuration says so", async () => {
    const rig = new Rig({ demandsKeyList: true });
    rig.grant("t", "key_prefix::read");
    await assert.rejects(rig.read("t", list), /key:list/);
    rig.grant("t", "key_prefix::list");
    await rig.read("t", list);
  });

  it("shows secrets only with acl:write, and no expired token", async () => {
    const rig = rigWith('acl = "read"');
    rig.grant("w", 'acl = "write"');
    rig.grant("old", "", { expires: rig.clock.wall() });
    const secrets = async (token: string) =>
      (await rig.aclStore.read<"aclTokens">({ kind: "aclTokens" }, { ...asT, token })).answer.map(({ secret }) => secret);
    assert.deepEqual(
      [await secrets("w"), await secrets("t")],
      [
        ["t", "w"],
        ["<hidden>", "<hidden>"],
      ],
    );
    rig.grant("<hidden>", 'acl = "write"');
    for (const token of ["<hidden>", "old"]) await assert.rejects(secrets(token), /ACL not found/);
    await assert.rejects(rig.read("w", { kind: "aclGrants", by: "secretHash", value: "x" }), /for servers/);
  });

  it("keeps a local token in its datacenter (CVE-2020-13170)", async () => {
    const rig = rigWith("");
    rig.grant("local", "", { isLocal: true });
    for (const token of ["t", "local", "local-there"]) await rig.aclStore.write(set("k"), { token, datacenter: "dc2" });
    assert.deepEqual(rig.sent, ["t", "", "local-there"]);
  });

  it("names the author of each version, which a snapshot keeps and nobody can forge", async () => {
    const rig = rigWith("key:a/1:write");
    rig.apply({ kind: "kvHistorySet", prefix: "a/", isEnabled: true });
    rig.grant("u", "key:a/1:write", { description: `${"x".repeat(127)}😀` });
    await rig.aclStore.write({ ...set("a/1", "2"), author: "forged" } as Command, asT);
    await rig.aclStore.write(txn(kvOp("delete", "a/1")), { token: "u" });
    rig.apply(set("a/1", "3"));
    for (const value of ["4", "5", "6"]) await rig.aclStore.write(set("a/1", value), asT);
    const copy = rig.peer().catalog;
    const authors = copy.evaluate({ kind: "kvHistory", key: "a/1" }).answer.map(({ author }) => author);
    assert.deepEqual(authors, ["id-t", "id-t", "id-t", undefined, "x".repeat(127), "id-t", undefined]);
  });
});

describe("a waiting reader", () => {
  async function outcomeOf(act: (rig: Rig) => unknown): Promise<unknown> {
    const rig = rigWith("");
    rig.grant("t", "key_prefix:a/:read", { expires: rig.clock.wall() + 500 });
    let outcome: unknown = "waits";
    void rig
      .read("t", list, (await rig.read("t", list)).meta.index)
      .then(({ rendered }) => rendered.answer, messageOf)
      .then((said) => (outcome = said));
    await settle();
    await act(rig);
    await settle();
    assert.equal(rig.shared.counts.waiters, outcome === "waits" ? 1 : 0);
    return outcome;
  }
  const cases: readonly (readonly [title: string, act: (rig: Rig) => unknown, outcome: unknown])[] = [
    ["is refused when its token is revoked", (rig) => rig.apply(revoke), "ACL not found"],
    ["does not get a write of the batch that revokes it", (rig) => rig.apply(set("a/2"), revoke), "ACL not found"],
    ["is refused when its token expires", (rig) => rig.clock.advance(500), "ACL not found"],
    ["is answered under its new rights", (rig) => rig.grant("t", "key_prefix:b/:read"), ["b/1"]],
    ["sleeps through other tokens and hidden keys", (rig) => [rig.grant("u", ""), rig.apply(set("b/2"))], "waits"],
  ];
  for (const [title, act, outcome] of cases) it(title, async () => assert.deepEqual(await outcomeOf(act), outcome));

  it("hears of a removal that the catalog has forgotten", async () => {
    const rig = rigWith("key_prefix:a/:read");
    const { meta } = await rig.read("t", list);
    rig.apply(deleteTree("a/1"));
    const removed = rig.catalog.lastIndex;
    for (let at = 0; at < departuresMax; at++) rig.apply(set(`c/${at}`), deleteTree("c/"));
    assert.equal((await rig.peer().read("t", list, meta.index)).meta.index, removed);
  });

  it("hears that a key has gone which it saw only at another server", async () => {
    const rig = rigWith("key_prefix:a/:read");
    await rig.read("t", list);
    rig.apply(set("a/2"), deleteTree("a/2"));
    await rig.read("t", list);
    assert.equal((await rig.read("t", list, rig.catalog.lastIndex - 1)).meta.index, rig.catalog.lastIndex);
  });

  it("hears that a key has gone which it saw at a server that was ahead", async () => {
    const rig = rigWith("key_prefix:a/:read");
    const waiting = rig.read("t", list, rig.catalog.lastIndex + 1);
    await settle();
    rig.apply(set("a/2"), deleteTree("a/2"));
    await settle();
    assert.equal(rig.shared.counts.waiters, 0);
    assert.equal((await waiting).meta.index, rig.catalog.lastIndex);
  });
});
