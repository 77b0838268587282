import { assert, it } from "../../support/harness.ts";
import { accessible, sees, tabTo, visit } from "../support/browser.ts";
import { button } from "../support/hands.ts";
import { fillLocks } from "../support/shop-keys.ts";
import type { Site } from "../support/site.ts";

export function locksAndSettings(site: () => Site): void {
  it("the Locks page shows holders and waiters live, releases a lock and destroys a session", async () => {
    await visit(site().url("locks"), {}, async (page) => {
      await sees(page, "Nobody holds a lock");
      await fillLocks(site(), "consul-2");
      await sees(page, "4 held · 1 waiting");
      await sees(page.getByRole("row", { name: "transcoder 3" }), "waits for one of 2");
      await accessible(page);
      await page.keyboard.type("/payments\n");
      await sees(page, /^for \d+ (s|min)$/);
      await page.keyboard.press("r");
      await tabTo(button(page, "Release the lock"));
      await page.keyboard.press("Enter");
      await sees(page, "3 held · 1 waiting");
      assert.deepEqual(await site().readKeys("service/payments/"), { "service/payments/leader": "payments leader" });
    });
    await visit(site().url("locks"), { language: "zh", theme: "dark", screen: "narrowest" }, async (page) => {
      await button(page, "结束会话 transcoder 3").click();
      await button(page, "结束会话").click();
      await sees(page, "3 个持有 · 0 个等待");
      await accessible(page);
    });
  });

  it("the Settings page persists the language, theme and custom links", () =>
    visit(site().url("settings"), { screen: "narrowest" }, async (page) => {
      await sees(page, "This datacenter has no ACLs.");
      await button(page, "Add a link").click();
      await page.keyboard.type("Logs\tjavascript:alert(1)");
      assert.ok(await button(page, "Add").isDisabled());
      await page.getByLabel("Address").fill("https://logs example.com/");
      assert.ok(await button(page, "Add").isDisabled());
      await page.getByLabel("Address").fill("https://logs.example.com/{{Datacenter}}/{{ Service.Name }}?q=a b");
      for (const name of ["Add", "Dark", "简体中文"]) await button(page, name).click();
      await accessible(page);
      await page.goto(site().url("services/consul"));
      assert.equal(
        await page.locator("a", { hasText: "Logs" }).getAttribute("href"),
        "https://logs.example.com/fra1/consul?q=a%20b",
      );
      assert.equal(
        await page.locator("html").evaluate((html) => `${html.getAttribute("lang")} ${getComputedStyle(html).colorScheme}`),
        "zh-CN dark",
      );
    }));

  it("the Settings page toggles read-only mode, single-key shortcuts and live updates", () =>
    visit(site().url("settings"), {}, async (page) => {
      const flip = async (...names: string[]) => {
        await page.getByRole("link", { name: "Settings" }).click();
        for (const name of names) await page.getByRole("switch", { name }).press("Space");
        await page.goto(site().url("kv/motd"));
        await sees(page, "Welcome to fra1");
        await page.keyboard.type("en");
        return { editors: await page.locator("textarea, dialog").count(), buttons: await button(page, "New key").count() };
      };
      assert.deepEqual(await flip("Read only"), { editors: 0, buttons: 0 });
      assert.deepEqual(await flip("Read only", "Keyboard", "Live updates"), { editors: 0, buttons: 1 });
      const requests: string[] = [];
      page.on("request", (request) => requests.push(request.url()));
      await page.reload();
      // Between two heartbeats, a live page would have begun its blocking queries.
      for (let beats = 0; beats < 2; beats++) await page.waitForResponse(/catalog\/node\/-/);
      assert.deepEqual(
        requests.filter((url) => url.includes("index=")),
        [],
      );
      assert.deepEqual(await flip("Keyboard"), { editors: 1, buttons: 1 });
    }));
}
