/** Config entries pass between the real Consul and ours: by replication, and in a snapshot. */
import { join } from "node:path";
import { managementSecret } from "../support/acl.ts";
import { sampleEntries } from "../support/config-entries.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, type RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { meshAsOf18 } from "./differential/later-mesh.ts";
import { startFederated, waitForStatus } from "./federated.ts";

const peer = findPeer("consul");
const real = "path" in peer ? peer.path : "";

const entriesAt = async (agent: RunningAgent) =>
  JSON.stringify(meshAsOf18(JSON.parse(await waitForStatus(200, agent, "GET config/"))));
const contentAt = async (agent: RunningAgent) => (await entriesAt(agent)).replace(/Index":\d+/g, "");

type Datacenters<Each> = Readonly<Record<"primary" | "secondary", Each>>;

async function replicates(makes: Datacenters<string>, further?: (agents: Datacenters<RunningAgent>) => Promise<void>) {
  const primary = await startFederated(makes.primary);
  const secondary = await startFederated(
    makes.secondary,
    "-datacenter=dc2",
    `-retry-join-wan=127.0.0.1:${primary.ports.serfWan}`,
  );
  async function isCopied(count: number): Promise<void> {
    assert.equal(JSON.parse(await entriesAt(primary)).length, count);
    const wanted = await contentAt(primary);
    await waitFor(
      () => contentAt(secondary),
      (got) => got === wanted,
      (got) => `${got}\n${wanted}\n${secondary.output.slice(-2000)}`,
    );
  }
  try {
    for (const entry of sampleEntries) await waitForStatus(200, secondary, "PUT config", entry);
    await isCopied(sampleEntries.length);
    await waitForStatus(200, secondary, "DELETE config/terminating-gateway/out");
    await isCopied(sampleEntries.length - 1);
    await further?.({ primary, secondary });
  } finally {
    await Promise.all([primary.stop(), secondary.stop()]);
  }
}

/** Our server must find datacenter and token in the packed request of a client. */
async function forwardsWithoutLocalToken(server: RunningAgent): Promise<void> {
  const local = { Local: true, Policies: [{ Name: "global-management" }] };
  const { SecretID } = JSON.parse(await waitForStatus(200, server, "PUT acl/token", local));
  const client = await startFederated(
    real,
    "-server=false",
    "-node=client",
    `-data-dir=${temporaryFolder()}`,
    "-datacenter=dc2",
    `-join=127.0.0.1:${server.ports.serfLan}`,
  );
  try {
    for (const entry of sampleEntries) await waitForStatus(200, client, "PUT config?dc=dc1", entry);
    // The primary would say "ACL not found" if it got the secret.
    assert.match(await waitForStatus(403, client, "PUT config?dc=dc1", sampleEntries[0], SecretID), /Permission denied/);
  } finally {
    await client.stop();
  }
}

async function imports(from: RunningAgent): Promise<void> {
  const args = [`-token=${managementSecret}`, join(temporaryFolder(), "entries.snap")];
  const ours = await startFederated(consulPath);
  try {
    await from.consul(["snapshot", "save", ...args]);
    assert.equal((await ours.consul(["snapshot", "restore", ...args])).stderr, "");
    assert.equal(await entriesAt(ours), await entriesAt(from));
  } finally {
    await ours.stop();
  }
}

describe("config entries with the real Consul", { skip: "missing" in peer && peer.missing, concurrency: true }, () => {
  it("a Consul secondary forwards config entry writes to a Proconsul primary and replicates them", () =>
    replicates({ primary: consulPath, secondary: real }));

  it("Proconsul forwards config entries to a Consul primary, replicates them, and restores its snapshot", () =>
    replicates({ primary: real, secondary: consulPath }, async ({ primary, secondary }) => {
      assert.match(await waitForStatus(501, secondary, "DELETE config/ingress-gateway/in?cas=1"), /servers are Consul 1.8/);
      await forwardsWithoutLocalToken(secondary);
      await imports(primary);
    }));
});
