/** Service accounts with the least permissions, at a real API server. */
import type { ControlPlane } from "./control-plane.ts";

/** Returns a token of a new account in `default`. `rules` hold in `namespace`, or everywhere. */
export async function createAccount(
  plane: ControlPlane,
  name: string,
  rules: readonly object[],
  namespace?: string,
): Promise<string> {
  const rbac = "/apis/rbac.authorization.k8s.io/v1";
  const accounts = "/api/v1/namespaces/default/serviceaccounts";
  const metadata = { name };
  await plane.request("POST", accounts, { metadata });
  await plane.request("POST", `${rbac}/clusterroles`, { metadata, rules });
  await plane.request("POST", namespace ? `${rbac}/namespaces/${namespace}/rolebindings` : `${rbac}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: "ClusterRole", name },
    subjects: [{ kind: "ServiceAccount", namespace: "default", name }],
  });
  return (await plane.kubectl("create", "token", name)).trim();
}
