/** The program behind scripts/pictures, which describes its arguments. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { root, temporaryFolder } from "../../support/program.ts";
import { newProfile, type Visitor, visit } from "../support/browser.ts";
import { fillIntentions, fillMesh } from "../support/mesh.ts";
import { loseWorker, makeHistory, openShop, spoil } from "../support/shop.ts";
import { fillKeys, fillLocks } from "../support/shop-keys.ts";
import { Site } from "../support/site.ts";
import { type Scene, scenes } from "./scenes.ts";

const { values: options, positionals } = parseArgs({
  options: { beside: { type: "string" }, readme: { type: "boolean" } },
  allowPositionals: true,
});
/** The pictures of the documentation, with their names in docs/pictures. */
const published: Readonly<Record<string, string>> = {
  "overview-light-desktop": "overview",
  "overview-dark-desktop": "overview-dark",
  "service-dark-desktop": "service",
};
const pattern = new RegExp(options.readme ? `^(${Object.keys(published).join("|")})$` : (positionals[0] ?? ""));
const folder = join(root, options.readme ? "docs/pictures" : ".build/pictures");

const visitors = (["en", "zh"] as const).flatMap((language) =>
  (["light", "dark"] as const).flatMap((theme) => (["desktop", "phone"] as const).map((screen) => ({ language, theme, screen }))),
);

/** A page counts as drawn when nothing in it has changed for this many milliseconds. */
const stillness = 400;

function photograph(site: Site, scene: Scene, visitor: Visitor): Promise<Buffer> {
  return visit(site.url(scene.path), visitor, async (page) => {
    for (const selector of scene.ready) await page.locator(selector).first().waitFor({ state: "attached" });
    await scene.act?.(page, site);
    const shown = await page.evaluateHandle(() => ({ html: "" }));
    await page.waitForFunction(
      (last) => {
        const before = last.html;
        last.html = document.body.innerHTML;
        return before === last.html;
      },
      shown,
      { polling: stillness },
    );
    return page.screenshot();
  });
}

/** The picture with its mock-up to the right, or alone if it has none. */
async function besideMockUp(picture: Buffer, scene: Scene, visitor: Visitor): Promise<Buffer> {
  if (options.beside === undefined) return picture;
  const file = resolve(options.beside, visitor.language === "zh" ? "zh" : "", `${scene.name}.html`);
  if (!existsSync(file)) return picture;
  const profile = await newProfile(visitor);
  const page = await profile.newPage();
  await page.goto(pathToFileURL(file).href);
  const images = [picture, await page.screenshot()].map((png) => `<img src="data:image/png;base64,${png.toString("base64")}">`);
  await page.setContent(`<body style="margin:0;display:flex;gap:8px;width:max-content;background:gray">${images.join("")}`);
  const pair = await page.screenshot({ fullPage: true });
  await profile.close();
  return pair;
}

async function takeAll(site: Site, when: Scene["when"]): Promise<void> {
  for (const scene of scenes.filter((scene) => (scene.when ?? "troubled") === when))
    for (const visitor of visitors) {
      const name = `${scene.name}${visitor.language === "zh" ? "-zh" : ""}-${visitor.theme}-${visitor.screen}`;
      if (!pattern.test(name)) continue;
      const file = join(folder, `${options.readme ? published[name] : name}.png`);
      try {
        writeFileSync(file, await besideMockUp(await photograph(site, scene, visitor), scene, visitor));
        console.log(file);
      } catch (error) {
        console.error(`FAILED ${name}: ${error}`);
        process.exitCode = 1;
      }
    }
}

/** Shows the playground after its leader has been killed and replaced. */
async function photographPlayground(): Promise<Buffer> {
  const file = join(temporaryFolder(), "playground.html");
  execFileSync(process.execPath, [join(root, "scripts/playground.mjs"), file]);
  return visit(pathToFileURL(file).href, { theme: "dark" }, async (page) => {
    const leader = page.locator("[data-role=Leader]");
    await leader.waitFor();
    for (const command of [
      "consul kv put greeting hello",
      "kill leader",
      "sleep 20",
      "consul kv get greeting",
      "consul members",
    ]) {
      await page.getByRole("textbox", { name: "Command" }).fill(command);
      await page.keyboard.press("Enter");
      await page.locator("[data-busy=false]").waitFor();
    }
    return page.screenshot();
  });
}

mkdirSync(folder, { recursive: true });
if (options.readme) writeFileSync(join(folder, "playground.png"), await photographPlayground());
const site = await Site.start();
try {
  await takeAll(site, "empty");
  const shop = await openShop(site);
  await Promise.all([fillKeys(site), fillLocks(site, "api-03")]);
  await takeAll(site, "calm");
  if (options.readme) await makeHistory(site, shop);
  await Promise.all([spoil(site, shop), loseWorker(site, shop)]);
  // The failures need some age to be more than a line at the end of the timeline.
  if (options.readme) await setTimeout(8000);
  await takeAll(site, "troubled");
  for (const fill of [fillMesh, fillIntentions]) await fill((path, body) => site.put(path, body));
  await takeAll(site, "mesh");
} finally {
  await site.stop();
}
