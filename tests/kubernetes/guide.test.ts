/** docs/guides/kubernetes.md from top to bottom, with each option of the chart. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { AwsClient } from "aws4fetch";
import { testAuthority } from "../support/certificates.ts";
import { isOutputOf, Page, stepsOf } from "../support/listings.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { findMinio, findPromtool } from "../support/peer.ts";
import { root, run, temporaryFolder } from "../support/system.ts";
import { waitFor } from "../support/wait-limit.ts";
import { gatewayAddress } from "./pods/network.ts";
import { Cluster, missingForPods } from "./pods/pods.ts";
import { Release } from "./release.ts";

enterOwnNetwork();

const guide = new Page("docs/guides/kubernetes.md");
const folder = temporaryFolder();
let cluster: Cluster;
let release: Release;
let loginToken: string;

const step = (name: string, act: (test: TestContext) => Promise<void>) =>
  it(name, (test) => cluster.dumpOnFailure(() => act(test)));
const pathOf = (found: ReturnType<typeof findMinio>): string => ("path" in found ? found.path : assert.fail(found.missing));

/** Repeats each command of a listing until it prints its output. Resolves with the last output. */
async function follow(text: string): Promise<string> {
  let stdout = "";
  for (const expected of stepsOf(guide.listing(text)))
    ({ stdout } = await waitFor(
      () => cluster.shell(`cd ${folder}\n${expected.command}`),
      (outcome) => outcome.code === 0 && isOutputOf(expected, outcome.stdout),
    ));
  return stdout;
}

function create(namespace: string, resource: string, name: string, fields: object = {}): Promise<unknown> {
  return cluster.plane.request("POST", `/api/v1/namespaces/${namespace}/${resource}`, { metadata: { name }, ...fields });
}

async function createBackupClaim(namespace: string): Promise<string> {
  const spec = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
  await create(namespace, "persistentvolumeclaims", "backups", { spec });
  await cluster.plane.kubectl("wait", "-n", namespace, "pvc/backups", "--for=jsonpath={.status.phase}=Bound", "--timeout=3m");
  return cluster.volumePath(`${namespace}/backups`);
}

/** A stand-in for a definition of the Prometheus Operator, which accepts any content. */
async function defineOperatorResource(kind: string): Promise<void> {
  const group = "monitoring.coreos.com";
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  await cluster.plane.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, plural },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  await cluster.plane.kubectl("wait", `crd/${plural}.${group}`, "--for=condition=Established");
}

async function lastSnapshotOf(source: Release): Promise<string> {
  type Schedule = { LastSuccess?: { Name: string } };
  const { LastSuccess } = await source.until<Schedule>("/v1/operator/snapshot-schedule", (body) => Boolean(body.LastSuccess));
  return LastSuccess?.Name as string;
}

async function startBucket(test: TestContext) {
  const keys = { accessKeyId: "backups", secretAccessKey: randomUUID() };
  const env = { MINIO_ROOT_USER: keys.accessKeyId, MINIO_ROOT_PASSWORD: keys.secretAccessKey, MINIO_UPDATE: "off", HOME: folder };
  const args = ["server", `--address=${gatewayAddress}:9000`, join(folder, "minio")];
  const server = spawn(pathOf(findMinio()), args, { env: { ...process.env, ...env }, stdio: "ignore" });
  test.after(() => server.kill("SIGKILL"));
  const s3 = new AwsClient({ ...keys, service: "s3" });
  const endpoint = `http://${gatewayAddress}:9000`;
  await waitFor(async () => (await s3.fetch(`${endpoint}/bucket`, { method: "PUT" }).catch(() => undefined))?.ok, Boolean);
  return {
    endpoint,
    credentials: { AWS_ACCESS_KEY_ID: keys.accessKeyId, AWS_SECRET_ACCESS_KEY: keys.secretAccessKey },
    presign: async (name: string) => (await s3.sign(`${endpoint}/bucket/${name}`, { aws: { signQuery: true } })).url,
  };
}

describe("the guide to Kubernetes", { skip: missingForPods() }, () => {
  before(async () => {
    cluster = await Cluster.start({ nodeCount: 2 });
    release = new Release(cluster);
    await release.createNamespace();
    symlinkSync(join(root, "deploy"), join(folder, "deploy"));
  });
  after(() => cluster.stop());

  step("the guide leads from an empty cluster to a service that a Pod finds by DNS", async () => {
    await follow("helm install");
    await follow("get secret");
    writeFileSync(join(folder, "values.yaml"), guide.take("values.yaml"));
    await follow("--values values.yaml");
    await cluster.configureDns(await follow("get service"));
    await follow("web-default.service.consul");
  });

  step("the chart's options together give ready client agents and a read replica", async () => {
    await release.request("PUT", "/v1/kv/motto", { body: "onward" });
    await createBackupClaim("consul");
    for (const kind of ["PodMonitor", "PrometheusRule"]) await defineOperatorResource(kind);
    const values = ["authMethod:", "readReplicas:", "snapshots:"].map((key) => guide.take(key));
    await release.apply(`${values.join("")}prometheus: { enabled: true }`);
    await release.until<unknown[]>("/v1/catalog/nodes?filter=%22k8s-node%22+in+Meta", ({ length }) => length === 6);
    await release.until<{ ReadReplicas?: unknown[] }>(
      "/v1/operator/autopilot/state",
      (state) => state.ReadReplicas?.length === 1,
    );
  });

  step("a Pod logs in with its service account, and registers only its own service at its node's agent", async () => {
    await cluster.plane.kubectl("create", "namespace", "shop");
    await create("shop", "serviceaccounts", "cart");
    await create("shop", "secrets", "consul-ca", { stringData: { "ca.crt": await release.secret("consul-ca", "ca.crt") } });
    const volumeMounts = [{ name: "ca", mountPath: "/consul-ca" }];
    const args = ["sh", "-ec", `${guide.take("consul login")}cat /tmp/token; echo; sleep 1d`];
    const volumes = [{ name: "ca", secret: { secretName: "consul-ca" } }];
    const spec = { serviceAccountName: "cart", containers: [{ name: "cart", image: "cart", args, volumeMounts }], volumes };
    await create("shop", "pods", "cart", { spec });
    await cluster.plane.kubectl("wait", "--namespace=shop", "pod/cart", "--for=condition=Ready", "--timeout=3m");
    loginToken = (await waitFor(async () => cluster.logs("shop/cart"), Boolean)).trim();
    const agent = { host: await release.clusterIp("consul-client"), servername: "consul-client.consul.svc", token: loginToken };
    const register = (Name: string) =>
      release.request("PUT", "/v1/agent/service/register", { ...agent, body: JSON.stringify({ Name }) });
    assert.deepEqual([(await register("cart")).status, (await register("other")).status], [200, 403]);
    const isOnNode1 = ([row]: { NodeMeta: Record<string, string> }[]) => row?.NodeMeta["k8s-node"] === "node-1";
    await release.until("/v1/catalog/service/cart", isOnNode1);
  });

  step("the successor of a client agent's Pod that lost power takes over its node in the catalog", async () => {
    const onNode1 = ["--selector=proconsul/agent=client", "--field-selector=spec.nodeName=node-1"];
    const pod = await release.kubectl("get", "pods", ...onNode1, "--output=jsonpath={.items[0].metadata.name}");
    await cluster.powerOff(`consul/${pod}`);
    await release.kubectl("delete", "pod", pod);
    await release.until<unknown[]>("/v1/catalog/service/cart", ({ length }) => length === 0);
    await release.until<unknown[]>("/v1/health/state/critical", ({ length }) => length === 0);
    assert.equal((await release.until<unknown[]>("/v1/health/node/consul-client-node-1")).length, 1);
  });

  step("a Pod without a token reads no key or service by HTTPS, and writes nothing, at a server or a client agent", async () => {
    const client = { host: await release.clusterIp("consul-client"), servername: "consul-client.consul.svc" };
    const body = JSON.stringify({ Node: "pod", Address: "10.6.6.6" });
    for (const agent of [{}, client]) {
      const send = (method: string, path: string, more = {}) => release.request(method, path, { ...agent, token: "", ...more });
      assert.equal((await send("GET", "/v1/kv/motto")).status, 403);
      assert.deepEqual(JSON.parse((await send("GET", "/v1/catalog/services")).body), {});
      for (const path of ["/v1/kv/motto", "/v1/catalog/register", "/v1/agent/service/register"])
        assert.equal((await send("PUT", path, { body: path.includes("agent") ? '{"Name": "pod"}' : body })).status, 403, path);
    }
  });

  step("the token of a login with the chart's auth method reads no key, and writes no key or node", async () => {
    const body = JSON.stringify({ Node: "pod", Address: "10.6.6.6" });
    assert.equal((await release.request("GET", "/v1/kv/motto", { token: loginToken })).status, 403);
    for (const path of ["/v1/kv/motto", "/v1/catalog/register"])
      assert.equal((await release.request("PUT", path, { token: loginToken, body })).status, 403, path);
  });

  step("the chart's auth method refuses the account default, and accounts of other namespaces", async () => {
    await create("default", "serviceaccounts", "cart");
    for (const [namespace, account] of Object.entries({ shop: "default", default: "cart" })) {
      const BearerToken = await cluster.plane.kubectl("create", "token", account, `--namespace=${namespace}`);
      const body = JSON.stringify({ AuthMethod: "kubernetes", BearerToken });
      assert.equal((await release.request("POST", "/v1/acl/login", { token: "", body })).status, 403);
    }
  });

  step("the PodMonitor's settings read the metrics of servers and client agents", async () => {
    const { spec } = JSON.parse(await release.kubectl("get", "podmonitor", "consul", "--output=json"));
    let metrics = "";
    for (const { path, params, authorization, tlsConfig, relabelings } of spec.podMetricsEndpoints) {
      const selector = `--selector=proconsul/agent=${relabelings[0].regex}`;
      const hosts = await release.kubectl("get", "pods", selector, "--output=jsonpath={.items[*].status.podIP}");
      const token = await release.secret(authorization.credentials.name, authorization.credentials.key);
      for (const host of hosts.split(" ")) {
        const target = { host, token, servername: tlsConfig.serverName };
        metrics += (await release.request("GET", `${path}?${new URLSearchParams(params)}`, target)).body;
      }
    }
    assert.equal(metrics.match(/^consul_version\{/gm)?.length, 6);
    assert.match(metrics, /service_name="web-default"/);
    assert.match(metrics, /^consul_kubernetes_sync_failing_services 0$.*^consul_kubernetes_sync_healthy 1$/ms);
  });

  step("the chart's PrometheusRule fires its alerts for missing Pods and a failing sync", async () => {
    const rules = await release.kubectl("get", "prometheusrule", "consul", "--output=jsonpath={.spec}");
    const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
    const firing = ["ConsulKubernetesSyncFailing", "ConsulNoPods"].map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }));
    const tests = Object.entries({ healthy: "0x9", failing_services: "1x9" }).map(([gauge, values]) => ({
      interval: "1m",
      input_series: [{ series: `consul_kubernetes_sync_${gauge}{job="consul/consul/consul"}`, values }],
      promql_expr_test: [{ expr, eval_time: "6m", exp_samples: firing }],
    }));
    writeFileSync(join(folder, "rules.json"), rules);
    writeFileSync(join(folder, "test.json"), JSON.stringify({ rule_files: ["rules.json"], tests }));
    const { code, stderr } = await run(pathOf(findPromtool()), ["test", "rules", "test.json"], { cwd: folder });
    assert.equal(code, 0, stderr);
  });

  step("switching options off deletes their tokens and those of logins", async () => {
    const tokens = [loginToken, await release.secret("consul-client-token", "token")];
    await release.apply("{ authMethod: { enabled: false }, client: { enabled: false } }");
    for (const token of tokens) assert.equal((await release.request("GET", "/v1/acl/token/self", { token })).status, 403);
  });

  step("a deleted certificate and token are replaced by helm upgrade and a restart", async () => {
    const token = await release.secret("consul-metrics-token", "token");
    await release.kubectl("delete", "secret", "consul-server-certificate", "consul-metrics-token");
    await release.apply();
    await release.kubectl("rollout", "restart", "statefulset/consul-replica");
    await release.kubectl("rollout", "status", "statefulset/consul-replica", "--timeout=3m");
    assert.equal((await release.request("GET", "/v1/acl/token/self", { token })).status, 403);
  });

  step("a new release restores a snapshot from a volume, and another with supplied Secrets from S3", async (test) => {
    const second = new Release(cluster, "second");
    const third = new Release(cluster, "third");
    for (const other of [second, third]) await other.createNamespace();
    const { endpoint, credentials, presign } = await startBucket(test);
    const restore = guide.take("restore:");
    const saved = join(cluster.volumePath("consul/backups"), await lastSnapshotOf(release));
    writeFileSync(join(await createBackupClaim("second"), /file: (.*)/.exec(restore)?.[1] as string), readFileSync(saved));
    await create("second", "secrets", "s3", { stringData: credentials });
    await second.apply(`${restore}snapshots: { enabled: true, s3: { url: "s3://bucket", endpoint: "${endpoint}", secret: s3 } }
server: { config: { snapshot_schedule: { s3: { allow_http: true } } } }`);
    const token = await release.secret("consul-management-token", "token");
    assert.equal((await second.request("GET", "/v1/kv/motto?raw", { token })).body, "onward");

    const { ca, issue } = await testAuthority();
    const { cert, key } = await issue({ role: "server" });
    const url = await presign(await lastSnapshotOf(second));
    const secrets = { key: `${randomBytes(32).toString("base64")}\n`, token: `${randomUUID()}\n`, url };
    await create("third", "secrets", "own", { stringData: { ...secrets, "ca.crt": ca, "tls.crt": cert, "tls.key": key } });
    await third.apply(`{ secrets: { gossip: own, managementToken: own, ca: own, serverCertificate: own },
      restore: { urlSecret: own }, server: { replicas: 1 } }`);
    assert.equal((await cluster.shell("kubectl -n third exec consul-server-0 -- consul kv get motto")).stdout, "onward\n");
    // The new servers must not need the snapshot, whose URL expires.
    await third.kubectl("patch", "secret", "own", `--patch={"stringData": {"url": "${endpoint}/gone"}}`);
    await third.apply("server: { replicas: 3 }");
  });

  step("CoreDNS resolves services while no server is ready", async () => {
    await cluster.powerOff("consul/consul-server-1", "consul/consul-server-2");
    await release.kubectl("wait", "pods", "--selector=proconsul/agent", "--for=condition=Ready=false", "--timeout=3m");
    const resolver = new Resolver();
    resolver.setServers([cluster.dnsAddress]);
    await waitFor(() => resolver.resolve4("web-default.service.consul").catch(String), Array.isArray);
  });

  it("the tests run every listing of the guide to Kubernetes", () => {
    // The files chart*.test.ts run these, and tests/targets/chart.test.ts runs the last one.
    for (const text of ["peers.json", "helm template", "consul keyring", "externalServers:", "ingress:", "openShift:"])
      guide.take(text);
    guide.assertAllTaken();
  });
});
