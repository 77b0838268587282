/** The subjects of the pictures. A scene has the name of its mock-up. */
import type { Page } from "playwright-core";
import { edit, importFile } from "../support/keys.ts";
import { limits, limitsKey } from "../support/shop-keys.ts";
import type { Site } from "../support/site.ts";

export interface Scene {
  readonly name: string;
  readonly path: string;
  /** The state of the shop. Default: "troubled". */
  readonly when?: "empty" | "calm" | "troubled" | "mesh";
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

  { name: "cluster", path: "cluster", ready: [".map", ".absent", ".servers .mono"] },
  { name: "agent", path: "agent?level=debug", ready: [".plot", ".release", ".log [data-level]"] },
  { name: "add-node", path: "nodes", ready: ["td .name"], act: createJoinCode },
  { name: "events", path: "events", ready: [".feed li"] },

  { name: "kv", path: `kv/${limitsKey}`, ready: [".src", ".past li", ".last .h"] },
  { name: "kv-tree", path: "kv/config/payments/", ready: [".folder .tree a"] },
  { name: "kv-search", path: "kv/config/payments/receipt-logo.png?q=pay+r", ready: [".tree small"] },
  { name: "kv-history", path: `kv/${limitsKey}`, ready: [], act: (page) => page.locator(".past a").nth(2).click() },
  { name: "kv-edit", path: `kv/${limitsKey}`, ready: [".src"], act: (page) => edit(page, limits.replace("2500,", "2500")) },
  { name: "kv-delete", path: "kv/sessions/", ready: [".folder"], act: (page) => page.keyboard.press("d") },
  { name: "kv-import", path: "kv/", ready: [], act: previewImport },
  { name: "kv-conflict", path: `kv/${limitsKey}`, ready: [".src"], act: provokeConflict },
  { name: "locks", path: "locks", ready: ["td .name"] },
  { name: "mesh-sidecar", path: "services/api", when: "mesh", ready: [".instance-note"] },
  { name: "mesh-node", path: "nodes/mesh-2", when: "mesh", ready: [".labels"] },
  { name: "mesh-topology", path: "services/api/topology", when: "mesh", ready: [".calls .effect"] },
  { name: "mesh-intentions", path: "intentions?source=admin&destination=api", when: "mesh", ready: [".permissions"] },
  { name: "mesh-intention", path: "intentions/admin/api", when: "mesh", ready: [".permissions"] },
  { name: "mesh-deletion", path: "intentions/*/db", when: "mesh", ready: [".seg"], act: (page) => page.keyboard.press("d") },
  { name: "mesh-new-intention", path: "intentions/create", when: "mesh", ready: [".seg"] },
  { name: "mesh-config", path: "config", when: "mesh", ready: ["td .name"] },
  { name: "mesh-refusal", path: "config/entries?new", when: "mesh", ready: [".typing"], act: provokeRejection },
  { name: "mesh-conflict", path: "config/entries/service-defaults/api", when: "mesh", ready: [".src"], act: overtakeEntry },
  { name: "mesh-query", path: "config/queries?new", when: "mesh", ready: [".typing"], act: executeQuery },
  { name: "settings", path: "settings", ready: [".pick"] },
  { name: "login", path: "sign-in", ready: [], act: (page) => page.locator("input").fill("4c1e7b52-90d1-4f0e-b7ce-") },
];

async function provokeConflict(page: Page, site: Site): Promise<void> {
  await edit(page, limits.replace("8000", "12000").replace('"SY"', '"SY", "IR"'));
  await site.putKeys({ [limitsKey]: limits.replace("8000", "5000").replace("12000", "9000") });
  await page.keyboard.press("Control+s");
  await page.locator(".diff").waitFor();
  await site.putKeys({ [limitsKey]: limits });
}

async function save(page: Page, definition: object): Promise<void> {
  await page.locator("textarea").fill(JSON.stringify(definition, null, 2));
  await page.keyboard.press("Control+s");
}

async function provokeRejection(page: Page): Promise<void> {
  await save(page, { Kind: "service-defaults", Name: "web", Protokol: "http" });
  await page.locator(".banner").waitFor();
}

async function overtakeEntry(page: Page, site: Site): Promise<void> {
  const entry = { Kind: "service-defaults", Name: "api", Protocol: "http" };
  await page.locator(".bar .btn").last().click();
  await site.put("/v1/config", { ...entry, Meta: { ticket: String(Date.now()) } });
  await save(page, { ...entry, Protocol: "http2" });
  await page.locator(".diff").waitFor();
}

async function executeQuery(page: Page): Promise<void> {
  await save(page, { Name: `api-${Date.now() % 1000}`, Service: { Service: "api" } });
  await page.locator("form .btn").click();
  await page.locator(".found-instances a").first().waitFor();
}

async function previewImport(page: Page): Promise<void> {
  const items = ["motd", "config/greeting"].map((key) => ({ key, value: btoa("Good morning") }));
  await importFile(page, JSON.stringify(items));
  await page.locator("dialog .btn").nth(1).click();
  await page.locator("summary").first().click();
}

async function createJoinCode(page: Page): Promise<void> {
  await page.locator(".head .slim").click();
  await page.locator("dialog .main").click();
  await page.locator("dialog [role=status] .risk").waitFor();
}

async function openPalette(page: Page): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.locator(".pal input").fill("pay");
  await page.locator(".pal mark").first().waitFor();
}
