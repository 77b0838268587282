// Reads package.json, which describes both the clone and the npm package.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../setup/process.mjs";

/** The export condition that names an entry point's source. tsconfig.json selects it. */
const sourceCondition = "proconsul-source";

/** The build writes these two files of the package at the root of the clone. */
export const noticesFile = "LICENSES-OF-LIBRARIES.md";
export const sbomFile = "sbom.cdx.json";

export const readManifest = () => JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/**
 * Returns the entry points of the library. Each has its `subpath`, such as "./client", the path of
 * its `source`, and the ES `module` that a runtime without a condition of its own loads.
 */
export function libraryEntries() {
  const entries = Object.entries(readManifest().exports).filter(([, conditions]) => conditions[sourceCondition] !== undefined);
  return entries.map(([subpath, conditions]) => ({
    subpath,
    source: conditions[sourceCondition],
    module: conditions.default.default ?? conditions.default,
  }));
}
