/** The other tests rely on these guards, so each guard must catch a planted offence. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { accessible, closeBrowser, needsChromium, visit } from "./support/browser.ts";

const planted = {
  "page error": "<script>missing()</script>",
  "policy violation": '<p style="color:red">red</p>',
  "foreign request": '<img alt="" src="http://localhost:1/">',
  "native dialog": "<script>alert(1)</script>",
  "button-name": "<button></button>",
  "scrolls sideways": `<p>${"W".repeat(500)}</p>`,
};

describe("the browser test helper visit()", needsChromium, () => {
  const server = createServer(({ url = "" }, response) => {
    response.writeHead(200, { "content-type": "text/html", "content-security-policy": "style-src 'self'" });
    response.end(
      `<!doctype html><html lang="en"><title>A</title><main><h1>A</h1>${Object.values(planted)[Number(url.slice(1))]}</main>`,
    );
  });
  before(() => once(server.listen(0, "127.0.0.1"), "listening"));
  after(() => closeBrowser().finally(() => server.close()));

  for (const [at, offence] of Object.keys(planted).entries())
    it(`the browser test helper visit() fails on a page with this defect: ${offence}`, () =>
      assert.rejects(
        visit(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${at}`, {}, accessible),
        new RegExp(offence),
      ));
});
