/** The Secrets that the chart's Job makes. The tests of a suite share one release. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Page } from "../support/listings.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { waitFor } from "../support/wait-limit.ts";
import { Cluster, missingForPods } from "./pods/pods.ts";
import { chartPath, Release } from "./release.ts";

enterOwnNetwork();

let cluster: Cluster;

const step = (name: string, act: () => Promise<void>) => it(name, () => cluster.dumpOnFailure(act));

/** Applies only the Job and its account, and resolves when its log has the message. */
async function assertJobRefuses(namespace: string, values: string, message: RegExp): Promise<void> {
  const from = cluster.events.length;
  const template = `helm template consul deploy/helm --namespace ${namespace} --set=${values} --show-only templates/secrets.yaml`;
  const job = /job\.batch\/(\S+)/.exec(await cluster.output(`${template} | kubectl apply --filename -`))?.[1] as string;
  const stops = async () => cluster.events.slice(from).filter(({ kind, pod }) => kind === "stop" && pod.startsWith(job));
  const [first] = await waitFor(stops, ({ length }) => length > 0);
  assert.match(cluster.logs(`${namespace}/${first?.pod}`), message);
  assert.equal(first?.detail, "secrets with code 1");
  await cluster.output(`kubectl -n ${namespace} delete job ${job} --cascade=foreground`);
}

describe("the Secrets of the Helm chart", { skip: missingForPods() }, () => {
  before(async () => {
    cluster = await Cluster.start({ nodeCount: 1 });
  });
  after(() => cluster.stop());

  describe("from helm template", () => {
    const apply = new Page("docs/guides/kubernetes.md").take("helm template");
    const withValues = (values: string) => apply.replace("|", `--set=${values} |`);
    const waitForJobs = "kubectl -n consul wait jobs --all --for=condition=Complete --timeout=3m";
    let release: Release;
    let made: Record<string, unknown>;

    step("helm template and kubectl apply give three servers, and a second time change nothing", async () => {
      release = new Release(cluster);
      await release.createNamespace();
      await cluster.output(apply + waitForJobs);
      await release.waitForVoters(3);
      made = await release.secrets();
      assert.equal(Object.keys(made).length, 5);
      const versions = "kubectl -n consul get statefulsets,jobs -o jsonpath='{..metadata.uid} {..metadata.generation}'";
      const first = await cluster.output(versions);
      await cluster.output(apply + waitForJobs);
      assert.equal(await cluster.output(versions), first);
      assert.deepEqual(await release.secrets(), made);
    });

    step("kubectl apply with further options adds their Secrets, and keeps the others", async () => {
      await cluster.output(`${withValues("client.enabled=true")}${waitForJobs}
        kubectl -n consul rollout status daemonset/consul-client --timeout=3m`);
      const { "consul-client-token": token, "consul-client-certificate": certificate, ...others } = await release.secrets();
      assert.ok(token && certificate);
      assert.deepEqual(others, made);
    });

    step("the chart's Secrets lack the label by which Argo CD would prune them", async () => {
      assert.equal(await release.kubectl("get", "secrets", "--selector=app.kubernetes.io/instance", "--output=name"), "");
    });

    step("Kubernetes and the Job refuse a rendering of the chart with another datacenter", async () => {
      const { code, stderr } = await cluster.shell(`${withValues("datacenter=east").trim()} --dry-run=server`);
      assert.notEqual(code, 0);
      assert.match(stderr, /"consul-datacenter" is invalid.*field is immutable/);
      await assertJobRefuses("consul", "datacenter=east", /from an installation with the datacenter and domain dc1.consul/);
    });

    step("the Job makes no gossip key or CA beside running servers, even if all Secrets are gone", async () => {
      await release.kubectl("delete", "secret", "consul-gossip");
      await assertJobRefuses("consul", "dns.enabled=true", /consul-gossip is missing.*set secrets.gossip/);
      await release.kubectl("delete", "secrets", "--all");
      await assertJobRefuses("consul", "dns.enabled=true", /consul-ca-key is missing.*set secrets.ca/);
      assert.deepEqual(await release.secrets(), {});
      await release.kubectl("delete", "statefulsets,daemonsets", "--all");
    });
  });

  describe("with Helm", () => {
    const helm = (...args: readonly string[]) => cluster.plane.helm(...args, "--namespace=kept");
    let release: Release;

    step("the chart's Secrets survive an upgrade, a rollback and an uninstallation", async () => {
      release = new Release(cluster, "kept");
      await release.createNamespace();
      await release.apply("server: { replicas: 1 }");
      const made = await release.secrets();
      await release.apply("service: { type: NodePort }");
      await helm("rollback", "consul", "1", "--wait", "--wait-for-jobs");
      await helm("uninstall", "consul");
      await waitFor(
        () => release.kubectl("get", "pods,statefulsets,jobs", "--output=name"),
        (names) => names === "",
      );
      await assert.rejects(helm("install", "consul", chartPath, "--set=datacenter=east"), /datacenter and domain dc1.consul/);
      await release.apply("server: { replicas: 1 }");
      assert.deepEqual(await release.secrets(), made);
    });

    step("the Job for ACLs leaves one binding rule where two Jobs have each made one", async () => {
      await release.apply("authMethod: { enabled: true, namespaces: [old] }");
      const rules = () => release.until<{ Selector: string }[]>("/v1/acl/binding-rules");
      const body = JSON.stringify({ ...(await rules())[0], ID: undefined });
      assert.equal((await release.request("PUT", "/v1/acl/binding-rule", { body })).status, 200);
      await release.apply("authMethod: { namespaces: [new] }");
      assert.deepEqual(
        (await rules()).map(({ Selector }) => /\((\w+)\)/.exec(Selector)?.[1]),
        ["new"],
      );
    });

    step("helm upgrade refuses to go on without the gossip key, and the Job does so when no server runs", async () => {
      await release.kubectl("delete", "secret", "consul-gossip");
      await assert.rejects(release.apply(), /consul-gossip is missing/);
      await release.kubectl("delete", "statefulset", "consul-server", "--cascade=foreground");
      await assertJobRefuses("kept", "dns.enabled=true", /consul-gossip is missing/);
    });

    step("the Job refuses a CA whose key is lost", async () => {
      await release.kubectl("delete", "secret", "consul-ca-key", "consul-server-certificate");
      await assertJobRefuses("kept", "dns.enabled=true", /consul-ca does not belong to consul-ca-key/);
    });

    step("the Job makes no new CA beside a client certificate", async () => {
      await release.kubectl("delete", "secret", "consul-ca");
      await release.kubectl("create", "secret", "generic", "consul-client-certificate");
      await assertJobRefuses("kept", "client.enabled=true", /would not fit consul-client-certificate/);
    });
  });
});
