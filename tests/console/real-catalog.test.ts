/** The catalog pages against a real Consul, which has no change history and no remote repair. */
import { after, before } from "node:test";
import { type ConsoleCommand, startConsole } from "../support/console-command.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { needsChromium, sees, visit } from "./support/browser.ts";
import { button, heading, lists, press } from "./support/hands.ts";
import { Site } from "./support/site.ts";
import { undoKeepsNewer } from "./support/undo.ts";

const peer = findPeer("consul");
if ("missing" in peer) console.log(`SKIPPED: ${peer.missing}`);

describe("the catalog of a real Consul", "missing" in peer ? { skip: peer.missing } : needsChromium, () => {
  let site: Site;
  let command: ConsoleCommand;
  before(async () => {
    assert.ok("path" in peer);
    site = await Site.start({ commands: [peer.path, peer.path, peer.path] });
    command = await startConsole(site.agent.ports.http);
  });
  after(() => Promise.all([command.stop(), site.stop()]));

  it("is live, leaves out the history, and repairs only at the agent behind the page", () =>
    visit(command.url.href, {}, async (page) => {
      await sees(page, "Waiting for the first service");
      for (const { agent } of site.group.running.slice(0, 2))
        await site.put("/v1/agent/service/register", { Name: "web", Check: { TTL: "1h" } }, agent);
      await heading(page, "One service is failing");
      await sees(page, "2 of 2 instances");
      await sees(page, "or longer");
      assert.equal(await page.getByText("Last 24 hours").count(), 0);

      await page.locator(".todo a").click();
      await heading(page, "web");
      assert.deepEqual(await page.getByRole("tab").allTextContents(), ["Instances 2", "Metadata", "JSON"]);
      await button(page, "Maintenance").click();
      await sees(page, "1 more cannot be changed from here.");
      await button(page, "Start maintenance").click();
      await sees(page, "Service Maintenance Mode");
      await page.getByRole("dialog").waitFor({ state: "detached" });

      await press(page, "g n");
      await lists(page, "consul-2", "consul-1", "consul-3");
      await sees(page.locator("tbody"), "leader");
      await page.getByLabel("Search nodes").fill('Node == "consul-1"');
      await lists(page, "consul-1");
      await press(page, "Enter Enter");
      await button(page, "Remove web on consul-1").click();
      await press(page, "Enter");
      await sees(page, "Its only service is passing.");
    }));

  it("keeps a newer registration through an undo", () => undoKeepsNewer(site, `${command.url}fra1/nodes`));
});
