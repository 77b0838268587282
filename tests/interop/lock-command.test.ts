/** Our `consul lock` and Consul's compete for the same keys, at a real Consul. */
import { after, before, describe, it } from "node:test";
import { assert } from "../support/harness.ts";
import { destroySession, startLock, stubborn, successorOf } from "../support/lock-command.ts";
import { findNewestConsul } from "../support/peer.ts";
import { consulPath, RunningAgent } from "../support/program.ts";
import { until } from "../support/until.ts";

const found = findNewestConsul();
const real = "path" in found ? found.path : "";

describe("`consul lock` competing with Consul's CLI", { skip: "missing" in found && found.missing, concurrency: 3 }, () => {
  let agent: RunningAgent;
  before(async () => {
    agent = await RunningAgent.start({ command: real, args: ["-dev", "-grpc-port=-1"], ready: /Synced node info/ });
    await until<unknown[]>(agent, "/v1/health/state/passing", (checks) => checks.length > 0);
  });
  after(() => agent?.stop());

  const hold = (args: readonly string[], program: string) =>
    startLock(agent, ["-pass-stdin", ...args, "echo ready; cat"], program);

  it("Consul's `consul lock` acquires a lock that Proconsul's lost only after the old child process has exited", async () => {
    using first = startLock(agent, ["-name=lost", "lost", stubborn]);
    using next = startLock(agent, ["lost", successorOf((await first.working()).pid)], real);
    await destroySession(agent, "lost");
    assert.deepEqual([(await first.closed).code, (await next.closed).output], [1, "alone\n"]);
  });

  it("`consul lock -n` takes a semaphore slot that Consul's CLI lost only after the old child has exited", async () => {
    using other = hold(["-n=2", "delayed"], consulPath);
    await other.printed(/ready/);
    using first = startLock(agent, ["-n=2", "-name=delayed", "delayed", `exec ${stubborn}`], real);
    using next = startLock(agent, ["-n=2", "delayed", successorOf((await first.working()).pid)]);
    await destroySession(agent, "delayed");
    assert.match((await next.closed).output, /^alone \d+\n$/);
  });

  for (const [kind, limit] of [
    ["lock", 1],
    ["semaphore", 2],
  ] as const)
    for (const [owner, holder, waiter] of [
      ["Proconsul", consulPath, real],
      ["Consul", real, consulPath],
    ] as const)
      it(`a ${kind} held by ${owner}'s consul lock blocks the other implementation until it is released`, async () => {
        const args = [`-n=${limit}`, `${kind}/${owner}`];
        using other = limit > 1 ? hold(args, waiter) : undefined;
        await other?.printed(/ready/);
        using first = hold(args, holder);
        await first.printed(/ready/);
        using next = startLock(agent, [...args, "echo held"], waiter);
        using refused = startLock(agent, ["-timeout=10ms", ...args, "echo held"], waiter);
        assert.match((await refused.closed).output, /timeout during lock acquisition/);
        first.child.stdin.end();
        assert.deepEqual(await next.closed, { code: 0, output: "held\n" });
      });
});
