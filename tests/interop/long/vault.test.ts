/** Two real Vaults keep their data and their lock in a cluster with ACLs, over mutual TLS. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { findNomadOrVault } from "../../support/peer.ts";
import { type RunningAgent, request } from "../../support/program.ts";
import { secureCluster } from "../../support/secure-cluster.ts";
import { eventually, startPeer } from "../peers.ts";

const found = findNomadOrVault("vault");
const vaultPath = "path" in found ? found.path : "";

/** The policy from Vault's documentation. */
const rules = `
key_prefix "vault/" { policy = "write" }
service "vault" { policy = "write" }
agent_prefix "" { policy = "read" }
session_prefix "" { policy = "write" }`;

/** Starts a Vault on the machine of an agent. */
function startVault({ address }: RunningAgent, { folder, token }: { readonly folder: string; readonly token: string }) {
  const tls = {
    tls_ca_file: `${folder}/cli/ca.pem`,
    tls_cert_file: `${folder}/cli/cli.pem`,
    tls_key_file: `${folder}/cli/cli-key.pem`,
  };
  const file = join(folder, `vault-${address}.json`);
  const config = {
    storage: { consul: { address: `${address}:8501`, scheme: "https", token, session_ttl: "10s", ...tls } },
    listener: { tcp: { address: `${address}:8200`, tls_disable: true } },
    api_addr: `http://${address}:8200`,
    disable_mlock: true,
  };
  writeFileSync(file, JSON.stringify(config));
  const peer = startPeer(vaultPath, ["server", `-config=${file}`]);
  /** Repeats a request until its status is `expected`, and returns the answer's JSON. */
  const call = async (
    line: string,
    { body, root = "", expected = 200 }: { body?: object; root?: string; expected?: number } = {},
  ) => {
    const [method, path] = line.split(" ") as [string, string];
    let last = { status: 0, body: "" };
    const succeeds = async () => {
      last = await request(8200, method, `/v1/${path}`, JSON.stringify(body), { "X-Vault-Token": root }, address);
      return last.status === expected;
    };
    await eventually(`${line} answers ${expected}`, succeeds, () => `${last.status} ${last.body}\n${peer.output().slice(-4000)}`);
    return JSON.parse(last.body || "{}");
  };
  return { ...peer, address, call };
}

describe("Vault", () => {
  it("Vault with Proconsul storage keeps its secrets and fails over after the Raft leader is lost", {
    skip: "missing" in found && found.missing,
  }, async (test) => {
    const { folder, servers, manage, createToken } = await secureCluster(test, 3);
    await manage("PUT", "/v1/acl/policy", JSON.stringify({ Name: "vault", Rules: rules }));
    const token = await createToken({ Policies: [{ Name: "vault" }] });
    const leaderAddress = await manage<string>("GET", "/v1/status/leader");
    const leader = servers.find(({ address }) => leaderAddress === `${address}:8300`) as RunningAgent;
    const [near, far] = servers.filter((server) => server !== leader) as [RunningAgent, RunningAgent];
    const active = startVault(near, { folder, token });
    const standby = startVault(far, { folder, token });
    test.after(() => Promise.all([active.stop(), standby.stop()]));
    const isAnnounced = (vault: typeof active) => async () =>
      (await manage<{ Service: { Address: string } }[]>("GET", "/v1/health/service/vault?tag=active&passing", undefined, far))
        .map(({ Service }) => Service.Address)
        .join() === vault.address;

    const { keys, root_token: root } = await active.call("PUT sys/init", { body: { secret_shares: 1, secret_threshold: 1 } });
    await active.call("PUT sys/unseal", { body: { key: keys[0] } });
    await active.call("POST sys/mounts/kv", { root, body: { type: "kv" }, expected: 204 });
    await active.call("PUT kv/before", { root, body: { value: "one" }, expected: 204 });
    await standby.call("PUT sys/unseal", { body: { key: keys[0] } });
    await standby.call("GET sys/health", { expected: 429 });
    await eventually("the catalog names the active Vault", isAnnounced(active), active.output);

    await leader.stop();
    // A standby forwards this, so it does not matter whether the lock has moved.
    await standby.call("PUT kv/after", { root, body: { value: "two" }, expected: 204 });

    // The second Vault has no cache of these, and gets the lock only when the session has expired.
    await active.stop();
    await standby.call("GET sys/health");
    const read = async (name: string) => (await standby.call(`GET kv/${name}`, { root })).data.value;
    assert.deepEqual([await read("before"), await read("after")], ["one", "two"]);
    await eventually("the catalog names the new active Vault", isAnnounced(standby), standby.output);
  });
});
