import type { Page, Route } from "playwright-core";
import { assert, it } from "../../support/harness.ts";
import { accessible, sees, visit } from "../support/browser.ts";
import { button, heading, press } from "../support/hands.ts";
import { choose, importFile } from "../support/keys.ts";
import type { Site } from "../support/site.ts";

interface BulkAction {
  /** `name` is that of a folder with 200 keys, and of a service with 4 instances. */
  readonly page: (name: string) => string;
  /** Leads to the button that starts the work, and returns its name. */
  readonly prepare: (page: Page, name: string) => Promise<string>;
  readonly cancel: string;
  /** The report after two writes. */
  readonly report: string;
}

const keysOf = (name: string) => Array.from({ length: 200 }, (_, at) => `${name}/${at}`);

/** Lets the first write through, and holds the second. Also returns the list of all writes. */
async function holdSecondWrite(page: Page) {
  const held = Promise.withResolvers<Route>();
  const writes: string[] = [];
  await page.route(/v1\/(txn|catalog\/(de)?register)/, (route) => {
    const body = route.request().postData() ?? "";
    const isSecondWrite = !body.includes('"get"') && writes.push(body) === 2;
    return isSecondWrite ? held.resolve(route) : route.continue();
  });
  return { held: held.promise, writes };
}

async function askToDelete(page: Page, name: string): Promise<string> {
  await choose(page, "Delete…");
  await page.locator("dialog input").fill(name);
  return "Delete 200 keys";
}

async function askToRemove(page: Page, name: string): Promise<string> {
  await heading(page, name);
  await press(page, "d");
  return `Remove ${name}`;
}

const renaming = (item: string, action: string) => async (page: Page, name: string) => {
  await choose(page, item);
  await page.locator("dialog input").fill(`${name}-2/`);
  return action;
};

const undoing = (ask: BulkAction["prepare"]) => async (page: Page, name: string) => {
  await button(page.getByRole("dialog"), await ask(page, name)).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  return "Bring back";
};

const ofKeys = { page: (name: string) => `kv/${name}/`, cancel: "Cancel", report: "Stopped after 128 of 200 changes." };
const ofInstances = { page: (name: string) => `services/${name}`, cancel: "Cancel", report: "Stopped after 2 of 4 changes." };

const actions: Record<string, BulkAction> = {
  "deleting keys": { ...ofKeys, prepare: askToDelete, cancel: "Keep it" },
  "copying keys": { ...ofKeys, prepare: renaming("Copy to…", "Copy") },
  "moving keys": { ...ofKeys, prepare: renaming("Rename or move…", "Move"), report: "Stopped after 128 of 400 changes." },
  "importing keys": {
    ...ofKeys,
    async prepare(page, name) {
      await importFile(page, JSON.stringify(keysOf(name).map((key) => ({ key, flags: 0, value: btoa("imported") }))));
      return "Import 200 keys";
    },
  },
  "bringing keys back": { ...ofKeys, prepare: undoing(askToDelete) },
  "removing instances": { ...ofInstances, prepare: askToRemove, cancel: "Keep it" },
  "bringing instances back": { ...ofInstances, prepare: undoing(askToRemove) },
  "starting maintenance": {
    ...ofInstances,
    async prepare(page) {
      await button(page, "Maintenance").click();
      return "Start maintenance";
    },
  },
  "ending maintenance": {
    ...ofInstances,
    cancel: "Keep it",
    async prepare(page) {
      for (const name of ["Maintenance", "Start maintenance"]) await button(page, name).click();
      await sees(page, "Four of four instances");
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await button(page, "End maintenance").click();
      return "End maintenance";
    },
  },
};

export function bulkActions(site: () => Site): void {
  async function fill(name: string, instances = 4): Promise<void> {
    await site().putKeys(Object.fromEntries(keysOf(name).map((key) => [key, "value"])));
    for (let at = 0; at < instances; at++) {
      const Service = { Service: name, ID: `${name}-${at}`, Tags: at < 5 ? ["canary"] : [] };
      await site().put("/v1/catalog/register", { Node: "bulk", Address: "10.0.0.1", Service });
    }
  }

  for (const [title, action] of Object.entries(actions))
    it(`${title} shows its progress, stops at Cancel, says how far it got, and leaves a later dialog open`, async () => {
      const name = title.replaceAll(" ", "-");
      await fill(name);
      await visit(site().url(action.page(name)), {}, async (page) => {
        const start = await action.prepare(page, name);
        const { held, writes } = await holdSecondWrite(page);
        await button(start === "Bring back" ? page : page.getByRole("dialog"), start).click();
        const secondWrite = await held;
        await page.getByRole("progressbar").waitFor();
        await accessible(page);

        await button(page, action.cancel).click();
        await press(page, "Control+k");
        await page.getByRole("combobox").waitFor();
        await secondWrite.continue();
        await sees(page, action.report);
        assert.equal(writes.length, 2);
        assert.ok(await page.getByRole("combobox").isVisible());
      });
    });

  it("a Cancel during the last write says that it came too late", async () => {
    await fill("late", 2);
    await visit(site().url("services/late"), {}, async (page) => {
      const { held } = await holdSecondWrite(page);
      for (const name of ["Maintenance", "Start maintenance"]) await button(page, name).click();
      const lastWrite = await held;
      await button(page, "Cancel").click();
      await lastWrite.continue();
      await sees(page, "It was too late to cancel. All changes were made.");
    });
  });

  it("a deletion can be undone after a reload in its middle", async () => {
    await fill("interrupted", 0);
    await visit(site().url("kv/interrupted/"), {}, async (page) => {
      const start = await askToDelete(page, "interrupted");
      const { held } = await holdSecondWrite(page);
      await button(page, start).click();
      await held;
      await page.reload();
      await button(page, "Bring back").click();
      await sees(page, "Brought back 64 keys.");
    });
  });

  it("a service's Remove acts on the instances that the search shows, and maintenance can be extended", async () => {
    await fill("searched", 40);
    await visit(site().url("services/searched?q=canary"), {}, async (page) => {
      for (const name of ["Maintenance", "Start maintenance"]) await button(page, name).click();
      await sees(page, "Five of 40 instances");
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await press(page, "d");
      await sees(page, "Remove 5 instances?");
      await page.goto(site().url("services/searched"));
      await page.locator(".head [aria-haspopup]").click();
      await sees(page, "Put 35 instances into maintenance");
    });
  });
}
