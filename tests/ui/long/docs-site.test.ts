/** The site that scripts/site builds, as a reader uses it. `visit` forbids other hosts. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { assert, describe, it } from "../../support/harness.ts";
import { root, run, temporaryFolder } from "../../support/program.ts";
import { accessible, closeBrowser, needsChromium, sees, visit } from "../support/browser.ts";

const contentTypes: Readonly<Record<string, string>> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
};

const site = temporaryFolder();

/** A plain file server, because the site must need no rules of its host. */
const server = createServer(({ url = "" }, response) => {
  const file = join(site, new URL(url, "http://site").pathname.replace(/\/$/, "/index.html"));
  readFile(file).then(
    (content) =>
      response.writeHead(200, { "content-type": contentTypes[extname(file)] ?? "application/octet-stream" }).end(content),
    () => response.writeHead(404).end(),
  );
});

const url = (path: string) => `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`;

/** Types into the search box. Resolves when the best result leads to `expected`. */
async function search(page: Page, query: string, expected: string): Promise<void> {
  await page.getByRole("searchbox").fill(query);
  await page.locator(`#localsearch-item-0 a[href*="${expected}"]`).waitFor();
}

/** Buttons are in the HTML before the script that serves them has started. */
const hydrated = (page: Page) => page.waitForFunction(() => "__vue_app__" in (document.querySelector("#app") ?? {}));

async function openSearch(page: Page): Promise<void> {
  await hydrated(page);
  await page.getByRole("button", { name: "Search" }).click();
}

describe("the documentation site", needsChromium, () => {
  before(async () => {
    const built = await run(join(root, "scripts/site"), ["--output", site]);
    assert.equal(built.code, 0, built.stderr);
    await once(server.listen(0, "127.0.0.1"), "listening");
  });
  after(() => Promise.all([closeBrowser(), server.close()]));

  for (const screen of ["desktop", "phone"] as const)
    it(`the docs site's search leads from a configuration key to its description on a ${screen}`, () =>
      visit(url(""), { screen }, async (page) => {
        await openSearch(page);
        await search(page, "only_passing", "configuration.html#dns_configonly_passing");
        await page.keyboard.press("Enter");
        await page.waitForURL(/#dns_configonly_passing$/);
        await sees(page.getByRole("main"), "Leaves out instances with a check in the state");
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth), 0);
      }));

  for (const screen of ["desktop", "phone"] as const)
    for (const theme of ["light", "dark"] as const)
      it(`the home page is accessible, and shows the ${theme} web UI on a ${theme} ${screen}`, () =>
        visit(url(""), { screen, theme }, async (page) => {
          await hydrated(page);
          await sees(page, 'consul.fetch("http://payments/charge")');
          const picture = await page.getByRole("img", { name: "The web UI" }).getAttribute("src");
          assert.equal(picture?.includes("dark"), theme === "dark");
          await page.evaluate(() => Promise.all([...document.images].map((image) => image.decode())));
          await accessible(page);
        }));

  it("the home page loads the playground only on request, and a service can be registered in it", () =>
    visit(url(""), {}, async (page) => {
      await hydrated(page);
      await page.getByRole("link", { name: "Try it in your browser" }).click();
      assert.ok(!page.frames().some((frame) => frame.url().includes("playground")));
      await page.getByText("Start the playground").click();
      const playground = page.frameLocator("iframe");
      await sees(playground.getByRole("group", { name: "Agents" }), "Leader");
      await playground.getByRole("button", { name: "consul services register web.hcl" }).click();
      await sees(playground.frameLocator("iframe").locator("body"), /^web$/);
    }));

  it("the home page shows the whole playground when it has started", () =>
    visit(url(""), {}, async (page) => {
      await hydrated(page);
      await page.getByText("Start the playground").evaluate((button) => button.scrollIntoView({ block: "end" }));
      await page.getByText("Start the playground").click();
      await page.frameLocator("iframe").locator("textarea:focus").waitFor();
      const frame = await page.locator("iframe").boundingBox();
      const header = await page.getByRole("banner").boundingBox();
      const windowHeight = await page.evaluate(() => innerHeight);
      assert.ok(frame !== null && header !== null);
      assert.ok(frame.y >= header.height && frame.y + frame.height <= windowHeight, JSON.stringify(frame));
    }));

  it("the home page shows the playground's prompt in a window that is 600 pixels high", () =>
    visit(url(""), {}, async (page) => {
      await page.setViewportSize({ width: 1280, height: 600 });
      await hydrated(page);
      await page.getByText("Start the playground").click();
      const prompt = await page.frameLocator("iframe").locator("textarea:focus").boundingBox();
      const frame = await page.locator("iframe").boundingBox();
      assert.ok(prompt !== null && frame !== null);
      assert.ok(prompt.y + prompt.height <= Math.min(600, frame.y + frame.height), JSON.stringify({ prompt, frame }));
    }));

  it("the docs site's search finds commands, metrics and Chinese text", () =>
    visit(url(""), {}, async (page) => {
      await openSearch(page);
      await search(page, "consul kv put", "commands.html#consul-kv-put");
      await search(page, "consul.raft.apply", "metrics.html#raftapply");
      await search(page, "consul_raft_commitTime", "metrics.html#raftcommittime");
      await search(page, "健康检查", ".zh-CN.html");
    }));

  it("the docs site links to the playground, whose cluster elects a leader", () =>
    visit(url("docs/tutorial.html"), {}, async (page) => {
      await hydrated(page);
      await page.getByRole("navigation", { name: "Main Navigation" }).getByRole("link", { name: "Playground" }).click();
      await sees(page.getByRole("group", { name: "Agents" }), "Leader");
    }));

  it("the docs site includes linked files from outside docs/", () =>
    visit(url("docs/"), {}, async (page) => {
      await page.getByRole("main").getByRole("link", { name: "Architecture", exact: true }).click();
      await sees(page, "follows a write and a read through the code");
      await page.goto(url(""));
      await page.getByRole("main").getByRole("link", { name: "MIT license" }).click();
      await sees(page, "Permission is hereby granted");
    }));
});
