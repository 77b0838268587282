// The program behind `deno task package [FOLDER]`. Copies the files of the npm package to
// FOLDER/proconsul, and prints that path. Deno cannot install a tarball.
import { cpSync, existsSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { portablePath, root } from "../setup/process.mjs";
import { runScript } from "../setup/runtimes.mjs";
import { isLeftover } from "./documents.mjs";
import { readManifest } from "./manifest.mjs";
import { preparePackage } from "./package.mjs";

/** npm packs these without an entry in `files`. */
const implicitFiles = ["package.json", "README.md", "LICENSE"];

await runScript("package", async () => {
  const { positionals } = parseArgs({ allowPositionals: true });
  const destination = resolve(positionals[0] ?? ".", "proconsul");
  if (existsSync(destination)) throw new Error(`${destination} already exists. Remove it, or name another directory`);

  await preparePackage();

  const { files } = readManifest();
  const included = [...implicitFiles, ...files.filter((entry) => !entry.startsWith("!"))];
  // The patterns of `files` exclude only leftovers. Its other exclusions are plain paths.
  const isExcluded = (path) => isLeftover(basename(path)) || files.includes(`!${portablePath(relative(root, path))}`);
  for (const entry of included) {
    const source = join(root, entry);
    cpSync(source, join(destination, entry), { recursive: true, filter: (path) => path === source || !isExcluded(path) });
  }
  console.log(destination);
});
