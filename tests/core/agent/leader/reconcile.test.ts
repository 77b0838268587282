/** How a leader registers the members in the catalog. */
import { Reconciliation } from "../../../../core/agent/leader/reconcile.ts";
import type { Member } from "../../../../core/api/cluster.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import type { Command, CommandResult } from "../../../../core/catalog/model/commands.ts";
import { noMetrics } from "../../../../core/ports/telemetry.ts";
import type { Pool } from "../../../../core/serf/pool.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { registration, serviceFields, sessionFields } from "../../../support/registration.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";

function world(lan?: Pool) {
  const clock = new VirtualClock();
  const catalog = new Catalog();
  const members: Member[] = [];
  /** How long the log takes to write an entry. */
  const disk = { delay: 0 };
  const initialRestore = { awaitsMembers: false };
  /** The names of the servers that have a connection to the leader. */
  const connected = new Set<string>();
  let index = 10;
  const write = async (command: Command): Promise<CommandResult> => {
    if (disk.delay > 0) await new Promise<void>((resolve) => void clock.after(disk.delay, resolve));
    return catalog.apply(++index, command);
  };
  const reconciliation = new Reconciliation({
    metrics: noMetrics,
    catalog,
    clock,
    logger: silent,
    config: { datacenter: "dc1", nodeName: "s1", acl: { isEnabled: true } },
    members: { members: () => [...members], lan },
    identities: { memberRejectReason: () => undefined, isServer: ({ name }) => connected.has(name) },
    initialRestore,
    raft: { write },
  });
  const establish = async (): Promise<void> => {
    reconciliation.start();
    await reconciliation.all();
    reconciliation.repeat();
  };
  /** Returns "name status id" for each node with the leader's check. */
  const health = (): string[] =>
    catalog
      .evaluate({ kind: "checksInState", state: "any" })
      .result.filter(({ checkId }) => checkId === "serfHealth")
      .map(({ node, status }) => {
        const id = catalog.evaluate({ kind: "nodeServices", node }).result?.node.id ?? "";
        return `${node} ${status} ${id.slice(-1)}`;
      });
  return { clock, catalog, reconciliation, members, disk, initialRestore, connected, write, health, establish };
}

const idEndingIn = (digit: number): string => `00000000-0000-0000-0000-00000000000${digit}`;

function client(name: string, id: number, more: Partial<Member> = {}): Member {
  const versions = { protocolMin: 1, protocolMax: 5, protocolCur: 2, delegateMin: 2, delegateMax: 5, delegateCur: 4 };
  const tags = { role: "node", dc: "dc1", id: idEndingIn(id) };
  return { name, address: "10.0.0.1", port: 8301, tags, status: "alive", ...versions, ...more };
}

describe("member reconciliation", () => {
  for (const [program, tags, left] of [
    ["Proconsul", { proconsul_start: "1" }, 0],
    ["Consul", {}, 1],
  ] as const)
    it(`an agent of ${program} that takes over a node ${left > 0 ? "keeps" : "ends"} its sessions`, async () => {
      const { catalog, reconciliation, members, write, establish } = world();
      members.push(client("a", 1));
      await establish();
      await write({ kind: "sessionCreate", session: sessionFields(1, { node: "a", nodeChecks: ["serfHealth"] }), now: 0 });
      await reconciliation.one(client("a", 2, { tags: { ...client("a", 2).tags, ...tags } }));
      assert.equal(catalog.evaluate({ kind: "sessions" }).result.length, left);
    });

  it("a new leader deregisters a node that is missing from gossip after a 10s grace period", async () => {
    const { clock, reconciliation, members, health, establish } = world();
    members.push(client("a", 1), client("b", 2));
    await establish();
    assert.deepEqual(health(), ["a passing 1", "b passing 2"]);
    reconciliation.stop();
    members.pop();
    await establish();
    await clock.advance(9000);
    assert.deepEqual(health(), ["a passing 1", "b passing 2"]);
    await clock.advance(1000);
    assert.deepEqual(health(), ["a passing 1"]);
  });

  it("a server that gossips keeps unknown nodes for a minute after its first election", async () => {
    const { clock, reconciliation, members, health, establish } = world({} as Pool);
    await clock.advance(100_000);
    members.push(client("a", 1));
    await establish();
    await clock.advance(20_000);
    reconciliation.stop();
    members.pop();
    await establish();
    await clock.advance(39_000);
    assert.deepEqual(health(), ["a passing 1"]);
    await clock.advance(1000);
    assert.deepEqual(health(), []);
  });

  it("reconciliation keeps a node missing from gossip while the initial restore awaits members", async () => {
    const { clock, reconciliation, members, initialRestore, health, establish } = world();
    members.push(client("a", 1));
    await establish();
    reconciliation.stop();
    members.pop();
    initialRestore.awaitsMembers = true;
    await establish();
    await clock.advance(200_000);
    assert.deepEqual(health(), ["a passing 1"]);
    initialRestore.awaitsMembers = false;
    await clock.advance(10_000);
    assert.deepEqual(health(), []);
  });

  it("reconciliation keeps a node that rejoins between two passes", async () => {
    const { clock, members, health, reconciliation, establish } = world();
    members.push(client("a", 1));
    await establish();
    reconciliation.stop();
    const [a] = members.splice(0);
    await establish();
    members.push(a as Member);
    await clock.advance(180_000);
    assert.deepEqual(health(), ["a passing 1"]);
  });

  for (const before of ["failed", "alive"] as const) {
    it(`reconciliation gives a node name to a member with a new ID when the old one was ${before}`, async () => {
      const { catalog, reconciliation, members, health, establish } = world();
      members.push(client("a", 1));
      await establish();
      await reconciliation.one(client("a", 1, { status: before }));
      await reconciliation.one(client("a", 2));
      assert.deepEqual(health(), ["a passing 2"]);
      // The agent's own description of its node stays.
      const said = catalog.apply(1000, registration("a", { id: idEndingIn(2) }));
      assert.equal(said.kind, "done");
    });
  }

  it("reconciliation updates the address of a member that moved", async () => {
    const { catalog, reconciliation, members, establish } = world();
    members.push(client("a", 1));
    await establish();
    await reconciliation.one(client("a", 1, { address: "10.0.0.2" }));
    assert.equal(catalog.evaluate({ kind: "nodeServices", node: "a" }).result?.node.address, "10.0.0.2");
  });

  it("reconciliation records the latest status when a member flaps before the first write commits", async () => {
    const { clock, reconciliation, members, disk, health, establish } = world();
    members.push(client("a", 1, { status: "failed" }));
    await establish();
    await reconciliation.one(client("a", 1));
    await reconciliation.one(client("a", 1, { status: "failed" }));
    assert.deepEqual(health(), ["a critical 1"]);
    disk.delay = 100;
    void reconciliation.one(client("a", 1));
    void reconciliation.one(client("a", 1, { status: "failed" }));
    await clock.advance(1000);
    assert.deepEqual(health(), ["a critical 1"]);
  });

  it("a full reconciliation pass does not undo a member failure that happens during it", async () => {
    const { clock, reconciliation, members, disk, health, establish } = world();
    members.push(client("a", 1), client("b", 2), client("c", 3));
    await establish();
    for (const [name, id] of [
      ["a", 1],
      ["b", 2],
    ] as const)
      await reconciliation.one(client(name, id, { status: "failed" }));
    disk.delay = 100;
    const pass = reconciliation.all();
    // While the pass writes a and b, c fails.
    void reconciliation.one(client("c", 3, { status: "failed" }));
    await clock.advance(1000);
    await pass;
    assert.deepEqual(health(), ["a passing 1", "b passing 2", "c critical 3"]);
  });
});

describe("member reconciliation with forged gossip", () => {
  const pg = { address: "10.9.9.9", service: serviceFields("pg") };
  const ofAgent = { id: idEndingIn(1), nodeMeta: { "consul-network-segment": "" } };
  const nodeOf = (catalog: Catalog, node: string) => catalog.evaluate<"nodeServices">({ kind: "nodeServices", node }).result;
  const servicesOf = (catalog: Catalog, node: string) => nodeOf(catalog, node)?.services.map(({ id }) => id);

  const claims = [
    ["its name", client("rds", 2)],
    ["its name in another case", client("RDS", 2)],
    ["its ID", client("free", 1)],
    ["its name, ID and address", client("rds", 1, { address: pg.address })],
  ] as const;
  for (const [claimed, member] of claims)
    it(`reconciliation leaves an external node unchanged when a member claims ${claimed}`, async () => {
      const { clock, catalog, reconciliation, write, health, establish } = world();
      await write(registration("rds", { ...pg, id: idEndingIn(1) }));
      const before = nodeOf(catalog, "rds");
      await establish();
      for (const status of ["alive", "failed", "left"] as const) await reconciliation.one({ ...member, status });
      await reconciliation.one(member, true);
      await clock.advance(200_000);
      assert.deepEqual([nodeOf(catalog, "rds"), health()], [before, []]);
    });

  it("reconciliation adds serfHealth to a formerly external node once an agent registers it", async () => {
    const { clock, members, write, health, establish } = world();
    await write(registration("rds", pg));
    members.push(client("rds", 1));
    await establish();
    await write(registration("rds", { ...ofAgent, address: "10.0.0.1" }));
    await clock.advance(1000);
    assert.deepEqual(health(), ["rds passing 1"]);
  });

  for (const [before, name, id] of [
    ["failed", "a", 1],
    ["failed", "A", 1],
    ["alive", "a", 2],
  ] as const)
    it(`reconciliation moves a node (${before}) with services only after agent ${name} with ID ${id} registers`, async () => {
      const { clock, catalog, reconciliation, write, health, establish } = world();
      await write(registration("a", { ...pg, ...ofAgent }));
      await establish();
      for (const status of ["alive", before] as const) await reconciliation.one(client("a", 1, { address: pg.address, status }));
      await reconciliation.one(client(name, id));
      await clock.advance(5000);
      assert.deepEqual([nodeOf(catalog, "a")?.node.address, health()], [pg.address, ["a critical 1"]]);
      await write(registration(name, { ...ofAgent, id: idEndingIn(id), address: "10.0.0.1" }));
      await clock.advance(1000);
      assert.deepEqual(health(), [`${name} passing ${id}`]);
    });

  for (const [claimed, conflicting] of [
    ["name", client("A", 2)],
    ["ID", client("b", 1)],
  ] as const)
    for (const status of ["left", "failed"] as const)
      it(`reconciliation lets no other member keep the ${claimed} of a client that refutes having ${status}`, async () => {
        const { clock, reconciliation, members, write, health, establish } = world();
        const register = () => write(registration("a", { ...ofAgent, address: "10.0.0.1" }));
        await register();
        await establish();
        for (const member of [client("a", 1, { status }), conflicting]) await reconciliation.one(member);
        members.push(conflicting, client("a", 1));
        await reconciliation.one(client("a", 1));
        await clock.advance(61_000);
        assert.deepEqual(health(), []);
        await register();
        await clock.advance(61_000);
        assert.deepEqual(health(), ["a passing 1"]);
      });

  it("reconciliation lets no member keep a client's node ID under a failed agent's name", async () => {
    const { reconciliation, members, write, health, establish } = world();
    await write(registration("b", { ...ofAgent, id: idEndingIn(2) }));
    await establish();
    for (const member of [client("b", 2, { status: "failed" }), client("b", 1)]) await reconciliation.one(member);
    members.push(client("b", 1), client("a", 1));
    await reconciliation.one(client("a", 1));
    assert.deepEqual(health(), []);
  });

  it("reconciliation registers the consul service only after a connection confirms the server role", async () => {
    const { clock, catalog, members, connected, establish } = world();
    members.push(client("a", 1, { tags: { role: "consul", dc: "dc1", id: idEndingIn(1), port: "8300" } }));
    await establish();
    await clock.advance(5000);
    assert.deepEqual(servicesOf(catalog, "a"), []);
    connected.add("a");
    await clock.advance(1000);
    assert.deepEqual(servicesOf(catalog, "a"), ["consul"]);
  });
});
