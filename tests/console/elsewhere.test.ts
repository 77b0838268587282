/** Links that a user follows from elsewhere: into another datacenter, or out of a tutorial. */
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { insist } from "../support/wait-limit.ts";
import { RunningAgent } from "../support/program.ts";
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
    await insist(
      () => near.request("GET", "/v1/health/checks/web?dc=dc2"),
      ({ body }) => body.includes("service:web"),
    );
  });
  after(() => Promise.all([closeBrowser(), near.stop(), far.stop()]));

  it("repairs in another datacenter, and tells why a new check fails", () =>
    visit(url("dc2/services/web"), {}, async (page) => {
      await page.getByRole("main").getByText("History", { exact: true }).waitFor();
      await button(page, "Run now").click();
      await sees(page.locator(".check"), "connection refused");
    }));

  it("opens Intentions for a link to Consul's page", () =>
    visit(url("dc1/intentions"), {}, (page) => sees(page, "No intentions yet")));

  it("opens Access for a link to Consul's pages of ACLs", () =>
    visit(url("dc1/acls/tokens"), {}, (page) => page.getByRole("heading", { level: 1, name: "Access" }).waitFor()));
});
