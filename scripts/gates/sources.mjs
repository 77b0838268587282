// Reads the project's own text, for gates that look at it.
import { readdirSync, readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { noticesFile } from "../packaging/manifest.mjs";
import { portablePath } from "../setup/process.mjs";

/** The paths of all files below the folders whose name matches, except in node_modules. */
export function sourcePaths(folders, name = /./) {
  return folders.flatMap((folder) =>
    readdirSync(resolve(folder), { withFileTypes: true, recursive: true })
      .filter((entry) => entry.isFile() && name.test(entry.name))
      .map((entry) => portablePath(relative(".", join(entry.parentPath, entry.name))))
      .filter((file) => !file.split("/").includes("node_modules")),
  );
}

/** The files of `sourcePaths`, with their text. */
export const sources = (folders, name) => sourcePaths(folders, name).map(read);

/** The Markdown files at the root of the clone, except the one that the build writes. */
export const rootDocuments = () => readdirSync(".").filter((name) => name.endsWith(".md") && name !== noticesFile);

export const read = (file) => ({ file, text: readFileSync(file, "utf8") });

/** Prints what a check has found. Any finding makes the script fail. */
export function reportFindings(findings) {
  for (const finding of findings) console.error(finding);
  if (findings.length > 0) process.exitCode = 1;
}
