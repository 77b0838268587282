/** A night of the shop, from its first service to the loss of its servers. The order matters. */
import { after, before } from "node:test";
import { until } from "../../support/group.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { accessible, needsChromium, sees, type Visitor, visit } from "../support/browser.ts";
import { button, clipboard, heading, lists, press } from "../support/hands.ts";
import { loseWorker, openShop, type Shop, spoil } from "../support/shop.ts";
import { Site } from "../support/site.ts";

describe("the web UI on a cluster with 40 services", needsChromium, () => {
  let site: Site;
  let shop: Shop;
  before(async () => {
    site = await Site.start({
      hcl: 'ui_config { dashboard_url_templates { service = "https://g.example/{{Datacenter}}/{{Service.Name}}" } }',
    });
  });
  after(() => site.stop());
  const checksOfApi = async () => (await shop.api.json("/v1/agent/checks")) as Record<string, { Notes: string }>;

  it("the Overview page updates live as the cluster goes from empty to healthy to failing", () =>
    visit(new URL("/", site.url("")).href, {}, async (page) => {
      await sees(page, "Waiting for the first service");
      assert.equal(page.url(), site.url("overview"));
      await accessible(page);
      await site.put("/v1/agent/service/register", { Name: "cart" });
      await sees(page, "cart is registered");
      shop = await openShop(site);
      await heading(page, "All 40 services are passing");
      await site.putKeys({ "config/payments/limit": "1", "config/cart/limit": "1" });
      await Promise.all([spoil(site, shop), loseWorker(site, shop)]);
      await heading(page, "search-indexer is down");
      await sees(page, "payments still has two healthy instances of three.");
      await sees(page, "Its node worker-04 has failed");
      await sees(page.locator(".lanes"), "Yuki: new disks");
      await sees(page.locator(".todo li").first(), /since \d\d:\d\d/);
      await sees(page.getByRole("status"), "Health changed");
      assert.equal(await page.title(), "(1 down, 1 degraded) Overview · Proconsul");
      await button(page, "Copy summary").click();
      await sees(page, "Copied");
      assert.match(await clipboard(page), /- payments, Degraded since \d\d:\d\d, 2 of 3 instances healthy: GET \/health: 503/);
    }));

  const readings = {
    overview: { en: "its only instance|is down", zh: "search-indexer 不可用" },
    services: { en: "Degraded since", zh: "降级 .* 起" },
    nodes: { en: "Failed since", zh: "失联 .* 起" },
    "nodes/api-03": {
      en: "One of its five services, payments \\(payments-1\\), has been failing since",
      zh: "其 5 个服务中的 payments",
    },
    "services/payments": { en: "failed \\d+ times in a row", zh: "连续失败 \\d+ 次" },
  };
  const visitors: Required<Visitor>[] = [
    { language: "en", theme: "light", screen: "desktop" },
    { language: "zh", theme: "dark", screen: "narrowest" },
  ];
  for (const visitor of visitors)
    it(`the web UI's catalog pages describe failures and pass axe: ${Object.values(visitor).join(", ")}`, () =>
      visit(site.url("overview"), visitor, async (page) => {
        for (const [path, texts] of Object.entries(readings)) {
          await page.goto(site.url(path));
          await sees(page, new RegExp(texts[visitor.language]));
          await accessible(page);
        }
        await page.locator(".find").click();
        await page.keyboard.type("pay");
        await sees(page.getByRole("listbox"), "config/payments/limit");
        await accessible(page);
      }));

  it("the Services page searches by text, qualifier or filter expression and keeps the search in the URL", () =>
    visit(site.url("services?q=tag:pci&sort=-name"), {}, async (page) => {
      await lists(page, "payments", "ledger", "billing");
      await button(page, "Degraded 1").click();
      await lists(page, "payments");
      assert.equal(page.url(), site.url("services?q=tag:pci&sort=-name&state=degraded"));
      await button(page, "All 3").click();
      const field = page.getByLabel("Search services");
      await field.fill("paymets");
      await sees(page, "Did you mean payments?");
      await field.fill('"gpu" in Service.Tags');
      await lists(page, "media-transcoder-🎬", "fraud-scoring");
      await field.fill("Service.Port == 1 und 2");
      await sees(page.locator("u"), "und");
      await field.fill("node:api-03 au");
      await lists(page, "auth");
      await button(page, "Remove node:api-03 from the search").click();
      await lists(page, "vault", "fraud-scoring", "auth");
    }));

  it("a service's page shows the changes before its failure and opens from the URLs of Consul's UI", () =>
    visit(site.url("services/payments/instances"), {}, async (page) => {
      await sees(page.locator(".feed"), "config/payments/limit");
      assert.equal(await page.getByText("config/cart").count(), 0);
      assert.equal(await page.getByRole("link", { name: "Dashboard" }).getAttribute("href"), "https://g.example/fra1/payments");
      await button(page, "curl").click();
      await sees(page, "Copied");
      assert.match(await clipboard(page), /^curl -i -L --url http:\/\/127.0.0.1:\d+\/health$/);
      for (const [name, text] of Object.entries({ History: "critical", Metadata: "v3.14.1, pci", JSON: '"ID": "payments-1"' })) {
        await page.getByRole("tab", { name }).click();
        await sees(page.locator(".cols"), text);
      }
      await page.goto(site.url("services/payments/instances/api-01/payments/health-checks"));
      await page.getByRole("link", { name: "Open the node api-01" }).click();
      await sees(page, "The node is external: it has no agent.");
    }));

  it("the web UI finds an instance, runs its check and toggles its maintenance by keyboard alone", () =>
    visit(site.url("overview"), {}, async (page) => {
      await sees(page, "Run check");
      await press(page, "?");
      await sees(page, "Select up to here");
      await press(page, "Escape g s");
      await heading(page, "Services");
      await press(page, "/ p c i Enter j o");
      await heading(page, "billing");
      await press(page, "[");
      await heading(page, "payments");
      await press(page, "j r");
      await sees(page, "The check still fails");
      await press(page, "m d i s k Enter");
      await sees(page, "One of three instances has been in maintenance");
      await page.getByRole("dialog").waitFor({ state: "detached" });
      assert.equal((await checksOfApi())["_service_maintenance:payments-1"]?.Notes, "disk");
      await press(page, "m");
      await sees(page, "One of three instances has been failing");
      await press(page, "Control+k @ d b ArrowDown Enter");
      await heading(page, "db-02");
      await press(page, "Escape");
      await heading(page, "Nodes");
    }));

  it("the Services page does not reorder rows while the mouse is over them", () =>
    visit(site.url("services?q=pci"), {}, async (page) => {
      await page.getByRole("link", { name: "billing" }).hover();
      shop.health.passes = true;
      await sees(page, "1 moved");
      await lists(page, "payments", "billing", "ledger");
      await button(page, "1 moved").click();
      await lists(page, "billing", "ledger", "payments");
    }));

  it("the Services page shows an outage's times when its health history bar has the focus", () =>
    visit(site.url("services?q=payments"), {}, async (page) => {
      const shown = () =>
        page
          .locator(".timed")
          .first()
          .evaluate((pulse) => getComputedStyle(pulse, "::after").content);
      assert.equal(await shown(), "none");
      await page.locator(".pulse[tabindex='0']").first().focus();
      assert.match(await shown(), /Degraded \d\d:\d\d–\d\d:\d\d/);
    }));

  it("the Services page deregisters several services at once, and undo restores them", () =>
    visit(site.url("services?q=pci"), {}, async (page) => {
      const ledger = async () => JSON.stringify(await site.agent.json("/v1/health/service/ledger")).replace(/Index":\d+/g, "");
      const before = await ledger();
      await lists(page, "billing", "ledger", "payments");
      await press(page, "j x j Shift+X d");
      await sees(page, "5 instances and 5 checks go with it.");
      await button(page, "Remove 2 services").click();
      await lists(page, "payments");
      await button(page.locator("main"), "Bring back").waitFor();
      await press(page, "g n");
      await heading(page, "Nodes");
      await button(page.locator("main"), "Bring back").waitFor();
      await page.goBack();
      await button(page.locator("main"), "Bring back").click();
      await button(page, "Bring back").waitFor({ state: "detached" });
      assert.equal(await ledger(), before);
    }));

  it("the web UI on a phone removes a failed node and deregisters an instance at its own agent", () =>
    visit(site.url("overview"), { screen: "phone" }, async (page) => {
      await button(page, "Remove node").tap();
      await sees(page, "1 service and 1 check go with it.");
      await button(page, "Remove worker-04").tap();
      await sees(page, "Removed worker-04");
      await page
        .locator(".todo")
        .getByRole("button", { name: /^Dismiss/ })
        .tap();
      await heading(page, "Two services have warnings");
      await page.goto(site.url("services/auth"));
      await button(page, "Remove auth on api-03").tap();
      await button(page.getByRole("dialog"), "Remove auth on api-03").tap();
      await sees(page, "Both instances are passing.");
      assert.equal((await shop.api.request("GET", "/v1/agent/service/auth")).status, 404);
    }));

  it("the Services page registers a service but does not replace an existing one", () =>
    visit(site.url("services"), {}, async (page) => {
      await button(page, "Register").click();
      await press(page, "c a r t Enter");
      await sees(page, "This agent already has cart.");
      await press(page, "2 Tab Tab 8 0 Enter");
      await heading(page, "cart2");
      await until<{ ServicePort: number }[]>(
        site.agent.ports.http,
        "/v1/catalog/service/cart2",
        ([one]) => one?.ServicePort === 80,
      );
    }));

  it("the Services page refuses to register an address that DNS cannot give out", () =>
    visit(site.url("services"), {}, async (page) => {
      await button(page, "Register").click();
      await page.locator("dialog input").first().fill("misplaced");
      await page.getByRole("dialog").getByLabel("Address").fill("10.0.0.1:8080");
      await page.keyboard.press("Enter");
      await sees(page, "The address must be an IP address or a host name");
    }));

  it("the web UI survives the loss of the leader, the quorum and its own agent, and reconnects", async () => {
    const { group } = site;
    const leader = await group.leader();
    const own = group.others(leader)[0]!;
    const other = group.others(leader)[1]!;
    await visit(site.url("nodes?q=consul", own.agent), {}, async (page) => {
      const leading = page.locator("tr", { hasText: "Leader" });
      await sees(leading, leader.name);
      await group.kill(leader);
      await sees(leading, new RegExp(`${own.name}|${other.name}`));
      await group.kill(other);
      await sees(page, /The cluster has no leader. Writes fail.* \d of 3 voters \w+ alive; the quorum is 2./);
      await page.goto(site.url("services", own.agent));
      await sees(page, "cart2");
      await group.kill(own);
      await sees(page, /The agent has not answered since \d\d:\d\d:\d\d/);
      assert.ok(await button(page, "Register").isDisabled());
      await press(page, "g o");
      await sees(page, "All services");
      await accessible(page);
      await Promise.all([own, other].map((server) => group.restart(server)));
      await site.put("/v1/catalog/register", { Node: "dawn", Address: "10.0.0.1", Service: { Service: "breakfast" } });
      await sees(page, "breakfast");
      await sees(page.locator(".foot"), "Live");
    });
  });
});
