/** A server of a group, seen by its peers and its own clients. */
import { withLatestRules } from "../../../../core/agent/server/raft/version-check.ts";
import { memoryStorage } from "../../../../adapters/shared/memory.ts";
import { RaftNode } from "../../../../core/agent/server/raft/raft-node.ts";
import { StateMachine } from "../../../../core/agent/server/raft/fsm.ts";
import { StoreMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import { noMetrics, type Runtime } from "../../../../core/ports/mod.ts";
import type { RaftMessage } from "../../../../core/raft/messages.ts";
import { decodeMessage, encodeMessage } from "../../../../core/raft/wire.ts";
import { dataFormat } from "../../../../core/version.ts";
import { putDefaults, putIntention } from "../../../support/routing-records.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { silent } from "../../../support/raft-driver.ts";
import { constantRandom, VirtualClock } from "../../../support/virtual-clock.ts";
import { testConfig } from "../../endpoints/rpc-pair.ts";

/** The server "a", which belongs to no group yet. */
async function follower(formats = new Map<string, number>()) {
  const clock = new VirtualClock();
  const runtime = { clock, random: constantRandom(), metrics: noMetrics } as unknown as Runtime;
  const sent: string[] = [];
  const leaders: (string | undefined)[] = [];
  const group = new RaftNode({
    runtime,
    storage: memoryStorage(),
    config: { ...(await testConfig()), dataDir: undefined, devMode: false, bootstrap: false },
    nodeId: "a",
    sockets: true,
    logger: silent,
    peers: {
      lacksEntries: () => false,
      hasTimedOut: () => false,
      reportOf: () => undefined,
      formatOf: (id) => formats.get(id),
      send: (to, message) => void sent.push(`${decodeMessage(message)?.kind} to ${to}`),
    },
    state: new StateMachine({ catalog: new Catalog(), clock, metrics: new StoreMetrics(noMetrics) }),
  });
  await group.start("10.0.0.1:8300", {
    onLeading: () => {},
    onLeader: (leader) => leaders.push(leader),
    onConfiguration: () => {},
    onWriteFailure: () => {},
    onFatal: (error) => assert.fail(String(error)),
  });
  return { group, sent, leaders, clock };
}

const heartbeat: RaftMessage = { kind: "heartbeat", from: "b", to: "a", term: 1, commit: 0, round: 1 };

describe("a server of a group", () => {
  it("proposes no command that a server of an earlier release would not know", async () => {
    const formats = new Map([["b", 1]]);
    const { group, clock } = await follower(formats);
    group.bootstrap(["a", "b"].map((id) => ({ id, address: `${id}:8300`, voter: true })));
    await clock.advance(0);
    const later = { kind: "intentionDelete", id: "x" } as const;
    assert.match(JSON.stringify(await group.write(later)), /rejected.*server b at b:8300 runs an earlier release/);
    // The others get as far as Raft, which has no leader.
    await assert.rejects(group.write({ kind: "tombstonesReap", index: 1 }), { code: "no-leader" });
    formats.set("b", 2);
    await assert.rejects(group.write(later), { code: "no-leader" });
    const latest = { kind: "kvHistorySet", prefix: "", isEnabled: true } as const;
    assert.equal((await group.write(latest)).kind, "rejected");
    formats.set("b", 3);
    for (const command of [
      { kind: "configEntryPut", entry: { Kind: "mesh", Name: "mesh" } } as const,
      putIntention("", "web => db"),
    ])
      assert.equal((await group.write(command)).kind, "rejected");
    for (const command of [putDefaults("web"), putIntention("i", "web => db")])
      await assert.rejects(group.write(command), { code: "no-leader" });
    formats.set("b", dataFormat);
    await assert.rejects(group.write(latest), { code: "no-leader" });
    await group.stop();
  });

  it("asks for the latest rules of config entries only if all servers know them", () => {
    const servers = [{ id: "b", address: "b:8300", voter: true }];
    const isMarked = (format: number) => "triesTcp" in withLatestRules(putDefaults("web"), servers, { formatOf: () => format });
    assert.deepEqual([3, dataFormat].map(isMarked), [false, true]);
  });

  it("takes a message from the server that it names as its sender, and from no other", async () => {
    const { group, sent, leaders, clock } = await follower();
    group.receive("c", encodeMessage(heartbeat));
    group.receive("b", new Uint8Array(3));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [[], []]);
    group.receive("b", encodeMessage(heartbeat));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [["b"], ["heartbeatReply to b"]]);
  });

  it("refuses what a leader decided, where another leads: its successor gave every session its full time again", async () => {
    const { group, sent, clock } = await follower();
    group.receive("b", encodeMessage(heartbeat));
    await clock.advance(10);
    const end = { kind: "sessionDestroy", id: "5e7a2c1e-0000-4000-8000-000000000001", now: 0 } as const;
    const refused = assert.rejects(group.write(end), { code: "no-leader", message: "No cluster leader" });
    await clock.advance(10);
    await refused;
    assert.deepEqual(sent, ["heartbeatReply to b"]);
  });
});
