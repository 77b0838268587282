/** Servers with real replica threads, under load and under the faults of processes and threads. */
import { Group, type Server } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Load, seededRandom } from "../support/load.ts";
import { insist } from "../support/patience.ts";
import { checkEqualCatalogs, killReplica, servingReplicas } from "../support/replicas.ts";
import { skipWithoutThreads } from "../support/threads.ts";

const rounds = Number(process.env["CLUSTER_ROUNDS"] ?? 1);
const between = 100;
/** Clients with this number and above are the test itself. */
const self = 100;

describe("three servers with two replicas each", { skip: skipWithoutThreads() }, () => {
  it("stay linearizable while replicas are killed, and leaders are stopped and killed", async (test) => {
    const group = await Group.start({ readThreads: 2, hcl: "enable_debug = true" });
    test.after(() => group.stop());
    const load = new Load(group, "threads", seededRandom("threads"));
    const put = (server: Server, key: string): Promise<unknown> =>
      insist(
        () => load.put(self, server, key),
        (output) => output?.kind === "took",
      );
    // Each of these reads has a new connection, so they spread over the replicas.
    const readOften = (server: Server, key: string): Promise<unknown> =>
      Promise.all(Array.from({ length: 8 }, (_, at) => load.read(self + at, server, key, "")));

    for (let round = 0; round < rounds; round++) {
      await load.acknowledged(between);
      await Promise.all(group.servers.map(({ agent }, at) => killReplica(agent, 1 + ((round + at) % 2))));
      const old = await group.leader();
      const key = load.freshKey();
      await put(old, key);
      await readOften(old, key);

      group.pause(old);
      const next = await group.leader();
      await put(next, key);
      // The replicas find these requests, and their last lease, before main hears the news.
      const answers = readOften(old, key);
      await put(next, key);
      group.resume(old);
      await answers;

      await group.kill(next);
      await group.restart(next);
      await servingReplicas(next.agent);
      await load.acknowledged(between);
    }
    await load.finish();
    for (const { agent } of group.servers) {
      await checkEqualCatalogs(agent);
      assert.ok((await servingReplicas(agent)).some(({ Reads }) => Reads > 0));
    }
  });
});
