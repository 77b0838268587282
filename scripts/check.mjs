// Runs the gates. Prints one line for each, and the findings of those that failed. The exit code is
// 1 if there are any.
// usage: check.mjs
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { plantedComment, unclearComments } from "./gates/comments.mjs";
import { longSubjects } from "./gates/commits.mjs";
import { longFunctions, plantedLongFunction } from "./gates/functions.mjs";
import { read, sources } from "./gates/sources.mjs";
import { foreignText, importsByPath, plantedForeignText, plantedPath } from "./gates/text.mjs";

process.chdir(join(dirname(fileURLToPath(import.meta.url)), ".."));
if (spawnSync("scripts/prepare", ["node", "dev"], { stdio: "inherit" }).status !== 0) process.exit(1);

const tool = (name) => join("node_modules", ".bin", name);
const tsc = join("node_modules", "typescript-native", "bin", "tsc");
const deno = ".toolchain/deno/node_modules/.bin/deno";
/** Source files of the program. */
const program = sources(["core", "adapters", "plugins"], /\.tsx?$/);
const everything = [...program, ...sources(["tests", "scripts", ".ci"])];
const documents = [...sources(["docs"], /\.md$/), ...["README.md", "STYLE.md"].map(read)];
const prose = [...documents, ...everything.filter(({ file }) => /\.(?:tsx?|mjs|cjs)$|\/[a-z-]+$/.test(file))];
const examples = everything.filter(({ file }) => file.startsWith("tests/examples/"));

/** Each returns its findings, or undefined if it cannot judge here. */
const gates = {
  "types: core without a platform": () => run(process.execPath, tsc, "-p", "core"),
  "types: everything": () => run(process.execPath, tsc, "-p", "."),
  "types: Deno reads the sources": () =>
    existsSync(deno) ? run(deno, "check", "--quiet", "adapters/deno/main.ts", ...denoEntries()) : undefined,
  "lint and format": () => run(tool("biome"), "check", "--error-on-warnings", "--max-diagnostics=30"),
  "imports go down, and folders form no circle": () =>
    run(tool("depcruise"), "--config", "scripts/imports.cjs", "core", "adapters", "plugins"),
  "no unused export, file or dependency": () => run(tool("knip"), "--no-progress"),
  "functions of at most 70 lines": () => search(program, longFunctions, plantedLongFunction),
  "comments name their subject": () => search(prose, unclearComments, plantedComment),
  "nothing outside the project is named": () => search(everything, foreignText, plantedForeignText),
  "examples import the package by name": () => search(examples, importsByPath, plantedPath),
  "short subjects of commits": longSubjects,
};

function run(command, ...args) {
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  return status === 0 ? [] : [`${stdout}${stderr}`];
}

/** Searches files one by one. A search that misses a planted violation is broken. */
function search(files, findingsIn, planted) {
  if (findingsIn({ file: "planted.ts", text: planted }).length === 0) return [`not found: ${planted}`];
  return files.flatMap(findingsIn);
}

function denoEntries() {
  return Object.values(JSON.parse(readFileSync("deno.json", "utf8")).exports);
}

const count = { ok: 0, FAILED: 0, skipped: 0 };
for (const [name, gate] of Object.entries(gates)) {
  const started = Date.now();
  const findings = gate();
  const word = findings === undefined ? "skipped" : findings.length === 0 ? "ok" : "FAILED";
  count[word]++;
  console.log(`${word.padEnd(7)} ${name} (${((Date.now() - started) / 1000).toFixed(1)} s)`);
  if (word === "FAILED") console.log(findings.join("\n"));
}
console.log(`${count.ok} passed, ${count.FAILED} failed`);
process.exit(count.FAILED === 0 ? 0 : 1);
