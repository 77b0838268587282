/** Which servers a leader adds and removes: what it sees, and what it decides. */
import { belongs, deadServers, leavesQuorum, nextChange } from "../../../../core/agent/leader/autopilot.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { members, servers } from "../described.ts";

const autopilot = {
  cleanupDeadServers: true,
  lastContactThreshold: 200,
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: 10_000,
};

describe("care for the servers", () => {
  const cases: readonly (readonly [string, string, string, Readonly<Record<string, number>>, string])[] = [
    ["all is well", "a b c", "a b c", {}, "nothing"],
    ["a new server learns first", "a b", "a b c", {}, "joined add c?"],
    ["a client is none", "a b", "a b c:alive:role=node", {}, "nothing"],
    ["a server with another port moved", "a b", "a b:alive:port=9300", {}, "moved add b"],
    ["a learner that is not healthy waits", "a b c?", "a b c", {}, "nothing"],
    ["a learner healthy for 9 s waits", "a b c?", "a b c", { c: 91_000 }, "nothing"],
    ["a learner healthy for 10 s gets its vote", "a b c?", "a b c", { c: 90_000 }, "stable add c"],
    ["a read replica joins as a learner", "a b", "a b c:alive:read_replica=1", {}, "joined add c?"],
    ["a read replica gets no vote", "a b c?", "a b c:alive:read_replica=1", { c: 0 }, "nothing"],
    ["a voter that is a read replica is demoted", "a b c", "a b c:alive:nonvoter=1", {}, "replica demote c"],
    ["it keeps its vote when the rest is no quorum", "a b c", "a b:failed c:alive:read_replica=1", {}, "nothing"],
    ["the only voter keeps its vote", "a", "a:alive:read_replica=1", {}, "nothing"],
    ["one that left is removed", "a b c", "a b c:left", {}, "left remove c"],
    ["one that left stays when the rest is no quorum", "a b c", "a b:failed c:left", {}, "nothing"],
    ["the leader never removes itself", "a b c", "a:left b c", {}, "nothing"],
    ["one that failed stays for now", "a b c", "a b c:failed", {}, "nothing"],
  ];
  for (const [name, raft, seen, healthy, expected] of cases)
    it(name, () => {
      const step = nextChange({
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

  it("removes a server whose address a new one has taken", () => {
    const [a, b, c] = servers("a b c");
    const group = [a, b, c, { ...c, id: "old" }] as ReturnType<typeof servers>;
    const view = { now: 0, self: "a", datacenter: "dc1", autopilot, healthySince: new Map() };
    assert.deepEqual(nextChange({ ...view, servers: group, members: members("a b c") })?.change, { kind: "remove", id: "old" });
  });

  it("takes in a server without data, or of the same group, and no other", () => {
    assert.equal(belongs([], "c", servers("a b")), true);
    assert.equal(belongs(["a", "b", "c"], "c", servers("a b")), true);
    assert.equal(belongs(["b", "x"], "c", servers("a b")), true);
    assert.equal(belongs(["c"], "c", servers("a b")), false);
    assert.equal(belongs(["c"], "c", servers("a c")), false);
    const skipped = new Set(["c"]);
    const view = { now: 0, self: "a", datacenter: "dc1", autopilot, healthySince: new Map<string, number>(), skipped };
    assert.equal(nextChange({ ...view, servers: servers("a b"), members: members("a b c") }), undefined);
  });

  it("counts a quorum from who is alive", () => {
    const view = (raft: string, seen: string) => ({
      servers: servers(raft),
      members: members(seen),
      datacenter: "dc1",
      self: "a",
    });
    assert.equal(leavesQuorum(view("a b c", "a b c"), ["c"]), true);
    assert.equal(leavesQuorum(view("a b", "a b"), ["b"]), true);
    assert.equal(leavesQuorum(view("a", "a"), ["a"]), false);
    assert.equal(leavesQuorum(view("a b c d", "a b:failed c:failed d"), ["d"]), false);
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
    it(`cleans up: ${raft} with ${seen}, min_quorum ${minQuorum}: ${expected}`, () => {
      const found = deadServers({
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
