/** Which server initiates the bootstrap, and with which others, given what each server sees. */
import { decideBootstrap } from "../../../../core/agent/bootstrap/set.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { members } from "../described.ts";

describe("decideBootstrap", () => {
  const cases: readonly (readonly [string, string, Partial<{ self: string; hasData: boolean }>, string])[] = [
    ["one of three servers", "a:alive:expect=3", {}, "wait"],
    ["two of three servers", "a:alive:expect=3 b:alive:expect=3", {}, "wait"],
    ["three servers, itself with the lowest ID", "c:alive:expect=3 a:alive:expect=3 b:alive:expect=3", {}, "propose a b c"],
    ["three servers, another with the lowest ID", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3", { self: "b" }, "follow"],
    ["more servers than expected", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3 d:alive:expect=3", {}, "propose a b c d"],
    ["one of three servers failed", "a:alive:expect=3 b:alive:expect=3 c:failed:expect=3", {}, "wait"],
    ["no bootstrap_expect on the lowest ID", "a b:alive:expect=3 c:alive:expect=3", { self: "b" }, "propose a b c"],
    ["two servers and a client", "a:alive:expect=3 b:alive:expect=3 c:alive:role=node", {}, "wait"],
    ["the third server in another datacenter", "a:alive:expect=3 b:alive:expect=3 c:alive:expect=3:dc=dc2", {}, "wait"],
    [
      "conflicting bootstrap_expect",
      "a:alive:expect=3 b:alive:expect=3 c:alive:expect=5",
      {},
      "wait conflicting expect value: c",
    ],
    ["a server in bootstrap mode", "a:alive:expect=3 b:alive:bootstrap=1 c:alive:expect=3", {}, "wait bootstrap mode: b"],
  ];
  for (const [name, seen, more, expected] of cases)
    it(`decideBootstrap with ${name} returns "${expected}"`, () => {
      const decision = decideBootstrap({
        self: "a",
        expect: 3,
        datacenter: "dc1",
        members: members(seen),
        ...more,
      });
      const rest =
        decision.kind === "propose"
          ? ` ${decision.servers.map(({ id }) => id).join(" ")}`
          : decision.kind === "wait" && decision.error !== undefined
            ? ` ${/conflicting expect value|bootstrap mode/.exec(decision.error.message)?.[0]}: ${decision.error.member}`
            : "";
      assert.equal(decision.kind + rest, expected);
    });
});
