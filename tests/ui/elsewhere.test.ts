/** Links that a user follows from elsewhere: into another datacenter, or out of a tutorial. */
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { closeBrowser, needsChromium, sees, visit } from "./support/browser.ts";
import { button } from "./support/hands.ts";

describe("a link into the web UI", needsChromium, () => {
  let near: RunningAgent;
  let far: RunningAgent;
  const url = (page: string) => `http://127.0.0.1:${near.ports.http}/ui/${page}`;

  before(async () => {
    near = await RunningAgent.start();
    far = await RunningAgent.start({ args: ["-dev", "-datacenter=dc2", `-retry-join-wan=127.0.0.1:${near.ports.serfWan}`] });
    const service = { Name: "web", Check: { TCP: "127.0.0.1:1", Interval: "1h" } };
    assert.equal((await far.request("PUT", "/v1/agent/service/register", JSON.stringify(service))).status, 200);
    await waitFor(
      () => near.request("GET", "/v1/health/checks/web?dc=dc2"),
      ({ body }) => body.includes("service:web"),
    );
  });
  after(() => Promise.all([closeBrowser(), near.stop(), far.stop()]));

  it("the web UI runs a check in another datacenter and shows why it fails", () =>
    visit(url("dc2/services/web"), {}, async (page) => {
      await page.getByRole("main").getByText("History", { exact: true }).waitFor();
      await button(page, "Run now").click();
      await sees(page.locator(".check"), "connection refused");
    }));

  it("the web UI shows the type and the output of a plugin's check", async () => {
    const Check = { Name: "ping", ServiceID: "cache", Type: "redis", Status: "critical", Output: "LOADING" };
    const row = { Node: "db", Address: "10.0.0.1", Service: { Service: "cache" }, Check };
    await near.request("PUT", "/v1/catalog/register", JSON.stringify(row));
    await visit(url("dc1/services/cache"), {}, async (page) => {
      for (const text of ["redis", "LOADING"]) await sees(page.locator(".check"), text);
    });
  });

  it("the web UI opens the Intentions page for Consul's /ui/dc1/intentions URL", () =>
    visit(url("dc1/intentions"), {}, (page) => sees(page, "No intentions yet")));

  it("the web UI opens the Access page for Consul's /ui/dc1/acls/tokens URL", () =>
    visit(url("dc1/acls/tokens"), {}, (page) => page.getByRole("heading", { level: 1, name: "Access" }).waitFor()));
});
