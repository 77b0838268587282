/** When a server may leave, and which servers an operator cannot remove. */
import { Autopilot } from "../../../../core/agent/leader/autopilot.ts";
import { leaveFault } from "../../../../core/agent/server/leave.ts";
import type { MembershipChange } from "../../../../core/raft/messages.ts";
import { AgentError } from "../../../../core/types/errors.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { members, servers } from "../described.ts";
import { silent } from "../../../support/raft-driver.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

describe("a server that is told to leave", () => {
  const fault = (raft: string, seen: string, lost: readonly string[] = []): string | undefined =>
    leaveFault({
      self: "a",
      servers: servers(raft),
      members: members(seen),
      datacenter: "dc1",
      connected: (id) => !lost.includes(id),
    });
  const cases: readonly (readonly [string, string, string, string | undefined])[] = [
    ["one of three leaves two", "a b c", "a b c", undefined],
    ["one of two leaves one", "a b", "a b", undefined],
    [
      "one of three where another failed stays: one of two is no quorum",
      "a b c",
      "a b c:failed",
      "of the 2 other servers with a vote 1 is alive",
    ],
    ["one of two where the other failed stays", "a b", "a b:failed", "of the 1 other servers with a vote 0 are alive"],
    ["one of two where gossip does not know the other stays", "a b", "a", "of the 1 other servers with a vote 0 are alive"],
    [
      "one of five where two failed stays: two of four are no quorum",
      "a b c d e",
      "a b c d:failed e:failed",
      "of the 4 other servers with a vote 2 are alive",
    ],
    ["one of five where one failed goes", "a b c d e", "a b c d e:failed", undefined],
    [
      "the only one with a vote stays while a client depends on it",
      "a",
      "a X",
      "this is the only server with a vote, and 1 other member depends on it",
    ],
    [
      "the only one with a vote stays while servers learn from it",
      "a b?",
      "a b X",
      "this is the only server with a vote, and 2 other members depend on it",
    ],
    ["the only one with a vote goes when all others went", "a", "a b:left X:left", undefined],
    ["the only one of all goes", "a", "a", undefined],
    ["one without a vote goes", "a? b", "a b", undefined],
    ["one that is in no group goes", "b c", "a b:failed c", undefined],
  ];
  for (const [name, raft, seen, reason] of cases)
    it(name, () => {
      const found = fault(raft, seen);
      if (reason === undefined) assert.equal(found, undefined);
      else {
        assert.ok(found?.startsWith(`Not leaving: ${reason}`) === true, found);
        assert.match(found ?? "", /leave with -force \(\?force\)/);
      }
    });

  it("stays when the connection to another has closed, though gossip still takes that one for alive", () => {
    assert.match(fault("a b c", "a b c", ["c"]) ?? "", /^Not leaving: of the 2 other servers with a vote 1 is alive/);
    assert.equal(fault("a b c d", "a b c d", ["d"]), undefined);
  });
});

describe("an operator who takes a server out", () => {
  /**
   * The first `busy` changes find another change under way. `heard` is when the leader last heard
   * from each of the others.
   */
  function care(raft: string, busy = 0, heard: Readonly<Record<string, number>> = {}) {
    const changes: MembershipChange[] = [];
    const clock = new VirtualClock();
    let asked = 0;
    const unused = () => Promise.reject(new Error("not asked"));
    return {
      changes,
      clock,
      care: new Autopilot({
        clock,
        logger: silent,
        nodeId: "a",
        config: { datacenter: "dc1", raftMultiplier: 1, devMode: false },
        currentConfig: () => assert.fail("not asked"),
        catalog: { autopilot: undefined },
        raft: {
          servers: () => servers(raft),
          lastIndex: 0,
          progressOf: (id) => (heard[id] === undefined ? undefined : { match: 0, lastContact: heard[id] }),
          change: async (change) => {
            if (asked++ < busy) throw new AgentError("rate-limited", { message: "Another change is under way" });
            changes.push(change);
          },
        },
        members: { forceLeave: unused },
        identities: { servers: () => [] },
        peers: { isConnected: (id) => heard[id] !== Number.NEGATIVE_INFINITY, isLeaving: () => false },
        requests: { ask: unused },
      }),
    };
  }

  it("is refused the last one with a vote, in Consul's words", async () => {
    const { care: looking, changes } = care("a b?");
    await assert.rejects(looking.remove("a"), {
      code: "rejected",
      message: "Need at least one voter in configuration: {[{Nonvoter b 10.0.0.98:8300}]}",
    });
    await assert.rejects(care("a").care.remove("a"), { message: "Need at least one voter in configuration: {[]}" });
    assert.deepEqual(changes, []);
  });

  it("is refused one that is not there, and given any other", async () => {
    const { care: looking, changes } = care("a b");
    await assert.rejects(looking.remove("c"), { message: 'id "c" was not found in the Raft configuration' });
    await looking.remove("b");
    assert.deepEqual(changes, [{ kind: "remove", id: "b" }]);
  });

  it("is refused one without which the rest could not agree to that", async () => {
    for (const lost of [-2000, Number.NEGATIVE_INFINITY]) {
      const { care: looking, changes } = care("a b c", 0, { b: 0, c: lost });
      await assert.rejects(looking.remove("b"), {
        code: "rejected",
        message: /^Not removing the server: of the 2 others with a vote 1 is in reach, which is no quorum/,
      });
      await looking.remove("c");
      assert.deepEqual(changes, [
        { kind: "stage", id: "c" },
        { kind: "remove", id: "c" },
      ]);
    }
  });

  it("waits its turn while another change is under way, for four seconds", async () => {
    const soon = care("a b", 3);
    const removed = soon.care.remove("b");
    await settle();
    await soon.clock.advance(100);
    await removed;
    assert.deepEqual(soon.changes, [{ kind: "remove", id: "b" }]);
    const never = care("a b", Number.POSITIVE_INFINITY);
    const refused = assert.rejects(never.care.remove("b"), { code: "rejected", message: "Another change is under way" });
    await settle();
    await never.clock.advance(4100);
    await refused;
  });
});
