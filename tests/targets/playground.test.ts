/** The built playground, opened from a file in Chromium. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { accessible, closeBrowser, needsChromium, sees, visit } from "../console/support/browser.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root } from "../support/program.ts";
import { printFigures } from "./browser/figures.ts";

const file = join(root, ".build/playground.html");
const url = pathToFileURL(file).href;

const prompt = (page: Page) => page.getByRole("textbox", { name: "Command" });
const consoleOf = (page: Page) => page.frameLocator("iframe").locator("body");
const click = (page: Page, name: string) => page.getByRole("button", { name }).click();

async function enter(page: Page, line: string): Promise<void> {
  await prompt(page).fill(line);
  await page.keyboard.press("Enter");
}

/** Waits for the end of the last command, and returns its output. */
async function output(page: Page): Promise<string> {
  await page.locator("[data-busy=false]").waitFor();
  return (await page.locator("pre:nth-last-child(1 of [data-kind=command]) ~ pre").allTextContents()).join("").trim();
}

const answer = (page: Page, line: string) => enter(page, line).then(() => output(page));
const lesson = (page: Page, command: string) => click(page, command).then(() => output(page));

async function discoverServices(page: Page): Promise<void> {
  assert.match(await lesson(page, "cat web.hcl"), /web-2/);
  assert.equal(await answer(page, "consul validate agent.hcl web.hcl"), "Configuration is valid!");
  assert.match(await lesson(page, "services register"), /Registered service: web/);
  await sees(consoleOf(page), /^web$/);
  await accessible(page);
  await click(page, "Next");
  assert.deepEqual((await lesson(page, "dig")).split("\n").sort(), ["10.0.0.1", "10.0.0.2"]);
  assert.equal(JSON.parse(await lesson(page, "curl")).length, 2);
  await click(page, "Next");
  await lesson(page, "check/fail");
  await consoleOf(page).locator(".head .crit").waitFor();
  assert.equal(await lesson(page, "dig"), "10.0.0.1");
  assert.equal(await lesson(page, "check/pass"), "");
}

async function shareKeys(page: Page): Promise<void> {
  await click(page, "Next");
  await lesson(page, "kv put");
  await click(page, "consul watch");
  await sees(page.getByRole("log"), /^hello\s*$/);
  await consoleOf(page).getByText("greeting").first().click();
  await consoleOf(page).getByRole("button", { name: "Edit", exact: true }).click();
  await consoleOf(page).locator("textarea").fill("salve");
  await consoleOf(page).getByRole("button", { name: "Save" }).click();
  await sees(page.getByRole("log"), "salve");
  await click(page, "Next");
  await click(page, "consul lock");
  await sees(page.getByRole("log"), /^I lead/);
  await sees(consoleOf(page), "jobs/report");
  await page.keyboard.press("Control+c");
  await output(page);
  assert.equal(await answer(page, "curl localhost:8500/v1/session/list"), "[]");
  await click(page, "Next");
  assert.match(await lesson(page, "snapshot save"), /^Saved and verified/);
  assert.match(await lesson(page, "kv delete"), /^Success/);
  assert.match(await lesson(page, "snapshot restore"), /^Restored/);
  assert.equal(await answer(page, "consul kv get greeting"), "salve");
}

async function measure(page: Page): Promise<void> {
  await consoleOf(page).locator("h1").waitFor();
  const start = await page.evaluate(() => performance.getEntriesByName("ready")[0]!.startTime);
  await printFigures(page, { target: "the playground", content: readFileSync(file), start });
}

describe("the playground", () => {
  before(() => void execFileSync(process.execPath, [join(root, "scripts/playground.mjs"), file]));
  after(closeBrowser);

  it("leads through the tour, with the web UI and the terminal at one agent", needsChromium, () =>
    visit(url, {}, async (page) => {
      await measure(page);
      await discoverServices(page);
      await shareKeys(page);
      for (const name of ["Events", "Cluster", "Nodes"]) {
        await consoleOf(page).getByRole("navigation").getByRole("link", { name }).click();
        await sees(consoleOf(page).locator("[aria-current]"), name);
      }
      await page.evaluate(() => history.back());
      await sees(consoleOf(page).locator("[aria-current]"), "Cluster");
      assert.match(await answer(page, "cat LICENSE"), /^MIT.*# buffer .*# ieee754 .*# preact .*Permission is hereby/s);
    }),
  );

  it("completes, recalls and interrupts, also on a dark phone", needsChromium, () =>
    visit(url, { theme: "dark", screen: "narrowest" }, async (page) => {
      await prompt(page).fill("consul memb");
      await page.keyboard.press("Tab");
      await page.keyboard.press("Enter");
      assert.match(await output(page), /demo +127.0.0.1:8301 +alive/);
      await enter(page, "curl 'localhost:8500/v1/kv/a?index=9999'; echo too late");
      await page.keyboard.press("Control+c");
      assert.equal(await output(page), "^C");
      await page.keyboard.press("ArrowUp");
      await page.keyboard.press("ArrowUp");
      assert.equal(await prompt(page).inputValue(), "consul members ");
      assert.match(await answer(page, "echo '<img src=x>'; nonsense"), /^<img src=x>\nnonsense: command not found/);
      await accessible(page);
      await click(page, "Console");
      await consoleOf(page).locator("h1").waitFor();
      await accessible(page);
    }),
  );

  it("keeps data over a reload and from a second tab, until they are erased", needsChromium, () =>
    visit(url, {}, async (page) => {
      await answer(page, "consul kv put tab first");
      const second = await page.context().newPage();
      await second.goto(url);
      await sees(second, "open in another tab");
      assert.match(await answer(second, "consul kv put tab second"), /^Success/);
      await second.close();
      await page.reload();
      assert.equal(await answer(page, "consul kv get tab"), "first");
      await Promise.all([page.waitForEvent("load"), click(page, "Erase all")]);
      await sees(page, "Data are kept");
      assert.match(await answer(page, "consul kv get tab"), /No key exists/);
    }),
  );
});
