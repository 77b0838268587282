/** An agent that was paused does not take its own silence for that of others. */
import { setTimeout as pause } from "node:timers/promises";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";

/** A session ends at twice its TTL, in seconds. */
const ttl = 5;

describe("a server that was paused for longer than sessions live", () => {
  it("keeps a session whose client has renewed it all the time", async () => {
    const agent = await RunningAgent.start({ args: ["-dev", "-node=n1", `-hcl=session_ttl_min = "${ttl}s"`] });
    const created = await agent.request("PUT", "/v1/session/create", JSON.stringify({ TTL: `${ttl}s`, LockDelay: "0s" }));
    const id = JSON.parse(created.body).ID as string;
    assert.equal((await agent.request("PUT", `/v1/kv/lock?acquire=${id}`, "x")).body.trim(), "true");

    let isOver = false;
    const statuses = new Set<number>();
    const renewing = (async () => {
      while (!isOver) {
        statuses.add((await agent.request("PUT", `/v1/session/renew/${id}`)).status);
        await pause(500);
      }
    })();
    agent.signal("SIGSTOP");
    await pause(2.5 * ttl * 1000);
    agent.signal("SIGCONT");
    await pause(2000);
    isOver = true;
    await renewing;
    assert.deepEqual([...statuses], [200]);
    assert.equal((JSON.parse((await agent.request("GET", "/v1/kv/lock")).body) as { Session?: string }[])[0]?.Session, id);
    await agent.stop();
  });
});
