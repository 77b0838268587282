import { Group, readJson, write } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { type ChangeJson, openChanges, take } from "../support/server-sent-events.ts";

describe("the stream of changes in a cluster", () => {
  it("GET /v1/changes keeps streaming through a leader crash, and has the same history after a full restart", async (test) => {
    const group = await Group.start({
      hcl: 'raft_snapshot_threshold = 5 raft_snapshot_interval = "100ms" raft_trailing_logs = 5',
    });
    test.after(() => group.stop());
    const leader = await group.leader();
    const port = group.others(leader)[0]?.ports.http as number;
    const collecting = take(await openChanges(`http://127.0.0.1:${port}/v1/changes?kind=key`), 40);
    const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
    for (const key of keys) {
      if (key === "k20") await group.kill(leader);
      await write(port, key, "v");
    }
    const collected = await collecting;
    assert.deepEqual(
      collected.map(({ After }) => After?.["Key"]),
      keys,
    );
    const leaders = await readJson<ChangeJson[]>(port, "/v1/changes?kind=leader");
    assert.ok(leaders.some(({ Before, After }) => Before?.["Node"] === leader.name && After?.["Node"] !== leader.name));

    await Promise.all(group.running.map((server) => group.kill(server)));
    await Promise.all(group.servers.map((server) => group.restart(server)));
    for (const { ports } of group.servers)
      assert.deepEqual(await readJson(ports.http, `/v1/changes?kind=key&stale&after=${collected[9]?.ID}`), collected.slice(10));
  });

  it("GET /v1/changes ends with the reason when the majority is lost, and lets an EventSource try again", async (test) => {
    const group = await Group.start();
    test.after(() => group.stop());
    const leader = await group.leader();
    const [survivor, other] = group.others(leader);
    const url = `http://127.0.0.1:${survivor?.ports.http}/v1/changes?kind=key`;
    const ended = assert.rejects(take(await openChanges(url), 1), /No cluster leader/);
    await Promise.all([group.kill(leader), group.kill(other ?? leader)]);
    await ended;
    const [resumed, first] = await Promise.all([openChanges(url, { "Last-Event-ID": "1" }), fetch(`${url}&stream`)]);
    await assert.rejects(take(resumed, 1), /No cluster leader/);
    assert.equal(first.status, 500);
  });
});
