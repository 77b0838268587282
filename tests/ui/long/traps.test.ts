/** Names, addresses and moments that could make the web UI write to the wrong place, or crash. */
import { after, before } from "node:test";
import type { Page, Route } from "playwright-core";
import { until } from "../../support/group.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { run } from "../../support/program.ts";
import { needsChromium, sees, visit } from "../support/browser.ts";
import { button, clipboard, heading, press } from "../support/hands.ts";
import { choose, edit, submitDialog } from "../support/keys.ts";
import { Site } from "../support/site.ts";
import { undoKeepsNewer } from "../support/undo.ts";

/** Changes the address as Back does, which works under an open dialog, too. */
const turnTo = (page: Page, url: string) =>
  page.evaluate((url) => {
    history.pushState({}, "", url);
    dispatchEvent(new Event("popstate"));
  }, url);

/** Turns to the datacenter mars while a request of `act` is under way. */
async function leaveDuring(page: Page, url: RegExp, act: () => Promise<void>): Promise<void> {
  let hold: (route: Route) => void;
  const held = new Promise<Route>((resolve) => (hold = resolve));
  await page.route(url, (route) => hold(route));
  await act();
  const route = await held;
  await turnTo(page, page.url().replace("fra1", "mars"));
  hold = (later) => void later.continue();
  await route.continue();
  await route.request().response();
}

describe("the web UI with malicious names and races", needsChromium, () => {
  let site: Site;
  before(async () => {
    site = await Site.start({ names: ["consul-1"], hcl: "disable_kv_key_validation = true" });
  });
  after(() => site.stop());

  it("the web UI does not let `..` in a node name or service ID redirect a write", async () => {
    await site.put("/v1/agent/service/register", { Name: "victim" });
    await site.put("/v1/agent/service/register", { Name: "bait", ID: "x/../victim" });
    const Node = "../service/deregister/victim";
    await site.put("/v1/catalog/register", { Node, Address: "::1", Check: { CheckID: "serfHealth", Name: "forged" } });
    await until<unknown[]>(site.agent.ports.http, "/v1/health/node/consul-1", (checks) => checks.length > 0);
    await visit(site.url("overview"), {}, async (page) => {
      await button(page, "Remove node").click();
      await button(page, `Remove ${Node}`).click();
      await sees(page, `Removed ${Node}`);
      assert.equal((await site.agent.request("GET", "/v1/agent/service/victim")).status, 200);
      await turnTo(page, site.url("services/bait"));
      await heading(page, "bait");
      await press(page, "d");
      await button(page.getByRole("dialog"), "Remove bait").click();
      await sees(page, "Nothing was sent");
    });
    assert.equal((await site.agent.request("GET", "/v1/agent/service/victim")).status, 200);
  });

  it("the web UI opens the pages of a sidecar and of a gateway without a port", async () => {
    await site.put("/v1/agent/service/register", { Name: "car", Connect: { SidecarService: {} } });
    await site.put("/v1/agent/service/register", { Name: "gate", Kind: "ingress-gateway" });
    await visit(site.url("services/car-sidecar-proxy"), {}, async (page) => {
      await sees(page, "Connect Sidecar Listening");
      await turnTo(page, site.url("services/gate"));
      await heading(page, "gate");
    });
    for (const id of ["car", "gate"]) await site.agent.request("PUT", `/v1/agent/service/deregister/${id}`);
  });

  it("the web UI applies no pending KV copy or undo to another datacenter after a switch", async () => {
    await site.putKeys({ "secret/a": "1" });
    await visit(site.url("kv/secret/"), {}, async (page) => {
      await choose(page, "Copy to…");
      await leaveDuring(page, /v1\/kv\/copy/, () => submitDialog(page, "copy/"));
      await sees(page, "You have left fra1");
      await turnTo(page, site.url("kv/secret/"));
      await choose(page, "Delete…");
      await leaveDuring(page, /v1\/txn/, () => button(page, "Delete 1 key").click());
      await sees(page, "The agent reaches no server of mars.");
      assert.equal(await button(page, "Bring back").count(), 0);
      await turnTo(page, site.url("kv/"));
      await button(page, "Bring back").click();
      await sees(page, "Brought back 1 key.");
    });
  });

  it("the Cluster page shows the health as unknown when the autopilot request fails", () =>
    visit(site.url("cluster"), {}, async (page) => {
      await sees(page, "The cluster is healthy");
      await page.route(/autopilot\/health/, (route) => route.fulfill({ status: 500, body: "rpc error" }));
      await heading(page, "The health of the cluster is unknown");
    }));

  it("undo in the web UI does not overwrite a newer registration", () => undoKeepsNewer(site, site.url("nodes")));

  it("the KV page preserves a byte order mark and mixed line endings in a key that starts with `..`", async () => {
    const key = "..\u200b";
    await site.putKeys({ [key]: "\ufeffa\nb\r\nc\rd\n" });
    await visit(site.url(`kv/?path=${key}`), {}, async (page) => {
      await edit(page, "\ufeffa\nB\nnew\nc\nd\n");
      await button(page, "Save").click();
      await sees(page, "All saved");
    });
    assert.deepEqual(await site.readKeys(key), { [key]: "\ufeffa\nB\r\nnew\r\nc\rd\n" });
  });

  it("the KV page's Copy as command escapes control characters", async () => {
    const key = "it's\x15reboot\r";
    await site.putKeys({ [key]: "1" });
    await visit(site.url(`kv/?path=${encodeURIComponent(key)}`), {}, async (page) => {
      await choose(page, "Copy as command");
      await sees(page, "Copied");
      const line = await clipboard(page);
      assert.ok(!/\p{Cc}/u.test(line), line);
      assert.equal((await run("sh", ["-c", `consul() { printf %s "$5"; }; ${line}`])).stdout, key);
    });
  });

  it("the KV page follows a snapshot restore and stays on a removed key that ends in /edit", async () => {
    const snapshot = `${site.group.root}/before.snap`;
    await site.putKeys({ right: "other" });
    await site.agent.retryConsul(["snapshot", "save", snapshot]);
    await site.putKeys({ "right/edit": "granted" });
    await visit(site.url("kv/right/edit"), {}, async (page) => {
      await sees(page, "granted");
      await site.agent.retryConsul(["snapshot", "restore", snapshot]);
      await page.locator(".edit").getByRole("button", { name: "Create" }).waitFor();
      assert.equal(page.url(), site.url("kv/right/edit"));
    });
  });

  for (const name of ["__proto__", ".."])
    it(`the web UI does not crash with ${name} as every name and URL parameter`, async () => {
      const Check = { CheckID: name, Name: name, ServiceID: name, Status: name, Type: name };
      await site.put("/v1/catalog/register", { Node: name, Address: name, Service: { Service: name }, Check });
      await site.putKeys({ [name]: `{"${name}":1}` });
      const all = ["q", "sort", "state", "tab", "kind", "from", "to", "page", "version", "with", "view", "group"];
      await visit(site.url("overview"), {}, async (page) => {
        await sees(page, name);
        for (const path of ["services", "nodes", "kv", "locks", "access", "cluster", "events", "constructor"])
          for (const parameters of [[], ["at"], all.slice(1), ["at", ...all]]) {
            await turnTo(page, site.url(`${path}?${new URLSearchParams(parameters.map((one) => [one, name]))}`));
            await page.waitForFunction(() => document.querySelector("main h1"));
          }
      });
    });
});
