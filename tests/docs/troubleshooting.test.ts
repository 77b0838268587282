/** docs/guides/troubleshooting.md has an entry for each warning, and quotes real error messages. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { isPluginCode, type WarningType } from "../../core/warnings/warnings.ts";
import { assert, describe, it } from "../support/harness.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const guide = readFileSync(join(root, "docs/guides/troubleshooting.md"), "utf8");
const [warningEntries = "", errorEntries = ""] = guide.split("\n## Error messages\n");

/** Headings of the form "### `text`" that are followed by a paragraph. */
const entriesOf = (section: string): string[] => [...section.matchAll(/^### `(.+)`\n\n(?!#)\S/gm)].map(([, text]) => text!);

async function builtInWarningTypes(): Promise<readonly WarningType[]> {
  const ofCore = readdirSync(join(root, "core/warnings")).map((name) => join(root, "core/warnings", name));
  const ofPlugins = readdirSync(join(root, "plugins")).map((name) => join(root, "plugins", name, "warnings.ts"));
  const modules = await Promise.all([...ofCore, ...ofPlugins].filter(existsSync).map((path) => import(pathToFileURL(path).href)));
  return modules.flatMap(Object.values).filter((value) => typeof value.remedy === "string");
}

function productSource(): string {
  const files = ["core", "plugins", "adapters"].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => join(root, folder, name)),
  );
  const sources = files.filter((path) => path.endsWith(".ts") && !path.includes("node_modules"));
  return sources.map((path) => readFileSync(path, "utf8")).join("\n");
}

describe("the troubleshooting guide", () => {
  it("the troubleshooting guide has exactly one entry for each built-in warning code", async () => {
    const codes = (await builtInWarningTypes()).map(({ code }) => code);
    const documented = entriesOf(warningEntries).filter((code) => !isPluginCode(code));
    assert.deepEqual(documented.sort(), codes.sort());
  });

  it("each built-in warning code has a hyphen and no dot, unlike a check of doctor or a plugin's code", async () => {
    for (const { code } of await builtInWarningTypes()) assert.match(code, /^[a-z0-9]+(-[a-z0-9]+)+$/);
  });

  it("each error message of the troubleshooting guide occurs in the product", () => {
    const source = productSource();
    const messages = entriesOf(errorEntries);
    assert.ok(messages.length > 0);
    assert.deepEqual(
      messages.filter((message) => !source.includes(message)),
      [],
    );
  });
});
