// The static checks, by the names that scripts/check takes. Each check returns its findings.
// Paths are relative to the root of the clone.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { sourceCondition } from "../packaging/manifest.mjs";
import { directDependencies, lockFileFor } from "../setup/dependencies.mjs";
import { run as runProgram, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { runtimePath, scriptCommand } from "../setup/runtimes.mjs";
import { installTool } from "../setup/tools.mjs";
import { plantedWideComment, wideProse } from "./comments.mjs";
import { undocumentedMembers, writeExamples } from "./docstrings.mjs";
import { read, rootDocuments, sources } from "./sources.mjs";
import {
  missingNames,
  missingPaths,
  plantedFolderList,
  plantedMissingName,
  plantedMissingPath,
  wrongFolders,
} from "./structure.mjs";
import { importsByPath, plantedPath } from "./text.mjs";
import { plantedVersion, staleVersions, versionedFiles } from "./version.mjs";

export const biome = "node_modules/@biomejs/biome/bin/biome";
const tsc = "node_modules/typescript/bin/tsc";
const importLinter = async (name) => join(await installTool("import-linters"), "node_modules/.bin", name);

const program = () => sources(["core", "adapters", "plugins"], /\.tsx?$/);
const everything = () => [...program(), ...sources(["tests", "playground", "scripts", "deploy", ".ci"])];
const folderIndexes = ["core", "core/scheduling", "adapters", "plugins", "tests", "tests/bench", "tests/interop"].map(
  (folder) => `${folder}/README.md`,
);
const documentFolders = ["docs", "examples", "plugins/ui", "scripts/mutation", "tests/history", "tests/restrictions"];
const documents = () => [...sources(documentFolders, /\.md$/), ...[...rootDocuments(), ...folderIndexes].map(read)];
const prose = () => [...documents(), ...everything().filter(({ file }) => /\.(?:tsx?|mjs|cjs)$|\/[a-z-]+$/.test(file))];

export const gates = {
  types: {
    "core without a platform": () => checkTypes("core"),
    everything: () => checkTypes("."),
  },
  lint: {
    "lint and format": () => run(scriptCommand(biome, "check", "--error-on-warnings", "--max-diagnostics=30")),
  },
  style: {
    "prose fits 100 columns": () => search(prose(), wideProse, plantedWideComment),
    "examples import the package by name": () => search(sources(["examples"], /\.(?:ts|m?js)$/), importsByPath, plantedPath),
    "paths in comments and documents exist": () => search(prose(), missingPaths, plantedMissingPath),
    async "relative links lead to files and headings"() {
      const { brokenLinks, plantedMissingAnchor, plantedMissingFile } = await import("./links.mjs");
      return [...search([], brokenLinks, plantedMissingAnchor), ...search(documents(), brokenLinks, plantedMissingFile)];
    },
    async "the index links every page"() {
      const { unlistedPages } = await import("./links.mjs");
      // A deeper folder, such as that of the library's reference, has an index of its own.
      const pages = documents().flatMap(({ file }) => (/^docs\/(?:[^/]+\/)?[^/]+$/.test(file) ? file : []));
      return unlistedPages(read("docs/README.md"), pages);
    },
    "every file that the architecture pages name exists"() {
      const files = program().map(({ file }) => file);
      const pages = ["ARCHITECTURE.md", "core/scheduling/README.md"];
      return search(pages.map(read), (document) => missingNames(document, files), plantedMissingName);
    },
    "the READMEs of core, adapters and plugins list their folders"() {
      const pages = ["core", "adapters", "plugins"].map((folder) => read(`${folder}/README.md`));
      return search(pages, wrongFolders, plantedFolderList);
    },
    "the version is that of package.json": () => search(versionedFiles(), staleVersions, plantedVersion),
  },
  reference: {
    "the pages on configuration, commands, metrics and HTTP are current": () => staleReference("agent"),
  },
  library: {
    "the pages on the library are current": () => staleReference("library"),
  },
  docstrings: {
    "every export and public member has a docstring": undocumentedMembers,
    "every @example compiles": () => checkTypes(writeExamples(program())),
  },
  api: {
    "the stable entry points are small, expose no internals, and equal their list": () => staleReference("api"),
  },
  imports: {
    "imports go down, and folders form no circle": async () =>
      run([await importLinter("depcruise"), "--config", "scripts/gates/imports.cjs", "core", "adapters", "plugins"]),
  },
  unused: {
    "no unused export, file or dependency": async () => run([await importLinter("knip"), "--no-progress"]),
  },
  size: {
    "the edge bundle is small, and has no gossip": async () => (await import("./edge-size.mjs")).oversizedEdge(),
  },
  package: {
    "the npm package passes publint and Are the Types Wrong": lintPackage,
    "npm start installs every library that the program bundles": unlistedLibraries,
  },
  deno: {
    async "the sources pass deno check"() {
      // Without these, Deno would also check what other jobs are writing into .build.
      const folders = ["core", "adapters", "plugins", "playground", "tests"];
      return run([await runtimePath("deno"), "check", "--quiet", `--conditions=${sourceCondition}`, ...folders]);
    },
    async "the sources pass deno lint"() {
      return run([await runtimePath("deno"), "lint", "--quiet"]);
    },
  },
};

/** The compiler's four checkers repeat part of each other's work, which pays only on free cores. */
function checkTypes(project) {
  const checkers = Math.min(4, Math.ceil(availableParallelism() / 2));
  const incremental = ["--incremental", "--tsBuildInfoFile", `.build/types/${project.replace(/\W/g, "_")}.json`];
  return run(scriptCommand(tsc, "-p", project, "--checkers", String(checkers), ...incremental));
}

const staleReference = async (part) => (await import("../docs/reference.mjs")).staleFiles(part);

/** Both tools read the tarball, so that they see only the files that users get. */
async function lintPackage() {
  const tools = join(await installTool("package-linters"), "node_modules/.bin");
  const folder = mkdtempSync(join(tmpdir(), "proconsul-"));
  try {
    const failures = run(["npm", "pack", "--ignore-scripts=false", "--pack-destination", folder]);
    if (failures.length > 0) return failures;
    const tarball = join(folder, readdirSync(folder)[0]);
    return [
      [join(tools, "publint"), "--strict", tarball],
      [join(tools, "attw"), "--profile=strict", "--no-definitely-typed", tarball],
    ].flatMap(run);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/**
 * Finds bundled libraries that `npm start` would not install. The build cannot report them here,
 * because this clone has all development packages.
 */
async function unlistedLibraries() {
  await prepareProgram(thisRuntime);
  const [manifest, lock] = ["package.json", "package-lock.json"].map((file) => JSON.parse(read(file).text));
  const { packages } = lockFileFor(directDependencies(manifest, {}), lock);
  const installed = new Set(Object.keys(packages).map((path) => path.split("node_modules/").at(-1)));

  const { librariesInDist } = await import("../packaging/inventory.mjs");
  const bundled = librariesInDist().map(({ name }) => name);
  const unlisted = bundled.filter((name) => !installed.has(name));
  return unlisted.map((name) => `${name} is bundled; add it to ofProgram in scripts/setup/dependencies.mjs`);
}

function run([command, ...args]) {
  try {
    runProgram(command, args);
    return [];
  } catch (error) {
    return [error.message];
  }
}

/** Searches files one by one. A search that misses a planted violation is broken. */
function search(files, findingsIn, planted) {
  if (findingsIn({ file: "planted.ts", text: planted }).length === 0) return [`not found: ${planted}`];
  return files.flatMap(findingsIn);
}
