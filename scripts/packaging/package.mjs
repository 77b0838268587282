// Builds the files of the npm package that are not in Git: dist/, types/, the licence notices and
// the SBOM. package.json lists all files of the package.
import { writeFileSync } from "node:fs";
import { withLock } from "../setup/lock.mjs";
import { root, thisRuntime, treeOf } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { isStale, stampLines, writeStamp } from "../setup/stamp.cjs";
import { writeDeclarations } from "./declarations.mjs";
import { noticesFile, readManifest, sbomFile } from "./manifest.mjs";

const stampFile = "types/.built";

/** Changes no file if the build is current, because other processes may be using it. */
export async function preparePackage() {
  await prepareProgram(thisRuntime);

  process.chdir(root);
  await withLock("build", async () => {
    if (!isStale(stampFile)) return;
    console.error("consul: building the declarations and the licence notices...");
    writeDeclarations();
    await writeInventory();
    writeStamp(stampFile, () => stampLines(stampedPaths()));
  });
}

async function writeInventory() {
  // These need packages, which a new clone has only now.
  const { librariesInDist } = await import("./inventory.mjs");
  const { formatNotices } = await import("./licences.mjs");
  const { formatSbom } = await import("./sbom.mjs");

  const { name, version } = readManifest();
  const libraries = librariesInDist();
  writeFileSync(noticesFile, formatNotices(libraries));
  writeFileSync(sbomFile, formatSbom({ version, contents: [[`${name}-${version}.tgz`, libraries]] }));
}

/** dist/.built stands for the sources. The outputs are listed in case one is edited or deleted. */
function stampedPaths() {
  const paths = ["dist/.built", ...treeOf("scripts/packaging"), ...treeOf("types"), noticesFile, sbomFile];
  return paths.filter((path) => path !== stampFile);
}
