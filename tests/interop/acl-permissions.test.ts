/**
 * The table of permissions holds for Consul 1.8.7, and through our client agent, which resolves
 * tokens and sends requests by RPC. tests/plugins/http/acl-permissions.test.ts runs it at a server.
 */
import { type Fetch, managementSecret } from "../support/acl.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { type Row, readRows, Subject, tableConfig } from "../support/permission-table.ts";
import { RunningAgent } from "../support/program.ts";

const found = findPeer("consul");
const skip = "missing" in found ? found.missing : false;
if (skip !== false) console.log(`SKIPPED: ${skip}`);

async function holds(fetch: Fetch, rows: readonly Row[]): Promise<void> {
  const subject = new Subject(fetch);
  await subject.prepare();
  const flaws: string[] = [];
  for (const row of rows) {
    const outcomes = await subject.outcomes(row);
    if (outcomes.join() !== row.expected.join()) flaws.push([row.request, ...outcomes].join("\n  "));
  }
  assert.ok(rows.length > 100 && flaws.length === 0, `These rows had other outcomes:\n${flaws.join("\n")}`);
}

describe("the ACL permission table of the HTTP API", { concurrency: true }, () => {
  it("Consul 1.8.7 allows and denies each HTTP request as the ACL permission table lists", { skip }, async (test) => {
    const acl = `acl { enabled = true default_policy = "deny" tokens { master = "${managementSecret}" agent = "${managementSecret}" } }`;
    const agent = await RunningAgent.start({
      command: "path" in found ? found.path : "",
      args: [
        "-dev",
        "-node=n1",
        `-encrypt=${tableConfig.encrypt}`,
        "-grpc-port=-1",
        "-log-level=info",
        `-hcl=disable_update_check = true ${acl}`,
      ],
    });
    test.after(() => agent.stop());
    const rows = readRows().filter(({ ofConsul }) => ofConsul[0] !== "lacks it");
    await holds(
      (path, init) => fetch(`http://127.0.0.1:${agent.ports.http}${path}`, init),
      rows.map((row) => (row.ofConsul.length > 0 ? { ...row, expected: row.ofConsul } : row)),
    );
  });

  it("a client agent allows and denies each non-keyring HTTP request as the ACL permission table lists", async (test) => {
    const server = await createAgent({ config: { ...tableConfig, node_name: "s1" } });
    const client = await createAgent({ config: { ...tableConfig, server: false, retry_join: [server.joinAddress] } });
    test.after(() => Promise.all([client.stop(), server.stop()]));
    await holds(
      client.fetch,
      readRows().filter(({ request }) => !request.includes("keyring")),
    );
  });
});
