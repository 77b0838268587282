/** Measures saving a snapshot, the restart of a killed follower, and restoring the snapshot. */
import type { Figure } from "../figures.ts";
import { lifetimeProcessorOf } from "../process.ts";
import type { Service } from "./catalog.ts";
import { type Deployment, raftOf } from "./deployment.ts";
import { call } from "./http.ts";
import { figure, Meter, peakOf, probeStalls } from "./meters.ts";
import { waitFor } from "./pace.ts";
import { serves } from "./site.ts";
import type { Traffic } from "./traffic.ts";

export async function* recovery({ site, servers }: Deployment, traffic: Traffic, last: Service): AsyncGenerator<Figure> {
  const [leader, other, killed] = servers;
  const saving = new Meter([leader]);
  const savingStall = probeStalls(leader);
  const snapshot = await call(leader, "GET", "/v1/snapshot");
  const saved = saving.stop();
  traffic.succeeded("snapshot", snapshot);
  yield figure("saving a snapshot", "s", saved.wall / 1000);
  yield figure("saving a snapshot: CPU of the leader", "s", saved.cpu(leader) / 1000);
  yield figure("saving a snapshot: its size", "MiB", snapshot.body.length / 2 ** 20);
  yield figure("saving a snapshot: max probe latency of the leader", "ms", await savingStall());

  const { applied } = await raftOf(leader);
  await killed.stop();
  const began = performance.now();
  const follower = await site.run(killed.address);
  // Until its first contact, Consul passes stale reads to the leader. Its applied index also counts
  // entries that are only queued. So the instances must be in an answer of the follower itself.
  await waitFor("the follower to catch up", async () => {
    const { body, lastContact } = await call(follower, "GET", `/v1/health/service/${last.name}?stale`);
    return lastContact > 0 && body.includes("Checks") && (await raftOf(follower)).applied >= applied;
  });
  yield figure("restart of a follower", "s", (performance.now() - began) / 1000);
  yield figure("restart of a follower: its CPU", "s", lifetimeProcessorOf(follower.pid) / 1000);
  yield figure("restart of a follower: its peak memory", "MiB", peakOf(follower));

  const running = [leader, other, follower];
  const restoring = new Meter(running);
  const restoringStall = probeStalls(leader);
  traffic.succeeded("restore", await call(leader, "PUT", "/v1/snapshot", { body: snapshot.body }));
  for (const server of running) await serves(server);
  const restored = restoring.stop();
  yield figure("restoring a snapshot", "s", restored.wall / 1000);
  yield figure("restoring a snapshot: CPU of the servers", "s", restored.cpu(...running) / 1000);
  yield figure("restoring a snapshot: peak memory of the leader", "MiB", peakOf(leader));
  yield figure("restoring a snapshot: max probe latency of the leader", "ms", await restoringStall());
}
