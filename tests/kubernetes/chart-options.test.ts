/**
 * The values that fit the chart into a cluster, with running Pods. Each test continues with the
 * release of the last.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { after, before, describe, it, type TestContext } from "node:test";
import { Page } from "../support/listings.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { findPeer } from "../support/peer.ts";
import { waitFor } from "../support/wait-limit.ts";
import { gatewayAddress } from "./pods/network.ts";
import { Cluster, missingForPods } from "./pods/pods.ts";
import { Release } from "./release.ts";

enterOwnNetwork();

const guide = new Page("docs/guides/kubernetes.md");
/** OpenShift gives each namespace such a range, and runs its Pods in the group 0. */
const randomUser = 1000680000;
let cluster: Cluster;
let release: Release;

const step = (name: string, act: (test: TestContext) => Promise<void>) =>
  it(name, (test) => cluster.dumpOnFailure(() => act(test)));

const clientPod = (of: Release) =>
  of.kubectl("get", "pods", "--selector=proconsul/agent=client", "--output=jsonpath={.items[0].metadata.name}");

/** Starts the Pod `caller` in a namespace. */
async function startCaller(namespace: string): Promise<void> {
  await waitFor(
    () => cluster.shell(`kubectl -n ${namespace} run caller --image=caller -- sleep 1d`),
    ({ code }) => code === 0,
  );
  await cluster.output(`kubectl -n ${namespace} wait pod/caller --for=condition=Ready --timeout=3m`);
}

/** The TCP ports of the first server to which the Pod `caller` of a namespace can connect. */
async function openPorts(namespace: string): Promise<string> {
  const probe = `for port in 8300 8301 8501 8600; do nc -z -w 2 ${cluster.address("consul/consul-server-0")} $port && echo $port; done`;
  return (await cluster.output(`kubectl -n ${namespace} exec caller -- sh -c '${probe}; true' | xargs`)).trim();
}

async function resolveAt(agents: Release, service: string, name: string): Promise<string[]> {
  const resolver = new Resolver();
  resolver.setServers([await agents.clusterIp(service)]);
  return (await waitFor(() => resolver.resolve4(name).catch(String), Array.isArray)) as string[];
}

describe("the options of the Helm chart", { skip: missingForPods() }, () => {
  before(async () => {
    cluster = await Cluster.start({ nodeCount: 1 });
    release = new Release(cluster);
    await release.createNamespace();
  });
  after(() => cluster.stop());

  step("the chart's Pods run as a random user, with extra variables and volumes, behind the NetworkPolicy", async () => {
    await release.kubectl("create", "configmap", "extra", "--from-literal=server=one", "--from-literal=client=two");
    const extras = (role: string) => ({
      extraEnv: [{ name: "FILE", value: `/extra/${role}` }],
      extraVolumes: [{ name: "extra", configMap: { name: "extra" } }],
      extraVolumeMounts: [{ name: "extra", mountPath: "/extra" }],
    });
    const values = {
      podSecurityContext: { runAsUser: randomUser, runAsGroup: 0, fsGroup: randomUser },
      commonLabels: { team: "platform" },
      commonAnnotations: { owner: "platform" },
      server: extras("server"),
      client: { ...extras("client"), enabled: true },
      dns: { enabled: true },
      networkPolicy: { enabled: true },
    };
    await release.apply(JSON.stringify(values));
    await release.waitForVoters(3);
    const inspect = (pod: string) => cluster.output(`kubectl -n consul exec ${pod} -- sh -c 'id -u; cat $FILE'`);
    assert.equal(await inspect("consul-server-0"), `${randomUser}\none`);
    assert.equal(await inspect(await clientPod(release)), `${randomUser}\ntwo`);
  });

  step("the Secrets that the chart's Job makes have the common labels and annotations", async () => {
    const output = "--output=jsonpath={.items[*].metadata.annotations.owner}";
    assert.equal(
      await release.kubectl("get", "secrets", "--selector=team=platform", output),
      Array(7).fill("platform").join(" "),
    );
  });

  step("the NetworkPolicy admits each of its lists to that list's ports, and other Pods to none", async () => {
    for (const namespace of ["shop", "agents"]) await cluster.plane.kubectl("create", "namespace", namespace);
    const expected = { shop: "8501", "kube-system": "8600", agents: "8300 8301", default: "" };
    for (const namespace of Object.keys(expected)) await startCaller(namespace);
    assert.equal(await openPorts("shop"), "");
    const agents = "{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: agents } } }";
    await release.apply(`${guide.take("ingress:")}  agentsFrom: [${agents}]`);
    for (const [namespace, ports] of Object.entries(expected))
      await waitFor(
        () => openPorts(namespace),
        (open) => open === ports,
      );
  });

  step("the backend of the chart's Ingress serves the web UI, and accepts a browser's write under its host", async () => {
    const { spec } = JSON.parse(await release.kubectl("get", "ingress", "consul", "--output=json"));
    const [{ host: name, http }] = spec.rules;
    const [{ path, pathType, backend }] = http.paths;
    assert.deepEqual([spec.ingressClassName, spec.tls[0].secretName, path, pathType], ["nginx", "consul-ui", "/", "Prefix"]);
    const port = `--output=jsonpath={.spec.ports[?(@.name=="${backend.service.port.name}")].port}`;
    assert.equal(await release.kubectl("get", "service", backend.service.name, port), "8501");
    const browser = { host: await release.clusterIp(backend.service.name), headers: { host: name, origin: `https://${name}` } };
    assert.match((await release.request("GET", "/ui/", browser)).body, /<!doctype html>/i);
    assert.equal((await release.request("PUT", "/v1/kv/a", browser)).body.trim(), "true");
  });

  step("after the guide's rotation of the gossip key, a new client agent and a server without a volume join", async () => {
    const old = await release.secret("consul-gossip", "key");
    // The shell function for `kubectl exec` knows only the Pods that ran when its script began.
    const [definition, ...lines] = guide.take("consul keyring").trim().split("\n");
    for (const line of lines) await cluster.output(`${definition}\n${line}`);
    await release.kubectl("delete", "pod", await clientPod(release));
    await release.kubectl("delete", "pvc", "data-consul-server-2", "--wait=false");
    await release.replaceServers([2]);
    await release.waitForVoters(3);
    await release.kubectl("rollout", "status", "daemonset/consul-client", "--timeout=3m");
    const key = await release.secret("consul-gossip-2", "key");
    assert.notEqual(key.trim(), old);
    const pools = await release.until<{ WAN: boolean; Keys: object }[]>("/v1/operator/keyring");
    assert.deepEqual(pools.find(({ WAN }) => !WAN)?.Keys, { [key.trim()]: 4 });
    await assert.rejects(release.apply('secrets: { gossip: "" }'), /consul-gossip is missing/);
  });

  step("client agents alone join servers elsewhere by auto_encrypt or with a certificate, and answer DNS", async () => {
    const agents = new Release(cluster, "agents");
    const Rules = `node_prefix "consul-edge-client-" { policy = "write" }
      node_prefix "" { policy = "read" }
      service_prefix "" { policy = "read" }`;
    await release.request("PUT", "/v1/acl/policy", { body: JSON.stringify({ Name: "edge", Rules }) });
    const { body } = await release.request("PUT", "/v1/acl/token", { body: JSON.stringify({ Policies: [{ Name: "edge" }] }) });
    const stringData = {
      token: JSON.parse(body).SecretID,
      key: await release.secret("consul-gossip-2", "key"),
      "ca.crt": await release.secret("consul-ca", "ca.crt"),
      "tls.crt": await release.secret("consul-client-certificate", "tls.crt"),
      "tls.key": await release.secret("consul-client-certificate", "tls.key"),
    };
    await cluster.plane.request("POST", "/api/v1/namespaces/agents/secrets", { metadata: { name: "external" }, stringData });
    const values = guide.take("externalServers:").replace("servers.example.com", "consul-server.consul.svc.cluster.local");
    await agents.apply(`${values}nameOverride: edge\ndns: { enabled: true }`);
    assert.equal(await agents.kubectl("get", "statefulsets,jobs,roles", "--output=name"), "");
    assert.equal((await resolveAt(agents, "consul-edge-dns", "consul.service.consul")).length, 3);
    const { Roots } = await release.until<{ Roots: { RootCert: string }[] }>("/v1/connect/ca/roots");
    const agent = { host: await agents.clusterIp("consul-edge-client"), servername: "consul-edge-client.agents.svc" };
    assert.equal((await release.request("GET", "/v1/kv/a", { ...agent, ca: Roots[0]?.RootCert as string })).status, 200);
    await agents.apply("secrets: { clientCertificate: external }");
    await waitFor(
      () => release.request("GET", "/v1/kv/a", { ...agent, servername: "client.dc1.consul" }),
      ({ status }) => status === 200,
    );
  });

  step("client agents alone join a server of Consul that has no TLS, ACLs or gossip encryption", async (test) => {
    const consul = findPeer("consul");
    if ("missing" in consul) return test.skip(consul.missing);
    const flags = ["agent", "-dev", "-node=real", "-datacenter=east", `-bind=${gatewayAddress}`];
    const server = spawn(consul.path, flags, { stdio: "ignore" });
    test.after(() => server.kill("SIGKILL"));
    const agents = new Release(cluster, "plain");
    await agents.createNamespace();
    await agents.apply(`{ datacenter: east, server: { enabled: false }, client: { enabled: true }, dns: { enabled: true },
      externalServers: { hosts: [${gatewayAddress}], tls: false, acls: false, gossipEncryption: false } }`);
    assert.deepEqual(await resolveAt(agents, "consul-dns", "real.node.consul"), [gatewayAddress]);
    const call = "curl -sS --cacert /consul/secrets/ca.crt https://consul-client.plain.svc:8501/v1/status/leader";
    assert.match(await cluster.output(`kubectl -n plain exec ${await clientPod(agents)} -- ${call}`), /10\.0\.0\.1:8300/);
  });
});
