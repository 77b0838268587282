/** The timeouts of an agent whose process is paused, or whose wall clock is set. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";

/** A session ends at twice its TTL, in seconds. */
const ttl = 5;

describe("a server that was paused for longer than sessions live", () => {
  it("a continuously renewed session survives a server pause of more than twice its TTL", async () => {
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

describe("an agent that runs for 50 ms and is paused for 450 ms, again and again", () => {
  it("a TTL check still expires on an agent that is paused 90% of the time", async () => {
    const agent = await RunningAgent.start();
    await agent.request("PUT", "/v1/agent/check/register", JSON.stringify({ Name: "ttl", TTL: "2s", Status: "passing" }));
    let isCritical = false;
    const said = agent.said(/Check missed TTL/).finally(() => (isCritical = true));
    const overload = async (): Promise<void> => {
      while (!isCritical) {
        agent.signal("SIGSTOP");
        await pause(450);
        agent.signal("SIGCONT");
        await pause(50);
      }
    };
    await Promise.all([said, overload()]);
    await agent.stop();
  });
});

/** The program `faketime` knows where its library is. */
const libfaketime = spawnSync("faketime", ["-m", "now", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).stdout?.trim();

describe("a server whose wall clock is set", { skip: !libfaketime && "libfaketime is not installed" }, () => {
  it("a lock-delay keeps its duration when the wall clock jumps forward or backward", async () => {
    const folder = mkdtempSync(join(tmpdir(), "wall-clock-"));
    const file = join(folder, "offset");
    writeFileSync(file, "+0");
    const env = {
      LD_PRELOAD: libfaketime,
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_CACHE_DURATION: "1",
      DONT_FAKE_MONOTONIC: "1",
    };
    const agent = await RunningAgent.start({ env });
    const put = async (path: string, body = "") => JSON.parse((await agent.request("PUT", `/v1/${path}`, body)).body);
    const shownOffset = async (): Promise<number> =>
      Date.parse((await agent.request("GET", "/v1/status/leader")).headers.date ?? "") - Date.now();
    for (const seconds of [3600, 0]) {
      const old = await put("session/create", '{"LockDelay":"3s"}');
      const next = await put("session/create");
      assert.equal(await put(`kv/${seconds}?acquire=${old.ID}`), true);
      const begun = performance.now();
      await put(`session/destroy/${old.ID}`);
      writeFileSync(file, `+${seconds}`);
      await waitFor(shownOffset, (offset) => Math.abs(offset - seconds * 1000) < 60_000);
      await waitFor(
        () => put(`kv/${seconds}?acquire=${next.ID}`),
        (isTaken) => isTaken === true,
      );
      assert.ok(performance.now() - begun >= 3000);
    }
    await agent.stop();
    rmSync(folder, { recursive: true });
  });
});
