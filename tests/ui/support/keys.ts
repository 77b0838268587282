/** Steps that the tests of keys share. */
import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { button } from "./hands.ts";

/** Opens the editor of the key on screen, and replaces its text. */
export async function edit(page: Page, text: string): Promise<void> {
  await page.getByRole("button", { name: /^(Edit|编辑)$/ }).click();
  await page.locator("textarea").fill(text);
}

/** Chooses from the menu of the key or folder on screen. */
export async function choose(page: Page, name: string | RegExp): Promise<void> {
  await page.locator(".edit [aria-haspopup]").click();
  await page.getByRole("menuitem", { name }).click();
}

/** Fills the field of the open dialog, and presses Enter. */
export async function submitDialog(page: Page, text: string): Promise<void> {
  await page.locator("dialog input").fill(text);
  await page.keyboard.press("Enter");
}

export async function importFile(page: Page, json: string): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), choose(page, /Import|导入/)]);
  await chooser.setFiles({ name: "settings.json", mimeType: "application/json", buffer: Buffer.from(json) });
}

export async function downloaded(page: Page, name: string): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, name).click()]);
  return readFileSync(await download.path());
}
