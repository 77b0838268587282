/** The soak test's verdict on made-up runs with planted leaks. */
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { temporaryFolder } from "../../support/system.ts";
import { judgeGrowth, type Trend } from "../growth.ts";
import { type HeapSnapshot, snapshotFileName } from "../heap-snapshots.ts";
import { appendRecord, type Sample } from "../records.ts";
import { reportRun } from "../report.ts";

/** Caches fill during the warm-up, the servers lead in turn, and the log is compacted. */
function healthyRun(minutes = 120): Sample[] {
  return Array.from({ length: 2 * minutes + 1 }, (_, at) => at / 2).flatMap((minute) =>
    ["dc1-server-node", "dc1-server-bun"].map((agent, at) => {
      const warmth = Math.min(1, minute / 30);
      const leads = Number(Math.floor(minute) % 3 === at);
      const heap = 20 + 20 * warmth + 2 * leads;
      return { minute, agent, heap, resident: 3 * heap + (minute % 7), descriptors: 40 + 6 * leads, disk: 4 + (minute % 13) / 2 };
    }),
  );
}

function withLeak(resource: Trend["resource"], leaked: (minute: number) => number, minutes = 120): Sample[] {
  return healthyRun(minutes).map((sample) =>
    sample.agent === "dc1-server-bun" ? { ...sample, [resource]: sample[resource] + leaked(sample.minute) } : sample,
  );
}

function growingSeries(samples: readonly Sample[]): string[] {
  return judgeGrowth(samples).flatMap(({ agent, resource, isFlat }) => (isFlat ? [] : [`${agent} ${resource}`]));
}

function folderWith(samples: readonly Sample[]): string {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "samples.jsonl"), samples.map((sample) => `${JSON.stringify(sample)}\n`).join(""));
  return folder;
}

/** A heap with 1 KiB of compiled code, and this many sessions of 2 KiB. */
function heapWithSessions(count: number): HeapSnapshot {
  const code = [1, 0, 1024];
  const session = [0, 1, 2048];
  return {
    snapshot: { meta: { node_fields: ["type", "name", "self_size"], node_types: [["object", "code"]] } },
    nodes: [code, ...Array.from({ length: count }, () => session)].flat(),
    strings: ["apply", "Session"],
  };
}

describe("the soak test's verdict", () => {
  it("the soak test accepts growth during the warm-up, changes of the leader and the sawtooth of the disk", () => {
    assert.match(reportRun(folderWith(healthyRun())).text, /PASSED: 0 failures; 0 of 8 series grow/);
  });

  for (const [resource, perHour] of [
    ["heap", 1.1],
    ["resident", 9],
    ["descriptors", 4],
    ["disk", 3],
  ] as const)
    it(`the soak test finds that one agent's series "${resource}" grows by ${perHour} in an hour`, () => {
      assert.deepEqual(growingSeries(withLeak(resource, (minute) => (perHour * minute) / 60)), [`dc1-server-bun ${resource}`]);
    });

  it("the soak test fails a run whose leak begins in the last quarter of an hour", () => {
    assert.equal(reportRun(folderWith(withLeak("heap", (minute) => Math.max(0, minute - 105)))).hasPassed, false);
  });

  it("the soak test does not call an agent flat whose samples end early", () => {
    assert.equal(growingSeries(healthyRun().filter(({ agent, minute }) => agent.endsWith("node") || minute < 80)).length, 4);
  });

  it("the soak test fails a flat run with one failed request", () => {
    const folder = folderWith(healthyRun());
    appendRecord(folder, "failures", { time: "", agent: "dc1-server-bun", activity: "rounds", error: "500" });
    assert.equal(reportRun(folder).hasPassed, false);
  });

  it("the soak test judges an interrupted run whose last line is cut off", () => {
    const folder = folderWith(withLeak("heap", (minute) => minute / 10, 75));
    appendFileSync(join(folder, "samples.jsonl"), '{"minute":75.5,"ag');
    assert.match(reportRun(folder).text, /^75 minutes.*FAILED: 0 failures; 1 of 8 series grow/s);
  });

  it("the soak test names the class that grew between an agent's first and last heap snapshot", () => {
    const folder = folderWith(healthyRun());
    const agentFolder = join(folder, "dc1-server-bun");
    mkdirSync(agentFolder);
    for (const minute of [30, 60, 120])
      writeFileSync(join(agentFolder, snapshotFileName(minute)), JSON.stringify(heapWithSessions(minute)));
    const expected = "The heap of dc1-server-bun, minute 30 → 120: +180 KiB in total; Session +180 KiB (+90 objects).";
    assert.ok(reportRun(folder).text.split("\n").includes(expected));
  });

  it("the soak test says that it has not judged the growth of a short run", () => {
    assert.match(reportRun(folderWith(healthyRun(45))).text, /growth is not judged/);
  });
});
