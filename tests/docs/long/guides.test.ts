/** The parts of the guides that a reader follows on one machine. */
import type { TestContext } from "node:test";
import { assert, describe, it } from "../../support/harness.ts";
import { listingsOf, Page } from "../../support/listings.ts";
import { missingTerminal, openTerminal } from "../../support/terminal.ts";
import { waitFor } from "../../support/wait-limit.ts";

const guides = [
  "acl",
  "apply",
  "audit-log",
  "auto-join",
  "backup",
  "changes",
  "config-entries",
  "connect",
  "dns",
  "health-checks",
  "join-codes",
  "kv",
  "monitoring",
  "prepared-queries",
  "python",
  "read-replicas",
  "secure-cluster",
  "services",
  "tls",
  "troubleshooting",
];

async function openInEmptyFolder(test: TestContext) {
  const terminal = await openTerminal(test);
  await terminal.type('alias consul="$PWD/scripts/consul"; cd "$(mktemp -d)"');
  return terminal;
}

describe("the shell sessions in the guides", { skip: missingTerminal() }, () => {
  for (const guide of guides)
    it(`the commands in docs/guides/${guide}.md print the documented output`, async (test) => {
      const listings = listingsOf(`docs/guides/${guide}.md`).filter(({ language, file }) => language === "console" || file);
      assert.notEqual(listings.length, 0);
      const terminal = await openInEmptyFolder(test);
      for (const listing of listings) await terminal.follow(listing);
    });

  it("the commands for the check type in docs/guides/plugins.md print the documented output", async (test) => {
    const guide = new Page("docs/guides/plugins.md");
    const terminal = await openInEmptyFolder(test);
    for (const text of ["file-age.mjs", "backup.hcl", "$ touch", "$ kill"]) await terminal.follow(guide.listing(text));
  });

  it("the metrics query in docs/guides/sizing.md prints a server's used memory and its limit", async (test) => {
    const command = new Page("docs/guides/sizing.md").take("/v1/agent/metrics");
    const terminal = await openInEmptyFolder(test);
    await terminal.type("consul agent -server -bootstrap -bind 127.0.0.1 -data-dir data > agent.log 2>&1 &");
    await waitFor(
      () => terminal.type(command),
      ({ printed }) => printed.includes("memory.used_bytes") && printed.includes("memory.limit_bytes"),
    );
  });

  it("the first command in docs/guides/secure-cluster.md writes the files that the guide names", async (test) => {
    const terminal = await openInEmptyFolder(test);
    const created = await terminal.type(new Page("docs/guides/secure-cluster.md").take("consul tls init s1="));
    assert.equal(created.code, 0, created.stderr);
    const listed = await terminal.type("ls consul-tls/{consul-agent-ca-key.pem,management.token,s{1,2,3}/{tls,acl}.hcl}");
    assert.equal(listed.code, 0, listed.stderr);
  });
});
