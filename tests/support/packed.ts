/** The npm package, installed as a user installs it. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, temporaryFolder } from "./system.ts";

/** Runs `npm pack` in the clone, and returns the path of the tarball. */
export function packClone(folder = temporaryFolder()): string {
  const name = execFileSync("npm", ["pack", "--ignore-scripts=false", "--silent", "--pack-destination", folder], {
    cwd: root,
    encoding: "utf8",
  });
  return join(folder, name.trim());
}

/** Maps each entry point of the library, such as "./client", to the path of its source. */
export function libraryEntries(): Readonly<Record<string, string>> {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const sources = Object.keys(exports).map((subpath) => [subpath, exports[subpath]["proconsul-source"]]);
  return Object.fromEntries(sources.filter(([, source]) => source !== undefined));
}

/** Works offline, because the package has only optional dependencies. */
export function installPackage(project: string): void {
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "app", type: "module" }));
  execFileSync("npm", ["install", "--offline", "--no-audit", "--no-fund", packClone()], { cwd: project, stdio: "pipe" });
}
