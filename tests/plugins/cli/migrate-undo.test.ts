/** `consul migrate undo` must restore the previous log, and must never lose a user's write. */

import { concat, text } from "../../../core/base/bytes.ts";
import { undoneMoveBackPath } from "../../../core/config/migration.ts";
import { encode } from "../../../core/formats/codec/msgpack.ts";
import { managementPolicyId } from "../../../core/state/acl/acl.ts";
import { assert, describe, it } from "../../support/harness.ts";
import {
  agentRows,
  assertAccepted,
  assertRefused,
  command,
  configuration,
  consulLog,
  type Entry,
  NodeMeta,
  noop,
  ofConsul,
  ofProconsul,
  type ProconsulEntry,
  proconsulLog,
  type Row,
  renamedTo,
  StoppedServer,
  segment,
  serverOf,
  serversOf,
  userWrite,
  voters,
  write,
} from "../../support/migration.ts";

/** "a", "b" and "c" are the voters. "x" is a running client agent, and "y" a failed one. */
const rows: readonly Row[] = [
  ...["a", "b", "c", "x"].flatMap((id) => agentRows(id)),
  ...agentRows("y", "critical"),
  ["services", { kind: "", node: "node-x", id: "web", tags: ["v1"], enableTagOverride: true }],
  ["policies", { id: managementPolicyId, name: "global-management", description: "" }],
];

/** A server on which Consul has written `entries` since `migrate back`, from index 26 on. */
async function afterMigrateBack(entries: readonly Entry[], moreRows: readonly Row[] = []): Promise<StoppedServer> {
  const server = new StoppedServer(ofProconsul());
  assertAccepted(await server.migrate({ to: "Consul", rows: [...rows, ...moreRows] }));
  return server.remove("raft/raft.db").add(consulLog(26, entries));
}

async function afterMigrateIn(entries?: readonly ProconsulEntry[]): Promise<StoppedServer> {
  const server = new StoppedServer(ofConsul());
  assertAccepted(await server.migrate());
  return entries === undefined ? server : server.add(proconsulLog(entries));
}

async function assertUndo(server: StoppedServer, refusal: RegExp | undefined, ...flags: string[]): Promise<void> {
  if (refusal === undefined) assert.match(assertAccepted(await server.undo(...flags)), /Checked \/data\/raft: .*no writes/);
  else assert.doesNotMatch(await assertRefused(server, () => server.undo(...flags), refusal), /Checked \/data/);
}

const accepted = undefined;
const writeAt = (index: number) => new RegExp(`could lose acknowledged writes: /data/raft has a write at index ${index}\\b`);

describe("the writes that block consul migrate undo", () => {
  const node = (id: string) => ({ ID: id, Node: `node-${id}` });
  const register = (id: string, more = {}) => command(0, { ...node(id), NodeMeta, ...more });
  const tags = (...Tags: string[]) => register("x", { Service: { ID: "web", Tags, EnableTagOverride: true } });
  const newTags = (...Tags: string[]) => register("x", { Service: { ID: "new", Tags, EnableTagOverride: true } });
  const health = (id: string, Status: string) => command(0, { ...node(id), Check: { CheckID: "serfHealth", Status } });
  const fails = (id: string) => health(id, "critical");
  const removeNode = (id: string) => command(1, node(id));
  const removeService = (id: string) => command(1, { ...node(id), ServiceID: "web" });
  const ca = (Op: string) => command(13, { Op });
  const intentions = command(22, concat([encode("service-intentions"), encode({})]));
  const policies = (...names: string[]) => command(19, { Policies: names.map((Name) => ({ ID: managementPolicyId, Name })) });
  const described = command(19, { Policies: [{ ID: managementPolicyId, Name: "global-management", Description: "new" }] });
  const converted = command(12, { Op: "delete-all" });
  const otherVoters = /a change of the voting servers at index 26/;

  const cases: readonly (readonly [situation: string, refusal: RegExp | undefined, entries: readonly Entry[]])[] = [
    ["an election and a signed certificate", accepted, [noop(2), ca("increment-provider-serial")]],
    ["a write between bookkeeping", writeAt(27), [noop(3), write, noop(4)]],
    ["a replicated record, if the datacenter's role is unknown", writeAt(26), [command(23, {})]],
    ["changes of an agent that ran at the time of the snapshot", accepted, [register("x"), removeService("x")]],
    ["a registration at an agent that had failed before the snapshot", /index 26 to the node "node-y"/, [register("y")]],
    ["a deregistration at an agent that had failed before the snapshot", writeAt(26), [removeService("y")]],
    ["a registration at a failed agent that has recovered", accepted, [register("y"), health("y", "passing")]],
    ["a registration at a client agent that then failed", writeAt(26), [register("x"), fails("x")]],
    ["a registration at a server that was then stopped", accepted, [register("b"), fails("b")]],
    ["a registration at a server that had already failed", writeAt(27), [fails("b"), register("b"), fails("b")]],
    ["a new agent", accepted, [register("z"), health("z", "passing")]],
    ["an agent that failed", accepted, [fails("x")]],
    ["an agent that left and returned", accepted, [removeNode("x"), health("x", "passing")]],
    ["a user's registration at an agent's node", writeAt(26), [command(0, node("x"))]],
    ["a deregistration shortly before a failure", writeAt(26), [removeService("x"), fails("x")]],
    ["a deregistration at a server that was then stopped", accepted, [removeService("b"), fails("b")]],
    ["a node without an agent", writeAt(26), [register("z")]],
    ["the removal of a node without an agent", writeAt(26), [removeNode("z")]],
    ["the removal of a server's node", accepted, [removeNode("b")]],
    ["the removal of a failed server's service", writeAt(27), [fails("b"), removeService("b")]],
    ["the removal of a client agent's node", writeAt(26), [removeNode("x")]],
    ["the same overridable tags as in the snapshot", accepted, [tags("v1")]],
    ["other overridable tags than in the snapshot", writeAt(26), [tags("v2")]],
    ["a new service whose overridable tags stay the same", accepted, [newTags("v1"), newTags("v1")]],
    ["a new service whose overridable tags change", writeAt(27), [newTags("v1"), newTags("v2")]],
    ["a new description of a built-in policy", writeAt(26), [described]],
    ["an unchanged built-in policy", accepted, [policies("global-management")]],
    ["a renamed built-in policy", writeAt(26), [policies("global-management", "root")]],
    ["the creation of a first CA", accepted, [ca("set-config"), ca("set-roots")]],
    ["new settings for the first CA", writeAt(27), [ca("set-roots"), ca("set-config")]],
    ["a rotation of the first CA", writeAt(27), [ca("set-roots"), ca("set-roots-config")]],
    ["an intention before bookkeeping", writeAt(26), [intentions, noop(3)]],
    ["converted intentions", accepted, [intentions, converted]],
    ["an intention after the conversion", writeAt(27), [converted, intentions]],
    ["the same voters in another order", accepted, [voters("c", "b", "a")]],
    ["a new non-voter", accepted, [configuration([...serversOf("a", "b", "c"), serverOf("d", false)])]],
    ["a removed voter", otherVoters, [voters("a", "b")]],
    ["a replaced voter", otherVoters, [voters("a", "b", "d")]],
    ["a change of the voters that was reverted", otherVoters, [voters("a", "b", "c", "d"), voters("a", "b", "c")]],
  ];
  for (const [situation, refusal, entries] of cases)
    it(`consul migrate undo ${refusal === undefined ? "accepts" : "refuses"} a log with ${situation}`, async () => {
      await assertUndo(await afterMigrateBack(entries), refusal);
    });

  it("consul migrate undo refuses new settings or roots for a CA that was migrated", async () => {
    for (const operation of ["set-config", "set-roots-config"])
      await assertUndo(await afterMigrateBack([ca(operation)], [["ca", {}]]), writeAt(26));
  });

  it("consul migrate undo ignores replicated records in a secondary datacenter, but not in the primary", async () => {
    for (const entry of [command(23, {}), intentions, policies("root")]) {
      const server = await afterMigrateBack([entry]);
      await assertUndo(server, writeAt(26), '-hcl=primary_datacenter = "dc1"');
      await assertUndo(server, accepted, '-hcl=primary_datacenter = "dc2"');
    }
  });

  it("consul migrate undo refuses local writes in a secondary datacenter", async () => {
    for (const entry of [write, tags("v2"), command(17, { Tokens: [{ Local: true }] })])
      await assertUndo(await afterMigrateBack([entry]), writeAt(26), '-hcl=primary_datacenter = "dc2"');
  });

  it("consul migrate undo checks Proconsul's log from its first entry on", async () => {
    await assertUndo(await afterMigrateIn([userWrite]), writeAt(1));
  });

  it("consul migrate undo refuses a log with missing entries, unless the first restore ended after them", async () => {
    const restored = { command: { kind: "restoreEnd", id: "a", length: 1, onlyIfNew: true } } as const;
    const noopAt = (index: number) => ({ index, isNoop: true });
    await assertUndo((await afterMigrateBack([])).add(segment(30, 1, [noop(2)])), /a compacted log/);
    await assertUndo(await afterMigrateIn([noopAt(2), noopAt(3)]), /a compacted log/);
    await assertUndo(await afterMigrateIn([noopAt(2), { ...restored, index: 3 }, noopAt(4)]), accepted);
    await assertUndo(await afterMigrateIn([restored, noopAt(3)]), /a compacted log/);
  });

  it("consul migrate undo refuses if a snapshot is newer than the last entry of the log", async () => {
    const withSnapshotAt = async (index: number) =>
      (await afterMigrateBack([noop(3)])).add({ [`raft/snapshots/3-${index}-1/meta.json`]: "" });
    await assertUndo(await withSnapshotAt(26), accepted);
    await assertUndo(await withSnapshotAt(27), /a compacted log/);
  });

  it("consul migrate undo refuses a log that it cannot read", async () => {
    await assertUndo((await afterMigrateBack([])).add({ "raft/raft.db": "" }), /a log that cannot be read \(.*meta page\)/);
  });

  it("consul migrate undo refuses a directory that 1.0.0-rc.1 prepared", async () => {
    const server = (await afterMigrateIn()).add({ "raft/migrate.json": '{"to":"Proconsul","index":25}' });
    await assertUndo(server, /prepared by an earlier release.*"consul migrate save" and "consul migrate back"/);
  });

  it("consul migrate undo refuses while Consul runs at the recorded address, or holds its lock", async () => {
    const server = await afterMigrateBack([]);
    server.port = "open";
    await assertRefused(server, () => server.undo('-hcl=bind_addr = "10.0.0.9"'), /10\.0\.0\.1:8300 accepts connections/);
    server.access = { isLocked: async () => true };
    await assertRefused(server, () => server.undo("-force"), /in use by another process/);
  });
});

describe("the steps of consul migrate undo", () => {
  it("consul migrate undo -force discards a write, but keeps its log where the next start looks for it", async () => {
    const server = await afterMigrateBack([write]);
    const logs = [server.contentOf("raft.proconsul"), server.contentOf("raft")];
    await assertUndo(server, /start Consul again, .*"consul migrate in"\. To discard them, use -force/);

    assert.match(assertAccepted(await server.undo("-force")), /Ignored because of -force.*\nRolled back \/data to Proconsul/s);
    assert.deepEqual([server.contentOf("raft"), server.contentOf("raft.undone-consul")], logs);
    assert.match(text(server.read(undoneMoveBackPath)), /"to":"Consul"/);
  });

  it("consul migrate undo -dry-run lists its steps and changes nothing", async () => {
    const server = await afterMigrateIn();
    server.changes.length = 0;
    assert.match(
      assertAccepted(await server.undo("-dry-run")),
      /\nWould rename raft to raft\.undone-proconsul\nWould rename raft\.consul to raft\nDry run: .* roll back \/data to Consul\./,
    );
    assert.deepEqual(server.changes, []);
  });

  it("consul migrate undo changes nothing when it is repeated, even while the previous program runs", async () => {
    const server = await afterMigrateIn();
    await server.undo();
    server.add(ofConsul(write)).changes.length = 0;
    server.access = { isLocked: async () => true };
    assert.match(assertAccepted(await server.undo()), /Already rolled back \/data to Consul/);
    assert.deepEqual(server.changes, []);
  });

  it("consul migrate undo says what a directory contains if it was never migrated", async () => {
    for (const [files, content] of [
      [ofConsul(), "a Consul Raft log"],
      [{}, "no Raft log"],
    ] as const)
      assert.equal(
        assertAccepted(await new StoppedServer(files).undo()),
        `There is no migration to undo in /data. It contains ${content}\n`,
      );
  });

  it("consul migrate undo refuses even with -force if the previous log is missing", async () => {
    for (const kept of [{}, renamedTo("raft.consul", ofProconsul())]) {
      const server = new StoppedServer(ofProconsul(), kept, { "raft/migrate.json": '{"to":"Proconsul"}' });
      await assertRefused(server, () => server.undo("-force"), /there is no Consul Raft log in \/data\/raft\.consul/);
    }
  });

  it("consul migrate undo needs -force if either program was started during an interrupted migration", async () => {
    for (const [owner, log] of [
      ["Consul", ofConsul()],
      ["Proconsul", ofProconsul()],
    ] as const) {
      const server = new StoppedServer(renamedTo("raft.consul", ofConsul()), log, { "raft.new-proconsul-1/a": "" });
      await assertUndo(server, new RegExp(`^${owner} was started on /data while the migration was incomplete`, "m"));
      assert.deepEqual(assertAccepted(await server.undo("-force")).match(/rename .*/g), [
        "rename raft to raft.unused",
        "rename raft.new-proconsul-1 to raft.undone-proconsul",
        "rename raft.consul to raft",
      ]);
    }
  });

  it("consul migrate undo needs -force if Consul has created a log in a directory that was prepared for Proconsul", async () => {
    await assertUndo((await afterMigrateIn()).add(ofConsul()), /Consul was started on \/data/);
  });

  it("consul migrate undo never renames the only log of the previous program, even next to a migration's record", async () => {
    const server = new StoppedServer(ofConsul(), { "raft/migrate.json": '{"to":"Proconsul"}' });
    assert.match(assertAccepted(await server.undo()), /Already rolled back/);
    assert.deepEqual(server.changes, []);
  });

  it("consul migrate undo sets aside the files of an interrupted second attempt", async () => {
    const server = (await afterMigrateIn()).add({ "raft.new-proconsul-1/a": "" });
    const prepared = server.contentOf("raft");
    assertAccepted(await server.undo());
    assert.deepEqual(server.raftDirectories(), ["raft", "raft.undone-proconsul", "raft.unused"]);
    assert.deepEqual(server.contentOf("raft.undone-proconsul"), prepared);
  });

  it("consul migrate undo rolls back an interrupted migration, and not the undone one before it", async () => {
    const server = new StoppedServer(ofProconsul(), { "raft.undone-proconsul/a": "", "raft.new-consul-1/b": "" });
    assert.match(assertAccepted(await server.undo()), /Rolled back \/data to Proconsul/);
    assert.deepEqual(server.raftDirectories(), ["raft", "raft.undone-consul", "raft.unused"]);
    assert.deepEqual(Object.keys(server.contentOf("raft.undone-consul")), ["raft/b"]);
  });

  it("consul migrate undo refuses an argument, and settings that Consul would reject", async () => {
    const server = await afterMigrateIn();
    await assertRefused(server, () => server.undo("moving.snap"), /Too many arguments/);
    await assertRefused(server, () => server.undo("-hcl=acl { issue_agent_tokens = false }"), /Consul will not start/);
  });
});
