/** A secondary datacenter of one make copies the ACLs of a primary one of the other. */
import { managementSecret } from "../support/acl.ts";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/patience.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, RunningAgent } from "../support/program.ts";

const peer = findPeer("consul");
const real = "path" in peer ? peer.path : "";
const hcl = `primary_datacenter = "dc1" ports { grpc = -1 } connect { enabled = false } disable_update_check = true
  acl { enabled = true default_policy = "deny" enable_token_replication = true
        tokens { master = "${managementSecret}" replication = "${managementSecret}" } }`;

/** Repeats the request until it has this status, and returns the body. */
async function answer(
  status: number,
  agent: RunningAgent,
  line: string,
  body?: object,
  token: string = managementSecret,
): Promise<string> {
  const [method = "", path] = line.split(" ");
  const ask = () => agent.request(method, `/v1/${path}`, body && JSON.stringify(body), { "X-Consul-Token": token });
  return (
    await insist(
      ask,
      (got) => got.status === status,
      (got) => `${line}: ${got.body}\n${agent.output.slice(-3000)}`,
    )
  ).body;
}

async function replicates(makes: { readonly primary: string; readonly secondary: string }): Promise<void> {
  const start = (command: string, ...more: string[]) => RunningAgent.start({ command, args: ["-dev", `-hcl=${hcl}`, ...more] });
  const primary = await start(makes.primary);
  const put = async (path: string, body: object) => JSON.parse(await answer(200, primary, `PUT acl/${path}`, body));
  const policy = await put("policy", { Name: "p", Rules: 'key "a" { policy = "write" }' });
  await put("role", { Name: "r", Policies: [{ Name: "p" }] });
  const { AccessorID, SecretID } = await put("token", { Roles: [{ Name: "r" }], ExpirationTTL: "1h" });
  const secondary = await start(makes.secondary, "-datacenter=dc2", `-retry-join-wan=127.0.0.1:${primary.ports.serfWan}`);
  try {
    const status = await insist(
      async () => JSON.parse(await answer(200, secondary, "GET acl/replication")),
      (status) => status.ReplicatedIndex > 0 && status.ReplicatedRoleIndex > 0 && status.ReplicatedTokenIndex > 0,
    );
    assert.deepEqual([status.Running, status.SourceDatacenter, status.ReplicationType], [true, "dc1", "tokens"]);
    await answer(200, secondary, "PUT kv/a", {}, SecretID);
    await put(`policy/${policy.ID}`, { Name: "p", Rules: 'key "a" { policy = "read" }' });
    await answer(403, secondary, "PUT kv/a", {}, SecretID);
    await answer(200, secondary, `DELETE acl/token/${AccessorID}`);
    assert.match(await answer(403, secondary, "GET kv/a", undefined, SecretID), /ACL not found/);
  } finally {
    await Promise.all([primary.stop(), secondary.stop()]);
  }
}

describe("ACL replication with the real Consul", { skip: "missing" in peer && peer.missing }, () => {
  it("ours follows a real primary", () => replicates({ primary: real, secondary: consulPath }));
  it("a real secondary follows ours", () => replicates({ primary: consulPath, secondary: real }));
});
