import { LeaderForwarder } from "../../../../core/agent/server/forward.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

describe("LeaderForwarder", () => {
  it("LeaderForwarder resends a pending read when leadership passes directly to another server", async () => {
    const clock = new VirtualClock();
    let leader = "old";
    const group = { leader: () => leader, isLeader: () => false };
    const forwarder = new LeaderForwarder({
      clock,
      raft: Object.assign(group, { isSoleVoter: () => false, writeFailure: undefined }),
      currentConfig: () => ({ rpcHoldTimeout: 7000 }) as AgentConfig,
    });
    let response: string | undefined;
    void forwarder
      .forward<string>({
        here: () => assert.fail("this server follows"),
        there: (target) =>
          forwarder.sendToLeader(target, true, () => (target === "old" ? new Promise(() => {}) : Promise.resolve(target))),
        repeatable: true,
        ends: undefined,
      })
      .then(({ value }) => (response = value));
    leader = "new";
    forwarder.onLeader();
    await settle();
    await clock.advance(100);
    assert.equal(response, "new");
  });
});
