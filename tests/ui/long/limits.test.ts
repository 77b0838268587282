/** The web UI under strain: size, proxies, many tabs, hostile names, thousands of instances. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before } from "node:test";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import type { Page } from "playwright-core";
import type { Bundle } from "../../../plugins/ui/bundle.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { accessible, needsChromium, sees, timed, visit } from "../support/browser.ts";
import { heading, lists, press } from "../support/hands.ts";
import { hostile } from "../support/hostile.ts";
import { measureChanges, measureOpening, measureScrolling, measureTyping } from "../support/measures.ts";
import { Site } from "../support/site.ts";

/** Files that the page fetches ahead for later use are no part of the first page. */
const filesOfFirstPage = (page: Page): Promise<string[]> =>
  page.evaluate(() => {
    const ahead = performance.getEntriesByName("first page loaded")[0]!.startTime;
    return performance
      .getEntriesByType("resource")
      .filter(({ startTime }) => startTime < ahead)
      .map(({ name }) => name);
  });

/** Builds the page as the program's build does, because the sources hold none. */
async function buildPage(): Promise<Bundle> {
  const { embedPage } = await import(join(root, "scripts/build/page.mjs"));
  const { outputFiles } = await build({ entryPoints: [join(root, "plugins/ui/bundle.ts")], plugins: [embedPage], write: false });
  return (await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]!.text)}`)).bundle;
}

describe("limits of the web UI", needsChromium, () => {
  let site: Site;
  const register = (Service: string, Node = "box") =>
    site.put("/v1/catalog/register", { Node, Address: "10.0.0.1", Service: { Service } });
  before(async () => {
    site = await Site.start();
    await register("a/b 订单");
  });
  after(() => site.stop());

  it("the web UI's bundle stays within its size budget", () =>
    visit(site.url("overview"), {}, async (page) => {
      await heading(page, "Both services are passing");
      await measureOpening(page, "while the browser starts");
      const loaded = await filesOfFirstPage(page);
      const { files } = await buildPage();
      const bytes = (wanted: (file: string) => boolean) =>
        Object.entries(files).reduce(
          (sum, [file, content]) => sum + (wanted(file) ? Buffer.byteLength(content, "base64") : 0),
          0,
        );
      const first = (suffix: string) => bytes((file) => file.endsWith(suffix) && loaded.some((url) => url.endsWith(`/${file}`)));
      const html = gzipSync((await site.agent.request("GET", "/ui/")).body).length;
      // The limits, in KiB, leave about 25 % of headroom. They only catch an accidental import.
      const budget = {
        "first script": [first(".js"), 96],
        "first style": [first(".css"), 10],
        document: [html, 4],
        everything: [html + bytes(() => true), 250],
      } as const;
      for (const [part, [size, limit]] of Object.entries(budget))
        console.log(`MEASURED: console, ${part}: ${(size / 1024).toFixed(1)} of ${limit} KiB`);
      for (const [part, [size, limit]] of Object.entries(budget)) assert.ok(size > 0 && size <= limit * 1024, part);
    }));

  it("the web UI preloads exactly the scripts of its first page", () =>
    visit(site.url("services"), {}, async (page) => {
      await measureOpening(page, "with an empty cache");
      const named = await page.$$eval("link[rel=modulepreload]", (links: HTMLLinkElement[]) => links.map(({ href }) => href));
      assert.deepEqual((await filesOfFirstPage(page)).filter((url) => url.endsWith(".js")).sort(), named.sort());
    }));

  it("the web UI works behind a reverse proxy under a path prefix", async () => {
    const prefix = "/tools/ui/consul";
    const strays: string[] = [];
    const proxy = createServer(({ url = "", headers }, response) => {
      if (!url.startsWith(`${prefix}/`)) strays.push(url);
      const onward = request(
        { host: "127.0.0.1", port: site.agent.ports.http, path: url.slice(prefix.length), headers },
        (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
      );
      onward.on("error", () => response.destroy()).end();
      response.on("close", () => onward.destroy());
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    const front = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${prefix}`;
    await visit(`${front}/`, {}, async (page) => {
      // The timeline loads later, and has another link with the name of the service.
      await page.getByRole("link", { name: "a/b 订单 1 of 1 healthy" }).click();
      await page.reload();
      await heading(page, "a/b 订单");
      assert.equal(page.url(), `${front}/ui/fra1/services/${encodeURIComponent("a/b 订单")}`);
      assert.deepEqual(strays, []);
    }).finally(() => proxy.close());
  });

  it("the web UI runs blocking queries in only one tab and keeps all tabs up to date", () =>
    visit(site.url("services"), {}, async (page) => {
      const waitOf = (tab: typeof page, wait: string) => tab.waitForRequest(new RegExp(`ui/nodes.*wait=${wait}`));
      await sees(page, "a/b 订单");
      const second = await page.context().newPage();
      await Promise.all([waitOf(page, "1ms"), waitOf(second, "50s"), second.goto(page.url())]);
      await register("news");
      await Promise.all([sees(page, "news"), sees(second, "news")]);
      await Promise.all([waitOf(page, "50s"), second.goto("about:blank")]);
    }));

  it("the web UI cancels blocking queries in a hidden tab and catches up when it is shown", () =>
    visit(new URL("/v1/status/leader", site.url("")).href, {}, async (page) => {
      // A browser without a screen never hides a tab by itself.
      const hide = (value: boolean) =>
        page.evaluate(
          (value) =>
            Object.defineProperty(document, "hidden", { value, configurable: true }).dispatchEvent(new Event("visibilitychange")),
          value,
        );
      const blocking = /ui\/nodes.*wait=50s/;
      await Promise.all([page.waitForRequest(blocking), page.goto(site.url("services"))]);
      await Promise.all([page.waitForEvent("requestfailed", (request) => blocking.test(request.url())), hide(true)]);
      await register("meanwhile");
      await hide(false);
      await sees(page, "meanwhile");
    }));

  it("the web UI warns about stale data and an unreachable datacenter", () =>
    visit(site.url("services").replace("fra1", "mars"), {}, async (page) => {
      await sees(page, "The agent reaches no server of mars.");
      await page.route("**/catalog/node/-*", (route) => route.fulfill({ headers: { "X-Consul-LastContact": "40000" } }));
      await page.getByRole("button", { name: "Datacenter mars" }).click();
      await page.getByRole("menuitem", { name: "fra1" }).click();
      await sees(page, "It has not heard from the leader for 40 s.");
      await sees(page, "a/b 订单");
    }));

  it("the web UI escapes malicious service and node names and keeps its layout", async () => {
    for (const name of Object.values(hostile)) {
      const Service = { ID: "x", Service: name, Tags: [name], Meta: { link: "javascript:alert(1)" } };
      await site.put("/v1/catalog/register", {
        Node: name,
        Address: name,
        Service,
        Check: { CheckID: "x", ServiceID: "x", Name: name, Output: name, Notes: name, Status: "critical" },
        Checks: [{ CheckID: "node", Name: name, Status: "warning" }],
      });
    }
    await visit(site.url("overview"), { theme: "dark" }, async (page) => {
      const harmless = async () => {
        assert.equal(await page.locator('main img, main script, [href^="javascript"]').count(), 0);
        for (const width of [320, 800, 1440]) {
          await page.setViewportSize({ width, height: 900 });
          assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
          await page.waitForFunction(() =>
            [...document.querySelectorAll("table")].every((table) => table.offsetWidth <= table.parentElement!.clientWidth),
          );
        }
      };
      await sees(page, "invoice‹U+202E›gnp.exe‹U+200B›");
      await harmless();
      for (const [key, title] of Object.entries({ s: "Services", n: "Nodes" })) {
        await press(page, `g ${key}`);
        await heading(page, title);
        await harmless();
        await press(page, "j Enter");
        for (const name of [hostile.markup, "invoice‹U+202E›", "WWW…"]) {
          await sees(page.locator("h1"), name);
          await harmless();
          await press(page, "]");
        }
      }
      await press(page, "[ [");
      await page.reload();
      await sees(page.locator("h1"), "invoice‹U+202E›");
      await accessible(page);
    });
  });

  it("the web UI renders at most 60 of 5,000 service rows, and Back returns to the same row", async () => {
    const numbers = Array.from({ length: 5000 }, (_, at) => at);
    const fill = (name: (at: number) => string) =>
      site.transact(
        numbers.map((at) => ({
          Service: { Verb: "set", Node: `host-${at % 50}`, Service: { ID: `i-${at}`, Service: name(at), Port: 10_000 + at } },
        })),
      );
    await Promise.all(numbers.slice(0, 50).map((at) => register("agent", `host-${at}`)));
    await fill((at) => `svc-${at}`);
    await visit(site.url("services"), {}, async (page) => {
      const few = async () => assert.ok((await page.locator("tr").count()) <= 60);
      await timed("console, first rows of 5,000 services", () => sees(page, "svc-1"));
      await few();
      await measureScrolling(page);
      await measureChanges(
        page,
        (at, round) => ({ Node: `host-${at % 50}`, Service: { ID: `i-${at}`, Service: `svc-${at}`, Tags: [`v${round}`] } }),
        site,
      );
      await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
      await page.getByRole("link", { name: "svc-4999" }).click();
      await heading(page, "svc-4999");
      await page.goBack();
      await sees(page.locator("tr.here"), "svc-4999");
      await few();
      await measureTyping(page.getByLabel("Search services"), "svc-4321");
      await lists(page, "svc-4321");
      await page.getByRole("link", { name: "svc-4321" }).focus();
      await press(page, "Escape");
      await sees(page, "svc-1");
      assert.equal(await page.locator("tbody :focus").count(), 0, "the focus has passed to another row");
      await page.goto(site.url("services/fleet"));
      await fill(() => "fleet");
      await sees(page, "All 5,000 instances are passing.");
      await few();
      await page.getByLabel("Search instances").fill("i-4321");
      await page.getByRole("link", { name: "host-21" }).click();
      await sees(page, "i-4321 · 10.0.0.1:14321");
    });
  });
});
