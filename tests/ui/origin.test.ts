/** Foreign pages in a real browser. It resolves every name below ".test" to loopback. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after } from "node:test";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { closeBrowser, needsChromium, newProfile } from "./support/browser.ts";

describe("cross-origin pages in Chromium", needsChromium, () => {
  after(closeBrowser);

  it("a DNS-rebinding page in Chromium gets 403 for reads and writes, even with spoofed headers", async () => {
    await using agent = await createAgent({ config: { http_config: { allowed_hosts: ["ops.test"] } } });
    const page = await (await newProfile({})).newPage();
    const statusesAt = async (name: string) => {
      await page.goto(`${agent.url!.replace("127.0.0.1", name)}/v1/status/leader`);
      return page.evaluate(() => {
        const headers = { "User-Agent": "curl", "Accept-Language": "", "Sec-Fetch-Site": "none", Range: "bytes=0-" };
        const calls = [fetch("/v1/agent/self", { headers }), fetch("/v1/kv/a", { method: "PUT", headers })];
        return Promise.all(calls.map(async (call) => (await call).status));
      });
    };
    assert.deepEqual(await statusesAt("evil.test"), [403, 403]);
    assert.deepEqual(await statusesAt("ops.test"), [200, 200]);
  });

  it("a cross-origin page in Chromium cannot POST a form to the agent", async () => {
    await using agent = await createAgent({ config: {} });
    const form = `<!doctype html><form method="post" action="${agent.url}/v1/acl/logout"><button>Win</button></form>`;
    const site = createServer((_, response) => response.end(form)).unref();
    await once(site.listen(0, "127.0.0.1"), "listening");
    const page = await (await newProfile({})).newPage();
    await page.goto(`http://evil.test:${(site.address() as AddressInfo).port}`);
    await page.getByRole("button").click();
    await page.getByText("http_config.allowed_origins").waitFor();
  });
});
