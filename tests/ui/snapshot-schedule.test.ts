/** The overview's fact about scheduled snapshots. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { describe, it } from "../support/harness.ts";
import { RunningAgent, temporaryFolder } from "../support/program.ts";
import { closeBrowser, needsChromium, sees, visit } from "./support/browser.ts";

describe("the Overview page", needsChromium, () => {
  after(closeBrowser);

  it("the Overview page shows the age of the last scheduled snapshot and flags a failing schedule", async (test) => {
    const parent = temporaryFolder();
    const agent = await RunningAgent.start({
      args: ["-dev", `-hcl=snapshot_schedule { interval = "1s" path = "${parent}/disk/backups" }`],
    });
    test.after(() => agent.stop());
    await agent.request("PUT", "/v1/agent/service/register", '{"Name": "web"}');
    await agent.said(/saved a scheduled snapshot/);
    await visit(`http://127.0.0.1:${agent.ports.http}/ui/`, {}, async (page) => {
      await sees(page, "Last snapshot");
      await sees(page, /^\d+ s ago$/);
      agent.signal("SIGSTOP"); // or it could create the folder again between the two calls
      renameSync(join(parent, "disk"), join(parent, "away"));
      writeFileSync(join(parent, "disk"), "");
      agent.signal("SIGCONT");
      await agent.said(/scheduled snapshot failed.*not a directory/);
      await page.reload();
      await sees(page.locator(".warnings"), "not a directory");
    });
  });
});
