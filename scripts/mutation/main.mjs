// The program behind scripts/mutate. StrykerJS plants the mutants in a copy of the clone, and
// decides which tests cover each. It can neither take a sample nor run single tests of node:test,
// so sample.mjs and runner.mjs add that as its plugins.
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { availableParallelism } from "node:os";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { sourcePaths } from "../gates/sources.mjs";
import { installPackages } from "../setup/packages.mjs";
import { portablePath, root } from "../setup/process.mjs";
import { runScript } from "../setup/runtimes.mjs";
import { installTool } from "../setup/tools.mjs";
import { listTests } from "../testing/files.ts";
import { chooseJobs } from "../testing/tiers.ts";
import { areas } from "./areas.mjs";
import { listMutants, positionOf, rangeOf, takeSample } from "./sample.mjs";

const usage = `usage: scripts/mutate [--sample N] [--seed N] [--survivors] [--tests FILTER]... [--concurrency N] TARGET

  TARGET           a folder, a file, or one of the areas ${Object.keys(areas).join(", ")}
  --sample N       tests only N mutants, which the seed chooses
  --seed N         the default is 1
  --survivors      tests only the mutants that survived the last run with this target and seed
  --tests FILTER   uses the test files whose path contains it; by default those of the area, or
                   those in the target's folder below tests/, except the slow ones
  --concurrency N  the number of mutants that are tested at once; by default one for each core

docs/internals/testing.md has the details.`;

const folder = join(root, ".build", "mutation");
/** The runner has a timeout for each test, so Stryker's own ones must not end a run first. */
const runMinutesMax = 120;

function parseOptions() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      sample: { type: "string" },
      seed: { type: "string", default: "1" },
      survivors: { type: "boolean" },
      tests: { type: "string", multiple: true },
      concurrency: { type: "string", default: String(availableParallelism()) },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) return values;
  if (positionals.length !== 1) throw new Error(`name one target\n${usage}`);
  for (const name of ["sample", "seed", "concurrency"].filter((name) => name in values)) {
    if (!/^[1-9]\d*$/.test(values[name])) throw new Error(`--${name} takes a positive number, not "${values[name]}"`);
    values[name] = Number(values[name]);
  }
  const [target] = positionals;
  return { ...values, target: Object.hasOwn(areas, target) ? target : portablePath(relative(root, target)) };
}

function sourcesBelow(path) {
  if (!existsSync(path)) throw new Error(`"${path}" is no area, folder or file\n${usage}`);
  const files = statSync(path).isDirectory() ? sourcePaths([path]) : [path];
  return files.filter((file) => /(?<!\.d)\.tsx?$/.test(file));
}

/** The folder of a target's unit tests. */
const testFolderOf = (target) => `tests/${target.replace(/\/[^/]+\.tsx?$/, "")}/`;

function strykerOptions({ mutants, tests, concurrency, reportPath }) {
  return {
    mutate: [...new Set(mutants.map(rangeOf))],
    plugins: ["sample.mjs", "runner.mjs"].map((file) => join(import.meta.dirname, file)),
    testRunner: "node-test",
    checkers: ["sample"],
    ignorers: ["messages"],
    nodeTest: { files: tests, sources: [...new Set(mutants.map(({ fileName }) => fileName))] },
    sample: { positions: mutants.map((mutant) => positionOf(mutant)) },
    concurrency,
    coverageAnalysis: "perTest",
    dryRunTimeoutMinutes: runMinutesMax,
    timeoutMS: runMinutesMax * 60_000,
    ignorePatterns: ["/.build", "/dist", "/types", "/.toolchain/deno-cache"],
    tempDirName: ".build/mutation/sandboxes",
    cleanTempDir: "always",
    disableTypeChecks: false,
    // Stryker would rewrite this file with a JavaScript API that TypeScript 7 does not have.
    tsconfigFile: "none",
    reporters: ["progress", "html"],
    htmlReporter: { fileName: `${reportPath}.html` },
    warnings: false,
  };
}

function printResults(mutants) {
  const survivors = mutants.filter(({ status }) => status !== "Killed");
  const oneLine = (code) => code.replace(/\s+/g, " ").slice(0, 160);
  for (const { fileName, location, status, original, replacement } of survivors)
    console.log(`${fileName}:${location.start.line + 1} ${status}\n  - ${oneLine(original)}\n  + ${oneLine(replacement)}`);
  const killed = mutants.length - survivors.length;
  console.log(`${killed} of ${mutants.length} mutants were killed (${((100 * killed) / mutants.length).toFixed(1)} %).`);
}

async function main() {
  const { help, target, seed, concurrency, ...options } = parseOptions();
  if (help) return console.log(usage);
  process.chdir(root);
  const sources = (areas[target]?.sources ?? [target]).flatMap(sourcesBelow);
  const reportPath = join(folder, `${target.replaceAll("/", "-")}-${seed}`);
  await installPackages();
  const { resolve } = createRequire(join(await installTool("stryker"), "package.json"));
  const load = (name) => import(pathToFileURL(resolve(`@stryker-mutator/${name}`)));

  const all = await listMutants(await load("instrumenter"), sources);
  let candidates = all;
  if (options.survivors) {
    if (!existsSync(`${reportPath}.json`)) throw new Error(`--survivors needs an earlier run of ${target} with the seed ${seed}`);
    const survivors = JSON.parse(readFileSync(`${reportPath}.json`, "utf8")).filter(({ status }) => status !== "Killed");
    candidates = all.filter(({ key }) => survivors.some((survivor) => survivor.key === key));
  }
  const mutants = takeSample(candidates, { size: options.sample, seed });
  if (mutants.length === 0) return console.log(`${target} has no mutant to test.`);
  const filters = options.tests ?? areas[target]?.tests ?? [testFolderOf(target)];
  const candidateTests = listTests().filter((test) => options.tests !== undefined || !test.includes("/slow/"));
  const tests = chooseJobs(candidateTests, { tier: "default", filters, runtime: "node" }).flatMap(({ tests }) => tests);
  console.log(`Testing ${mutants.length} of ${all.length} mutants with ${tests.length} test files.`);

  const { Stryker } = await load("core");
  const results = await new Stryker(strykerOptions({ mutants, tests, concurrency, reportPath })).runMutationTest();
  // Results count lines and columns from 1, and mutants from 0.
  const resultByPosition = new Map(results.map((result) => [positionOf(result, -1), result]));
  const judged = mutants.map((mutant) => {
    const { status, statusReason } = resultByPosition.get(positionOf(mutant));
    return { ...mutant, status, statusReason };
  });
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${reportPath}.json`, JSON.stringify(judged, null, 2));
  printResults(judged);
}

await runScript("mutate", main, "node");
