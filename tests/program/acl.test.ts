/**
 * An operator locks a cluster down as docs/guides/acl.md tells, and then loses its primary
 * datacenter.
 */
import { generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { consulPath, RunningAgent, run, temporaryFolder } from "../support/program.ts";
import { typeHere } from "../support/type-here.ts";
import { waitFor } from "../support/wait-limit.ts";

const folder = temporaryFolder();
const management = randomUUID();
const secrets: string[] = [management];
const agents: RunningAgent[] = [];
let server: RunningAgent;
let client: RunningAgent;
let far: RunningAgent;

async function start(name: string, policy: string, flags: readonly string[], earlier?: RunningAgent): Promise<RunningAgent> {
  await earlier?.stop();
  const acl = `enabled = true default_policy = "${policy}" enable_token_persistence = true enable_token_replication = true`;
  const own = ["-bind=127.0.0.1", "-log-level=debug", `-node=${name}`, `-data-dir=${join(folder, name)}`];
  const args = [...own, `-hcl=primary_datacenter = "dc1" acl { ${acl} }`, ...flags];
  const agent = await RunningAgent.start({ args, ready: /Consul agent running!/, ...(earlier && { ports: earlier.ports }) });
  agents.push(agent);
  return agent;
}

/** Returns the exit code and all output. */
async function type(line: string, { at = server, token = management as string, stdin = "" } = {}): Promise<string> {
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${at.ports.http}`, CONSUL_HTTP_TOKEN: token };
  const { code, stdout, stderr } = await typeHere(line.split(" "), { env, stdin, files: { input: stdin } });
  return `${code} ${stdout}${stderr}`;
}

type Where = Parameters<typeof type>[1];
const says = async (line: string, wanted: RegExp, where?: Where) => assert.match(await type(line, where), wanted);
const does = (line: string, where?: Where) => says(line, /^0 /, where);
const comesToSay = (line: string, wanted: RegExp, where?: Where) =>
  waitFor(
    () => type(line, where),
    (said) => wanted.test(said),
  );

async function newToken(flags: string, where?: Where): Promise<{ readonly accessor: string; readonly token: string }> {
  const said = await type(`acl token create ${flags}`, where);
  const [, accessor, token] = /AccessorID: +(\S+)\nSecretID: +(\S+)/.exec(said) ?? [];
  assert.ok(accessor && token, said);
  secrets.push(token);
  return { accessor, token };
}

describe("a cluster with ACLs", () => {
  const alone = ["-server", "-bootstrap"];
  before(async () => {
    server = await start("server", "allow", alone);
  });
  after(() => Promise.all(agents.map((agent) => agent.stop())));

  it("`consul acl bootstrap` works once, and a restart with default deny keeps the persisted agent tokens", async () => {
    await comesToSay("kv put shop/open yes", /^0 /, { token: "" });
    assert.match((await server.consul(["acl", "bootstrap", "-"], management)).stdout, RegExp(`SecretID: +${management}`));
    await says("acl bootstrap", /^1 .*403.*reset index: \d+/);
    await does(`acl set-agent-token default ${(await newToken("-templated-policy=builtin/dns")).token}`);

    server = await start("server", "deny", alone, server);
    [client, far] = await Promise.all([
      start("web-1", "deny", [`-retry-join=127.0.0.1:${server.ports.serfLan}`]),
      start("far", "deny", [...alone, "-datacenter=dc2", `-retry-join-wan=127.0.0.1:${server.ports.serfWan}`]),
    ]);
    await comesToSay("catalog nodes", /web-1/, { token: "" });
    await comesToSay("kv put shop/open no", /^1 .*anonymous token lacks permission 'key:write'/, { at: client, token: "" });
  });

  it("`consul acl set-agent-token` accepts a replication token, and an agent token from a file", async () => {
    await does("acl policy create -name=replication -rules=-", { stdin: 'acl = "write"' });
    await comesToSay(`acl set-agent-token replication ${(await newToken("-policy-name=replication")).token}`, /^0 /, { at: far });
    await does("acl set-agent-token agent @input", { at: client, stdin: (await newToken("-node-identity=web-1:dc1")).token });
  });

  it("a token is limited to its role's permissions, and `consul acl suggest` prints the rules that it lacked", async () => {
    await does("acl policy create -name=shop -rules=-", { at: client, stdin: 'key_prefix "shop/" { policy = "write" }' });
    await does("acl role create -name=shop -policy-name=shop -service-identity=web");
    const team = { at: client, ...(await newToken("-role-name=shop")) };
    await does("kv put shop/open late", team);
    await does("services register -name=web", team);
    await says("services register -name=bank", /^1 .*403/, team);
    await says("kv put bank/gold 0", RegExp(`'${team.accessor}' lacks permission 'key:write' on "bank/gold"`), team);

    await does("acl policy create -name=more -rules=-", { stdin: (await type("acl suggest", team)).slice(2) });
    await says(`acl token update -accessor-id=${team.accessor} -append-policy-name=more`, /- more\nRoles:\n.* - shop\n/);
    await does("kv put bank/gold 0", team);
    await says(`acl token read -accessor-id=${team.accessor} -expanded`, /key_prefix "shop\/".*Default Policy: deny/s);
  });

  it("`consul kv history` shows each version's author by token description or accessor ID", async () => {
    const nameless = await newToken("-policy-name=shop");
    await says("kv history -enable shop/", /^1 .*403/, { ...nameless, at: client });
    await does("kv history -enable shop/", { at: client });
    await does("kv put shop/hours 9", nameless);
    await does("kv put shop/hours 10", await newToken("-policy-name=shop -description=Ada"));
    await says("kv history shop/hours", RegExp(`Author .*\\n.* Ada .*10.*\\n.* ${nameless.accessor} .*9`), { at: client });
  });

  it("`consul acl` lists and previews templated policies, and links them to a role by name or from a file", async () => {
    const stdin = 'TemplatedPolicy "builtin/service" { Name = "a" }\nTemplatedPolicy "builtin/service" { Name = "b" }';
    await says("acl role create -name=two -templated-policy-file=input", /Name: a\n.*Name: b\n/s, { stdin });
    await says("acl role update -name=two -replace-templated-policy=builtin/dns", /Policies:\n +builtin\/dns\n.*all\n\n$/);
    await says("acl templated-policy list", /builtin\/dns\n/);
    await says("acl templated-policy read -name=builtin/node", /Input variables: name/);
    await says("acl templated-policy preview -name=builtin/node -var=name:db-1", /node "db-1"/);
  });

  it("`consul login` exchanges a JWT for a token in a private file, and `consul logout` revokes it", async () => {
    const { publicKey, privateKey: key } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })], JWTSupportedAlgs: ["ES256"] };
    await does("acl auth-method create -name=ci -type=jwt -config=-", { stdin: JSON.stringify(config) });
    await does("acl binding-rule create -method=ci -bind-type=role -bind-name=shop");
    const parts = [{ alg: "ES256" }, { iat: 1, exp: 2 ** 32 }].map((part) =>
      Buffer.from(JSON.stringify(part)).toString("base64url"),
    );
    const signature = sign("sha256", Buffer.from(parts.join(".")), { key, dsaEncoding: "ieee-p1363" });
    writeFileSync(join(folder, "jwt"), [...parts, signature.toString("base64url")].join("."));
    const sink = join(folder, "sink");
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${client.ports.http}`, CONSUL_HTTP_TOKEN_FILE: sink };
    const login = await run(consulPath, ["login", "-method=ci", "-bearer-token-file=jwt", `-token-sink-file=${sink}`], {
      env,
      cwd: folder,
    });
    assert.deepEqual([login.stdout, login.stderr], ["", ""]);
    assert.equal(statSync(sink).mode & 0o777, 0o600);
    const build = { at: client, token: readFileSync(sink, "utf8") };
    await does("kv put shop/version 2", build);
    await does("logout", build);
    await says("kv put shop/version 3", /ACL not found/, build);
  });

  it("deleting an ACL token ends its blocking queries with 403 in both datacenters", async () => {
    const { accessor, token } = await newToken("-policy-name=shop", { at: far });
    // A secondary asks the primary until it has its first copy, which may lack a newer token. So a
    // request that succeeds does not show that the token has been replicated.
    const { body: original } = await server.request("GET", `/v1/acl/token/${accessor}?token=${management}`);
    await waitFor(
      async () => JSON.parse((await far.request("GET", "/v1/acl/replication")).body).ReplicatedTokenIndex,
      (index) => index >= JSON.parse(original).ModifyIndex,
    );
    await does("kv put shop/open far", { at: far, token });
    const watchers = [client, far].map((at) => at.request("GET", `/v1/kv/shop/open?index=999999&wait=2m&token=${token}`));
    // These reads take the same ways, behind the watchers.
    for (const at of [client, far]) await does("kv get shop/open", { at, token });
    await does(`acl token delete -accessor-id=${accessor}`);
    for (const { status, body } of await Promise.all(watchers)) assert.match(`${status} ${body}`, /^403 .*ACL not found/);
  });

  it("a local ACL token is stripped from a client's request to another datacenter (CVE-2020-13170)", async () => {
    const line = "kv put -datacenter=dc2 shop/open near";
    await comesToSay(line, /^0 /, { at: client, ...(await newToken("-policy-name=shop")) });
    // If the secret had arrived there, the answer would be "ACL not found".
    await says(line, /anonymous token lacks/, { at: client, ...(await newToken("-local -policy-name=shop")) });
  });

  it("a secondary datacenter enforces replicated ACLs and creates local tokens while the primary is down", async () => {
    await comesToSay("catalog services", /web/);
    const { accessor, token } = await newToken("-role-name=shop");
    await comesToSay("acl token list", RegExp(accessor), { at: far });
    await server.stop();
    await does("kv put shop/open still", { at: far, token });
    await says("kv put bank/gold 0", /Permission denied/, { at: far, token });
    await says("kv put shop/open never", /ACL not found/, { at: far, token: randomUUID() });
    await does("kv put shop/open local", { at: far, ...(await newToken("-local -policy-name=shop", { at: far })) });
  });

  it("agents write no ACL token secret to their debug logs", () => {
    assert.deepEqual(
      secrets.filter((secret) => agents.some(({ output }) => output.includes(secret))),
      [],
    );
  });
});
