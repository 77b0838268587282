/** The subjects of the pictures. A scene has the name of its mock-up. */
import type { Page } from "playwright-core";
import { limitsKey } from "../support/shop-keys.ts";
import type { Site } from "../support/site.ts";

export interface Scene {
  readonly name: string;
  readonly path: string;
  /** The state of the shop. Default: "troubled". */
  readonly when?: "empty" | "calm" | "troubled";
  /** Selectors that all match once the page has its data. */
  readonly ready: readonly string[];
  /** Runs when the page is ready, before the picture is taken. */
  readonly act?: (page: Page, site: Site) => Promise<void>;
}

export const scenes: readonly Scene[] = [
  { name: "first-run", path: "overview", when: "empty", ready: [".steps"] },
  { name: "overview-calm", path: "overview", when: "calm", ready: [".tile"] },
  { name: "overview", path: "overview", ready: [".todo li", ".tile"] },
  { name: "services", path: "services", ready: ["td .name"] },
  { name: "service", path: "services/payments", ready: [".inst .term"] },
  { name: "nodes", path: "nodes", ready: ["td .name"] },
  { name: "node", path: "nodes/api-03", ready: ["td .name"] },
  { name: "palette", path: "services", ready: ["td .name"], act: openPalette },

  { name: "cluster", path: "cluster", ready: [".map"] },
  { name: "events", path: "events", ready: [".feed li"] },

  { name: "kv", path: `kv/${limitsKey}`, ready: [".src", ".past li"] },
];

async function openPalette(page: Page): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.locator(".pal input").fill("pay");
  await page.locator(".pal mark").first().waitFor();
}
