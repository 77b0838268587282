/** `provider=k8s`, the shared client and the auth method, against the real API server. */
import { after, before } from "node:test";
import { kubernetesClient } from "../../plugins/auto-join/cloud/kubernetes.ts";
import { kubernetesLogins } from "../plugins/acl/kubernetes-logins.ts";
import { allServers, discover, runtime } from "../plugins/auto-join/cloud/cloud.ts";
import { consulPods, kubeconfig, pem, podSelections, pods, serviceAccountFiles } from "../plugins/auto-join/cloud/k8s.ts";
import { assert, describe, it } from "../support/harness.ts";
import { variable } from "../support/jwt.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { RunningAgent } from "../support/program.ts";
import { until } from "../support/until.ts";
import { createAccount } from "./accounts.ts";
import { ControlPlane, missingControlPlane } from "./control-plane.ts";

enterOwnNetwork();

const skip = missingControlPlane();
let plane: ControlPlane;
before(async () => {
  if (!skip) plane = await ControlPlane.start();
});
after(() => plane?.stop());

describe("provider=k8s at a real API server", { skip }, () => {
  let token: string;
  const inPod = (bearer = token, ca = plane.ca) => ({
    env: { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: new URL(plane.url).port },
    files: serviceAccountFiles(bearer, ca),
  });
  before(async () => {
    token = await createAccount(plane, "join", [{ apiGroups: [""], resources: ["pods"], verbs: ["list"] }]);
    await plane.kubectl("create", "namespace", "ports");
    for (const namespace of ["default", "ports"]) await plane.kubectl("create", "serviceaccount", "default", "-n", namespace);
    for (const { status, ...pod } of pods) {
      const path = `/api/v1/namespaces/${pod.metadata.namespace}/pods`;
      await plane.request("POST", path, pod);
      await plane.request("PATCH", `${path}/${pod.metadata.name}/status`, { status });
    }
  });

  for (const { name, entry, found } of podSelections)
    it(`${name}, at a real API server`, async () => assert.equal(await discover(entry, inPod()), found));

  it("provider=k8s reaches a real API server through a kubeconfig", async () => {
    const config = kubeconfig({ server: plane.url, "certificate-authority-data": btoa(plane.ca) }, { token });
    assert.equal(await discover(consulPods, { files: { "/me/.kube/config": config } }), allServers);
  });

  it("provider=k8s reports a wrong token, a missing permission and another CA at a real API server", async () => {
    await assert.rejects(discover("k8s", inPod("expired")), /status 401/);
    await assert.rejects(discover("k8s", inPod(await createAccount(plane, "nobody", []))), /status 403.*cannot list/);
    await assert.rejects(discover("k8s", inPod(token, pem("other-ca"))), /certificate/);
  });
});

describe("the Kubernetes client at a real API server", { skip }, () => {
  const clientOf = (namespace: string) =>
    kubernetesClient(
      { runtime, signal: new AbortController().signal },
      { kubeconfig: plane.kubeconfig, apiVersion: "v1", resource: "configmaps", namespace },
    );
  const createLarge = (namespace: string, name: string) =>
    plane.request<{ metadata: { resourceVersion: string } }>("POST", `/api/v1/namespaces/${namespace}/configmaps`, {
      metadata: { name },
      data: { text: "ä".repeat(500_000) },
    });

  it("the Kubernetes client lists objects that are too large for a page of the usual size", async () => {
    for (let at = 0; at < 20; at++) await createLarge("kube-public", `large-${at}`);
    let count = 0;
    await clientOf("kube-public").list(() => count++);
    assert.equal(count, 20);
  });

  it("a Kubernetes watch delivers a large event, and ends at the version of a later bookmark", async () => {
    const client = clientOf("default");
    const seen = [] as unknown[];
    const watching = client.watch(await client.list(() => {}), (object) => seen.push(object));
    const inside = await createLarge("default", "inside");
    const outside = await createLarge("kube-system", "outside");
    assert.ok(Number(await watching) >= Number(outside.metadata.resourceVersion));
    assert.deepEqual(seen, [inside]);
  });

  it("a Kubernetes watch that reaches its limit of bytes ends at a version from which the next one goes on", async () => {
    await plane.kubectl("create", "namespace", "busy");
    const client = clientOf("busy");
    const first = await client.list(() => {});
    let seen = 0;
    for (let at = 0; at < 70; at++) await createLarge("busy", `large-${at}`);
    const version = await client.watch(first, () => seen++);
    assert.ok(seen < 70);
    await client.watch(version, () => seen++);
    assert.equal(seen, 70);
  });

  it("the Kubernetes client leaves excluded namespaces out of its list and its watch", async () => {
    const seen = new Set<string>();
    const stop = new AbortController();
    const collection = { kubeconfig: plane.kubeconfig, apiVersion: "v1", resource: "services", namespace: undefined };
    const client = kubernetesClient(
      { runtime, signal: stop.signal },
      { ...collection, excludedNamespaces: ["default", "other"] },
    );
    const visit = (object: unknown) => seen.add((object as { metadata: { namespace: string } }).metadata.namespace);
    const version = await client.list(visit);
    for (const namespace of ["default", "kube-public"])
      await plane.kubectl("create", "service", "clusterip", "web", "--clusterip=None", "-n", namespace);
    await client.watch(version, (object) => visit(object).has("kube-public") && stop.abort()).catch(() => {});
    assert.deepEqual([...seen], ["kube-public"]);
  });

  it("a Kubernetes watch rejects a version that has expired", async () => {
    const version = await clientOf("default").list(() => {});
    await createLarge("default", "missed");
    await plane.stopApiServer();
    await plane.startApiServer();
    await assert.rejects(
      clientOf("default").watch(version, () => {}),
      /too old resource version/,
    );
  });
});

describe("the Kubernetes auth method at a real API server", { skip }, () => {
  let agent: RunningAgent;
  let bearer: string;
  const account = "/api/v1/namespaces/default/serviceaccounts/cart";
  const login = (BearerToken: string) =>
    agent.request("POST", "/v1/acl/login", JSON.stringify({ AuthMethod: "k8s", BearerToken }));
  before(async () => {
    bearer = await createAccount(plane, "cart", []);
    const ServiceAccountJWT = await createAccount(plane, "reviewer", [
      { apiGroups: ["authentication.k8s.io"], resources: ["tokenreviews"], verbs: ["create"] },
      { apiGroups: [""], resources: ["serviceaccounts"], verbs: ["get"] },
    ]);
    agent = await RunningAgent.start({ args: ["-dev", '-hcl=acl { enabled = true, tokens { initial_management = "root" } }'] });
    await until(agent, "/v1/acl/token/self?token=root", () => true);
    for (const [path, record] of Object.entries({
      "auth-method": { Name: "k8s", Type: "kubernetes", Config: { Host: plane.url, CACert: plane.ca, ServiceAccountJWT } },
      "binding-rule": { AuthMethod: "k8s", BindType: "service", BindName: variable("serviceaccount.name") },
    }))
      assert.equal((await agent.request("PUT", `/v1/acl/${path}?token=root`, JSON.stringify(record))).status, 200);
  });
  after(() => agent.stop());

  for (const { name, annotations, service } of kubernetesLogins)
    it(`${name}, at a real API server`, async () => {
      await plane.request("PATCH", account, { metadata: { annotations } });
      assert.deepEqual(JSON.parse((await login(bearer)).body).ServiceIdentities, [{ ServiceName: service }]);
    });

  it("Kubernetes login rejects a forged token and that of a deleted account, at a real API server", async () => {
    assert.match((await login(bearer.replace(/[^.]*$/, "AAAA"))).body, /jwt not valid/);
    await plane.request("DELETE", account);
    assert.match((await login(bearer)).body, /lookup failed/);
  });
});
