// The files that scripts/reference generates. Paths are relative to the root of the clone.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { common } from "../build/options.mjs";
import { commandsPage } from "./commands.mjs";
import { configTypes, configTypesFile } from "./config-types.mjs";
import { configurationPage } from "./configuration.mjs";
import { httpApiPage } from "./http-api.mjs";
import { libraryFolder, libraryPages } from "./library.ts";
import { metricsPage } from "./metrics.mjs";

/** `pages` resolves with the text of each file. A part owns all files in its `folder`. */
export const parts = {
  agent: {
    async pages() {
      const tables = await loadTables();
      return new Map([
        ["docs/reference/configuration.md", configurationPage(tables)],
        [configTypesFile, configTypes(tables)],
        ["docs/reference/commands.md", await commandsPage(tables)],
        ["docs/reference/metrics.md", metricsPage()],
        ["docs/reference/http-api.md", await httpApiPage(tables)],
      ]);
    },
  },
  library: { pages: libraryPages, folder: libraryFolder },
};

/** The findings of the gate: files that differ from the code, or missing descriptions. */
export async function staleFiles(name) {
  try {
    const pages = await parts[name].pages();
    const changed = [...pages.keys()].filter((file) => !existsSync(file) || readFileSync(file, "utf8") !== pages.get(file));
    return [...changed, ...surplusFiles(parts[name], pages)].map((file) => `${file} is stale; run scripts/reference ${name}`);
  } catch (error) {
    return [error.message];
  }
}

export function surplusFiles({ folder }, pages) {
  if (folder === undefined || !existsSync(folder)) return [];
  return readdirSync(folder)
    .map((name) => `${folder}/${name}`)
    .filter((file) => !pages.has(file));
}

/** The modules with the agent's tables are bundled first, which also embeds the web UI. */
async function loadTables() {
  const modules = [
    ...["keys", "definition-keys", "defaults", "unsupported"].map((name) => `core/config/schema/${name}.ts`),
    ...["core/config/flags.ts", "plugins/cli/command-table.ts", "plugins/cli/command-help.ts", "plugins/cli/help.ts"],
    "adapters/runtimes/node/embed.ts",
  ];
  const outfile = resolve(`.build/reference-${process.pid}.mjs`);
  const stdin = { contents: modules.map((path) => `export * from "./${path}";`).join("\n"), resolveDir: resolve(".") };
  await build({ ...common, stdin, outfile, splitting: false, packages: "external" });
  try {
    return await import(pathToFileURL(outfile).href);
  } finally {
    rmSync(outfile);
  }
}
