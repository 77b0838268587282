/** Keeps the table of docs/reference/trust.md and its tests together. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const page = read("docs/reference/trust.md");
const citations = read("tests/threats/README.md");
const promises = [...page.matchAll(/^\| \*\*.* \| ([^|\n]+) \|$/gm)].flatMap(([, cannot]) => cannot!.split(/(?<=\.) /));
const tests = [...citations.matchAll(/^\| (\d+) \| `(.+?)` \| (.+) \|$/gm)];

describe("the table of the threat model", () => {
  it("the threat model cites a test for each claim about what a credential cannot do", () => {
    assert.ok(promises.length > 0);
    for (const promise of promises) assert.match(promise, /\[\d+\]/);
    assert.deepEqual(new Set(promises.join().match(/(?<=\[)\d+(?=\])/g)), new Set(tests.map(([, number]) => number)));
  });

  it("the threat model cites only tests that exist", () => {
    for (const [, , file, name] of tests)
      assert.ok(
        ["it", "slowTest", "step"].some((call) => read(file!).includes(`${call}("${name}",`)),
        `${file} has no test "${name}"`,
      );
  });
});
