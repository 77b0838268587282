/** Agents with ACLs, and tokens for them. */
export const managementSecret = "11111111-2222-3333-4444-555555555555";

/** Denies by default. The agents themselves use the management token. */
export const aclConfig = {
  acl: { enabled: true, default_policy: "deny", tokens: { master: managementSecret, agent: managementSecret } },
} as const;

/** Takes a path such as "/v1/acl/token". */
export type Fetch = (path: string, init: RequestInit) => Promise<Response>;

/** Makes a policy with these rules and a token with that policy. Returns the secret. */
export async function tokenWith(fetch: Fetch, rules: string): Promise<string> {
  const put = async (path: string, body: object) => {
    const response = await fetch(path, {
      method: "PUT",
      headers: { "X-Consul-Token": managementSecret },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`PUT ${path}: ${response.status} ${await response.text()}`);
    return (await response.json()) as { readonly ID: string; readonly SecretID: string };
  };
  const { ID } = await put("/v1/acl/policy", { Name: `policy-${crypto.randomUUID()}`, Rules: rules });
  return (await put("/v1/acl/token", { Policies: [{ ID }] })).SecretID;
}

/** "key_prefix:a/:read node:n1:write" as HCL. */
export const hcl = (short: string): string => short.replace(/(\w+):(\S*):(\w+)/g, '$1 "$2" { policy = "$3" }\n');
