/** A service that crashed and was removed, in the web UI. Pictures go to .build/pictures. */
import { join } from "node:path";
import { it } from "../support/harness.ts";
import { root } from "../support/program.ts";
import { accessible, needsChromium, sees, visit } from "./support/browser.ts";
import { heading } from "./support/hands.ts";
import { Site } from "./support/site.ts";

it("the web UI shows a service as down after its failed node is removed, until it is dismissed", needsChromium, async (test) => {
  const site = await Site.start();
  test.after(() => site.stop());
  const app = await site.client("app-1");
  await site.put("/v1/agent/service/register", { Name: "payments" }, app);
  await site.put("/v1/agent/service/register", { Name: "web" });
  const Check = { HTTP: "http://127.0.0.1:1/internal/status/health?with=database,queue", Interval: "1s", Status: "passing" };
  await site.put("/v1/agent/service/register", { Name: "web", ID: "web-2", Check });
  app.signal("SIGKILL");
  await visit(site.url("overview"), {}, async (page) => {
    await heading(page, "payments is down");
    await site.put("/v1/agent/force-leave/app-1");
    for (const [path, text] of [
      ["services", "Down"],
      ["services/payments", /Its last instance failed and was removed/],
      ["overview", /Its last instance failed and was removed/],
    ] as const) {
      await page.goto(site.url(path));
      await sees(page, text);
      await accessible(page);
      await page.screenshot({ path: join(root, `.build/pictures/outage-${path.replace("/", "-")}.png`) });
    }
    // An instance that is only starting does not end the outage.
    await site.put("/v1/agent/service/register", { Name: "payments", Check: { TTL: "1h" } });
    await page.goto(site.url("services/payments"));
    await sees(page, "Starting");
    await sees(page, /Its last instance failed and was removed/);
    await page.goto(site.url("overview"));
    await heading(page, "payments is down");
    await page.getByRole("button", { name: /Dismiss/ }).click();
    await heading(page, "web is degraded");
    await page.goto(site.url("nodes"));
    await sees(page.locator("tr", { hasText: "consul-1" }), "Passing");
  });
});
