import { memoryStorage } from "../../../../adapters/ports/portable/storage/memory.ts";
import { writeReplicatedRecords } from "../../../../core/agent/leader/replication.ts";
import { StateMachine } from "../../../../core/agent/server/raft/fsm.ts";
import { type InitialRaftState, RaftNode, type RaftNodeEvents } from "../../../../core/agent/server/raft/raft-node.ts";
import { RequestAndApplyMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { emptyBytes, equalBytes, utf8 } from "../../../../core/base/bytes.ts";
import { undoneMoveBackPath } from "../../../../core/config/migration.ts";
import { noMetrics, type Runtime } from "../../../../core/ports/mod.ts";
import type { ServerSelfReport } from "../../../../core/protocols/peers/handshake.ts";
import { encodeConfiguration } from "../../../../core/protocols/raft/membership.ts";
import type { RaftMessage } from "../../../../core/protocols/raft/messages.ts";
import { unsplitBytesMax } from "../../../../core/protocols/raft/pieces.ts";
import { decodeMessage, encodeMessage } from "../../../../core/protocols/raft/wire.ts";
import { commandBytesMax, itemizedTreeDeleteMax } from "../../../../core/scheduling/limits/work-limits.ts";
import { CancelSource } from "../../../../core/scheduling/time/cancel-source.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { Command } from "../../../../core/state/catalog/model/commands.ts";
import { dataFormat } from "../../../../core/version.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { registration } from "../../../support/registration.ts";
import { putDefaults } from "../../../support/routing-records.ts";
import { constantRandom, VirtualClock } from "../../../support/virtual-clock.ts";
import { testConfig } from "../../interfaces/endpoints/rpc-pair.ts";

/** Without `bootstrap`, a new server belongs to no group yet. */
async function start({
  formats = new Map<string, number>(),
  reports = new Map<string, ServerSelfReport>(),
  storage = memoryStorage(),
  nodeId = "a",
  bootstrap = false,
  dataDir = undefined as string | undefined,
  initial = undefined as InitialRaftState | undefined,
} = {}) {
  const catalog = new Catalog();
  const clock = new VirtualClock();
  const runtime = { clock, random: constantRandom(), metrics: noMetrics } as unknown as Runtime;
  const sent: string[] = [];
  const leaders: (string | undefined)[] = [];
  const group = new RaftNode({
    runtime,
    storage,
    config: { ...(await testConfig()), dataDir, devMode: false, bootstrap },
    nodeId,
    sockets: true,
    logger: silent,
    peers: {
      addressOf: () => undefined,
      isReplaced: () => false,
      lostIndexOf: () => undefined,
      silenceOf: () => undefined,
      reportOf: (id) => reports.get(id),
      formatOf: (id) => formats.get(id),
      send: (to, message) => void sent.push(`${decodeMessage(message)?.kind} to ${to}`),
    },
    state: new StateMachine({ catalog, clock, metrics: new RequestAndApplyMetrics(noMetrics) }),
  });
  const events: RaftNodeEvents = {
    onLeading: () => {},
    onLeader: (leader) => leaders.push(leader),
    onConfiguration: () => {},
    onWriteFailure: () => {},
    onFatal: (error) => assert.fail(String(error)),
  };
  await group.start("10.0.0.1:8300", events, initial && (async () => initial));
  await clock.advance(0);
  return { group, sent, leaders, clock, catalog, storage };
}

const heartbeat: RaftMessage = { kind: "heartbeat", from: "b", to: "a", term: 1, commit: 0, round: 1 };

describe("RaftNode", () => {
  it("RaftNode.write rejects a command that a server of an earlier release cannot apply", async () => {
    const formats = new Map<string, number>();
    const { group, clock } = await start({ formats });
    group.bootstrap(["a", "b"].map((id) => ({ id, address: `${id}:8300`, voter: true })));
    await clock.advance(0);
    const command = putDefaults("web");
    formats.set("b", 0);
    assert.match(JSON.stringify(await group.write(command)), /rejected.*server b at b:8300 runs an earlier release/);
    // Otherwise the command gets as far as Raft, which has no leader.
    for (const format of [dataFormat, dataFormat + 1]) {
      formats.set("b", format);
      await assert.rejects(group.write(command), { code: "no-leader" });
    }
    formats.delete("b");
    await assert.rejects(group.write(command), { code: "no-leader" });
    await group.stop();
  });

  it("RaftNode.write applies the rules of a data format only once all servers know it", async () => {
    const formats = new Map<string, number>();
    const { group, clock, catalog } = await start({ formats });
    group.bootstrap(["a", "b"].map((id) => ({ id, address: `${id}:8300`, voter: id === "a" })));
    await clock.advance(60_000);
    async function write(...commands: Command[]): Promise<void> {
      const written = Promise.all(commands.map((command) => group.write(command)));
      await clock.advance(1000);
      await written;
    }
    await write({ kind: "kvHistorySet", prefix: "", isEnabled: true });

    const versionCounts: number[] = [];
    for (const format of [1, dataFormat]) {
      formats.set("b", format);
      const keys = Array.from({ length: itemizedTreeDeleteMax.rows + 1 }, (_, at) => `tree/${at}`);
      await write(...keys.map((key): Command => ({ kind: "kv", op: { op: "set", key, value: emptyBytes, flags: 0 }, now: 1 })));
      await write({ kind: "kv", op: { op: "deleteTree", prefix: "tree/" }, now: 1 });
      versionCounts.push(catalog.evaluate({ kind: "kvHistory", key: "tree/0" }).result.length);
    }
    assert.deepEqual(versionCounts, [0, 2]);
    await group.stop();
  });

  it("RaftNode ignores a malformed message or one whose sender differs from the connection's peer", async () => {
    const { group, sent, leaders, clock } = await start();
    group.receive("c", encodeMessage(heartbeat));
    group.receive("b", new Uint8Array(3));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [[], []]);
    group.receive("b", encodeMessage(heartbeat));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [["b"], ["heartbeatReply to b"]]);
  });

  it("RaftNode holds no election with a server before that has reported its log", async () => {
    const report = { name: "b", address: "b:8300", isLoaded: false, lastIndex: 0, keptIndex: 0, isLeaving: false };
    const reports = new Map([["b", report]]);
    const { group, sent, clock } = await start({ reports });
    const preVote = encodeMessage({ kind: "preVote", from: "b", to: "a", term: 1, lastIndex: 1, lastTerm: 0 });
    group.receive("b", preVote);
    await clock.advance(10);
    assert.deepEqual(sent, []);
    reports.set("b", { ...report, isLoaded: true, lastIndex: 1 });
    group.receive("b", preVote);
    await clock.advance(10);
    assert.deepEqual(sent, ["preVoteReply to b"]);
  });

  it("RaftNode.write on a follower rejects a session expiry instead of forwarding it", async () => {
    const { group, sent, clock } = await start();
    group.receive("b", encodeMessage(heartbeat));
    await clock.advance(10);
    const end = { kind: "sessionDestroy", id: "5e7a2c1e-0000-4000-8000-000000000001", now: 0 } as const;
    const refused = assert.rejects(group.write(end), { code: "no-leader", message: "No cluster leader" });
    await clock.advance(10);
    await refused;
    assert.deepEqual(sent, ["heartbeatReply to b"]);
  });

  it("RaftNode writes a command above 1 MiB as several entries, and replays it after a restart", async () => {
    const { group, storage } = await start({ bootstrap: true });
    const value = new Uint8Array(unsplitBytesMax).fill(1).fill(2, 700_000);
    const before = group.lastIndex;
    await group.write({ kind: "kv", op: { op: "set", key: "a", value, flags: 0 }, now: 0 });
    assert.equal(group.lastIndex - before, 3);
    await group.stop();
    const restarted = await start({ bootstrap: true, storage });
    const stored = restarted.catalog.evaluate({ kind: "kvGet", key: "a" }).result;
    assert.ok(stored !== undefined && equalBytes(stored.value, value));
    await restarted.group.stop();
  });

  it("RaftNode.write refuses a malformed command without appending to the log", async () => {
    const { group } = await start({ bootstrap: true });
    const { lastIndex } = group;
    await assert.rejects(group.write({ kind: "tombstonesReap", index: -1 }), { code: "bad-request", message: /command\.index/ });
    assert.equal(group.lastIndex, lastIndex);
    await group.stop();
  });

  it("replication reports a malformed record, and writes the others", async () => {
    const { group, clock, catalog } = await start({ bootstrap: true });
    const error = await writeReplicatedRecords({ raft: group, clock }, ["\ud800", "web"], putDefaults, new CancelSource());
    assert.match(error ?? "", /Failed to replicate a record: Invalid write: command\.entry\.Name/);
    assert.ok(catalog.evaluate({ kind: "configEntry", entryKind: "service-defaults", name: "web" }).result);
    await group.stop();
  });

  it("RaftNode.write rejects a command that is too large to be reassembled", async () => {
    const { group } = await start({ bootstrap: true });
    const op = { op: "set", key: "a", value: new Uint8Array(commandBytesMax), flags: 0 } as const;
    await assert.rejects(group.write({ kind: "kv", op, now: 0 }), { code: "too-large" });
    await group.stop();
  });

  it("RaftNode.write destroys a session with 1,001 locks in three log entries", async () => {
    const { group, catalog } = await start({ bootstrap: true });
    const id = "5e7a2c1e-0000-4000-8000-000000000001";
    const fields = { id, name: "", node: "n", lockDelay: 0, behavior: "delete", ttl: "" } as const;
    const session = { ...fields, nodeChecks: [], serviceChecks: undefined, checks: undefined };
    await group.write(registration("n"));
    await group.write({ kind: "sessionCreate", session, now: 0 });
    const lock = { on: "kv", verb: "lock", value: emptyBytes, flags: 0, index: 0, session: id } as const;
    await group.write({ kind: "txn", ops: Array.from({ length: 1001 }, (_, at) => ({ ...lock, key: `${at}` })), now: 0 });
    const before = group.lastIndex;
    await group.write({ kind: "sessionDestroy", id, now: 0 });
    assert.deepEqual([group.lastIndex - before, catalog.sizes.keys, catalog.sizes.sessions], [3, 0, 0]);
    await group.stop();
  });

  it("RaftNode.start restores the newest snapshot and applies only the entries after it", async () => {
    const { group, storage } = await start({ bootstrap: true });
    await group.write(registration("before"));
    const saved = new Catalog();
    saved.apply(group.lastIndex, registration("saved"));
    const configuration = encodeConfiguration({ servers: group.servers() });
    const point = { index: group.lastIndex, term: 2, configuration, configurationIndex: 1 };
    await group.write(registration("after"));
    await group.stop();
    async function* content() {
      yield* saved.snapshot();
    }
    await storage.snapshots.save(point, content());
    const restarted = await start({ bootstrap: true, storage });
    const nodes = ["before", "saved", "after"].filter((name) => restarted.catalog.rows.node(name));
    assert.deepEqual(nodes, ["saved", "after"]);
    await restarted.group.stop();
  });

  it("RaftNode.start rejects another server's data only if no leader could add this server", async () => {
    const { group, storage } = await start({ bootstrap: true });
    await group.stop();
    await assert.rejects(start({ bootstrap: true, storage, nodeId: "b" }), /belongs to another server/);
    const joining = await start({ storage, nodeId: "b" });
    assert.equal(joining.group.isLeader(), false);
    await joining.group.stop();
  });
});

describe("RaftNode after consul migrate", () => {
  it("RaftNode starts with the servers and the term of a migration", async () => {
    const servers = ["a", "b", "c"].map((id) => ({ id, address: `${id}:8300`, voter: true }));
    const { group } = await start({ initial: { servers, term: 5000 } });
    assert.deepEqual([group.servers(), group.term], [servers, 5000]);
    await group.stop();
  });

  it("RaftNode ignores a candidate whose log is from before the migration", async () => {
    const servers = ["a", "b", "c"].map((id) => ({ id, address: `${id}:8300`, voter: true }));
    const { group, sent, clock } = await start({ initial: { servers, term: 5000 } });
    const getsReply = async (lastTerm: number): Promise<boolean> => {
      sent.length = 0;
      group.receive("b", encodeMessage({ kind: "preVote", from: "b", to: "a", term: 5001, lastIndex: 9, lastTerm }));
      await clock.advance(0);
      return sent.includes("preVoteReply to b");
    };
    // The first entry of a newly prepared server has the term 1.
    for (const lastTerm of [1, 5000]) assert.equal(await getsReply(lastTerm), true);
    for (const lastTerm of [2, 4999]) assert.equal(await getsReply(lastTerm), false);
    await group.stop();
  });

  it("RaftNode continues above the terms of a `migrate back` that was undone", async () => {
    const storage = memoryStorage();
    await storage.files.put(undoneMoveBackPath, utf8('{"to":"Consul","start":{"term":5000}}'));
    const { group } = await start({ storage, dataDir: "/data" });
    assert.equal(group.term, 5000 + 1024);
    await group.stop();
  });
});
