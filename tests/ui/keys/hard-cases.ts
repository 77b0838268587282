import { assert, it } from "../../support/harness.ts";
import { accessible, sees, timed, visit } from "../support/browser.ts";
import { button } from "../support/hands.ts";
import { hostile } from "../support/hostile.ts";
import { edit } from "../support/keys.ts";
import type { Site } from "../support/site.ts";

export function hardCases(site: () => Site): void {
  it("the KV page escapes malicious key names and edits exactly the selected key", async () => {
    const keys = [...Object.values(hostile), "a?b#c%2F d", "../motd", "x//y", "x/edit"].map((name) => `evil/${name}`);
    await site().putKeys(Object.fromEntries(keys.map((key) => [key, hostile.markup])));
    await visit(site().url("kv/?q=evil/"), { screen: "narrowest" }, async (page) => {
      await sees(page, "invoice‹U+202E›gnp.exe‹U+200B›");
      await accessible(page);
      for (const at of keys.keys()) {
        await page.locator(".keys .tree a").nth(at).click();
        await sees(page.locator(".src"), hostile.markup);
        await edit(page, "seen");
        await page.keyboard.press("Control+s");
        await sees(page, "All saved");
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320);
        await page.goBack();
      }
    });
    assert.deepEqual(await site().readKeys("evil/"), Object.fromEntries(keys.map((key) => [key, "seen"])));
    assert.deepEqual(await site().readKeys("motd"), { motd: "Welcome to fra1" });
  });

  it("the KV page searches 100,000 keys in a web worker and renders at most 60 rows", async () => {
    await site().putKeys(
      Object.fromEntries(Array.from({ length: 100_000 }, (_, at) => [`big/key-${100_000 + at}`, `value-${at}.`])),
    );
    await visit(site().url("settings"), {}, async (page) => {
      const tree = page.locator(".keys .tree");
      const shown = (text: string) =>
        page.waitForFunction((text) => document.querySelector(".keys")?.textContent.includes(text), text);
      const search = (words: string, result: string) =>
        page
          .locator(".keys input")
          .fill(words)
          .then(() => shown(result));
      await timed("100,000 keys, first rows", () => page.goto(site().url("kv/big/")).then(() => shown("key-100000")));
      assert.equal(page.workers().length, 1);
      await tree.evaluate((list) => list.scrollTo(0, list.scrollHeight));
      await shown("key-199999");
      assert.ok((await tree.locator("a").count()) <= 60);
      await timed("100,000 keys, search for a name", () => search("154321", "key-154321"));
      await timed("100,000 keys, first search for a value", () => search("value-777.", "key-100777"));
      await timed("100,000 keys, next search for a value", () => search("value-88888.", "key-188888"));
      await tree.locator("a").click();
      await button(page, "Edit").waitFor();
      await search("", "key-188889");
    });
  });

  it("the web UI's command palette searches 100,000 keys in one web worker", () =>
    visit(site().url("services"), {}, async (page) => {
      await sees(page.locator("tbody"), "consul");
      await page.keyboard.press("Control+k");
      await page.getByRole("dialog").getByRole("combobox").fill("/BIG 154321");
      await sees(page.getByRole("option"), "big/key-154321");
      assert.equal(page.workers().length, 1);
    }));

  it("the KV page searches only key names above 64 MB of data and shows a notice", async () => {
    for (let at = 0; at < 100; at++) await site().put(`/v1/kv/heavy/${at}`, "x".repeat(512 * 1024));
    await visit(site().url("kv/?q=heavy"), {}, (page) =>
      sees(page, "100 keys found · Only names were searched. These keys hold more than 64 MB"),
    );
  });
}
