// Copies the version of package.json into all files that repeat it. `npm version` runs this script.
import { writeFileSync } from "node:fs";
import { versionedFiles, withCurrentVersion } from "./gates/version.mjs";

for (const { file, text } of versionedFiles()) {
  const current = withCurrentVersion(text);
  if (current === text) continue;
  writeFileSync(file, current);
  console.log(file);
}
