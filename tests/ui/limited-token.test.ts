/** What the web UI tells a token that may do little. */
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { hcl, managementSecret } from "../support/acl.ts";
import { assert, describe, it } from "../support/harness.ts";
import { accessible, closeBrowser, needsChromium, sees } from "./support/browser.ts";
import { heading } from "./support/hands.ts";
import { SecuredAgent } from "./support/secured.ts";

const teamRules = hcl("node_prefix::read service:web:write key_prefix:team/:write key_prefix:deep/down/:read");

async function permissionTable(page: Page): Promise<Record<string, string>> {
  await sees(page, "Compare gossip keys");
  await page.locator("td:nth-child(2):empty").first().waitFor({ state: "detached" });
  const rows = await page
    .locator("tbody tr")
    .evaluateAll((all) => all.map((row) => [...row.children].map((cell) => cell.textContent)));
  return Object.fromEntries(rows);
}

describe("a limited token", needsChromium, () => {
  let agent: SecuredAgent;
  const visitWithRules = async (rules: string, path: string, act: (page: Page) => Promise<void>) =>
    agent.visitWith((await agent.tokenWith(rules)).SecretID, path, {}, act);

  before(async () => {
    agent = await SecuredAgent.start();
    for (const key of ["team/a", "deep/down/b", "payroll/c"]) await agent.send("PUT", `kv/${key}`, 1);
    for (const Name of ["web", "payroll"]) await agent.send("PUT", "agent/service/register", { Name });
  });
  after(() => Promise.all([closeBrowser(), agent.stop()]));

  it("every page shows a limited token its part or the missing rule, and no outage", () =>
    visitWithRules(teamRules, "settings", async (page) => {
      const expected = {
        Overview: /passing/,
        Services: /^web$/,
        Nodes: /^first$/,
        "Key/value": /^team/,
        Locks: 'session_prefix "" { policy = "read" }',
        Intentions: "Your token sees no intentions",
        Config: "Your token sees no config entries",
        Access: 'acl = "read"',
        Cluster: 'operator = "read"',
        Agent: /agent.* \{ policy = "read" \}/,
        Events: /web/,
        Settings: "only web",
      };
      const links = page.locator(".side .nav a");
      assert.deepEqual(await links.allInnerTexts(), Object.keys(expected));
      for (const [name, text] of Object.entries(expected)) {
        await links.getByText(name).click();
        await sees(page.locator("main"), text);
        assert.doesNotMatch(await page.locator("body").innerText(), /no leader|could not be loaded|payroll/i, name);
        await accessible(page);
      }
    }));

  it("a refused page of the catalog has its own name as its heading", () =>
    visitWithRules(hcl("key_prefix:team/:read"), "services", async (page) => {
      await sees(page, "Your token may not read services and nodes");
      await heading(page, "Services");
    }));

  it("a refused key is named, without a claim about all keys", () =>
    visitWithRules(teamRules, "kv/payroll/c", async (page) => {
      await sees(page, "Your token may not read payroll/c");
      await sees(page, 'key "payroll/c" { policy = "read" }');
    }));

  it("the Locks page counts a waiter during the lock delay, for a token that may see only that lock", async () => {
    const session = (command: string) => agent.send("PUT", "session/create", { Name: `Consul lock for '${command}' at 'job'` });
    const [holder, waiter] = await Promise.all([session("backup"), session("restore")]);
    await agent.send("PUT", `kv/job/.lock?acquire=${holder.ID}`);
    await agent.send("PUT", `session/destroy/${holder.ID}`);
    const rules = hcl("node_prefix::read session_prefix::read key_prefix:job/:read");
    await visitWithRules(rules, "locks", (page) => sees(page, "0 held · 1 waiting"));
    await agent.send("PUT", `session/destroy/${waiter.ID}`);
    await agent.send("DELETE", "kv/job/.lock");
  });

  it("Settings lists the names to which a token's permissions are limited", () =>
    visitWithRules(`${teamRules} operator = "read"`, "settings", async (page) => {
      assert.deepEqual(await permissionTable(page), {
        "Read services": "only web",
        "Change services": "only web",
        "Read nodes": "yes",
        "Change nodes": "none found",
        "Read keys": "only below deep/, team/",
        "Change keys": "only below team/",
        "Read the Raft configuration": "yes",
        "Save snapshots": "not allowed",
        "Compare gossip keys": "not allowed",
      });
    }));

  it("Settings says yes only if it knows of no exception", async () => {
    await visitWithRules(hcl("service_prefix::write service:web:read service:payroll:deny"), "settings", async (page) => {
      const table = await permissionTable(page);
      assert.deepEqual([table["Read services"], table["Change services"]], ["except hidden ones", "except web, …"]);
    });
    await agent.visitWith(managementSecret, "settings", {}, async (page) => {
      assert.deepEqual(new Set(Object.values(await permissionTable(page))), new Set(["yes"]));
    });
  });
});
