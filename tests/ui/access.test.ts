/** A real Consul with ACLs, behind `consul console`. */
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { type ConsoleCommand, startConsole } from "../support/console-command.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent } from "../support/program.ts";
import { waitFor } from "../support/wait-limit.ts";
import { accessible, closeBrowser, needsChromium, sees, visit } from "./support/browser.ts";
import { button } from "./support/hands.ts";
import { choose, edit } from "./support/keys.ts";

const peer = findPeer("consul");
if ("missing" in peer) console.log(`SKIPPED: ${peer.missing}`);
const nightShift = "4c1e7b52-90d1-4f0e-b7ce-0123456789ab";
const Rules = `service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }
  key_prefix "" { policy = "read" } key_prefix "config/" { policy = "write" }`;

async function signIn(page: Page, token: string): Promise<void> {
  await page.locator(".gate input").fill(token);
  await page.keyboard.press("Enter");
}

describe("a real Consul with ACLs", "missing" in peer ? { skip: peer.missing } : needsChromium, () => {
  let agent: RunningAgent;
  let command: ConsoleCommand;
  const send = async (method: string, path: string, body?: string) =>
    (
      await waitFor(
        () => agent.request(method, `/v1/${path}`, body, { "X-Consul-Token": "root" }),
        ({ status }) => status === 200,
      )
    ).body;

  before(async () => {
    assert.ok("path" in peer);
    const hcl =
      'acl { enabled = true default_policy = "deny" tokens { master = "root" agent = "root" } } ports { grpc = -1 } disable_update_check = true';
    agent = await RunningAgent.start({
      command: peer.path,
      args: ["-dev", "-grpc-port=-1", "-node=real", "-datacenter=fra1", `-hcl=${hcl}`],
    });
    await send("PUT", "acl/policy", JSON.stringify({ Name: "night", Rules }));
    await send(
      "PUT",
      "acl/token",
      JSON.stringify({ Description: "night-shift", SecretID: nightShift, Policies: [{ Name: "night" }] }),
    );
    for (const key of ["config/a", "other/b"]) await send("PUT", `kv/${key}`, "one\ntwo");
    command = await startConsole(agent.ports.http);
  });
  after(() => Promise.all([closeBrowser(), command.stop(), agent.stop()]));

  it("`consul console` signs in to Consul with a token, returns to the page and shows its permissions", () =>
    visit(`${command.url}fra1/kv/config/a`, {}, async (page) => {
      const addresses: string[] = [];
      page.on("request", (request) => addresses.push(request.url()));
      await sees(page, "Sign in to fra1");
      await page.keyboard.type(nightShift.slice(0, 24));
      await sees(page, "A token has 36 characters; this one has 24. Was the end cut off?");
      await accessible(page);
      await signIn(page, nightShift.replace("4", "5"));
      await sees(page, "The agent does not know this token.");
      await signIn(page, nightShift);

      await edit(page, "ONE\ntwo");
      await send("PUT", "kv/config/a", "one\nTWO");
      for (const name of ["Save", "Merge and review", "Save"]) await button(page, name).click();
      await sees(page, "All saved");
      assert.equal(await send("GET", "kv/config/a?raw"), "ONE\nTWO");
      assert.equal(await page.getByText("History").count(), 0);

      await page.goto(`${command.url}fra1/kv/other/b`);
      await choose(page, "Delete…");
      await button(page, "Delete 1 key").click();
      await sees(page, "Your token may not do this.");

      await page.getByRole("link", { name: "Settings" }).click();
      await sees(page, /^night-shift · /);
      await sees(page, "only below config/");
      await page.locator("td:nth-child(2):empty").first().waitFor({ state: "detached" });
      assert.deepEqual(await page.locator("td:nth-child(2)").allInnerTexts(), [
        "yes",
        "none found",
        "yes",
        "none found",
        "yes",
        "only below config/",
        "not allowed",
        "not allowed",
        "not allowed",
      ]);
      await accessible(page);
      assert.ok(![...addresses, await page.evaluate(() => JSON.stringify(localStorage))].join().includes(nightShift));
      await button(page, "Sign out").click();
      await sees(page, "Sign in to fra1");
      assert.ok(!(await page.evaluate(() => JSON.stringify(sessionStorage))).includes(nightShift));
    }));

  it("`consul console` shows the missing ACL rule instead of an empty list to an anonymous user", () =>
    visit(command.url.href, { language: "zh", theme: "dark", screen: "phone" }, async (page) => {
      await sees(page, "此数据中心需要令牌。");
      await accessible(page);
      await button(page, "暂不登录").click();
      for (const [key, resource] of Object.entries({ k: "key", l: "session", s: "service", n: "node" })) {
        await page.keyboard.type(`g${key}`);
        await sees(page, `${resource}_prefix "" { policy = "read" }`);
      }
      await accessible(page);
    }));

  it("`consul console` explains Consul's refusal of a rule, and notices that its token is deleted", async () => {
    const token = JSON.parse(await send("PUT", "acl/token", JSON.stringify({ Policies: [{ Name: "global-management" }] })));
    await visit(`${command.url}fra1/access/policies?new`, {}, async (page) => {
      await signIn(page, token.SecretID);
      await page.getByLabel("Name").fill("shop");
      await page.getByLabel("Rules").fill('key_prefix "shop/" { policy = "wrte" }');
      await button(page, "Save").click();
      await sees(page, 'A rule has the unknown level "wrte".');
      assert.doesNotMatch(await page.locator("main").innerText(), /KeyRule/);
      await send("DELETE", `acl/token/${token.AccessorID}`);
      await sees(page, "Your token was deleted or has expired.");
    });
  });

  it("`consul console` does not offer to stay signed in", () =>
    visit(command.url.href, {}, async (page) => {
      await sees(page, "This datacenter asks for a token.");
      assert.equal(await page.getByRole("switch").count(), 0);
    }));

  it("`consul console` shows a real Consul agent's metrics, log and join command", () =>
    visit(`${command.url}fra1/agent`, {}, async (page) => {
      await signIn(page, "root");
      await sees(page, "This agent reports no limit.");
      await sees(page.locator(".release"), "Consul 1.8.7");
      await sees(page, "Following the log.");
      await send("PUT", "agent/service/register", JSON.stringify({ Name: "logged" }));
      await sees(page.getByRole("log"), "service=logged");
      await send("PUT", "agent/service/deregister/logged");
      await page.keyboard.type("gn");
      await button(page, "Add a node").click();
      await sees(page, `-retry-join=127.0.0.1:${agent.ports.serfLan}`);
    }));

  it("`consul console -token` releases a lock and edits a token without a sign-in", async () => {
    const { ID } = JSON.parse(await send("PUT", "session/create"));
    await send("PUT", `kv/leader?acquire=${ID}`, "me");
    const lending = await startConsole(agent.ports.http, "-token=root");
    await visit(lending.url.href, {}, async (page) => {
      await page.waitForURL(/fra1\/overview$/);
      await page.getByRole("link", { name: "Locks" }).click();
      for (const name of ["Release leader", "Release the lock"]) await button(page, name).click();
      await sees(page, "0 held · 0 waiting");
      for (const name of ["Access", "night-shift"]) await page.getByRole("link", { name }).click();
      await page.getByLabel("Description").fill("day-shift");
      await button(page, "Save").click();
      await sees(page, "Saved day-shift");
    }).finally(lending.stop);
    assert.equal(await send("GET", "kv/leader?raw"), "me");
  });
});
