/** Which server initiates the bootstrap, and with which others, given what each server sees. */
import { decideBootstrap } from "../../../../core/agent/bootstrap/set.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { members } from "../described.ts";

describe("bootstrap", () => {
  const cases: readonly (readonly [string, string, Partial<{ self: string; hasData: boolean }>, string])[] = [
    ["one of three", "a:alive:expect=3", {}, "wait"],
    ["two of three", "a:alive:expect=3 b:alive:expect=3", {}, "wait"],
    ["three, ours the lowest ID", "c:alive:expect=3 a:alive:expect=3 b:alive:expect=3", {}, "ask a b c"],
    ["three, ours not the lowest", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3", { self: "b" }, "follow"],
    ["more than expected", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3 d:alive:expect=3", {}, "ask a b c d"],
    ["one of three has failed", "a:alive:expect=3 b:alive:expect=3 c:failed:expect=3", {}, "wait"],
    ["one without an expectation counts, but does not found", "a b:alive:expect=3 c:alive:expect=3", { self: "b" }, "ask a b c"],
    ["a client does not count", "a:alive:expect=3 b:alive:expect=3 c:alive:role=node", {}, "wait"],
    ["another datacenter does not count", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3:dc=dc2", {}, "wait"],
    ["a conflicting expectation", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=5", {}, "wait conflicting expect value: c"],
    ["one that founds alone", "a:alive:expect=3 b:alive:bootstrap=1 c:alive:expect=3", {}, "wait bootstrap mode: b"],
  ];
  for (const [name, seen, more, expected] of cases)
    it(`${name}: ${expected}`, () => {
      const decision = decideBootstrap({
        self: "a",
        expect: 3,
        datacenter: "dc1",
        members: members(seen),
        ...more,
      });
      const rest =
        decision.kind === "ask"
          ? ` ${decision.servers.map(({ id }) => id).join(" ")}`
          : decision.kind === "wait" && decision.problem !== undefined
            ? ` ${/conflicting expect value|bootstrap mode/.exec(decision.problem.message)?.[0]}: ${decision.problem.member}`
            : "";
      assert.equal(decision.kind + rest, expected);
    });
});
