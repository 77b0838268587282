/** Which servers a leader adds and removes: what it sees, and what it decides. */
import {
  hasQuorumWithout,
  mayJoinCluster,
  nextRaftConfigChange,
  removableDeadServers,
} from "../../../../core/agent/leader/autopilot.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { members, servers } from "../described.ts";

const autopilot = {
  cleanupDeadServers: true,
  lastContactThreshold: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: 10_000,
};

describe("autopilot membership decisions", () => {
  const cases: readonly (readonly [string, string, string, Readonly<Record<string, number>>, string])[] = [
    ["autopilot changes nothing when Raft and gossip agree", "a b c", "a b c", {}, "nothing"],
    ["autopilot adds a new server as a non-voter", "a b", "a b c", {}, "joined add c?"],
    ["autopilot does not add a client agent to Raft", "a b", "a b c:alive:role=node", {}, "nothing"],
    ["autopilot updates the address of a server whose port changed", "a b", "a b:alive:port=9300", {}, "moved add b"],
    ["autopilot does not promote an unhealthy non-voter", "a b c?", "a b c", {}, "nothing"],
    ["autopilot does not promote a non-voter before server_stabilization_time", "a b c?", "a b c", { c: 91_000 }, "nothing"],
    [
      "autopilot promotes a non-voter that was healthy for server_stabilization_time",
      "a b c?",
      "a b c",
      { c: 90_000 },
      "stable add c",
    ],
    ["autopilot adds a read replica as a non-voter", "a b", "a b c:alive:read_replica=1", {}, "joined add c?"],
    ["autopilot does not promote a read replica", "a b c?", "a b c:alive:read_replica=1", { c: 0 }, "nothing"],
    ["autopilot demotes a voter that is a read replica", "a b c", "a b c:alive:nonvoter=1", {}, "replica demote c"],
    [
      "autopilot does not demote a read replica if that would lose quorum",
      "a b c",
      "a b:failed c:alive:read_replica=1",
      {},
      "nothing",
    ],
    ["autopilot does not demote the only voter", "a", "a:alive:read_replica=1", {}, "nothing"],
    ["autopilot removes a server that left", "a b c", "a b c:left", {}, "left remove c"],
    ["autopilot keeps a server that left if its removal would lose quorum", "a b c", "a b:failed c:left", {}, "nothing"],
    ["autopilot never removes the leader itself", "a b c", "a:left b c", {}, "nothing"],
    ["autopilot's nextRaftConfigChange does not remove a failed server", "a b c", "a b c:failed", {}, "nothing"],
  ];
  for (const [name, raft, seen, healthy, expected] of cases)
    it(name, () => {
      const step = nextRaftConfigChange({
        now: 100_000,
        self: "a",
        datacenter: "dc1",
        autopilot,
        servers: servers(raft),
        members: members(seen),
        healthySince: new Map(Object.entries(healthy)),
      });
      const { change } = step ?? {};
      const shown =
        change === undefined
          ? "nothing"
          : change.kind === "add"
            ? `${step?.why} add ${change.server.id}${change.server.voter ? "" : "?"}`
            : `${step?.why} ${change.kind} ${change.id}`;
      assert.equal(shown, expected);
    });

  it("autopilot removes a server whose address a new server has taken", () => {
    const [a, b, c] = servers("a b c");
    const group = [a, b, c, { ...c, id: "old" }] as ReturnType<typeof servers>;
    const view = { now: 0, self: "a", datacenter: "dc1", autopilot, healthySince: new Map() };
    assert.deepEqual(nextRaftConfigChange({ ...view, servers: group, members: members("a b c") })?.change, {
      kind: "remove",
      id: "old",
    });
  });

  it("autopilot admits only servers without Raft data or from the same cluster", () => {
    assert.equal(mayJoinCluster([], "c", servers("a b")), true);
    assert.equal(mayJoinCluster(["a", "b", "c"], "c", servers("a b")), true);
    assert.equal(mayJoinCluster(["b", "x"], "c", servers("a b")), true);
    assert.equal(mayJoinCluster(["c"], "c", servers("a b")), false);
    assert.equal(mayJoinCluster(["c"], "c", servers("a c")), false);
    const skipped = new Set(["c"]);
    const view = { now: 0, self: "a", datacenter: "dc1", autopilot, healthySince: new Map<string, number>(), skipped };
    assert.equal(nextRaftConfigChange({ ...view, servers: servers("a b"), members: members("a b c") }), undefined);
  });

  it("hasQuorumWithout counts only alive servers toward the quorum after a removal", () => {
    const view = (raft: string, seen: string) => ({
      servers: servers(raft),
      members: members(seen),
      datacenter: "dc1",
      self: "a",
    });
    assert.equal(hasQuorumWithout(view("a b c", "a b c"), ["c"]), true);
    assert.equal(hasQuorumWithout(view("a b", "a b"), ["b"]), true);
    assert.equal(hasQuorumWithout(view("a", "a"), ["a"]), false);
    assert.equal(hasQuorumWithout(view("a b c d", "a b:failed c:failed d"), ["d"]), false);
  });

  const dead: readonly (readonly [string, string, number, string])[] = [
    ["a b c", "a b c", 0, "- - go"],
    ["a b c", "a b c:failed", 0, "c - go"],
    ["a b c", "a b", 0, "- c go"],
    ["a b c", "a b:failed c:failed", 0, "b,c - stay"],
    ["a b c d e", "a b c d:failed", 0, "d e go"],
    ["a b c", "a b c:failed", 3, "c - stay"],
    ["a b", "a b:failed", 0, "b - stay"],
    ["a b c d? e?", "a b c:failed d:failed", 0, "c,d e go"],
    ["a b c d?", "a b c d:failed", 3, "d - go"],
    ["a b c d?", "a b c:failed d", 3, "c - stay"],
  ];
  for (const [raft, seen, minQuorum, expected] of dead)
    it(`removableDeadServers with Raft [${raft}], gossip [${seen}] and min_quorum ${minQuorum} returns ${expected}`, () => {
      const found = removableDeadServers({
        self: "a",
        datacenter: "dc1",
        autopilot: { ...autopilot, minQuorum },
        servers: servers(raft),
        members: members(seen),
      });
      assert.equal(
        `${found.failed.join() || "-"} ${found.unknown.join() || "-"} ${found.keep === undefined ? "go" : "stay"}`,
        expected,
      );
    });
});
