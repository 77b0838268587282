/** Calls /v1/acl/, and sets up logins. */
import { Buffer } from "node:buffer";
import { generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { type Fetch, managementSecret } from "./acl.ts";
import { assert } from "./harness.ts";

/** The fields that tests look at. */
export interface AclJson {
  readonly ID: string;
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly [field: string]: unknown;
}

export type AclCall = <Reply = AclJson>(line: string, body?: object, secret?: string) => Promise<Reply>;

/** A line is, for example, "GET token/self". Rejects with the status and the text of a refusal. */
export function aclApi(fetch: Fetch): AclCall {
  return async (line, body, secret = managementSecret) => {
    const [method = "", path] = line.split(" ");
    const response = await fetch(`/v1/acl/${path}`, {
      method,
      headers: { "X-Consul-Token": secret },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${response.status} ${text}`);
    return JSON.parse(text);
  };
}

let keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject } | undefined;

/** Creates an auth method with one binding rule. Returns the body of a login that it accepts. */
export async function trustedLogin(call: AclCall, name: string, binding = { BindType: "service", BindName: "web" }) {
  keys ??= generateKeyPairSync("rsa", { modulusLength: 2048 });
  const { publicKey, privateKey } = keys;
  const config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
  await call("PUT auth-method", { Name: name, Type: "jwt", MaxTokenTTL: "1h", Config: config });
  await call("PUT binding-rule", { AuthMethod: name, ...binding });
  const now = Math.floor(Date.now() / 1000);
  const signed = [{ alg: "RS256" }, { iat: now, exp: now + 3600 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return { AuthMethod: name, BearerToken: `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}` };
}

/** Creates, reads, changes and deletes a record of each kind, and logs in and out. */
export async function checkEveryRecord(call: AclCall, name: string): Promise<void> {
  const policy = await call("PUT policy", { Name: name, Rules: 'acl = "read"', Datacenters: ["dc1"] });
  const role = await call("PUT role", { Name: name, Policies: [{ Name: name }], ServiceIdentities: [{ ServiceName: "web" }] });
  const accessor = crypto.randomUUID();
  const token = await call("PUT token", { AccessorID: accessor, Roles: [{ Name: name }], ExpirationTTL: "1h" });
  const lifetime = (one: AclJson) => Date.parse(String(one["ExpirationTime"])) - Date.parse(String(one["CreateTime"]));
  assert.equal(lifetime(token), 3_600_000);
  assert.deepEqual(await call(`GET policy/name/${name}`), policy);
  assert.deepEqual(await call(`GET roles?policy=${policy.ID}`), [role]);
  assert.deepEqual(await call("GET token/self", undefined, token.SecretID), token);
  assert.deepEqual(await call(`GET token/${accessor}`, undefined, token.SecretID), { ...token, SecretID: "<hidden>" });
  await assert.rejects(call("PUT token", {}, token.SecretID), /403 .*Permission denied/);
  assert.equal((await call(`PUT token/${accessor}`, { ...token, Description: "new" })).SecretID, token.SecretID);
  assert.equal((await call(`PUT token/${accessor}/clone`, {}))["Description"], "new");
  assert.equal((await call<unknown[]>(`GET tokens?role=${role.ID}`)).length, 2);

  const login = await trustedLogin(call, name);
  const first = await call("POST login", { ...login, Meta: { k: "v" } }, "");
  assert.deepEqual(
    [first["Description"], first["Local"], lifetime(first)],
    ['token created via login: {"k":"v"}', true, 3_600_000],
  );
  assert.equal((await call(`GET auth-method/${name}`))["MaxTokenTTL"], "1h0m0s");
  for (const list of ["policies", "auth-methods"])
    assert.ok((await call<AclJson[]>(`GET ${list}`)).some((listed) => listed["Name"] === name));
  const [rule] = await call<AclJson[]>(`GET binding-rules?authmethod=${name}`);
  assert.deepEqual(await call(`GET binding-rule/${rule?.ID}`), rule);
  const second = await call("POST login", login, "");
  await call("POST logout", undefined, first.SecretID);
  await assert.rejects(call("GET token/self", undefined, first.SecretID), /403 .*ACL not found/);
  await assert.rejects(call("POST logout", undefined, token.SecretID), /403 .*Permission denied/);

  for (const path of [
    `token/${accessor}`,
    `role/${role.ID}`,
    `policy/${policy.ID}`,
    `binding-rule/${rule?.ID}`,
    `auth-method/${name}`,
  ]) {
    assert.equal(await call(`DELETE ${path}`), true);
    await assert.rejects(call(`GET ${path}`), /404|403 .*ACL not found/);
  }
  await assert.rejects(call("GET token/self", undefined, second.SecretID), /403 .*ACL not found/);
  await assert.rejects(call("PUT bootstrap"), /403 .*no longer allowed/);
  assert.equal((await call("GET replication"))["Enabled"], false);
}
