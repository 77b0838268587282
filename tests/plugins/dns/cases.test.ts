/**
 * Runs the scripts in tests/cases/dns. With REWRITE=1 in the environment, the actual output
 * replaces the expected output.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";
import { bench, runBlock } from "./script.ts";

const folder = join(root, "tests/cases/dns");

describe("DNS answers", () => {
  for (const file of readdirSync(folder).filter((name) => name.endsWith(".txt"))) {
    it(`DNS responses match the case file: ${file.replace(".txt", "").replaceAll("-", " ")}`, async () => {
      const path = join(folder, file);
      const original = readFileSync(path, "utf8");
      const rewritten: string[] = [];
      const on = bench();
      for (const block of original.trim().split(/\n{2,}/)) {
        const lines = block.split("\n");
        const rule = lines.indexOf("----");
        const commands = rule < 0 ? lines : lines.slice(0, rule);
        const printed = await runBlock(
          on,
          commands.filter((line) => !line.startsWith("#")),
        );
        rewritten.push([...commands, ...(printed.length === 0 ? [] : ["----", ...printed])].join("\n"));
        if (process.env["REWRITE"] === undefined)
          assert.deepEqual(printed, rule < 0 ? [] : lines.slice(rule + 1), `after ${commands.at(-1)}`);
      }
      if (process.env["REWRITE"] !== undefined) writeFileSync(path, `${rewritten.join("\n\n")}\n`);
    });
  }
});
