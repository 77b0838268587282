/** Walks the table of keys: each has an effect (effects.test.ts), or the documents say why not. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { configKeys } from "../../../core/config/schema/keys.ts";
import { assert, describe, it } from "../../support/harness.ts";
import { root } from "../../support/system.ts";

const document = readFileSync(join(root, "docs/reference/differences.md"), "utf8");
const section = document.split("\n## ").find((text) => text.startsWith("Keys without effect")) ?? "";
const patterns = [...section.matchAll(/^\| `(.*?)` \|/gm)]
  .flatMap(([, cell = ""]) => cell.split("`, `"))
  .map((glob) => new RegExp(`^${glob.replaceAll(".", "\\.").replaceAll("*", ".*")}$`));

describe("the list of keys without effect in docs/reference/differences.md", () => {
  it("docs/reference/differences.md lists exactly the config keys that are ignored or unsupported", () => {
    const wrong = configKeys.filter(
      ({ key, status }) => patterns.some((pattern) => pattern.test(key)) !== (status === "idle" || status === "unsupported"),
    );
    assert.deepEqual(wrong, []);
  });
});
