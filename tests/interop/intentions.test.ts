/** Intentions pass between the real Consul and ours: by replication, and in a snapshot. */
import { join } from "node:path";
import { managementSecret } from "../support/acl.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { consulPath, type RunningAgent, temporaryFolder } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { meshAsOf18 } from "./differential/later-mesh.ts";
import { startFederated, waitForStatus } from "./federated.ts";

const peer = findPeer("consul");
const real = "path" in peer ? peer.path : "";

const exact = "connect/intentions/exact?source=web&destination=db";
const withPermissions = { Permissions: [{ Action: "allow", HTTP: { PathPrefix: "/" } }] };
const listAt = (agent: RunningAgent) => waitForStatus(200, agent, "GET connect/intentions");

async function comesToHave(agent: RunningAgent, wanted: string): Promise<void> {
  const rules = async () => ((await listAt(agent)).match(/(?<="(?:SourceName|Action)": ")[^"]+/g) ?? []).join(" ");
  await waitFor(
    rules,
    (got) => got === wanted,
    (got) => `${got}\n${agent.output.slice(-2000)}`,
  );
}

async function federated(
  makes: readonly [string, string],
  act: (primary: RunningAgent, secondary: RunningAgent) => Promise<void>,
) {
  // Consul copies intentions only with Connect.
  const connect = "-hcl=connect { enabled = true }";
  const primary = await startFederated(makes[0], connect);
  const secondary = await startFederated(
    makes[1],
    connect,
    "-datacenter=dc2",
    `-retry-join-wan=127.0.0.1:${primary.ports.serfWan}`,
  );
  try {
    await waitForStatus(200, secondary, "POST connect/intentions", {
      SourceName: "*",
      DestinationName: "db",
      Action: "deny",
      Description: "all others",
    });
    await act(primary, secondary);
  } finally {
    await Promise.all([primary.stop(), secondary.stop()]);
  }
}

async function imports(from: RunningAgent): Promise<void> {
  const args = [`-token=${managementSecret}`, join(temporaryFolder(), "intentions.snap")];
  const ours = await startFederated(consulPath);
  const shown = async (agent: RunningAgent) => meshAsOf18(JSON.parse((await listAt(agent)).replace(/(\.\d+)?Z"/g, '"')));
  try {
    await from.consul(["snapshot", "save", ...args]);
    assert.equal((await ours.consul(["snapshot", "restore", ...args])).stderr, "");
    assert.deepEqual(await shown(ours), await shown(from));
  } finally {
    await ours.stop();
  }
}

describe("intentions with the real Consul", { skip: "missing" in peer && peer.missing, concurrency: true }, () => {
  it("a Consul secondary replicates Proconsul's intentions, with L7 permissions as deny and no peer sources", () =>
    federated([consulPath, real], async (primary, secondary) => {
      await waitForStatus(200, primary, `PUT ${exact}`, { Action: "allow" });
      await comesToHave(secondary, "web allow * deny");
      await waitForStatus(200, primary, "PUT config", { Kind: "service-defaults", Name: "db", Protocol: "http" });
      await waitForStatus(200, primary, `PUT ${exact}`, withPermissions);
      const { stdout } = await primary.consul(["intention", "list", `-token=${managementSecret}`]);
      assert.match(stdout, /^ID +Source +Action +Destination +Precedence\n *web +1 permission +db +9\n/);
      await comesToHave(secondary, "web deny * deny");
      const Sources = [
        { Name: "web", Peer: "east", Action: "allow" },
        { Name: "api", Action: "allow" },
      ];
      await waitForStatus(200, primary, "PUT config", { Kind: "service-intentions", Name: "db", Sources });
      await comesToHave(secondary, "api allow");
    }));

  it("Proconsul writes intentions by name to a Consul primary, replicates them, and restores its snapshot", () =>
    federated([real, consulPath], async (primary, secondary) => {
      for (const Action of ["deny", "allow"]) {
        const headers = { "X-Consul-Token": managementSecret };
        assert.equal((await secondary.request("PUT", `/v1/${exact}`, JSON.stringify({ Action }), headers)).body, "true\n");
      }
      await comesToHave(secondary, "web allow * deny");
      assert.match(await waitForStatus(501, secondary, `PUT ${exact}`, withPermissions), /servers are Consul 1.8/);
      assert.match(await waitForStatus(501, secondary, "DELETE config/service-intentions/db"), /servers are Consul 1.8/);
      assert.match(await waitForStatus(200, secondary, "GET config/service-intentions/db"), /LegacyID/);
      assert.match(await waitForStatus(200, secondary, `GET ${exact}&dc=dc1`), /"allow"/);
      await imports(primary);
      await waitForStatus(200, secondary, `DELETE ${exact}`);
      await comesToHave(secondary, "* deny");
    }));
});
