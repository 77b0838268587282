/** A secondary datacenter of one make copies the ACLs of a primary one of the other. */
import { join } from "node:path";
import { managementSecret } from "../support/acl.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findNewestConsul } from "../support/peer.ts";
import { consulPath, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { startFederated, waitForStatus } from "./federated.ts";

const peer = findNewestConsul();
const real = "path" in peer ? peer.path : "";

async function replicates(makes: { readonly primary: string; readonly secondary: string }): Promise<void> {
  const primary = await startFederated(makes.primary);
  const put = async (path: string, body: object) => JSON.parse(await waitForStatus(200, primary, `PUT acl/${path}`, body));
  const file = join(temporaryFolder(), "backup.snap");
  const snapshot = (verb: string) => primary.retryConsul(["snapshot", verb, `-token=${managementSecret}`, file]);
  const policy = await put("policy", { Name: "p", Rules: 'key "a" { policy = "write" }' });
  await put("role", { Name: "r", Policies: [{ Name: "p" }] });
  const { AccessorID, SecretID } = await put("token", { Roles: [{ Name: "r" }], ExpirationTTL: "1h" });
  const secondary = await startFederated(
    makes.secondary,
    "-datacenter=dc2",
    `-retry-join-wan=127.0.0.1:${primary.ports.serfWan}`,
  );
  try {
    const status = await waitFor(
      async () => JSON.parse(await waitForStatus(200, secondary, "GET acl/replication")),
      (status) => status.ReplicatedIndex > 0 && status.ReplicatedRoleIndex > 0 && status.ReplicatedTokenIndex > 0,
    );
    assert.deepEqual([status.Running, status.SourceDatacenter, status.ReplicationType], [true, "dc1", "tokens"]);
    await waitForStatus(200, secondary, "PUT kv/a", {}, SecretID);
    await snapshot("save");
    await put(`policy/${policy.ID}`, { Name: "p", Rules: 'key "a" { policy = "read" }' });
    await waitForStatus(403, secondary, "PUT kv/a", {}, SecretID);
    await snapshot("restore");
    await waitForStatus(200, secondary, "PUT kv/a", {}, SecretID);
    await waitForStatus(200, secondary, `DELETE acl/token/${AccessorID}`);
    assert.match(await waitForStatus(403, secondary, "GET kv/a", undefined, SecretID), /ACL not found/);
  } finally {
    await Promise.all([primary.stop(), secondary.stop()]);
  }
}

describe("ACL replication with the real Consul", { skip: "missing" in peer && peer.missing }, () => {
  it("a Proconsul secondary datacenter replicates ACL policies, roles, tokens and a restore from a Consul primary", () =>
    replicates({ primary: real, secondary: consulPath }));
  it("a Consul secondary datacenter replicates ACL policies, roles, tokens and a restore from a Proconsul primary", () =>
    replicates({ primary: consulPath, secondary: real }));
});
