/**
 * How the health of servers is judged, what operators see of it, and that hostile answers do no
 * harm.
 */

import { type AutopilotHealthInput, ClusterHealthMonitor, computeClusterHealth } from "../../../../core/agent/leader/health.ts";
import { fromHex } from "../../../../core/base/bytes.ts";
import { AgentError } from "../../../../core/base/errors/errors.ts";
import { Fields } from "../../../../core/formats/codec/fields.ts";
import { type Encodable, Malformed, encode as pack, decode as unpack } from "../../../../core/formats/codec/msgpack.ts";
import type { ClusterApi, Member } from "../../../../core/interfaces/api/cluster.ts";
import {
  decodeAutopilot,
  decodeClusterHealth,
  encodeAutopilot,
  encodeClusterHealth,
} from "../../../../core/interfaces/endpoints/autopilot.ts";
import { type RaftStats, raftStatsCall, statusHandlers } from "../../../../core/interfaces/endpoints/status.ts";
import type { RpcCall } from "../../../../core/protocols/rpc/server.ts";
import { Catalog } from "../../../../core/state/catalog/catalog.ts";
import type { AutopilotSettings } from "../../../../core/state/catalog/model/records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { fc } from "../../../support/property.ts";
import { silent } from "../../../support/raft-driver.ts";
import { recordedMetrics } from "../../../support/recorded-telemetry.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

const settings: AutopilotSettings = {
  cleanupDeadServers: true,
  lastContactThreshold: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: 10_000,
  redundancyZoneTag: "",
  disableUpgradeMigration: false,
  upgradeVersionTag: "",
};

const memberOf = (id: string, status: Member["status"]): Member => ({
  name: `name of ${id}`,
  address: "10.0.0.1",
  port: 8301,
  tags: { role: "consul", dc: "dc1", id, port: "8300", build: "1.8.7:26eb2b" },
  status,
  protocolMin: 1,
  protocolMax: 5,
  protocolCur: 2,
  delegateMin: 2,
  delegateMax: 5,
  delegateCur: 4,
});

const well: RaftStats = { lastContact: 20, lastTerm: 3, lastIndex: 1000 };

function view(changes: Partial<AutopilotHealthInput> = {}): AutopilotHealthInput {
  return {
    servers: ["a", "b", "c"].map((id) => ({ id, address: `${id}:8300`, voter: true })),
    members: ["a", "b", "c"].map((id) => memberOf(id, "alive")),
    datacenter: "dc1",
    leader: "a",
    lastTerm: 3,
    lastIndex: 1000,
    stats: new Map([
      ["a", { ...well, lastContact: 0 }],
      ["b", well],
      ["c", well],
    ]),
    settings,
    contactGrace: 0,
    before: [],
    now: 5000,
    ...changes,
  };
}

const withStats = (id: string, stats: RaftStats | undefined): Partial<AutopilotHealthInput> => {
  const all = new Map(view().stats);
  if (stats === undefined) all.delete(id);
  else all.set(id, stats);
  return { stats: all };
};

describe("computeClusterHealth", () => {
  it("autopilot health reports a failure tolerance of 1 for three healthy servers", () => {
    const { healthy, failureTolerance, servers } = computeClusterHealth(view());
    assert.deepEqual([healthy, failureTolerance], [true, 1]);
    assert.deepEqual(servers?.[1], {
      id: "b",
      name: "name of b",
      address: "b:8300",
      status: "alive",
      version: "1.8.7",
      leader: false,
      lastContact: 20,
      lastTerm: 3,
      lastIndex: 1000,
      healthy: true,
      voter: true,
      stableSince: 5000,
    });
  });

  for (const [condition, changes] of [
    ["exceeds last_contact_threshold", withStats("c", { ...well, lastContact: 201 })],
    ["never had contact with the leader", withStats("c", { ...well, lastContact: Number.POSITIVE_INFINITY })],
    ["is in another term", withStats("c", { ...well, lastTerm: 2 })],
    ["exceeds max_trailing_logs", withStats("c", { ...well, lastIndex: 749 })],
    ["cannot write to its disk", withStats("c", { ...well, writeFailure: "disk full" as never })],
    ["does not respond", withStats("c", undefined)],
    ["failed", { members: [memberOf("a", "alive"), memberOf("b", "alive"), memberOf("c", "failed")] }],
    ["is not known to gossip", { members: [memberOf("a", "alive"), memberOf("b", "alive")] }],
  ] as const)
    it(`autopilot health is unhealthy with tolerance 0 if one of three servers ${condition}`, () => {
      const { healthy, failureTolerance, servers } = computeClusterHealth(view(changes));
      assert.deepEqual([healthy, failureTolerance, servers?.map((server) => server.healthy)], [false, 0, [true, true, false]]);
    });

  it("autopilot health counts non-voters for health but not for failure tolerance", () => {
    const servers = view().servers.map((server) => ({ ...server, voter: server.id !== "c" }));
    assert.equal(computeClusterHealth(view({ servers })).failureTolerance, 0);
    assert.equal(computeClusterHealth(view({ servers, ...withStats("c", undefined) })).healthy, false);
  });

  it("a server at the limits of last_contact_threshold and max_trailing_logs is healthy", () => {
    assert.ok(computeClusterHealth(view(withStats("c", { ...well, lastContact: 200, lastIndex: 750 }))).healthy);
  });

  it("autopilot health shows nothing but the ID and address of a server that gossip does not know", () => {
    const { servers } = computeClusterHealth(view({ members: [{ ...memberOf("a", "alive"), tags: { role: "node" } }] }));
    const unknown = { name: "", status: "none", version: "", lastContact: -1e-6, lastTerm: 0, lastIndex: 0, healthy: false };
    assert.deepEqual(servers?.[0], { ...unknown, id: "a", address: "a:8300", leader: true, voter: true, stableSince: undefined });
  });

  it("autopilot health shows that a server is a read replica, and the state of its disk", () => {
    const reported = { writeFailure: "disk full", disk: { free: 1 } };
    const replica = { ...memberOf("a", "alive"), tags: { role: "consul", dc: "dc1", id: "a", port: "8300", read_replica: "1" } };
    const server = computeClusterHealth(view({ members: [replica], ...withStats("a", { ...well, ...(reported as object) }) }))
      .servers?.[0];
    assert.deepEqual(server, { ...server, ...reported, readReplica: true, version: "" });
  });

  it("autopilot health allows a heartbeat grace period on top of last_contact_threshold", () => {
    assert.ok(computeClusterHealth(view({ ...withStats("c", { ...well, lastContact: 900 }), contactGrace: 1000 })).healthy);
  });

  it("autopilot health resets StableSince only for a server whose health changes", () => {
    const before = computeClusterHealth(view()).servers ?? [];
    const changes = withStats("c", { ...well, lastTerm: 2 });
    const since = (now: number, changed: Partial<AutopilotHealthInput>) =>
      computeClusterHealth(view({ before, now, ...changed })).servers?.map(({ stableSince }) => stableSince);
    assert.deepEqual(since(9000, {}), [5000, 5000, 5000]);
    assert.deepEqual(since(9000, changes), [5000, 5000, 9000]);
    assert.deepEqual(since(9000, withStats("c", undefined)), [5000, 5000, undefined]);
  });
});

function watchOver(
  raftStats: (id: string) => Promise<RaftStats>,
  { metrics, values } = recordedMetrics(),
): {
  readonly clock: VirtualClock;
  readonly watch: ClusterHealthMonitor;
  readonly values: Record<string, number[]>;
  readonly raft: { lastIndex: number; lastTerm: number };
} {
  const clock = new VirtualClock();
  const { servers, members, lastIndex, lastTerm } = view();
  const raft = { servers: () => servers, lastIndex, lastTerm };
  const watch = new ClusterHealthMonitor({
    metrics,
    clock,
    logger: silent,
    nodeId: "a",
    config: { datacenter: "dc1", raftMultiplier: 1, devMode: false },
    currentConfig: () => ({ autopilot: { ...settings, maxTrailingLogs: 250, minQuorum: 0 } }),
    catalog: { autopilot: undefined },
    raft,
    identities: { servers: () => members },
    calls: { raftStats: ({ id }) => raftStats(id) },
  });
  return { clock, watch, values, raft };
}

describe("ClusterHealthMonitor", () => {
  it("ClusterHealthMonitor polls the servers at start and every 2s, and clears its state on stop", async () => {
    let callCount = 0;
    const { clock, watch } = watchOver(async (id) => {
      callCount++;
      if (id === "c") throw new AgentError("timeout", { message: "late" });
      return well;
    });
    const judged = (): readonly boolean[] | undefined => watch.current.servers?.map(({ healthy }) => healthy);
    assert.equal(judged(), undefined);
    watch.start();
    await settle();
    assert.deepEqual([callCount, judged()], [3, [true, true, false]]);
    await clock.advance(2000);
    assert.equal(callCount, 6);
    watch.stop();
    assert.equal(judged(), undefined);
    await clock.advance(10_000);
    assert.deepEqual([callCount, clock.pending], [6, 0]);
  });

  it("ClusterHealthMonitor asks again if the first entry of its term is stored while it waits for answers", async () => {
    const { watch, raft } = watchOver(async () => ({ ...well, lastTerm: raft.lastTerm }));
    watch.start();
    raft.lastTerm++;
    await settle();
    assert.equal(watch.current.healthy, true);
    watch.stop();
  });

  it("ClusterHealthMonitor sets its gauges, and allows two heartbeats on top of last_contact_threshold", async () => {
    let lastContact = 400;
    const { clock, watch, values } = watchOver(async () => ({ ...well, lastContact }));
    const unknown = { healthy: false, failureTolerance: 0, servers: undefined };
    assert.deepEqual({ ...watch.current }, unknown);
    const start = clock.wall();
    watch.start();
    await settle();
    await clock.advance(2000);
    assert.equal(watch.current.servers?.[0]?.stableSince, start);
    lastContact = 401;
    await clock.advance(2000);
    assert.deepEqual(values, { "autopilot.healthy": [1, 1, 0], "autopilot.failure_tolerance": [1, 1, 0] });
    watch.stop();
    assert.deepEqual([watch.current, clock.pending], [unknown, 0]);
  });

  it("ClusterHealthMonitor ends its gauges when this server is no longer the leader", () => {
    const ended: string[] = [];
    const gauge = (name: string) => ({ set() {}, remove: () => void ended.push(name) });
    const recorded = recordedMetrics();
    const { watch } = watchOver(async () => well, { ...recorded, metrics: { ...recorded.metrics, gauge } });
    watch.stop();
    assert.deepEqual(ended, ["autopilot.healthy", "autopilot.failure_tolerance"]);
  });

  it("ClusterHealthMonitor starts its polls 2s apart, although the servers respond slowly", async () => {
    const { clock, watch, values } = watchOver(() => new Promise((resolve) => void clock.after(500, () => resolve(well))));
    watch.start();
    await clock.advance(4499);
    assert.equal(values["autopilot.healthy"]?.length, 2);
    await clock.advance(1);
    assert.equal(values["autopilot.healthy"]?.length, 3);
  });

  it("ClusterHealthMonitor does not count the writes during a slow poll against the servers", async () => {
    const { clock, watch, raft } = watchOver(() => new Promise((resolve) => void clock.after(500, () => resolve(well))));
    watch.start();
    raft.lastIndex += 10_000;
    await clock.advance(500);
    assert.equal(watch.current.healthy, true);
  });

  it("without a leader no server is healthy, and only concurrent callers share a poll", async () => {
    let callCount = 0;
    const { watch } = watchOver(async () => ({ ...well, lastIndex: 1000 + callCount++ }));
    const [first, second] = await Promise.all([watch.withoutLeader(), watch.withoutLeader()]);
    assert.deepEqual(first.servers?.map(({ healthy, leader, lastIndex }) => [healthy, leader, lastIndex])[0], [
      false,
      false,
      1000,
    ]);
    assert.deepEqual([second, callCount], [first, 3]);
    await watch.withoutLeader();
    assert.equal(callCount, 6);
  });

  it("ClusterHealthMonitor ignores responses that arrive after stop", async () => {
    const pending: ((stats: RaftStats) => void)[] = [];
    const { watch } = watchOver(() => new Promise((resolve) => pending.push(resolve)));
    watch.start();
    watch.stop();
    assert.ok(pending.length > 0);
    for (const respond of pending) respond(well);
    await settle();
    assert.equal(watch.current.servers, undefined);
  });
});

describe("the autopilot RPC encoding", () => {
  const health = computeClusterHealth(view(withStats("c", undefined)));

  it("autopilot health and configuration round-trip through their RPC encoding", () => {
    assert.deepEqual(decodeClusterHealth(unpack(pack(encodeClusterHealth(health)))), health);
    const record = { ...settings, maxTrailingLogs: 2n ** 64n - 1n, lastContactThreshold: 0.001, createIndex: 4, modifyIndex: 9 };
    assert.deepEqual(decodeAutopilot(new Fields(unpack(pack(encodeAutopilot(record))))), record);
  });

  it("Status.RaftStats round-trips the last contact, index and term", async () => {
    for (const lastContact of [0, 12.5, 61_000, Number.POSITIVE_INFINITY]) {
      const stats = { lastContact, lastIndex: 1000, lastTerm: 3 };
      const handlers = new Map(statusHandlers({ cluster: {} as ClusterApi, raftStats: () => stats }));
      const reply = await handlers.get("Status.RaftStats")?.({} as Fields, {} as RpcCall);
      assert.deepEqual(raftStatsCall.result(unpack(pack(reply as Encodable))), stats);
    }
  });

  it("autopilot health encodes StableSince in Go's binary time format", () => {
    const told = (stableSince: number | undefined): string => {
      const [server] = health.servers ?? [];
      assert.ok(server !== undefined);
      const written = unpack(pack(encodeClusterHealth({ ...health, servers: [{ ...server, stableSince }] })));
      const [first] = new Fields(written).list("Servers");
      return (new Fields(first ?? null).bytes("StableSince") ?? new Uint8Array(0)).toHex();
    };
    assert.equal(told(undefined), "01000000000000000000000000ffff");
    assert.equal(told(Date.UTC(2026, 10, 20, 16, 38, 7, 987)), "010000000ee2926e6f3ad46cc0ffff");
    const recorded = fromHex("010000000ee2926e6f3af9e19e0000");
    const response = new Map([["Servers", [new Map([["StableSince", recorded as Uint8Array]])]]]);
    assert.equal(Math.floor((decodeClusterHealth(response as never).servers?.[0]?.stableSince ?? 0) / 1000), 1_795_192_687);
  });

  it("decodeClusterHealth throws only Malformed for random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        try {
          decodeClusterHealth(unpack(bytes));
        } catch (error) {
          assert.ok(error instanceof Malformed);
        }
      }),
    );
  });
});

describe("the autopilot configuration in the catalog", () => {
  it("the catalog replaces the autopilot configuration unconditionally or by check-and-set", () => {
    const catalog = new Catalog();
    const set = (index: number, expected: number | undefined, minQuorum: number) =>
      catalog.apply(index, { kind: "autopilot", settings: { ...settings, minQuorum }, index: expected });
    assert.equal(catalog.autopilot, undefined);
    assert.deepEqual(set(3, 2, 1), { kind: "conditional", isApplied: false });
    assert.deepEqual(set(4, 0, 1), { kind: "conditional", isApplied: true });
    assert.deepEqual(set(5, 0, 2), { kind: "conditional", isApplied: false });
    assert.deepEqual(set(6, undefined, 3), { kind: "conditional", isApplied: true });
    assert.deepEqual(set(7, 6, 4), { kind: "conditional", isApplied: true });
    assert.deepEqual(catalog.autopilot, { ...settings, minQuorum: 4, createIndex: 4, modifyIndex: 7 });
  });

  it("the autopilot configuration is part of catalog snapshots and the state hash", () => {
    const catalog = new Catalog();
    catalog.apply(1, { kind: "barrier" });
    const empty = catalog.hash();
    catalog.apply(2, { kind: "autopilot", settings: { ...settings, maxTrailingLogs: 2n ** 64n - 1n }, index: undefined });
    assert.notEqual(catalog.hash(), empty);
    const restored = new Catalog();
    const restoring = restored.restore();
    for (const chunk of catalog.snapshot()) restoring.push(chunk);
    restoring.finish();
    assert.deepEqual(restored.autopilot, catalog.autopilot);
    assert.equal(restored.hash(), catalog.hash());
  });
});
