/** Keeps the tables of README.md and their tests together. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { assert, describe, it } from "../support/harness.ts";
import { root } from "../support/system.ts";

const page = readFileSync(join(root, "tests/restrictions/README.md"), "utf8");
const rows = page.split("\n").filter((line) => line.startsWith("| ") && !line.startsWith("| restriction |"));
const testsCitedIn = (text: string): string[] => text.match(/(?<=`tests\/)[^`]+(?=\.test\.ts`)/g) ?? [];

describe("the list of restrictions", () => {
  it("every row of the list of restrictions cites a test", () => {
    assert.ok(rows.length > 0);
    for (const row of rows) assert.notDeepEqual(testsCitedIn(row), [], row);
  });

  // `scripts/check style` verifies that the files exist.
  it("`npm test` runs every test file that the list of restrictions cites", async () => {
    const { chooseJobs } = await import(pathToFileURL(join(root, "scripts/testing/tiers.ts")).href);
    const cited = [...new Set(testsCitedIn(page))];
    const options = { tier: "default", filters: [], runtime: "node" };
    const jobs: readonly { readonly tests: readonly string[] }[] = chooseJobs(cited, options);
    assert.deepEqual(jobs.flatMap(({ tests }) => tests).sort(), cited.sort());
  });
});
