/** Sidecars, intentions, topology, config entries and prepared queries, also with a real Consul. */
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { type Fetch, managementSecret, tokenWith } from "../support/acl.ts";
import { type ConsoleCommand, startConsole } from "../support/console-command.ts";
import { assert, describe, it } from "../support/harness.ts";
import { findPeer } from "../support/peer.ts";
import { RunningAgent } from "../support/program.ts";
import { accessible, closeBrowser, needsChromium, sees, tabTo, type Visitor, visit } from "./support/browser.ts";
import { button, heading, lists, press } from "./support/hands.ts";
import { fillIntentions, fillMesh, readOnlyApi } from "./support/mesh.ts";

const field = (page: Page, name: string) => page.getByLabel(name, { exact: true }).and(page.locator("input, textarea"));
const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first();
const call = (page: Page, name: string) => page.locator(".calls li").filter({ has: page.locator(`a.medium:text-is("${name}")`) });

async function type(page: Page, definition: object | string): Promise<void> {
  await field(page, "Definition").fill(typeof definition === "string" ? definition : JSON.stringify(definition, null, 2));
}

/** Changes the text that the page has made of a stored record. */
async function retype(page: Page, from: string, to: string): Promise<void> {
  await type(page, (await field(page, "Definition").inputValue()).replace(from, to));
}

async function confirmDeletion(page: Page, warning: string): Promise<void> {
  await button(page, "Delete…").click();
  await sees(page.getByRole("dialog"), warning);
  await button(page.getByRole("dialog"), "Delete").click();
}

/** Requests with the management token, which must succeed. */
function apiOf(agent: () => RunningAgent) {
  const send = async (method: string, path: string, body?: unknown) => {
    const response = await agent().request(method, path, JSON.stringify(body), { "X-Consul-Token": managementSecret });
    assert.equal(response.status, 200, `${path}: ${response.body}`);
    return JSON.parse(response.body || "null");
  };
  return { send, get: (path: string) => send("GET", path), put: (path: string, body: unknown) => send("PUT", path, body) };
}

type Api = ReturnType<typeof apiOf>;

/** Makes, changes and deletes the intention shop → cart. */
async function managesAnIntention(page: Page, { get }: Api): Promise<void> {
  const isAllowed = async () => (await get("/v1/connect/intentions/check?source=shop&destination=cart")).Allowed;
  await heading(page, "Intentions");
  await button(page, "New intention").waitFor();
  await press(page, "n");
  await field(page, "Source").fill("shop");
  await field(page, "Destination").fill("cart");
  await field(page, "Description").fill("<b>ticket</b> 7");
  assert.ok(await button(page, "Save").isDisabled(), "no action is chosen for the user");
  await tabTo(button(page, "Allow"));
  await press(page, "Enter");
  await accessible(page);
  await button(page, "Save").click();
  await sees(page.locator("tbody"), "<b>ticket</b> 7");
  assert.equal(await isAllowed(), true);

  await link(page, "shop").click();
  for (const name of ["Deny", "Save"]) await button(page, name).click();
  await sees(page.locator("tr", { hasText: "ticket" }), "Deny");
  assert.equal(await isAllowed(), false);

  await link(page, "shop").click();
  await confirmDeletion(page, "The default policy takes its place");
  await sees(page, "Deleted shop → cart");
  assert.deepEqual(await get("/v1/connect/intentions?filter=SourceName==shop"), []);
}

/** Makes, changes and deletes the service-defaults of cart. */
async function managesAnEntry(page: Page, { get, put }: Api): Promise<void> {
  const entry = { Kind: "service-defaults", Name: "cart", Protocol: "http" };
  await button(page, "New config entry").click();
  await type(page, '{ "Kind": "service-defaults"\n  "Name": "cart" }');
  await sees(page, "Line 2, column 3: a comma is missing.");
  await type(page, { ...entry, Protokol: "http" });
  await press(page, "Control+s");
  await sees(page.getByRole("alert"), /invalid config key "Protokol"/);
  assert.match(await field(page, "Definition").inputValue(), /Protokol/);
  await accessible(page);
  await type(page, entry);
  await press(page, "Control+s");
  await heading(page, "cart");

  await button(page, "Edit").click();
  await retype(page, '"http"', '"grpc"');
  await put("/v1/config", { ...entry, Protocol: "http2" });
  await button(page, "Save").click();
  await sees(page.locator(".diff"), "http2");
  assert.equal((await get("/v1/config/service-defaults/cart")).Protocol, "http2");
  await button(page, "Replace it with mine").click();
  await button(page, "Edit").waitFor();
  await sees(page.locator(".src"), "grpc");

  await confirmDeletion(page, "This cannot be undone.");
  await sees(page, "Deleted cart");
  assert.ok(!JSON.stringify(await get("/v1/config/service-defaults")).includes("cart"));
}

/** Makes, executes, changes and deletes a query that has a token. */
async function managesAQuery(page: Page, { get, put }: Api): Promise<void> {
  await page.getByRole("tab", { name: "Prepared queries" }).click();
  await button(page, "New prepared query").click();
  await type(page, { Name: "orders", Token: managementSecret, Service: { Service: "db" } });
  await button(page, "Save").click();
  await button(page, "Execute").click();
  await sees(page, "1 instance of db in dc1.");
  await sees(page, "10.0.9.2:8080");
  await accessible(page);

  const path = `/v1/query/${page.url().split("/").at(-1)}`;
  await button(page, "Edit").click();
  assert.ok(!((await page.content()) + (await field(page, "Definition").inputValue())).includes(managementSecret));
  await retype(page, '"db"', '"api"');
  await put(path, { Name: "orders", Token: managementSecret, Service: { Service: "web" } });
  for (const name of ["Save", "Replace it with mine"]) await button(page, name).click();
  await sees(page, "Saved orders");
  await sees(page.locator(".src"), '"api"');
  const [{ Token, Service }] = await get(path);
  assert.deepEqual([Token, Service.Service], [managementSecret, "api"]);

  await confirmDeletion(page, "fail at once");
  await sees(page, "No prepared queries yet");
}

describe("the service mesh in the web UI", needsChromium, () => {
  let agent: RunningAgent;
  const api = apiOf(() => agent);
  const url = (path: string) => `http://127.0.0.1:${agent.ports.http}${path}`;
  const fetchHere: Fetch = (path, init) => fetch(url(path), init);
  const open = (path: string, act: (page: Page) => Promise<void>, visitor: Visitor & { token?: string } = {}) =>
    visit(url(`/ui/dc1/${path}`), visitor, async (page) => {
      await page
        .locator(".gate input")
        .first()
        .fill(visitor.token ?? managementSecret);
      await page.keyboard.press("Enter");
      await act(page);
    });

  before(async () => {
    const hcl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${managementSecret}" } }`;
    agent = await RunningAgent.start({ args: ["-dev", `-hcl=${hcl}`] });
    await fillMesh(api.put);
    await fillIntentions(api.put);
  });
  after(() => Promise.all([closeBrowser(), agent.stop()]));

  it("the web UI groups sidecars with their services and explains the effect of a failing one", () =>
    open("services", async (page) => {
      await lists(page, "api", "admin", "consul", "db", "web");
      await link(page, "api").click();
      const failing = page.locator(".inst", { hasText: "mesh-2" });
      for (const text of ["Its sidecar proxy is failing", "DNS for the service ignores the sidecar", "Version 2.5.0", "blue"])
        await sees(failing, text);
      await sees(page, "and its nodes, DNS answers with 10.0.9.2, 10.0.9.1.");
      await sees(page, "Calls through the mesh reach one; DNS ignores sidecars, and returns two.");
      await sees(page, "10 if passing, 1 if warning");
      await accessible(page);
      await page.goto(url("/ui/dc1/services/api-sidecar-proxy"));
      await heading(page, "api");

      await page.goto(url("/ui/dc1/nodes/mesh-2"));
      await lists(page, "api", "db");
      await press(page, "d");
      await button(page.getByRole("dialog"), "Remove mesh-2").click();
      await button(page, "Bring back").click();
      await page.locator("tr", { hasText: "db" }).getByText("Sidecar").waitFor();
      await page.locator("tr", { hasText: "api" }).getByText("Critical").first().waitFor();
    }));

  it("the Intentions page sorts by precedence and explains whether one service may call another", () =>
    open("intentions", async (page) => {
      await lists(page, "admin", "api", "web", "api", "* (all services)", "db");
      await sees(page, "Without an intention, a connection is denied.");
      const cases = [
        ["web", "api", "web may call api", "The intention web → api decides, with precedence 9."],
        ["web", "db", "web may not call db", "The intention * → db decides, with precedence 8."],
        ["db", "web", "db may not call web", "No intention applies, so the default policy decides."],
        ["admin", "api", "It depends on the request", "GET HEAD, PathPrefix /v1/"],
      ] as const;
      for (const [source, destination, ...response] of cases) {
        await field(page, "Source").fill(source);
        await field(page, "Destination").fill(destination);
        await press(page, "Enter");
        for (const text of response) await sees(page, text);
      }
      await accessible(page);
      await field(page, "Search intentions").fill("audit");
      await lists(page, "* (all services)", "db");
    }));

  it("the Intentions page creates, updates and deletes an intention", () =>
    open("intentions", (page) => managesAnIntention(page, api)));

  it("the Intentions page preserves L7 permissions on edit and does not overwrite a concurrent change", () =>
    open("intentions/default:admin:default:api", async (page) => {
      await field(page, "Description").fill("Read only");
      await button(page, "Save").click();
      await sees(page, "Saved admin → api");
      const exact = (source: string) => `/v1/connect/intentions/exact?source=${source}&destination=api`;
      const { Permissions, Description } = await api.get(exact("admin"));
      assert.deepEqual([Permissions, Description], [readOnlyApi, "Read only"]);

      await page.goto(url("/ui/dc1/intentions/web/api"));
      await field(page, "Description").fill("Mine");
      await api.put(exact("web"), { Action: "allow", Description: "Theirs" });
      await button(page, "Save").click();
      await sees(page.locator(".notices"), "Somebody has changed this intention meanwhile.");
      assert.equal((await api.get(exact("web"))).Description, "Theirs");

      await page.goto(url("/ui/dc1/intentions/admin/api"));
      await link(page, "Edit them in the config entry").click();
      await button(page, "Edit").click();
      await retype(page, '"HEAD"', '"OPTIONS"');
      await button(page, "Save").click();
      await sees(page, "Saved api");
      assert.deepEqual((await api.get(exact("admin"))).Permissions[1].HTTP.Methods, ["GET", "OPTIONS"]);
    }));

  it("the Intentions page preserves the ID and Meta of a legacy intention", async () => {
    const body = { SourceName: "web", DestinationName: "old", Action: "deny", Meta: { team: "a" } };
    const { ID } = await api.send("POST", "/v1/connect/intentions", body);
    await open(`intentions/${ID}`, async (page) => {
      for (const name of ["Allow", "Save"]) await button(page, name).click();
      await sees(page, "Saved web → old");
      await page.goto(url("/ui/dc1/intentions/admin/old"));
      for (const name of ["Deny", "Save"]) await button(page, name).click();
      await sees(page, "Saved admin → old");
    });
    const { Action, Meta } = await api.get(`/v1/connect/intentions/${ID}`);
    assert.deepEqual([Action, Meta], ["allow", body.Meta]);
  });

  it("the Topology tab shows a service's upstreams and downstreams and creates a missing intention", () =>
    open("services/api/topology", async (page) => {
      const expected = {
        web: ["1 of 1 healthy", "Allowed", "web → api"],
        admin: ["L7 permissions"],
        db: ["Denied", "* → db"],
        mailer: ["Not registered", "Denied", "by the default policy"],
        archive: ["In the datacenter ams1"],
      };
      for (const [name, texts] of Object.entries(expected)) for (const text of texts) await sees(call(page, name), text);
      await accessible(page);
      await call(page, "db").getByText("Create intention").click();
      for (const name of ["Allow", "Save"]) await button(page, name).click();
      for (const text of ["Allowed", "api → db"]) await sees(call(page, "db"), text);
      await link(page, "api → db").click();
      await confirmDeletion(page, "The intention * → db takes its place: Deny.");
      await sees(page, "Deleted api → db");
    }));

  it("the Topology tab shows the inferred calls of a Connect-native service", async () => {
    await api.put("/v1/catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service: { Service: "bot", Port: 80, Connect: { Native: true } },
    });
    await api.put("/v1/connect/intentions/exact?source=bot&destination=web", { Action: "allow" });
    await open("services/web/topology", (page) => sees(call(page, "bot"), "inferred"));
  });

  it("the Config page creates, updates and deletes config entries and prepared queries", () =>
    open("config", async (page) => {
      await managesAnEntry(page, api);
      await managesAQuery(page, api);
    }));

  it("the Config page executes a prepared query template and keeps a draft across navigation", async () => {
    const template = { Name: "any-", Template: { Type: "name_prefix_match" }, Service: { Service: `\${name.suffix}` } };
    const { ID } = await api.send("POST", "/v1/query", template);
    await open(`config/queries/${ID}`, async (page) => {
      await field(page, "Name to look up").fill("any-admin");
      await press(page, "Enter");
      await sees(page, "1 instance of admin in dc1.");
      await button(page, "Edit").click();
      await type(page, "{ half");
      await link(page, "Locks").click();
      await heading(page, "Locks");
      await page.goBack();
      assert.equal(await field(page, "Definition").inputValue(), "{ half");
    });
  });

  it("the Config page offers a valid example for each of its ten config entry kinds", () =>
    open("config/entries?new", async (page) => {
      await field(page, "Definition").waitFor();
      const kinds = await page.locator("select option").allTextContents();
      assert.equal(kinds.length, 10);
      for (const kind of kinds) {
        await page.getByLabel("Kind", { exact: true }).selectOption(kind);
        await sees(page.locator(".src"), `"${kind}"`);
        await api.put("/v1/config", JSON.parse(await field(page, "Definition").inputValue()));
      }
    }));

  it("the web UI does not save a prepared query with a redacted token, and reports denied intention reads", async () => {
    const body = { Name: "secret", Token: managementSecret, Service: { Service: "db" } };
    const { ID } = await api.send("POST", "/v1/query", body);
    const token = await tokenWith(fetchHere, 'query_prefix "" { policy = "write" }');
    const act = async (page: Page) => {
      await button(page, "Edit").click();
      await button(page, "Save").click();
      await sees(page.getByRole("alert"), "saving cannot keep it");
      await page.goto(url("/ui/dc1/intentions"));
      await sees(page, "Your token sees no intentions");
    };
    await open(`config/queries/${ID}`, act, { token });
    assert.equal((await api.get(`/v1/query/${ID}`))[0].Token, managementSecret);
  });

  it("the Intentions page does not confuse names that differ by a trailing space or a namespace", () =>
    open("intentions/web%20/cache", async (page) => {
      for (const name of ["Allow", "Save"]) await button(page, name).click();
      await sees(page, "Saved web");
      assert.equal((await api.get("/v1/connect/intentions/check?source=web&destination=cache")).Allowed, false);
      await page.goto(url("/ui/dc1/intentions?source=web&destination=default/api"));
      await sees(page.locator(".answer"), "the page cannot ask about this name");
    }));

  it("the Topology tab warns that ACLs may hide downstreams instead of reporting none", async () => {
    const token = await tokenWith(fetchHere, 'service "db" { policy = "read" } node_prefix "" { policy = "read" }');
    const act = async (page: Page) => {
      await sees(page, "There may be calls of proxies that your token may not read.");
      assert.equal(await page.getByText("No proxy has db as an upstream.").count(), 0);
    };
    await open("services/db/topology", act, { token });
  });

  it("the web UI rejects a config entry write that would round a large number or drop Meta", async () => {
    const entry = { Kind: "service-intentions", Name: "ledger", Meta: { team: "a" }, Sources: [{ Name: "web", Action: "deny" }] };
    await api.put("/v1/config", entry);
    await open("intentions/web/ledger", async (page) => {
      await confirmDeletion(page, "The default policy takes its place");
      await sees(page, "Nothing was deleted.");
      await press(page, "Escape");
      await link(page, "Config").click();
      await button(page, "New config entry").click();
      await type(page, '{ "Kind": "proxy-defaults", "Name": "global", "Config": { "id": 9007199254740993 } }');
      await button(page, "Save").click();
      await sees(page, "as large as that in Config.id");
    });
    assert.deepEqual((await api.get("/v1/config/service-intentions/ledger")).Meta, entry.Meta);
    await api.send("DELETE", "/v1/config/service-intentions/ledger");
  });

  it("the web UI discards unsaved drafts on sign-out", async () => {
    await api.put("/v1/kv/password", "hunter2");
    await open("config/entries/service-defaults/api", async (page) => {
      await button(page, "Edit").click();
      await type(page, "{ hunter2");
      await link(page, "Key/value").click();
      await link(page, "password").click();
      await button(page, "Edit").click();
      await page.locator("textarea").fill("hunter2, edited");
      const warnsOnLeaving = () => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
      await page.locator('.side a[href$="/settings"]').first().click();
      assert.equal(await warnsOnLeaving(), true);
      await button(page, "Sign out").click();
      await sees(page, "Discard your changes?");
      await button(page, "Discard").click();
      await sees(page, "This datacenter asks for a token.");
      assert.equal(await warnsOnLeaving(), false);
    });
  });

  it("the web UI explains that intentions, config entries and prepared queries are unavailable on a 501", () =>
    open("services/api", async (page) => {
      await heading(page, "api");
      await page.route(/v1\/(connect|config|query)/, (route) => route.fulfill({ status: 501, body: "Not implemented" }));
      await page.getByRole("tab", { name: "Topology" }).click();
      await sees(call(page, "db"), "The intentions could not be read.");
      await press(page, "g i");
      await sees(page, "This agent has no service mesh");
      await press(page, "g f");
      await sees(page, "This agent serves no config entries");
      await page.getByRole("tab", { name: "Prepared queries" }).click();
      await sees(page, "This agent serves no prepared queries");
    }));

  it("the service mesh pages are accessible in Chinese and dark mode on the narrowest screen", () => {
    const pages = {
      "intentions?source=admin&destination=api": "取决于具体请求",
      "intentions/admin/api": "/v1/secrets",
      "services/api/topology": "依据默认策略",
      "services/api": "版本 2.5.0",
      config: "service-intentions",
      "config/entries/service-intentions/api": "Sources",
      "config/queries?new": "nearest-web",
    };
    const act = async (page: Page) => {
      await page.locator(".dock").waitFor();
      for (const [path, text] of Object.entries(pages)) {
        await page.goto(url(`/ui/dc1/${path}`));
        await sees(page, text);
        await accessible(page);
      }
    };
    return open("intentions", act, { language: "zh", theme: "dark", screen: "narrowest" });
  });
});

describe("the service mesh in a secondary datacenter", needsChromium, () => {
  const agents: RunningAgent[] = [];
  after(() => Promise.all([closeBrowser(), ...agents.map((agent) => agent.stop())]));

  it("the web UI of a secondary datacenter saves intentions and config entries to the primary", async () => {
    const primary = await RunningAgent.start();
    agents.push(primary);
    const api = apiOf(() => primary);
    await fillMesh(api.put);
    await fillIntentions(api.put);
    const args = [
      "-dev",
      "-datacenter=dc2",
      '-hcl=primary_datacenter = "dc1"',
      `-retry-join-wan=127.0.0.1:${primary.ports.serfWan}`,
    ];
    const secondary = await RunningAgent.start({ args });
    agents.push(secondary);
    await visit(`http://127.0.0.1:${secondary.ports.http}/ui/dc2/intentions`, {}, async (page) => {
      await link(page, "web").click();
      for (const name of ["Deny", "Save"]) await button(page, name).click();
      await sees(page, "Saved web → api");
      await press(page, "g f");
      await link(page, "api").click();
      await button(page, "Edit").click();
      await retype(page, '"http"', '"grpc"');
      await button(page, "Save").click();
      await sees(page, "Saved api");
    });
    assert.equal((await api.get("/v1/connect/intentions/exact?source=web&destination=api")).Action, "deny");
    assert.equal((await api.get("/v1/config/service-defaults/api")).Protocol, "grpc");
  });
});

const peer = findPeer("consul");
if ("missing" in peer) console.log(`SKIPPED: ${peer.missing}`);

describe("the service mesh of a real Consul", "missing" in peer ? { skip: peer.missing } : needsChromium, () => {
  let agent: RunningAgent;
  let command: ConsoleCommand;
  const api = apiOf(() => agent);

  before(async () => {
    assert.ok("path" in peer);
    agent = await RunningAgent.start({
      command: peer.path,
      args: ["-dev", "-hcl=ports { grpc = -1 } disable_update_check = true"],
    });
    await fillMesh(api.put);
    command = await startConsole(agent.ports.http);
  });
  after(() => Promise.all([closeBrowser(), command.stop(), agent.stop()]));

  it("`consul console` shows a real Consul's topology and edits intentions, config entries and queries", () =>
    visit(`${command.url}dc1/services/api/topology`, {}, async (page) => {
      await sees(page, "these are only the upstreams that proxies declare");
      await sees(call(page, "web"), "Allowed");
      await api.send("POST", "/v1/connect/intentions", { SourceName: "*", DestinationName: "db", Action: "deny" });
      for (const text of ["Denied", "* → db"]) await sees(call(page, "db"), text);
      await press(page, "g i");
      await sees(page, "Without an intention, a connection is allowed.");
      await managesAnIntention(page, api);
      await press(page, "g f");
      await managesAnEntry(page, api);
      await managesAQuery(page, api);
    }));
});
