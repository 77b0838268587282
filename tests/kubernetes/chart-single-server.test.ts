/** A release of the Helm chart that begins with one server. */
import { it } from "node:test";
import { enterOwnNetwork } from "../support/own-network.ts";
import { Cluster, missingForPods } from "./pods/pods.ts";
import { Release } from "./release.ts";

enterOwnNetwork();

it("servers that kubectl scale adds to a single one join its cluster", { skip: missingForPods() }, async (test) => {
  const cluster = await Cluster.start({ nodeCount: 1 });
  test.after(() => cluster.stop());
  const release = new Release(cluster);
  await cluster.dumpOnFailure(async () => {
    await release.createNamespace();
    await release.apply("server: { replicas: 1 }");
    await release.kubectl("scale", "statefulset/consul-server", "--replicas=3");
    await release.kubectl("rollout", "status", "statefulset/consul-server", "--timeout=3m");
    await release.waitForVoters(3);
  });
});
