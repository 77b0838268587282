/** The web UI of a Durable Object, and a replica in a page, in Chromium. */
import { after } from "node:test";
import { createAgent } from "../../support/embedded.ts";
import { assert, it } from "../../support/harness.ts";
import { closeBrowser, needsChromium, newProfile } from "../../ui/support/browser.ts";
import { bundleForWeb } from "../web/bundle.ts";
import { bundleWorker, deploy, token } from "./deployment.ts";

after(closeBrowser);

it("the web UI of a Durable Object signs in with its token, and shows its keys", needsChromium, async (test) => {
  const worker = await bundleWorker(`
    import { Consul as Original } from "proconsul/edge";
    import { uiPlugin } from "proconsul/features";

    export class Consul extends Original {
      constructor(state, env) {
        super(state, env, { plugins: [uiPlugin] });
      }
    }
    export { default } from "./worker.js";
  `);
  const edge = await deploy(test, worker);
  await edge.put("/v1/kv/greeting");
  const page = await (await newProfile({})).newPage();
  await page.goto(`${edge.workerd.url}/ui/dc1/kv`);
  await page.getByText("Sign in").first().click();
  await page.locator("input[type=password]").fill(token);
  await page.keyboard.press("Enter");
  await page.getByText("greeting").first().waitFor();
});

it("an agent in a browser page replicates a cluster's keys with the `follow` setting", needsChromium, async () => {
  await using origin = await createAgent();
  const library = await bundleForWeb("dist/web.mjs");
  const profile = await newProfile({});
  // The page has the cluster's address, so that it needs no CORS.
  await profile.route("**/page", (route) => route.fulfill({ contentType: "text/html", body: "<!doctype html>" }));
  await profile.route("**/web.mjs", (route) => route.fulfill({ contentType: "text/javascript", body: library }));
  const page = await profile.newPage();
  await page.goto(`${origin.url}/page`);
  const write = (body: string) => origin.fetch("/v1/kv/a", { method: "PUT", body });
  await write("first");
  const index = await page.evaluate(`import("/web.mjs").then(async ({ createAgent }) => {
    globalThis.replica = await createAgent({ config: { follow: { address: location.origin, kv_prefixes: [""] } } });
    return (await replica.fetch("/v1/kv/a")).headers.get("X-Consul-Index");
  })`);
  await write("second");
  assert.equal(await page.evaluate(`replica.fetch("/v1/kv/a?raw&index=${index}").then((answer) => answer.text())`), "second");
});
