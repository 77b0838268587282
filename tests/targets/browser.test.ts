/** The web runtime and the built library `proconsul/web` in Chromium. */
import { after } from "node:test";
import type { JSHandle, Page } from "playwright-core";
import type { AgentHandle } from "../../adapters/runtimes/web/embed.ts";
import { assert, describe, it } from "../support/harness.ts";
import { Page as Guide } from "../support/listings.ts";
import { closeBrowser, needsChromium, newProfile } from "../ui/support/browser.ts";
import { printFigures } from "./browser/figures.ts";
import { bundleForWeb, judge } from "./web/bundle.ts";

const library = await bundleForWeb("dist/web.mjs");
/** The test answers all requests itself. */
const origin = "http://localhost";

async function inProfile(act: (openTab: () => Promise<Page>) => Promise<void>): Promise<void> {
  const profile = await newProfile({});
  const headers = { "content-type": "text/html", "content-security-policy": "default-src 'none'; script-src 'self'" };
  await profile.route("**", (route) => route.fulfill({ headers, body: "<!doctype html>" }));
  await profile.route("**/web.mjs", (route) => route.fulfill({ body: library, contentType: "text/javascript" }));
  await act(async () => {
    const page = await profile.newPage();
    await page.goto(origin);
    return page;
  }).finally(() => profile.close());
}

const call = (page: Page, code: string) => page.evaluateHandle<AgentHandle>(`import("/web.mjs").then((web) => web.${code})`);
const startKept = (page: Page) => call(page, 'createAgent({ dataDir: "kept" })');
const put = (agent: JSHandle<AgentHandle>, key: string) =>
  agent.evaluate(async ({ fetch }, key) => (await fetch(`/v1/kv/${key}`, { method: "PUT", body: key })).status, key);
const get = (agent: JSHandle<AgentHandle>, path: string) =>
  agent.evaluate(async ({ fetch }, path) => (await fetch(`/v1/kv/${path}`)).text(), path);

describe("an agent in a browser", () => {
  after(closeBrowser);

  it("the web runtime passes the port contract tests in Chromium", needsChromium, () =>
    inProfile(async (openTab) => {
      const page = await openTab();
      const body = await bundleForWeb("tests/targets/browser/in-page.ts");
      await page.route("**/in-page.js", (route) => route.fulfill({ body, contentType: "text/javascript" }));
      judge(await page.evaluate('import("/in-page.js").then(({ outcomes }) => outcomes)'));
    }),
  );

  it("the browser guide's listing stores a key that survives a reload", needsChromium, () =>
    inProfile(async (openTab) => {
      const page = await openTab();
      const body = new Guide("docs/guides/edge.md").take("proconsul/web").replace("proconsul/web", "/web.mjs");
      await page.route("**/guide.js", (route) => route.fulfill({ body, contentType: "text/javascript" }));
      await page.evaluate('import("/guide.js").then(() => {})');
      await page.reload();
      assert.equal(await get(await call(page, 'createAgent({ dataDir: "demo" })'), "greeting?raw"), "hello");
    }),
  );

  it("an in-memory agent in Chromium works without Request.body and creates no IndexedDB database", needsChromium, () =>
    inProfile(async (openTab) => {
      const page = await openTab();
      await page.evaluate("delete Request.prototype.body");
      const agent = await call(page, "createAgent()");
      await put(agent, "a");
      assert.equal(await get(agent, "a?raw"), "a");
      assert.deepEqual(await page.evaluate(() => indexedDB.databases()), []);
    }),
  );

  it("an agent on IndexedDB locks out a second tab, which sees every write after the first tab closes", needsChromium, () =>
    inProfile(async (openTab) => {
      const first = await openTab();
      const second = await openTab();
      const begun = performance.now();
      const agent = await startKept(first);
      await printFigures(first, {
        target: "an agent in IndexedDB",
        content: Buffer.from(library),
        start: performance.now() - begun,
      });
      await Promise.all(
        [startKept(second), call(second, 'eraseData("kept")')].map((tried) => assert.rejects(tried, /another tab/)),
      );
      const keys = [..."abcdefghijklmnop"];
      await Promise.all(keys.map((key) => put(agent, key)));
      await first.close();
      await second.evaluate(() => navigator.locks.request("proconsul/kept", () => {}));
      assert.deepEqual(JSON.parse(await get(await startKept(second), "?keys")), keys);
    }),
  );

  it("an agent on IndexedDB rejects writes after the site's data is cleared", needsChromium, () =>
    inProfile(async (openTab) => {
      const page = await openTab();
      const agent = await startKept(page);
      assert.equal(await put(agent, "a"), 200);
      const tools = await page.context().newCDPSession(page);
      await tools.send("Storage.clearDataForOrigin", { origin, storageTypes: "indexeddb" });
      assert.match(await put(agent, "b").then(String, String), /^500$|is not running/);
    }),
  );
});
