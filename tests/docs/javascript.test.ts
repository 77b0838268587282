/**
 * The recipes, and the shell sessions of the JavaScript guides. They run in a project that is set
 * up as the embedding guide says.
 */
import { existsSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, type TestContext } from "node:test";
import { assert, describe, it } from "../support/harness.ts";
import { listingsOf, Page } from "../support/listings.ts";
import { root, run, temporaryFolder } from "../support/program.ts";
import { missingTerminal, openTerminal } from "../support/terminal.ts";
import { waitFor } from "../support/wait-limit.ts";

const home = temporaryFolder();
const project = join(home, "my-app");

async function installPackage(): Promise<void> {
  const commands = new Page("docs/guides/embedding.md").take("npm pack").replaceAll("~", home);
  const { code, stderr } = await run("sh", ["-ec", commands], { cwd: root, env: { npm_config_offline: "true" } });
  assert.equal(code, 0, stderr);
  // Some pages have the reader install these from the registry.
  for (const name of ["consul", "croner", "express", "zod"]) {
    symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
  }
}

/** Opens a terminal in an empty folder of the project. */
async function openPage(test: TestContext, page: string, heading?: string) {
  const folder = mkdtempSync(join(project, "page-"));
  const terminal = await openTerminal(test);
  await terminal.type(`cd "${folder}"; export NO_COLOR=1 npm_config_offline=true`);
  const listings = [...listingsOf(`docs/${page}.md`, heading)];
  const follow = async (count: number) => {
    assert.notEqual(count, 0, `${page} has no such listing left`);
    for (const listing of listings.splice(0, count)) await terminal.follow(listing);
  };
  return {
    /** Follows the page up to and including the next listing that contains `text`. */
    followThrough: (text: string) => follow(listings.findIndex(({ code }) => code.includes(text)) + 1),
    followToEnd: () => follow(listings.length),
    outputOf: async (command: string) => (await terminal.type(command)).printed,
    /** A background job creates its log some time after the shell has shown its next prompt. */
    async linesOf(file: string) {
      const path = join(folder, file);
      return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
    },
  };
}

describe("the recipes and JavaScript guides", { skip: missingTerminal(), concurrency: 2 }, () => {
  before(installPackage);

  it("a .js file can import the package after the embedding guide's installation steps", async () => {
    writeFileSync(join(project, "first.js"), 'import { createClient } from "proconsul/client";\nawait createClient;');
    const { code, stderr } = await run("node", ["first.js"], { cwd: project });
    assert.deepEqual([code, stderr], [0, ""]);
  });

  it("the lock guide's examples run, with one leader at a time and one run for each scheduled time", async (test) => {
    const page = await openPage(test, "guides/sessions");
    await page.outputOf('alias consul="npx consul"');
    await page.followThrough("worker.mjs b");
    await waitFor(
      () => page.outputOf("curl -s localhost:8500/v1/session/list | jq length"),
      (contenders) => contenders === "2\n",
    );
    await page.followThrough("for replica");

    const readLog = async () => (await page.linesOf("cron.log")).map((line) => line.split(" ") as [string, string]);
    const triedByAll = (log: readonly [string, string][]) =>
      [...Map.groupBy(log, ([time]) => time).values()].filter(({ length }) => length === 3);
    const log = await waitFor(readLog, (log) => triedByAll(log).length >= 3);
    for (const tries of triedByAll(log)) {
      assert.deepEqual(tries.map(([, outcome]) => outcome).sort(), ["runs", "skips", "skips"]);
    }

    const lines = (await page.linesOf("workers.log")).map((line) => line.split(" with fence "));
    assert.equal(lines.map(([event]) => event).join(), "a leads,a stops,b leads,b stops");
    const [a = 0, b = 0] = lines.flatMap(([, fence]) => (fence ? Number(fence) : []));
    assert.ok(a < b, `the fences are ${a} and ${b}`);
    await page.followToEnd();
  });

  it("the zero-downtime recipe replaces a service under load without a failed POST", async (test) => {
    const page = await openPage(test, "recipes/deploys", "Rolling deploy");
    await page.followThrough("kill $old");
    const callsAtExit = (await page.linesOf("calls.log")).length;
    const calls = await waitFor(
      () => page.linesOf("calls.log"),
      ({ length }) => length > callsAtExit + 50,
    );
    assert.deepEqual([...new Set(calls)], ["200 v1", "200 v2"]);
    await page.followToEnd();
  });

  it("the canary recipe sends a tenth of the calls to the new version, rolls back, promotes and fails over", async (test) => {
    const page = await openPage(test, "recipes/deploys", "Canary and blue-green");
    await page.followThrough("split.mjs v1 v2 10\n");
    const counts = await page.outputOf("node count.mjs");
    // The mean is 50, and the standard deviation 6.7.
    assert.ok(Math.abs(Number(/v2: (\d+)/.exec(counts)?.[1]) - 50) <= 35, counts);
    await page.followToEnd();
  });

  it("the feature flag recipe applies a change without a restart, and keeps it after a bad value or agent loss", async (test) => {
    await (await openPage(test, "recipes/feature-flags")).followToEnd();
  });

  it("the node-consul recipe prints the same with npm's consul package and with proconsul/client", async (test) => {
    await (await openPage(test, "recipes/frameworks", "From node-consul")).followToEnd();
  });

  it("the fetch guide's ES module and CommonJS callers reach their service by name", async (test) => {
    await (await openPage(test, "guides/fetch")).followThrough("$ node orders.cjs");
  });

  it("the replica guide's agent copies a key, and serves it after its origin has left", async (test) => {
    await (await openPage(test, "guides/follow")).followThrough("consul leave");
  });
});
