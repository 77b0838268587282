// Stryker's test runner for node:test files. It runs in Stryker's copy of the clone.
//
// The ID of a test is the JSON of `{ file, name, millis }`. The name "" stands for the whole file,
// which covers the code that runs outside of its tests, as in a `before` hook.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { environmentOf } from "../testing/commands.ts";
import { needsProgram } from "../testing/files.ts";
import { runJob, stopAllJobs } from "../testing/job.ts";
import { schedule } from "../testing/schedule.ts";

/** The time of a test without a mutant gives the time after which it counts as hanging. */
const timeoutMillisOf = (millis) => 3 * millis + 5000;
/** Covers the start of a process, and the hooks of its file. */
const startMillisMax = 15_000;

/** Stryker loads this module before it enters its copy, so a path must be resolved late. */
const outputPath = (name) => resolve(".build", "tests", name);
const totalMillis = (tests) => tests.reduce((sum, { millis }) => sum + millis, 0);
const logPathOf = (file) => outputPath(`${file}.jsonl`);
const timeoutsPathOf = (file) => outputPath(`${file}.timeouts.json`);
const readLog = (file) =>
  readFileSync(logPathOf(file), "utf8")
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

const dryRunTimeoutSeconds = 600;

/** Runs a test file until its first failure. */
function runFile(file, { flags = [], env, timeoutSeconds = dryRunTimeoutSeconds }) {
  const ownEnv = { TEST_TIER: process.env.TEST_TIER ?? "default", NODE_COMPILE_CACHE: outputPath("cache"), ...env };
  const hooks = pathToFileURL(join(import.meta.dirname, "hooks.mjs"));
  const ownFlags = ["--single-threaded-gc", "--import", hooks.href, `--test-reporter=${hooks.href}`];
  const command = [process.execPath, ...ownFlags, ...flags, `tests/${file}.test.ts`];
  return runJob({ command, env: environmentOf({ runtime: "node", env: ownEnv }), timeoutSeconds });
}

/** Runs some tests of one file, with a mutant or without. */
function runTests(tests, mutantId = "") {
  const [{ file, name }] = tests;
  return runFile(file, {
    flags: name === "" ? [] : tests.map(({ name }) => `--test-name-pattern=^${RegExp.escape(name)}$`),
    env: {
      __STRYKER_ACTIVE_MUTANT__: mutantId,
      MUTATION_TIMEOUTS: timeoutsPathOf(file),
    },
    timeoutSeconds: (timeoutMillisOf(totalMillis(tests)) + startMillisMax) / 1000,
  });
}

/**
 * Stryker prints `(a as number) < b` without the parentheses, and a parser then takes `<` for the
 * start of type arguments. The cast has no effect at run time, so it can go.
 */
function removeCastsBeforeLessThan(sources) {
  for (const source of sources) writeFileSync(source, readFileSync(source, "utf8").replace(/ as \w+(?= <=? )/g, ""));
}

/** Runs all tests without a mutant, and finds those that reach each mutant. */
async function dryRun({ files, sources }) {
  removeCastsBeforeLessThan(sources);
  // The scripts of the copy build the program in the copy.
  if (needsProgram(files)) await (await import(pathToFileURL(resolve("scripts/setup/program.mjs")))).prepareProgram("node");
  const tests = [];
  const perTest = {};
  await schedule(files, async (file) => {
    mkdirSync(dirname(logPathOf(file)), { recursive: true });
    writeFileSync(logPathOf(file), "");
    const env = {
      MUTATION_LOG: logPathOf(file),
      NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ""} --require ${JSON.stringify(join(import.meta.dirname, "coverage.cjs"))}`,
    };
    const { status, output, seconds } = await runFile(file, { env });
    const log = readLog(file);
    // Of several tests with one name, the slowest comes last and sets the timeout.
    const timed = log.filter((entry) => "millis" in entry).sort((left, right) => left.millis - right.millis);
    writeFileSync(timeoutsPathOf(file), JSON.stringify(timed.map(({ name, millis }) => [name, timeoutMillisOf(millis)])));
    for (const [name, entries] of Map.groupBy([{ name: "", millis: seconds * 1000 }, ...log], ({ name }) => name)) {
      const millis = Math.ceil(totalMillis(entries.filter((entry) => "millis" in entry)));
      const id = JSON.stringify({ file, name, millis });
      // These are the numbers of Stryker's TestStatus.
      const result = name === "" && status !== 0 ? { status: 1, failureMessage: output } : { status: 0 };
      tests.push({ id, name: `${file} ${name}`, timeSpentMs: millis, ...result });
      perTest[id] = Object.fromEntries(entries.filter((entry) => "mutantId" in entry).map(({ mutantId }) => [mutantId, 1]));
    }
  });
  return { status: "complete", tests, mutantCoverage: { static: {}, perTest } };
}

/** Groups tests by their file. The quickest group comes first. */
function groupByFile(tests) {
  const groups = [...Map.groupBy(tests, ({ file }) => file).values()];
  return groups
    .map((group) => (group.some(({ name }) => name === "") ? group.filter(({ name }) => name === "") : group))
    .sort((left, right) => totalMillis(left) - totalMillis(right));
}

/** The selections of tests that have passed without a mutant. */
const passing = new Set();

/** A test can also fail by chance, or because it needs one that is not selected. */
async function failsOnlyWithMutant(tests, mutantId) {
  const id = JSON.stringify(tests);
  if (!passing.has(id) && (await runTests(tests)).status !== 0) return false;
  passing.add(id);
  return (await runTests(tests, mutantId)).status !== 0;
}

/** Resolves with the output of a failure that the mutant has caused. */
async function findFailure(tests, mutantId) {
  const { status, output } = await runTests(tests, mutantId);
  if (status === 0) return undefined;
  const [{ file }] = tests;
  const all = readLog(file)
    .filter((entry) => "millis" in entry)
    .map((entry) => ({ ...entry, file }));
  const failed = all.filter(({ name }) => output.includes(`FAILED ${JSON.stringify(name)}`));
  for (const suspects of [failed.length > 0 ? failed : tests, [{ file, name: "", millis: totalMillis(all) }]])
    if (await failsOnlyWithMutant(suspects, mutantId)) return output;
  return undefined;
}

async function mutantRun({ activeMutant, testFilter }) {
  const nrOfTests = testFilter.length;
  for (const tests of groupByFile(testFilter.map((id) => JSON.parse(id)))) {
    const output = await findFailure(tests, activeMutant.id);
    if (output !== undefined)
      return { status: "killed", killedBy: [], failureMessage: `${tests[0].file}: ${output.slice(-1000)}`, nrOfTests };
  }
  return { status: "survived", nrOfTests };
}

function createRunner({ nodeTest }) {
  return {
    capabilities: () => ({ reloadEnvironment: true }),
    dryRun: () => dryRun(nodeTest),
    mutantRun,
    dispose: async () => void stopAllJobs(),
  };
}
createRunner.inject = ["options"];

export const strykerPlugins = [{ kind: "TestRunner", name: "node-test", factory: createRunner }];
