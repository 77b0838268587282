/**
 * A release of the Helm chart on two Nodes, so that two of its three servers share one. Nobody
 * repairs anything. Each test continues with the cluster of the last.
 */
import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { enterOwnNetwork } from "../support/own-network.ts";
import { Counter } from "./counter.ts";
import { Cluster, missingForPods } from "./pods/pods.ts";
import { Release } from "./release.ts";

enterOwnNetwork();

let cluster: Cluster;
let release: Release;
let counter: Counter;

interface Placement {
  readonly node: string;
  /** Their numbers. */
  readonly servers: readonly number[];
}

async function placements(): Promise<Record<"shared" | "single", Placement>> {
  const selector = "--selector=app.kubernetes.io/component=server";
  const nodes = (await release.kubectl("get", "pods", selector, "--output=jsonpath={.items[*].spec.nodeName}")).split(" ");
  const all = [...new Set(nodes)].map((node) => ({ node, servers: [0, 1, 2].filter((number) => nodes[number] === node) }));
  const having = (count: number) => all.find(({ servers }) => servers.length === count) ?? assert.fail(nodes.join(" "));
  return { shared: having(2), single: having(1) };
}

/** Writes must resume while the lost server is away, and it must then get its vote back. */
function loseOneAndReplaceAnother(test: TestContext, replace: (server: number) => Promise<void>): Promise<void> {
  return cluster.dumpOnFailure(async () => {
    const { shared, single } = await placements();
    await cluster.powerOffNode(single.node);
    await replace(shared.servers[0] as number);
    test.diagnostic(await counter.verify());
    await cluster.powerOnNode(single.node);
    await release.waitForVoters(3);
    await counter.verify();
  });
}

describe("the Helm chart on Nodes that fail", { skip: missingForPods() }, () => {
  before(async () => {
    cluster = await Cluster.start({ nodeCount: 2 });
    release = new Release(cluster);
    await release.createNamespace();
    await cluster.dumpOnFailure(() => release.apply());
    await release.waitForVoters(3);
    counter = new Counter(release);
    await counter.verify();
  });
  after(async () => {
    await counter?.stop();
    await cluster.stop();
  });

  it("writes resume after one Node with two servers has lost power and has booted", (test) =>
    cluster.dumpOnFailure(async () => {
      const { shared, single } = await placements();
      const from = cluster.events.length;
      await cluster.powerOffNode(shared.node);
      const survivor = `consul-server-${single.servers[0]}`;
      await release.kubectl("wait", "pod", survivor, "--for=condition=Ready=false", "--timeout=3m");
      await cluster.powerOnNode(shared.node);
      test.diagnostic(await counter.verify());
      await release.waitForVoters(3);
      const restarts = cluster.events.slice(from).filter(({ kind, pod }) => kind === "start" && pod === survivor);
      assert.deepEqual(restarts, []);
    }));

  it("writes resume when one server is lost, and a second one is replaced after a crash", (test) =>
    loseOneAndReplaceAnother(test, async (server) => {
      await cluster.powerOff(`consul/consul-server-${server}`);
      await release.replaceServers([server]);
    }));

  it("writes resume when one server is lost, and the Pod of a second one is deleted", (test) =>
    loseOneAndReplaceAnother(test, (server) => release.replaceServers([server])));
});
