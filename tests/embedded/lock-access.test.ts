/** Which keys the JavaScript client locks with the permissions that its token has. */
import type { Client } from "../../adapters/plugin-host/mod.ts";
import { aclConfig, managementSecret } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, it } from "../support/harness.ts";

it("client.lock also takes the key of consul lock exactly if its token may write that key", async () => {
  await using agent = await createAgent({ config: aclConfig });
  const admin = agent.createClient({ token: managementSecret });
  const errors: Error[] = [];

  async function clientWith(rules: string): Promise<Client> {
    const policy = { Name: crypto.randomUUID(), Rules: `session_prefix "" { policy = "write" }\n${rules}` };
    const { ID } = await admin.request<{ ID: string }>("/v1/acl/policy", { method: "PUT", body: policy });
    const { SecretID } = await admin.request<{ SecretID: string }>("/v1/acl/token", {
      method: "PUT",
      body: { Policies: [{ ID }] },
    });
    return agent.createClient({ token: SecretID, onError: (error) => errors.push(error) });
  }

  async function lockedKeys(): Promise<string[]> {
    const entries = await admin.kv.list("job");
    return entries.filter(({ session }) => session).map(({ key }) => key);
  }

  for (const [rules, name, keys] of [
    ['key_prefix "job" { policy = "write" }', "job", ["job", "job/.lock"]],
    ['key "job" { policy = "write" }', "job", ["job"]],
    ['key "job" { policy = "write" }\nkey_prefix "" { policy = "read" }', "job", ["job"]],
    ['key "job/.lock" { policy = "write" }', "job/.lock", ["job/.lock"]],
  ] as const) {
    const consul = await clientWith(rules);
    assert.deepEqual(await consul.lock(name, lockedKeys), keys, rules);
    assert.deepEqual([await lockedKeys(), errors], [[], []], rules);
  }

  for (const rules of ['key_prefix "job/" { policy = "write" }', 'key_prefix "job" { policy = "read" }']) {
    const consul = await clientWith(rules);
    await assert.rejects(consul.lock("job", lockedKeys), { code: "permission-denied" }, rules);
  }
});
