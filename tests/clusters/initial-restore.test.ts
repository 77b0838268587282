/** `consul agent -restore FILE`: a new cluster begins with a snapshot. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { ownPortRange } from "../support/port-range.ts";
import { RunningAgent, root, temporaryFolder } from "../support/program.ts";
import { waitFor, withWaitLimit } from "../support/wait-limit.ts";

const network = `${(await ownPortRange()).network}.31`;
const folder = temporaryFolder();
const recorded = (name: string): string => join(root, `tests/vectors/consul-1.21/snapshots/${name}.snap`);
const started: RunningAgent[] = [];
after(() => Promise.all(started.map((agent) => agent.stop())));

async function start(at: number, ...args: string[]): Promise<RunningAgent> {
  const identity = [`-node=s${at}`, `-node-id=00000000-0000-4000-8000-00000000000${at}`, `-data-dir=${join(folder, `s${at}`)}`];
  const agent = await RunningAgent.start({
    address: `${network}.${at}`,
    args: ["-server", ...identity, ...args],
    ready: /agent running/,
  });
  started.push(agent);
  return agent;
}

/** The first answer that is no error of the servers. */
async function firstResponse(agent: RunningAgent, method: string, path: string, body?: string): Promise<string> {
  const response = await waitFor(
    () => agent.request(method, path, body),
    ({ status }) => status < 500,
  );
  return `${response.status} ${response.body.trim()}`;
}

describe("a server with -restore", () => {
  it("`consul agent -restore` fails on a snapshot that is missing, truncated or has unsupported records", async () => {
    const cut = join(folder, "cut.snap");
    writeFileSync(cut, readFileSync(recorded("1.21-plain")).subarray(0, 900));
    await assert.rejects(start(9, "-bootstrap", "-restore=none.snap"), /-restore none\.snap: open none\.snap: no such file/);
    await assert.rejects(start(9, "-bootstrap", `-restore=${cut}`), /cut\.snap: .*unexpected EOF/);
    await assert.rejects(start(9, "-bootstrap", `-restore=${recorded("1.21-mesh")}`), /peerings \(1\).*-restore-partial/);
  });

  it("`consul agent -restore-partial` restores a snapshot with unsupported records, only on the first start", async () => {
    const flags = ["-bootstrap", `-restore=${recorded("1.21-mesh")}`, "-restore-partial"];
    const first = await start(9, ...flags);
    assert.equal(await firstResponse(first, "GET", "/v1/kv/a?raw&stale"), "200 hello");
    assert.equal(await firstResponse(first, "PUT", "/v1/kv/a", "later"), "200 true");
    await first.stop();
    const second = await start(9, ...flags);
    await second.said(/the cluster has state already; not restoring/);
    assert.equal(await firstResponse(second, "GET", "/v1/kv/a?raw"), "200 later");
  });

  it("after -restore, a blocking query with an index of the lost cluster returns with the restored state", async () => {
    const server = await start(8, "-bootstrap", `-restore=${recorded("1.21-plain")}`);
    const response = firstResponse(server, "GET", "/v1/kv/a?raw&index=999999&wait=10m");
    assert.equal(await withWaitLimit(response, () => "the query still waits"), "200 hello");
  });

  it("-restore on one of three new servers blocks reads and writes on all until the snapshot is restored", async () => {
    const cluster = ["-bootstrap-expect=3", `-retry-join=${network}.1`, "-retry-interval=1s"];
    // The server with the lowest ID bootstraps the cluster.
    const servers = await Promise.all([
      start(1, ...cluster),
      start(2, ...cluster),
      start(3, ...cluster, `-restore=${recorded("1.21-plain")}`),
    ]);
    const responses = servers.flatMap((server, at) => [
      firstResponse(server, "GET", "/v1/kv/a?raw&stale"),
      firstResponse(server, "PUT", "/v1/kv/a?cas=0", "created again"),
      firstResponse(server, "PUT", `/v1/kv/early/${at}`, "1"),
    ]);
    assert.deepEqual(
      await Promise.all(responses),
      servers.flatMap(() => ["200 hello", "200 false", "200 true"]),
    );
    assert.deepEqual(await servers[0].json("/v1/kv/early?keys"), ["early/0", "early/1", "early/2"]);
  });
});
