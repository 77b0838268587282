/** Kubernetes' API server. */
import { readFileSync } from "node:fs";
import { assert } from "../../../support/harness.ts";
import { type Api, guarded, pageOf } from "./cloud.ts";

export function pem(name: string): string {
  return readFileSync(`${process.env.TEST_ROOT}/tests/cases/tls/${name}.pem`, "utf8");
}

export const serverTls = { certificatePem: pem("server"), keyPem: pem("server.key"), verifyPeer: false };

export function kubeconfig(cluster: object, user: object): string {
  return `apiVersion: v1
kind: Config
current-context: here
contexts:
- name: elsewhere
  context: { cluster: other, user: other }
- name: here
  context: { cluster: ours, user: me }
clusters:
- name: ours
  cluster: ${JSON.stringify(cluster)}
users:
- name: me
  user: ${JSON.stringify(user)}
`;
}

export function pod(podIP: string, { app = "consul", namespace = "default", phase = "Running", ready = "True", port = "" } = {}) {
  return {
    metadata: { namespace, name: podIP, labels: { app }, annotations: { "consul.hashicorp.com/auto-join-port": port } },
    spec: { containers: [{}, { ports: [{ name: "serf", containerPort: 8301, hostPort: 9301 }] }] },
    status: { phase, podIP, hostIP: "192.0.2.1", conditions: ready === "" ? undefined : [{ type: "Ready", status: ready }] },
  };
}

const pods = [
  pod("10.0.0.1"),
  pod("10.0.0.7", { phase: "Pending" }),
  pod("10.0.0.8", { ready: "False" }),
  pod("10.0.0.9", { app: "web" }),
  pod(""),
  pod("10.0.0.2", { ready: "" }),
  pod("10.0.0.3"),
  pod("fd00::1", { namespace: "ports", port: "serf" }),
  pod("10.1.0.2", { namespace: "ports", port: "7000" }),
  pod("10.1.0.3", { namespace: "ports", port: "unknown" }),
];

export const listPods: Api = ({ url, query }) => {
  assert.ok(Number(query.limit) > 0);
  const matching = pods.filter(
    ({ metadata: { namespace, name, labels } }) =>
      url.pathname === `/api/v1/namespaces/${namespace}/pods` &&
      [undefined, `app=${labels.app}`].includes(query.labelSelector) &&
      [undefined, `metadata.name=${name}`].includes(query.fieldSelector),
  );
  const { items, next = "" } = pageOf(matching, query.continue);
  return Response.json({ kind: "PodList", metadata: { continue: next }, items });
};

export const kubernetes = guarded({ kind: "Status", reason: "Unauthorized", code: 401 }, listPods);
