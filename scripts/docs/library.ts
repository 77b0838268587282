// docs/reference/library, which TypeDoc writes as typedoc.json says. TypeDoc fails if a public
// member has no docstring, or if a signature mentions a type that no stable entry point exports.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { libraryEntries } from "../packaging/manifest.mjs";
import { run } from "../setup/process.mjs";
import { runtimePath } from "../setup/runtimes.mjs";
import { installTool } from "../setup/tools.mjs";

export const libraryFolder = "docs/reference/library";

const outputFolder = ".build/typedoc";

/** Resolves with the text of each page, by its path. */
export async function libraryPages(): Promise<Map<string, string>> {
  const typedoc = join(await installTool("typedoc"), "node_modules/typedoc/bin/typedoc");
  run(await runtimePath("node"), [typedoc, "--out", outputFolder]);

  const files = readdirSync(outputFolder);
  // An entry point that typedoc.json lacks would escape every check.
  for (const { subpath, source } of libraryEntries()) {
    const name = `proconsul${subpath.slice(1)}`;
    if (name !== "proconsul/unstable" && !files.includes(`${name.replaceAll("/", ".")}.md`))
      throw new Error(`${name} has no page; list ${source} in typedoc.json, and give it the tag "@module ${name}"`);
  }
  return new Map(files.map((file) => [`${libraryFolder}/${file}`, readFileSync(join(outputFolder, file), "utf8")]));
}
