import { memoryStorage } from "../../../../adapters/shared/memory.ts";
import { RaftNode } from "../../../../core/agent/server/raft/raft-node.ts";
import { StateMachine } from "../../../../core/agent/server/raft/fsm.ts";
import { RequestAndApplyMetrics } from "../../../../core/agent/server/raft/store-metrics.ts";
import { Catalog } from "../../../../core/catalog/catalog.ts";
import { noMetrics, type Runtime } from "../../../../core/ports/mod.ts";
import type { RaftMessage } from "../../../../core/raft/messages.ts";
import { decodeMessage, encodeMessage } from "../../../../core/raft/wire.ts";
import { dataFormat } from "../../../../core/version.ts";
import { putDefaults } from "../../../support/routing-records.ts";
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
    state: new StateMachine({ catalog: new Catalog(), clock, metrics: new RequestAndApplyMetrics(noMetrics) }),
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

describe("RaftNode", () => {
  it("RaftNode.write rejects a command that a server of an earlier release cannot apply", async () => {
    const formats = new Map<string, number>();
    const { group, clock } = await follower(formats);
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

  it("RaftNode ignores a malformed message or one whose sender differs from the connection's peer", async () => {
    const { group, sent, leaders, clock } = await follower();
    group.receive("c", encodeMessage(heartbeat));
    group.receive("b", new Uint8Array(3));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [[], []]);
    group.receive("b", encodeMessage(heartbeat));
    await clock.advance(10);
    assert.deepEqual([leaders, sent], [["b"], ["heartbeatReply to b"]]);
  });

  it("RaftNode.write on a follower rejects a session expiry instead of forwarding it", async () => {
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
