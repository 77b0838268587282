/** What the web UI does when its token changes or ends. */
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { hcl, managementSecret } from "../support/acl.ts";
import { assert, describe, it } from "../support/harness.ts";
import { accessible, closeBrowser, needsChromium, sees, visit } from "./support/browser.ts";
import { button, heading, titled } from "./support/hands.ts";
import { edit } from "./support/keys.ts";
import { SecuredAgent, signIn } from "./support/secured.ts";

const staffRules = hcl("key_prefix:hr/:write node_prefix::read service_prefix::read");
const everyPage = "overview services nodes kv locks intentions config access cluster agent events settings".split(" ");
const tokenEnded = "Your token was deleted or has expired.";

/** Returns the entries that the palette lists before anything is typed. */
async function recentPages(page: Page): Promise<string> {
  await page.keyboard.press("Control+k");
  const text = await page.getByRole("listbox").innerText();
  await page.keyboard.press("Escape");
  return text;
}

/** Opens a page without a reload. */
async function goTo(page: Page, name: string): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.getByRole("combobox").fill(name);
  await page
    .getByRole("option", { name: new RegExp(`^${name}`) })
    .first()
    .click();
}

const stored = (page: Page) => page.evaluate(() => JSON.stringify([localStorage, sessionStorage]));

describe("the end of a token", needsChromium, () => {
  let agent: SecuredAgent;
  const staySignedIn = async (page: Page, secret: string) => {
    await page.getByRole("switch", { name: "Stay signed in" }).click();
    await signIn(page, secret);
  };
  const openTab = async (beside: Page, path: string) => {
    const tab = await beside.context().newPage();
    await tab.goto(agent.url(path));
    return tab;
  };

  before(async () => {
    agent = await SecuredAgent.start();
    await agent.send("PUT", "kv/hr/salaries", "plenty");
    for (const Name of ["payroll", "shop", "web"]) await agent.send("PUT", "agent/service/register", { Name });
  });
  after(() => Promise.all([closeBrowser(), agent.stop()]));

  it("the web UI leads every tab to the sign-in page, with the reason, when its token is deleted", async () => {
    const token = await agent.tokenWith(staffRules);
    await visit(agent.url("kv/hr/salaries"), {}, async (first) => {
      await staySignedIn(first, token.SecretID);
      const second = await openTab(first, "services");
      await sees(second, "payroll");
      await agent.send("DELETE", `acl/token/${token.AccessorID}`);
      for (const tab of [second, first]) {
        await tab.bringToFront();
        await sees(tab, tokenEnded);
        await titled(tab, "Sign in");
        assert.ok(!(await stored(tab)).includes(token.SecretID));
      }
      await accessible(first);
      await signIn(first, managementSecret);
      await sees(first, "plenty");
    });
  });

  it("the web UI leads to the sign-in page, in Chinese too, when its token expires", async () => {
    const token = await agent.tokenWith(staffRules, { ExpirationTTL: "1m" });
    await agent.visitWith(token.SecretID, "kv/hr/salaries", { language: "zh" }, async (page) => {
      await sees(page, "plenty");
      await page.getByText("您的令牌已被删除或已过期。").waitFor({ timeout: 120_000 });
      await page.getByRole("button", { name: "暂不登录" }).click();
      await sees(page, "实时");
    });
  });

  it("the web UI keeps a token that only the datacenter on screen does not know", () =>
    agent.visitWith(managementSecret, "nodes", {}, async (page) => {
      const refusal = { status: 403, body: "ACL not found", headers: { "X-Consul-KnownLeader": "false" } };
      await page.route(/\/v1\/.*[?&]dc=dc2/, (route) =>
        route.fulfill(route.request().url().includes("status/leader") ? { json: "10.0.0.1:8300" } : refusal),
      );
      await page.goto(agent.url("nodes").replace("dc1", "dc2"));
      await sees(page, "This datacenter does not know your token");
      // The second confirmation shows that the page has acted on the first.
      for (let probes = 0; probes < 2; probes++) await page.waitForResponse(/acl\/token\/self$/);
      await titled(page, "Nodes");
      assert.ok((await stored(page)).includes(managementSecret));
    }));

  it("the web UI forgets recent pages and titles in every tab at sign-out", () =>
    visit(agent.url("services/payroll"), {}, async (first) => {
      await staySignedIn(first, managementSecret);
      await heading(first, "payroll");
      await goTo(first, "hr/salaries");
      await titled(first, "hr/salaries");
      assert.match(await recentPages(first), /payroll/);

      const second = await openTab(first, "nodes");
      await heading(second, "Nodes");
      await goTo(second, "Sign out");
      await first.bringToFront();
      await titled(first, "Sign in");
      assert.doesNotMatch(await recentPages(first), /payroll|salaries/);
      assert.doesNotMatch(await stored(first), /payroll|salaries/);
      await signIn(first, managementSecret);
      await titled(first, "Overview");
    }));

  for (const stays of [false, true])
    for (const ending of ["a sign-out", "another token"])
      it(`${ending} ends a token that ${stays ? "stays signed in" : "one tab holds"} on every page, however its tab was opened`, async () => {
        const limited = await agent.tokenWith(hcl("node_prefix::read"));
        await visit(agent.url("settings"), {}, async (first) => {
          await (stays ? staySignedIn : signIn)(first, managementSecret);
          const openCopy = async (path: string) => {
            const opened = first.waitForEvent("popup");
            await first.evaluate((url) => void open(url), agent.url(path));
            const tab = await opened;
            await tab.locator(".side").waitFor();
            return tab;
          };
          const copy = await openCopy("kv/hr/salaries");
          await sees(copy, "plenty");
          const away = await openCopy("access");
          await away.goto(new URL("/v1/status/leader", agent.url("")).href);

          await first.bringToFront();
          if (ending === "a sign-out") await button(first, "Sign out").click();
          else {
            await first.getByRole("link", { name: "Change" }).click();
            await signIn(first, limited.SecretID);
          }
          await copy.bringToFront();
          await titled(copy, "Sign in");

          const tokensSent = new Set<string | undefined>();
          away.on("request", (request) => tokensSent.add(request.headers()["x-consul-token"]));
          for (const page of everyPage) {
            await away.goto(agent.url(page));
            await titled(away, "Sign in");
          }
          assert.deepEqual([...tokensSent], [undefined]);
          for (const tab of [first, copy, away]) assert.ok(!(await stored(tab)).includes(managementSecret));
        });
      });

  it("a second sign-in with the same token keeps the draft of the first tab", () =>
    agent.visitWith(managementSecret, "kv/hr/salaries", {}, async (first) => {
      await edit(first, "twice as much");
      await staySignedIn(await openTab(first, "sign-in"), managementSecret);
      await first.bringToFront();
      await goTo(first, "Settings");
      await sees(first, "Kept in this browser until you sign out.");
      await first.goBack();
      assert.equal(await first.locator("textarea").inputValue(), "twice as much");
    }));

  it("Back after a sign-out shows no address of the last user", () =>
    agent.visitWith(managementSecret, "services/payroll", {}, async (page) => {
      for (const name of ["hr/salaries", "Settings", "Sign out"]) await goTo(page, name);
      await titled(page, "Sign in");
      for (let step = 0; step < 4; step++) {
        await page.goBack();
        await titled(page, "Overview");
        assert.doesNotMatch(page.url() + (await recentPages(page)), /payroll|salaries/);
      }
    }));

  it("a user who goes on without a token right after a sign-out is not led to the sign-in page again", () =>
    agent.visitWith(managementSecret, "services", {}, async (page) => {
      await sees(page, "payroll");
      const responding = Promise.withResolvers<void>();
      await page.route(/\/v1\//, (route) => responding.promise.then(() => route.continue()));
      await goTo(page, "Sign out");
      await button(page, "Go on without it").click();
      await titled(page, "Overview");

      responding.resolve();
      await sees(page, /Your token may not read services and nodes|This datacenter asks for a token/);
      assert.match(await page.title(), /^Overview/);
    }));

  it("a search of the tokens keeps a secret that is no UUID out of the address", async () => {
    const auditor = await agent.tokenWith('acl = "read"');
    await agent.visitWith(auditor.SecretID, "access", {}, async (page) => {
      await page.getByLabel("Search", { exact: true }).fill("opensesame");
      await sees(page, "Nothing matches");
      assert.doesNotMatch(page.url(), /sesame/);
    });
  });

  it("the web UI drops a tab's token, and its draft, when another tab stays signed in with a new one", async () => {
    const token = await agent.tokenWith(hcl("node_prefix::read"));
    await visit(agent.url("kv/hr/salaries"), {}, async (first) => {
      await staySignedIn(first, managementSecret);
      await edit(first, "twice as much");
      await staySignedIn(await openTab(first, "sign-in"), token.SecretID);
      await first.bringToFront();
      await sees(first, "Your token may not read");
      assert.equal(await first.locator("textarea").count(), 0);
    });
  });

  it("the web UI does not step through the list of services that the previous token has seen", async () => {
    const token = await agent.tokenWith(hcl("node_prefix::read service:shop:read service:web:read"));
    await agent.visitWith(managementSecret, "services", {}, async (page) => {
      await page.getByRole("link", { name: "shop" }).click();
      await goTo(page, "Settings");
      await page.getByRole("link", { name: "Change" }).click();
      await signIn(page, token.SecretID);
      await goTo(page, "shop");
      await heading(page, "shop");
      await page.keyboard.press("[");
      assert.match(page.url(), /services\/shop$/);
    });
  });
});
