/** The life of one release of the Helm chart. Each test continues with the cluster of the last. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Page } from "../support/listings.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { waitFor } from "../support/wait-limit.ts";
import { Counter } from "./counter.ts";
import { Cluster, missingForPods, type PodEvent } from "./pods/pods.ts";
import { Release } from "./release.ts";

enterOwnNetwork();

const allServers = "--selector=app.kubernetes.io/component=server";
let cluster: Cluster;
let release: Release;
let counter: Counter;
let notes: string;

/** After `act`, `voters` servers must be ready, and the counter must have lost no increment. */
function step(name: string, voters: number, act: (events: () => readonly PodEvent[]) => Promise<unknown>): void {
  it(name, (test) =>
    cluster.dumpOnFailure(async () => {
      const from = cluster.events.length;
      await act(() => cluster.events.slice(from).filter(({ pod }) => pod.startsWith("consul-server-")));
      await release.waitForVoters(voters);
      test.diagnostic(await counter.verify());
    }),
  );
}

const summarize = (events: readonly PodEvent[], ...kinds: readonly string[]): string[] =>
  events.filter(({ kind }) => kinds.includes(kind)).map(({ kind, pod }) => `${kind} ${pod.at(-1)}`);

/** The Pods lose power, and are replaced. `lostVolumes` has numbers of servers, too. */
async function crash(numbers: readonly number[], lostVolumes: readonly number[] = []): Promise<void> {
  await cluster.powerOff(...numbers.map((number) => `consul/consul-server-${number}`));
  for (const number of lostVolumes) await release.kubectl("delete", "pvc", `data-consul-server-${number}`, "--wait=false");
  await release.replaceServers(numbers);
}

describe("the Helm chart under a counter", { skip: missingForPods() }, () => {
  before(async () => {
    cluster = await Cluster.start({ nodeCount: 5 });
    release = new Release(cluster);
    await release.createNamespace();
    notes = await cluster.dumpOnFailure(() => release.apply());
    counter = new Counter(release);
  });
  after(async () => {
    await counter?.stop();
    await cluster.stop();
  });

  step("helm install without values gives three restricted servers with TLS, a gossip key and ACLs", 3, async () => {
    const nodes = await release.kubectl("get", "pods", allServers, "--output=jsonpath={.items[*].spec.nodeName}");
    assert.equal(new Set(nodes.split(" ")).size, 3);
    assert.equal((await release.request("PUT", "/v1/kv/a", { token: "" })).status, 403);
    await assert.rejects(fetch(`http://${cluster.address("consul/consul-server-0")}:8500/v1/status/leader`));
    const { body } = await release.request("GET", "/v1/agent/self");
    for (const setting of ['"encrypted":"true"', '"VerifyServerHostname":true']) assert.ok(body.includes(setting), setting);
    const inPod = "kubectl -n consul exec consul-server-0 --";
    assert.match((await cluster.shell(`${inPod} touch /consul/file`)).stderr, /Read-only file system/);
    assert.match(await cluster.output(`${inPod} curl -sL localhost:8500`), /<!doctype html>/i);
    await cluster.output(`${inPod} consul doctor -skip=backup`);
  });

  step("the commands in the chart's notes wait for the servers, print the token and list the members", 3, async () => {
    const commands = notes.split("\n").filter((line) => /^ +kubectl (?!.*port-forward)/.test(line));
    const token = await release.secret("consul-management-token", "token");
    assert.match(await cluster.output(commands.join("\n")), new RegExp(`^${token}$.*consul-server-2.*alive`, "ms"));
  });

  step("helm upgrade restarts one server at a time", 3, async (events) => {
    await release.apply("sync: { enabled: true, namespaces: [default] }");
    const expected = [2, 1, 0].flatMap((number) => [`terminating ${number}`, `ready ${number}`]);
    assert.deepEqual(summarize(events(), "terminating", "ready"), expected);
  });

  step("the disruption budget refuses to evict a second server", 3, async () => {
    const evict = (name: string) =>
      cluster.plane.request("POST", `/api/v1/namespaces/consul/pods/${name}/eviction`, {
        ...{ apiVersion: "policy/v1", kind: "Eviction" },
        metadata: { name },
      });
    await evict("consul-server-0");
    await assert.rejects(evict("consul-server-1"), { status: 429 });
  });

  step("servers whose Pods are all deleted at once come back at new addresses", 3, () => release.replaceServers([0, 1, 2]));

  step("servers that all lose power come back at new addresses", 3, () => crash([0, 1, 2]));

  step("a server that loses power and its volume is replaced by a new one", 3, async () => {
    const nodeId = () => cluster.output("kubectl -n consul exec consul-server-1 -- cat /consul/data/node-id");
    const lost = await nodeId();
    await crash([1], [1]);
    await release.waitForVoters(3);
    assert.notEqual(await nodeId(), lost);
  });

  step("scaling from three servers to five restarts none", 5, async (events) => {
    await release.apply("server: { replicas: 5 }");
    assert.deepEqual(summarize(events(), "terminating", "stop"), []);
  });

  step("scaling from five servers to three removes the last two from Raft", 3, async (events) => {
    await release.apply("server: { replicas: 3 }");
    assert.deepEqual(summarize(events(), "terminating").sort(), ["terminating 3", "terminating 4"]);
  });

  step("the catalog has a passing instance throughout a rolling deploy, and then only the new Pods", 3, async () => {
    await cluster.output(`kubectl create deployment web --replicas=3 --image=web -- busybox httpd -f -p 8080
      kubectl expose deployment web --port=8080`);
    type Instances = readonly { Service: { Address: string } }[];
    const addressesOf = (instances: Instances) => instances.map(({ Service }) => Service.Address).sort();
    const path = "/v1/health/service/web-default?passing";
    const old = addressesOf(await release.until<Instances>(path, ({ length }) => length === 3));
    await cluster.output("kubectl rollout restart deployment web");
    const current = await release.until<Instances>(path, (instances) => {
      assert.notEqual(instances.length, 0);
      return instances.length === 3 && addressesOf(instances).every((address) => !old.includes(address));
    });
    for (const address of addressesOf(current)) assert.equal((await fetch(`http://${address}:8080/etc/issue`)).status, 200);
  });

  step("the guide's peers.json recovers servers that have all lost power, and two of them their volumes", 3, async (events) => {
    // From now on, the first server has every acknowledged write.
    await cluster.powerOff("consul/consul-server-2");
    await counter.verify();
    await crash([0, 1, 2], [1, 2]);
    await waitFor(async () => events().filter(({ detail }) => detail.includes("no leader is known")).length >= 3, Boolean);
    await cluster.output(new Page("docs/guides/kubernetes.md").take("peers.json"));
  });

  step("helm install after helm uninstall continues with the volumes and the secrets", 3, async () => {
    // With --wait, Helm sometimes fails long before its timeout, because a resource "still exists".
    await cluster.plane.helm("uninstall", "consul", "--namespace=consul");
    await waitFor(
      () => release.kubectl("get", "pods,statefulsets,jobs", "--output=name"),
      (names) => names === "",
    );
    await release.apply();
  });
});
