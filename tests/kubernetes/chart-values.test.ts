/** The chart's upgrades and permissions, with Helm and the API server. No Pod runs. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { enterOwnNetwork } from "../support/own-network.ts";
import { ControlPlane, missingControlPlane } from "./control-plane.ts";
import { chartPath } from "./release.ts";

enterOwnNetwork();

let plane: ControlPlane;

const apply = (namespace: string, values = "") =>
  plane.helm("upgrade", "--install", "consul", chartPath, "--create-namespace", `--namespace=${namespace}`, `--set=${values}`);

/** The permissions that an account of the namespace `rbac` has beyond those of all accounts. */
async function permissionsOf(account: string, namespace: string): Promise<string[]> {
  const list = async (name: string) => {
    const table = await plane.kubectl("auth", "can-i", "--list", `--as=system:serviceaccount:rbac:${name}`, "-n", namespace);
    return table.split("\n").map((line) => line.replaceAll("[]", "").replace(/ +/g, " "));
  };
  const common = await list("nobody");
  return (await list(account)).filter((line) => !common.includes(line)).sort();
}

describe("the values of the Helm chart", { skip: missingControlPlane() }, () => {
  before(async () => {
    plane = await ControlPlane.start();
  });
  after(() => plane.stop());

  it("the chart refuses an upgrade that forgets the supplied Secrets", async () => {
    await apply("own", "secrets.gossip=a,secrets.managementToken=b,secrets.ca=c,secrets.serverCertificate=c");
    await assert.rejects(apply("own", "dns.enabled=true"), /would not fit the running servers/);
  });

  it("an upgrade repairs an installation of the chart whose Job has never run", async () => {
    await apply("typo", "image.repository=wrong");
    await apply("typo");
  });

  it("the chart refuses an upgrade that removes its servers", async () => {
    await apply("removed");
    const external = "externalServers.hosts={a},secrets.gossip=a,secrets.ca=a,secrets.clientToken=a";
    await assert.rejects(apply("removed", `server.enabled=false,client.enabled=true,${external}`), /remove the running servers/);
  });

  it("service.type gives the servers' Service a node port or a load balancer, and no other Service", async () => {
    const fields = "{.metadata.name} {.spec.type} {.spec.ports[0].nodePort} {.spec.loadBalancerSourceRanges}";
    const exposed = async () =>
      plane.kubectl(
        "get",
        "services",
        "-n",
        "exposed",
        `--output=jsonpath={range .items[?(@.spec.type!="ClusterIP")]}${fields}{end}`,
      );
    await apply("exposed", "client.enabled=true,dns.enabled=true,service.type=NodePort");
    assert.match(await exposed(), /^consul NodePort \d+ $/);
    await apply("exposed", "service.type=LoadBalancer,service.loadBalancerSourceRanges={192.0.2.0/24}");
    assert.match(await exposed(), /^consul LoadBalancer \d+ \["192.0.2.0\/24"\]$/);
  });

  it("the chart refuses an upgrade to another datacenter, or to a minority of the servers", async () => {
    await apply("running", "server.replicas=7");
    await assert.rejects(apply("running", "server.replicas=7,datacenter=east"), /cannot change, and are dc1.consul/);
    await assert.rejects(apply("running", "server.replicas=3"), /3 of 7 servers are no majority/);
  });

  it("the chart grants only the permissions that its options need", async () => {
    await apply("rbac");
    assert.deepEqual(await permissionsOf("consul-server", "rbac"), []);
    await apply("rbac", "sync.enabled=true,sync.watchNamespaces={default},authMethod.enabled=true,authMethod.namespaces={a}");
    assert.deepEqual(await permissionsOf("consul-server", "rbac"), []);
    const toSync = ["endpointslices.discovery.k8s.io [list watch]", "services [list watch]"];
    assert.deepEqual(await permissionsOf("consul-server", "default"), toSync);
    const toReview = ["serviceaccounts [get]", "tokenreviews.authentication.k8s.io [create]"];
    assert.deepEqual(await permissionsOf("consul-auth-method", "default"), toReview);
    assert.deepEqual(await permissionsOf("consul-secrets", "default"), []);
    const secrets = ["ca-key", "ca", "gossip", "management-token", "server-certificate"];
    const toMakeSecrets = [
      ...Array.from({ length: 7 }, (_, at) => `pods [consul-server-${at}] [get]`),
      ...secrets.map((name) => `secrets [consul-${name}] [get create patch]`),
    ];
    assert.deepEqual(await permissionsOf("consul-secrets", "rbac"), toMakeSecrets.sort());
  });
});
