import { heldMax, LeaderForwarder } from "../../../../core/agent/server/forward.ts";
import type { AgentError } from "../../../../core/base/errors/errors.ts";
import type { AgentConfig } from "../../../../core/config/config.ts";
import { requestLimitError, retryLaterMessage } from "../../../../core/scheduling/limits/request-limit-errors.ts";
import { assert, describe, it } from "../../../support/harness.ts";
import { settle, VirtualClock } from "../../../support/virtual-clock.ts";

describe("LeaderForwarder", () => {
  it("LeaderForwarder fails a write at a replaced leader after 3.5 s, even if this server cannot catch up", async () => {
    const clock = new VirtualClock();
    let leader = "old";
    const group = { leader: () => leader, isLeader: () => false };
    const forwarder = new LeaderForwarder({
      clock,
      raft: { ...group, isSoleVoter: () => false, writeFailure: undefined, isSuperseded: () => false },
      currentConfig: () => ({ rpcHoldTimeout: 7000 }) as AgentConfig,
    });
    const hang = () => new Promise<void>(() => {});
    const codes: string[] = [];
    forwarder.sendToLeader("old", false, hang).catch((error: AgentError) => codes.push(error.code));

    leader = "new";
    void forwarder.settleWritesAtFormerLeader(hang);
    await clock.advance(3499);
    assert.equal(codes.length, 0);
    await clock.advance(1);
    assert.deepEqual(codes, ["leadership-lost"]);
  });

  it("LeaderForwarder resends a pending read when leadership passes directly to another server", async () => {
    const clock = new VirtualClock();
    let leader = "old";
    const group = { leader: () => leader, isLeader: () => false };
    const forwarder = new LeaderForwarder({
      clock,
      raft: Object.assign(group, { isSoleVoter: () => false, writeFailure: undefined, isSuperseded: () => false }),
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

  it("LeaderForwarder logs that it refuses a request because too many wait for a leader", async () => {
    const logged: string[] = [];
    const forwarder = new LeaderForwarder({
      clock: new VirtualClock(),
      raft: {
        leader: () => undefined,
        isLeader: () => false,
        isSoleVoter: () => false,
        writeFailure: undefined,
        isSuperseded: () => false,
      },
      currentConfig: () => ({ rpcHoldTimeout: 7000 }) as AgentConfig,
      refusals: { log: (message, _, limit) => logged.push(`${limit}: ${message}`) > 0 },
    });
    const send = () =>
      forwarder.forward({
        here: () => assert.fail("no leader"),
        there: () => assert.fail("no leader"),
        repeatable: true,
        ends: undefined,
      });
    const held = Promise.allSettled(Array.from({ length: heldMax }, send));
    await assert.rejects(send(), { code: "no-leader" });
    assert.match(logged.join(), /^requests that wait for a leader: .*too many wait for a leader/);
    forwarder.stop();
    await held;
  });
});

describe("LeaderForwarder at a leader with request limits", () => {
  const refusal = { code: "rate-limited", message: `rpc error making call: ${retryLaterMessage}` };

  /** The leader refuses all writes before the time `acceptsAt`. */
  function follower(acceptsAt: number) {
    const clock = new VirtualClock();
    const begun = clock.monotonic();
    const sentAt: number[] = [];
    const forwarder = new LeaderForwarder({
      clock,
      raft: {
        leader: () => "leader",
        isLeader: () => false,
        isSoleVoter: () => false,
        writeFailure: undefined,
        isSuperseded: () => false,
      },
      currentConfig: () => ({ rpcHoldTimeout: 1600 }) as AgentConfig,
    });
    const there = async (): Promise<void> => {
      const now = clock.monotonic() - begun;
      sentAt.push(now);
      if (now < acceptsAt) throw requestLimitError("retry-later");
    };
    const write = () => forwarder.forward({ here: () => assert.fail("it follows"), there, repeatable: false, ends: undefined });
    const run = async (): Promise<void> => {
      for (let step = 0; step < 20; step++) {
        await settle();
        await clock.advance(100);
      }
    };
    return { forwarder, sentAt, write, run };
  }

  it("LeaderForwarder repeats a rate-limited write until the leader accepts it", async () => {
    const { sentAt, write, run } = follower(200);
    await Promise.all([write(), run()]);
    assert.deepEqual(sentAt, [0, 100, 300]);
  });

  it("LeaderForwarder backs off, and returns the leader's rate-limit error after the hold timeout", async () => {
    const { sentAt, write, run } = follower(Number.POSITIVE_INFINITY);
    await Promise.all([assert.rejects(write(), refusal), run()]);
    assert.deepEqual(sentAt, [0, 100, 300, 700, 1500, 1600]);
  });

  it("LeaderForwarder holds a bounded number of rate-limited writes, and ends them at a shutdown", async () => {
    const { forwarder, write } = follower(Number.POSITIVE_INFINITY);
    const held = Array.from({ length: heldMax / 2 }, () => write().catch((error: AgentError) => error.code));
    await assert.rejects(write(), refusal);
    forwarder.stop();
    assert.deepEqual(new Set(await Promise.all(held)), new Set(["closed"]));
  });
});
