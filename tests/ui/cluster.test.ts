/** The pages Cluster and Events, while one thing after another happens to three servers. */
import { readFileSync } from "node:fs";
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { proconsulVersion } from "../../core/version.ts";
import { findPeer } from "../interop/peers.ts";
import { startConsole } from "../support/console-command.ts";
import { until } from "../support/group.ts";
import { assert, describe, it } from "../support/harness.ts";
import { accessible, needsChromium, sees, tabTo, timed, visit } from "./support/browser.ts";
import { button } from "./support/hands.ts";
import { hostile } from "./support/hostile.ts";
import { Site } from "./support/site.ts";

const hcl = 'encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=" reconnect_timeout = "9h"';
const line = (page: Page, hasText: string | RegExp) => page.locator(".feed li").filter({ hasText });

async function comparesKeys(page: Page): Promise<void> {
  const requestCount = async () => (await page.requests()).filter((request) => request.url().includes("/keyring")).length;
  await sees(page, "sends them to this browser");
  assert.equal(await requestCount(), 0);
  await button(page, "Compare keys").click();
  await sees(page, "All 3 members use the same key.");
  assert.equal(await requestCount(), 1);
}

/** Presses a button by keyboard alone. */
async function pressButton(page: Page, name: string): Promise<void> {
  await tabTo(button(page, name));
  await page.keyboard.press("Enter");
}

/** Returns the path of the file that a button saves. */
async function saved(page: Page, name: string): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, name).click()]);
  return download.path();
}

function report(site: Site, Status: string, Output = "", Node = "db-01", Service = "ledger"): Promise<unknown> {
  const Check = { CheckID: "alive", Name: "Alive", ServiceID: Service, Status, Output };
  return site.put("/v1/catalog/register", { Node, Address: "10.0.4.21", Service: { Service }, Check });
}

describe("the Cluster and Events pages", needsChromium, () => {
  let site: Site;
  before(async () => {
    site = await Site.start({ hcl });
    const worker = await site.client("worker-04", hcl);
    await site.put("/v1/agent/service/register", { Name: "search-indexer" }, worker);
    await until<unknown[]>(site.agent.ports.http, "/v1/catalog/service/search-indexer", (found) => found.length === 1);
    const { ID } = await site.put<{ ID: string }>("/v1/session/create", {}, worker);
    await site.put(`/v1/kv/cron/reindex?acquire=${ID}`);
    await worker.stop();
    for (const [at, Node] of ["db-01", ...Object.values(hostile)].entries()) {
      await (at === 0 ? report(site, "passing") : report(site, "critical", Node, Node, Node));
      const Vec = [at * 0.01, 0, 0, 0, 0, 0, 0, 0];
      await site.put("/v1/coordinate/update", { Node, Coord: { Vec, Error: 0.2, Adjustment: 0, Height: 0 } });
    }
  });
  after(() => site?.stop());

  it("the Cluster page shows the version of each server", () =>
    visit(site.url("cluster"), {}, async (page) => {
      const rows = page.locator(".servers tr").filter({ hasText: `Proconsul ${proconsulVersion}` });
      await rows.nth(2).waitFor();
    }));

  it("the Events page updates live, except while paused or hovered", () =>
    visit(site.url("events?about=ledger"), {}, async (page) => {
      await sees(page, "ledger on db-01 was registered");
      await report(site, "critical", "HTTP GET http://db/health: 503 Service Unavailable Output: down");
      await sees(page, /^ledger on db-01 became critical 503 Service Unavailable$/);
      await line(page, "became critical").hover();
      await report(site, "passing");
      await sees(page, "1 new");
      assert.equal(await line(page, "passes again").count(), 0);
      await button(page, "Pause").click();
      await sees(page, /passes again, after \d+/);
      const arrived = page.waitForResponse(
        async (response) => response.url().includes("/changes") && /slow disk/.test(await response.text().catch(() => "")),
      );
      await Promise.all([arrived, report(site, "warning", "slow disk")]);
      const exported: { After: { Status?: string } }[] = JSON.parse(readFileSync(await saved(page, "Export"), "utf8"));
      assert.deepEqual(
        exported.flatMap(({ After }) => After.Status ?? []),
        ["passing", "critical", "passing"],
      );
      await button(page, "Resume").click();
      await sees(page, "has a warning slow disk");
    }));

  it("the Events page filters by time, kind and name, with the mouse or the keyboard", () =>
    visit(site.url("events"), {}, async (page) => {
      const minutes = () => {
        const [from, to] = ["from", "to"].map((end) => Date.parse(new URL(page.url()).searchParams.get(end) ?? ""));
        return (to! - from!) / 60_000;
      };
      await page
        .getByRole("slider")
        .dragTo(page.getByRole("slider"), { sourcePosition: { x: 5, y: 9 }, targetPosition: { x: 105, y: 9 } });
      await sees(page, "No event is of this kind and time");
      assert.equal(minutes(), 5);
      for (const key of ["Home", "Shift+End"]) await page.keyboard.press(key);
      await sees(page, "ledger on db-01");
      assert.equal(minutes(), 48);
      await pressButton(page, "Leader");
      await sees(page, /consul-\d became leader term \d/);
      assert.equal(await line(page, "ledger").count(), 0);
      await page.keyboard.type("/ledger");
      await sees(page, "No event matches “ledger”");
      await pressButton(page, "Health");
      for (const key of ["j", "j", "Enter"]) await page.keyboard.press(key);
      await page.waitForURL(site.url("services/ledger"));
    }));

  it("the Events page groups consequences under a node failure and escapes malicious names", () =>
    visit(site.url("events"), {}, async (page) => {
      const loss = line(page, "worker-04 failed");
      for (const text of ["search-indexer has no healthy instance left", "the lock cron/reindex was released"])
        await sees(loss, `therefore ${text}`);
      await sees(loss, "it is removed automatically after 9 h");
      await sees(page, `${hostile.markup} joined`);
      await sees(page, "invoice‹U+202E›gnp.exe‹U+200B› joined");
      await accessible(page);
    }));

  it("the Cluster and Events pages are accessible in Chinese and dark mode on the narrowest screen", () =>
    visit(site.url("events"), { language: "zh", theme: "dark", screen: "narrowest" }, async (page) => {
      await sees(page, "因此 search-indexer 已无可用实例");
      await accessible(page);
      await page.goto(site.url("cluster"));
      for (const text of ["集群健康，可容忍 1 台服务器故障", "有 1 个客户端失联：worker-04。", "200 ms"]) await sees(page, text);
      await accessible(page);
    }));

  it("the Cluster page maps node latency, saves a snapshot, removes a member and transfers leadership", () =>
    visit(site.url("cluster"), {}, async (page) => {
      await sees(page, "The cluster is healthy and can lose one server");
      await comparesKeys(page);
      await sees(page, /Failed since \d\d:\d\d. It is removed automatically in 8 h \d+ min/);
      await page.getByLabel("measured from").selectOption("db-01");
      const dot = page.locator(".map g").filter({ hasText: `${hostile.markup}, 10.0 ms` });
      const [x, y] = (await dot.getAttribute("transform"))!.slice("translate(".length, -1).split(" ").map(Number);
      const [rx, ry] = await Promise.all(["rx", "ry"].map((name) => page.locator(".map ellipse").nth(1).getAttribute(name)));
      assert.equal(Math.hypot(x! / Number(rx), y! / Number(ry)).toFixed(2), "1.00", "the dot lies on the ring of 10 ms");
      await accessible(page);
      assert.equal((await site.agent.consul(["snapshot", "inspect", await saved(page, "Snapshot")])).code, 0);

      await pressButton(page, "Remove");
      await pressButton(page, "Remove worker-04");
      await sees(page, "Removed worker-04");
      const heir = await site.group.follower();
      await pressButton(page, `Actions: ${heir.name}`);
      await page.getByRole("menuitem", { name: `Transfer leadership to ${heir.name}` }).press("Enter");
      await sees(page, `${heir.name} has been the leader for`);
      await page.keyboard.type("ge");
      await sees(line(page, "worker-04 was removed without having recovered"), "therefore search-indexer was removed");
    }));

  it("the Events page renders at most 60 rows of 10,000 changes and keeps an older failure", async () => {
    await visit(site.url("events"), {}, async (page) => {
      await sees(page, "ledger on db-01");
      await site.putKeys(Object.fromEntries(Array.from({ length: 10_000 }, (_, at) => [`flood/${at}.`, ""])));
      await site.putKeys({ last: "" });
      await sees(page, "last was created");
      await button(page, "Health").click();
      await sees(page, "ledger on db-01 became critical");
      await timed("opening 10,000 changes", () => page.goto(site.url("events")).then(() => sees(page, /^1–50 of 9,9\d\d$/)));
      await page.keyboard.press("]");
      await sees(page, /^51–100 of/);
      assert.ok((await page.locator(".feed li").count()) <= 60);
      await timed("a search in 10,000 changes", async () => {
        await page.getByLabel("Search events").fill("flood/4711.");
        await sees(page, "flood/4711. was created");
      });
    });
  });

  it("the Cluster page follows a leader failure and shows a peers.json for recovery after quorum loss", async () => {
    const last = await site.group.follower();
    await visit(site.url("cluster", last.agent), {}, async (page) => {
      await sees(page, "can lose one server");
      await site.group.kill(await site.group.leader());
      await sees(page, "would not survive another server failure");
      for (const other of site.group.running.filter((server) => server !== last)) await site.group.kill(other);
      await sees(page.locator("h1"), "The cluster has no leader");
      await sees(page, new RegExp(`^\\[{"id":"[\\w-]+","address":"127.0.0.1:${last.ports.server}"}\\]$`));
    });
  });
});

const peer = findPeer("consul");

describe("the Cluster and Events pages with real Consul servers", {
  skip: needsChromium.skip || ("missing" in peer && peer.missing),
}, () => {
  it("the Cluster and Events pages show real Consul servers and the changes since the page was opened", async () => {
    const site = await Site.start({ hcl, commands: Array(3).fill("path" in peer && peer.path) });
    const served = await startConsole(site.agent.ports.http);
    try {
      await report(site, "passing");
      await until<unknown[]>(site.agent.ports.http, "/v1/health/checks/ledger?stale", (checks) => checks.length === 1);
      await visit(served.url.href, {}, async (page) => {
        await page.getByRole("link", { name: "Cluster", exact: true }).first().click();
        for (const text of ["can lose one server", /consul-\d is the leader/]) await sees(page, text);
        await comparesKeys(page);
        await button(page, "Transfer").click();
        await sees(page, "These servers cannot transfer leadership.");
        await page.keyboard.type("ge");
        await sees(page, "since you opened this page");
        await report(site, "critical", "no disk");
        await sees(page, "ledger on db-01 became critical no disk");
        await site.put("/v1/catalog/deregister", { Node: "db-01" });
        await sees(line(page, "db-01 left"), "therefore ledger was removed");
      });
    } finally {
      await Promise.all([served.stop(), site.stop()]);
    }
  });
});
