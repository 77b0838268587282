// The program behind `npm run check:style`: the rules for text that no standard tool knows. Paths
// are relative to the root of the clone.
import { plantedWideComment, wideProse } from "./comments.mjs";
import { brokenLinks, plantedMissingAnchor, plantedMissingFile, unlistedPages } from "./links.mjs";
import { read, reportFindings, rootDocuments, sources } from "./sources.mjs";
import {
  missingNames,
  missingPaths,
  plantedFolderList,
  plantedMissingName,
  plantedMissingPath,
  wrongFolders,
} from "./structure.mjs";
import { plantedVersion, staleVersions, versionedFiles } from "./version.mjs";

interface Source {
  readonly file: string;
  readonly text: string;
}

const program: Source[] = sources(["core", "adapters", "plugins"], /\.tsx?$/);
const everything = [...program, ...sources(["tests", "playground", "scripts", "deploy", ".ci"])];
const folderIndexes = ["core", "core/scheduling", "adapters", "plugins", "tests", "tests/bench", "tests/interop"].map(
  (folder) => `${folder}/README.md`,
);
const documentFolders = ["docs", "examples", "plugins/ui", "scripts/mutation", "tests/history", "tests/restrictions"];
const documents = [...sources(documentFolders, /\.md$/), ...[...rootDocuments(), ...folderIndexes].map(read)];
// TypeDoc does not wrap its pages.
const wrapped = documents.filter(({ file }) => !file.startsWith("docs/reference/library/"));
const prose = [...wrapped, ...everything.filter(({ file }) => /\.(?:tsx?|mjs|cjs)$|\/[a-z-]+$/.test(file))];
const programFiles = program.map(({ file }) => file);
const architecturePages = ["ARCHITECTURE.md", "core/scheduling/README.md"].map(read);
const layerIndexes = ["core", "adapters", "plugins"].map((folder) => read(`${folder}/README.md`));
// A deeper folder, such as that of the library's reference, has an index of its own.
const pages = documents.map(({ file }) => file).filter((file) => /^docs\/(?:[^/]+\/)?[^/]+$/.test(file));

reportFindings([
  ...search(prose, wideProse, plantedWideComment),
  ...search(prose, missingPaths, plantedMissingPath),
  ...search(documents, brokenLinks, plantedMissingFile),
  ...search([], brokenLinks, plantedMissingAnchor),
  ...unlistedPages(read("docs/README.md"), pages),
  ...search(architecturePages, (page) => missingNames(page, programFiles), plantedMissingName),
  ...search(layerIndexes, wrongFolders, plantedFolderList),
  ...search(versionedFiles(), staleVersions, plantedVersion),
  ...search(sources(["examples"], /\.(?:ts|m?js)$/), importsByPath, 'import "../../core/version.ts";'),
]);

/** Searches files one by one. A search that misses a planted violation is broken. */
function search(files: readonly Source[], findingsIn: (source: Source) => string[], planted: string): string[] {
  if (findingsIn({ file: "planted.ts", text: planted }).length === 0) return [`not found: ${planted}`];
  return files.flatMap(findingsIn);
}

/** Examples import the package by name, so that they show what works outside of this repository. */
function importsByPath({ file, text }: Source): string[] {
  const found = /(?:from|import)\s*\(?"((?:\.\/)?\.\.[^"]*)"/.exec(text);
  return found === null ? [] : [`${file}: imports "${found[1]}"; an example imports "proconsul", "proconsul/plugin"…`];
}
