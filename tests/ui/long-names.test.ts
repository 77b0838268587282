/** Every table and list of the web UI, with long names, in the windows of small laptops. */
import { join } from "node:path";
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { assert, describe, it } from "../support/harness.ts";
import { needsChromium, sees, visit } from "./support/browser.ts";
import * as long from "./support/long-names.ts";
import type { Site } from "./support/site.ts";

const [node] = long.nodes;
const [service, caller] = long.services;
const folderName = long.folder.split("/")[1]!;

/** The path of each page, and the names that the elements with each selector must show in full. */
const pages: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  overview: { ".todo": [service, caller, long.lostMember], ".tiles": long.services, ".lanes": [service] },
  services: { table: [...long.services, long.daemon] },
  [`services/${service}`]: { ".inst .top": long.nodes },
  [`services/${service}/topology`]: { ".topology": [service, caller] },
  [`services/${long.daemon}`]: { table: long.daemonNodes.slice(0, 3) },
  nodes: { table: [...long.servers, long.lostMember] },
  "nodes?q=general-pool": { table: long.nodes.slice(0, 2) },
  [`nodes/${node}`]: { table: [...long.services, long.lockKey], ".cols": [long.nodeCheck] },
  locks: { table: [long.lockKey, long.session, node] },
  intentions: { table: [service, caller, long.daemon] },
  "config/entries": { table: [service, caller] },
  "config/queries": { table: [long.query] },
  "access/tokens": { table: [long.token] },
  "access/policies": { table: long.policies },
  "access/roles": { table: [long.role] },
  "access/auth-methods": { table: [long.authMethod] },
  cluster: { table: [...long.servers, "fra1"], ".absent": [long.lostMember], ".origin span": [long.servers[0]!] },
  agent: { ".plugins": [long.plugin], table: long.servers, ".rows": long.servers },
  "agent?callers=token": { table: [long.agentToken] },
  [`kv/${long.folder}`]: { ".keys .tree": [folderName], ".folder .tree": [long.key], ".path b": [folderName] },
  [`kv/${long.folder}${long.key}?q=hikari`]: { ".keys .tree": [long.key], ".path b": [long.key] },
  events: { ".feed": [long.daemon, long.lostMember, long.lockKey, long.session] },
  settings: { table: [] },
};

/** Runs in the page. Returns the names of which no occurrence is completely visible. */
function truncatedNames({ selector, names }: { selector: string; names: readonly string[] }): string[] {
  const isWhole = (text: Node, name: string) => {
    const start = text.textContent!.indexOf(name);
    if (start < 0) return false;
    const range = new Range();
    range.setStart(text, start);
    range.setEnd(text, start + name.length);
    const box = range.getBoundingClientRect();
    for (let parent = text.parentElement; parent; parent = parent.parentElement) {
      const limit = parent.getBoundingClientRect();
      // A line's box may be a little higher than its line.
      const overflows = box.right > limit.right + 1 || box.bottom > limit.bottom + 4;
      if (overflows && getComputedStyle(parent).overflow !== "visible") return false;
    }
    return box.width > 0;
  };

  const texts: Node[] = [];
  for (const element of document.querySelectorAll(selector)) {
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) texts.push(walker.currentNode);
  }
  return names.filter((name) => !texts.some((text) => isWhole(text, name)));
}

/** Runs in the page. */
function layoutFaults(): string[] {
  const faults: string[] = [];
  const { scrollWidth, clientWidth } = document.documentElement;
  if (scrollWidth > clientWidth) faults.push("the page scrolls sideways");

  for (const table of document.querySelectorAll("table")) {
    if (table.offsetWidth > table.parentElement!.clientWidth) faults.push("a table is wider than its card");
    const rows = [...table.querySelectorAll<HTMLTableRowElement>("tr:not(.gap)")];
    const columnsOf = (row: HTMLTableRowElement) =>
      [...row.cells].flatMap((cell) => Array(cell.colSpan).fill(cell.checkVisibility())).join();
    if (new Set(rows.map(columnsOf)).size > 1) faults.push("a table's head and rows hide different columns");
    // A long table computes its scroll position from this height.
    if (table.matches(".virtual") && rows.some((row) => row.offsetHeight > 39)) faults.push("a row has grown in height");
  }
  return faults;
}

async function resize(page: Page, width: number): Promise<void> {
  await page.setViewportSize({ width, height: 800 });
  // Tables adapt in the frame after the one that has changed their size.
  for (let frame = 0; frame < 3; frame++) await page.evaluate(() => new Promise(requestAnimationFrame));
}

describe("a cluster with long names", needsChromium, () => {
  let site: Site;
  before(async () => {
    site = await long.startSiteWithLongNames();
  });
  after(() => site?.stop());

  for (const language of ["en", "zh"] as const)
    for (const [path, namesBySelector] of Object.entries(pages))
      it(`the page ${path} shows long names in full at 1,024 and 1,280 pixels (${language})`, () =>
        visit(site.url(path), { language }, async (page) => {
          const inMain = Object.entries(namesBySelector).map(([selector, names]) => ({ selector: `main ${selector}`, names }));
          const expected = [...inMain, { selector: ".side .foot", names: [long.servers[0]!] }];
          for (const { selector, names } of expected) {
            await page.locator(selector).first().waitFor();
            for (const name of names) await page.locator(selector, { hasText: name }).first().waitFor();
          }

          const faults: string[] = [];
          for (const width of [1024, 1280]) {
            await resize(page, width);
            const directory = process.env["SCREENSHOTS"];
            if (directory)
              await page.screenshot({
                path: join(directory, `${path.replace(/\W/g, "-")}-${language}-${width}.png`),
                fullPage: true,
              });
            const found = await page.evaluate(layoutFaults);
            for (const { selector, names } of expected)
              found.push(...(await page.evaluate(truncatedNames, { selector, names })).map((name) => `${name} is truncated`));
            faults.push(...found.map((fault) => `${width}: ${fault}`));
          }
          assert.deepEqual(faults, []);
        }));

  it("the map labels a node with the end of its long name, and has the full name as a tooltip", () =>
    visit(site.url("cluster"), {}, async (page) => {
      const label = page.locator(".map .middle", { hasText: "…-west4-a-5d8f7c9b64" });
      assert.equal(await label.locator("title").textContent(), long.servers[0]);
    }));

  it("a table hides a column before it wraps a name, and shows it again when there is room", () =>
    visit(site.url("nodes"), {}, async (page) => {
      const column = page.getByRole("columnheader", { name: "Version" });
      const name = page.locator("td").getByText(long.lostMember);
      await name.waitFor();
      await resize(page, 1024);
      await column.waitFor({ state: "hidden" });
      assert.equal((await name.boundingBox())?.height, 16);

      await resize(page, 1920);
      await column.waitFor();

      await resize(page, 1280);
      await column.waitFor({ state: "hidden" });
      await page.locator(".search input").fill("db-1");
      await sees(page.locator("thead"), "Version");
    }));
});
