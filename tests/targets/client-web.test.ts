/** The client's suite in workerd, without its compatibility with Node, and in Chromium. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before } from "node:test";
import type { Page } from "playwright-core";
import { caseNames, suiteConfig } from "../adapters/client/suite.ts";
import type { AgentHandle } from "../support/embedded.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, temporaryFolder } from "../support/program.ts";
import { waitLimit } from "../support/wait-limit.ts";
import { workerdPath } from "../support/workerd.ts";
import { closeBrowser, needsChromium, newProfile } from "../ui/support/browser.ts";
import { bundleForWeb } from "./web/bundle.ts";

const suite = await bundleForWeb("tests/adapters/client/suite.ts");
const read = (file: string): string => readFileSync(join(root, file), "utf8");

/** The date is the earliest that docs/guides/client.md allows. */
const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "internet", network = (allow = ["local"])),
  (name = "main", worker = (
    compatibilityDate = "2024-11-11",
    modules = [(name = "worker", esModule = embed "worker.js"), (name = "suite", esModule = embed "suite.js")]))]);`;

describe("proconsul/client in workerd", () => {
  it("proconsul/client passes its test suite in workerd", async () => {
    await using agent = await createAgent({ config: suiteConfig });
    const cwd = temporaryFolder();
    const worker = `import { caseNames, runCase } from "suite";
export default { async test() { for (const name of caseNames) console.log(name), await runCase(name, "${agent.url}"); } };`;
    for (const [file, text] of Object.entries({ "config.capnp": config, "worker.js": worker, "suite.js": suite }))
      writeFileSync(join(cwd, file), text);
    const { code, stdout, stderr } = await run(workerdPath(), ["test", "config.capnp"], { cwd });
    assert.equal(code, 0, stdout + stderr);
    assert.deepEqual(stdout.trim().split("\n"), caseNames);
  });
});

describe("proconsul/client in Chromium", needsChromium, () => {
  let agent: AgentHandle;
  let page: Page;
  const imported = (code: string): string => `import("data:text/javascript;base64,${Buffer.from(code).toString("base64")}")`;
  before(async () => {
    agent = await createAgent({ config: suiteConfig });
    page = await (await newProfile({})).newPage();
    await page.goto(`${agent.url}/v1/status/leader`);
  });
  after(() => closeBrowser().then(agent.stop));

  for (const name of caseNames)
    it(name, () => page.evaluate<void>(`${imported(suite)}.then(({ runCase }) => runCase("${name}", location.origin))`));

  it("proconsul/client in Chromium watches a cross-origin agent configured as in the client guide", async () => {
    const listing = /```json\n(.*?)```/s.exec(read("docs/guides/client.md"))![1]!;
    await using other = await createAgent({ config: JSON.parse(listing.replace("https://app.example.com", agent.url!)) });
    const client = `createBasicClient({ address: "${other.url}", timeout: ${waitLimit}, onError(error) { throw error; } })`;
    const first = `${imported(read("dist/client-basic.mjs"))}.then(({ createBasicClient }) => ${client}.kv.watchList("").next())`;
    assert.deepEqual(await page.evaluate(first), { value: [], done: false });
  });
});
