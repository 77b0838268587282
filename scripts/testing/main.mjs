// The program behind scripts/test.
//
//   tiers.mjs chooses the jobs ─► bundle.mjs ─► schedule.mjs ─► commands.mjs ─► job.mjs ─► report.mjs
import { readFileSync, rmSync, watch } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { installPackages } from "../setup/packages.mjs";
import { portablePath, root, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { runScript } from "../setup/runtimes.mjs";
import { bundleTests, filesEndingWith, needsProgram } from "./bundle.mjs";
import { commandOf, judge } from "./commands.mjs";
import { Coverage } from "./coverage.mjs";
import { clearFailure, failedJobs } from "./failures.mjs";
import { runJob, stopAllJobs } from "./job.mjs";
import { Report } from "./report.mjs";
import { SavedResults } from "./results.mjs";
import { schedule } from "./schedule.mjs";
import { installSystemPrograms, runtimeVersions } from "./system.mjs";
import { chooseJobs } from "./tiers.mjs";

const usage = `usage: scripts/test [OPTION...] [FILTER...]

  (no option)  types, lint, unit and contract tests, pinned simulations and the tutorials
  --ci         what CI runs after those: the other static checks, and a selection from --all
  --all        also three runtimes, clusters, real Consul, the browser, executables and the edge;
               installs system packages, and says which
  --long       every test on every runtime, and the search for all planted errors
  --shard I/N  splits the jobs into N parts, and runs part I, counted from 1
  --resume     continues a run of --all or --long: a job that has passed or failed on the same
               sources keeps its result
  --repeat N   runs each job N times, several at once, and fails if any run fails
  --failed     runs the jobs that failed in earlier runs and have not passed since
  --coverage   reports which lines ran in the tests' own processes; needs Node
  --watch      after each edit, runs the chosen tests that import the edited file
  --list       prints the chosen jobs, and runs none
  --name TEXT  runs only the tests whose name contains it (short: -t); without a FILTER, in the
               files that contain it. Deno's runner knows only the outermost names of a file.
  FILTER       chooses the files below tests/ whose path contains it, such as catalog/kv; without
               --all or --long, they may be of any tier

CONSUL_RUNTIME=node|bun|deno chooses the runtime. docs/internals/testing.md has the details.`;

const outdir = join(root, ".build", `tests-${process.pid}`);
let isInterrupted = false;

function parseOptions() {
  const flag = { type: "boolean" };
  const options = {
    ci: flag,
    all: flag,
    long: flag,
    shard: { type: "string" },
    resume: flag,
    repeat: { type: "string" },
    failed: flag,
    coverage: flag,
    watch: flag,
    list: flag,
    name: { type: "string", short: "t" },
    help: { ...flag, short: "h" },
  };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const filters = positionals.map((filter) => portablePath(filter).replace(/^(?:.*\/)?tests\//, "tests/"));
    const tier = ["ci", "all", "long"].find((name) => values[name]) ?? "default";
    refuseConflicts(values, filters);
    validateTimeout();
    if (values.name !== undefined && filters.length === 0) filters.push(...filesContaining(values.name));
    return { ...values, filters, tier, shard: parseShard(values.shard ?? "1/1"), repeat: parseRepeat(values.repeat ?? "1") };
  } catch (error) {
    throw new Error(`${error.message.split(". ")[0]}\n${usage}`);
  }
}

/** The options that cannot be combined with each of these. */
const conflicts = {
  ci: ["all", "long"],
  all: ["long"],
  name: ["ci", "all", "long"],
  coverage: ["watch", "resume"],
  resume: ["watch", "repeat"],
  failed: ["ci", "all", "long", "shard", "resume", "watch", "name"],
};

function refuseConflicts(values, filters) {
  for (const [option, others] of Object.entries(conflicts)) {
    const other = others.find((name) => name in values);
    if (option in values && other !== undefined) throw new Error(`--${option} cannot be combined with --${other}`);
  }
  if (values.resume && !values.all && !values.long) throw new Error("--resume needs --all or --long");
  if (values.coverage && thisRuntime !== "node") throw new Error("--coverage needs Node; run npm test -- --coverage");
  if (values.failed && filters.length > 0) throw new Error("--failed takes no FILTER");
}

function validateTimeout() {
  if (!(Number(process.env.TEST_TIMEOUT || 1) > 0))
    throw new Error(`TEST_TIMEOUT takes a number of seconds, such as 60, not "${process.env.TEST_TIMEOUT}"`);
}

function parseRepeat(text) {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--repeat takes the number of runs, such as 20, not "${text}"`);
  return Number(text);
}

/** Lists all jobs once, then all jobs a second time, and so on. */
function repeatJobs(jobs, count) {
  if (count === 1) return jobs;
  return Array.from({ length: count }, (_, at) => jobs.map((job) => ({ ...job, repetition: at + 1 }))).flat();
}

function filesContaining(text) {
  const paths = filesEndingWith(".test.ts").map((name) => `tests/${name}.test.ts`);
  const found = paths.filter((path) => readFileSync(join(root, path), "utf8").includes(text));
  if (found.length === 0) throw new Error("no test file contains that name; if the name is generated, add a FILTER for its file");
  return found;
}

function parseShard(text) {
  const [, index, count] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (!(index >= 1 && index <= count))
    throw new Error(`--shard takes a part and the number of parts, such as 1/4, not "${text}"`);
  return { index, count };
}

/** Bundles the tests of these jobs, and builds the program for those that need it. */
async function build(jobs, bundleOptions) {
  const testJobs = jobs.filter(({ gate }) => gate === undefined);
  const bundles = await bundleTests(testJobs, outdir, bundleOptions);
  const runtimes = new Set(
    testJobs.filter(({ name }) => needsProgram(bundles.get(name).imports)).flatMap(({ programs }) => programs),
  );
  for (const runtime of runtimes) await prepareProgram(runtime);
  return bundles;
}

/** Runs the jobs that have no result in `saved`. Resolves with true if all have passed. */
async function runJobs(chosen, { filters, resume, repeat }, { saved, coverage } = {}) {
  const jobs = repeatJobs(chosen, repeat);
  const earlier = new Map(jobs.map((job) => [job, saved?.get(job)]).filter(([, result]) => result !== undefined));
  const waiting = jobs.filter((job) => !earlier.has(job));
  if (resume) console.log(`${earlier.size} of ${jobs.length} jobs have a result for the present sources.`);
  const building = build(waiting, coverage && Coverage.bundleOptions);
  // The static checks come first and need no build, so they use the cores that it leaves idle.
  if (waiting[0]?.gate === undefined) await building;
  const report = new Report(jobs.length, { showsOutput: filters.length > 0 && repeat === 1 });
  for (const [job, result] of earlier) report.end(job, result);
  const running = schedule(waiting, async (job) => {
    const command = await commandOf(job, job.gate === undefined ? (await building).get(job.name).file : undefined);
    if (isInterrupted) return;
    const isMeasured = coverage !== undefined && job.runner === "node";
    const ended = await runJob(isMeasured ? coverage.measure(command) : command, report.begin(job));
    if (isInterrupted) return;
    const result = { ...ended, ...judge(job, ended) };
    saved?.set(job, result);
    report.end(job, result);
  });
  await Promise.all([building, running]);
  if (isInterrupted) process.exit(130);

  const existingTests = filesEndingWith(".test.ts");
  for (const job of chosen) if (!report.hasFailed(job)) clearFailure(job, existingTests);
  return report.finish(await coverage?.finish());
}

/** With a filter, all its tests run at first, and after an edit of a file that none imports. */
async function watchAndRun(choose, options) {
  const edited = new Set();
  let wake = () => {};
  for (const folder of ["core", "adapters", "plugins", "tests"])
    watch(folder, { recursive: true }, (_, name) => {
      edited.add(portablePath(join(folder, name ?? "")));
      wake();
    });
  for (;;) {
    const files = [...edited];
    edited.clear();
    try {
      const chosen = choose().filter(({ gate }) => gate === undefined);
      const bundles = await bundleTests(chosen, outdir);
      const affected = chosen.filter(({ name }) => files.some((file) => bundles.get(name).imports.has(file)));
      const jobs = affected.length > 0 || options.filters.length === 0 ? affected : chosen;
      if (jobs.length > 0) await runJobs(jobs, options);
    } catch (error) {
      console.error(error.message);
    }
    console.log("Waiting for an edit. Ctrl-C ends this.");
    if (edited.size === 0) await new Promise((resolve) => (wake = resolve));
    // Editors save a file in several steps.
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

await runScript("test", async () => {
  process.chdir(root);
  const options = parseOptions();
  if (options.help) return console.log(usage);
  const choose = () =>
    chooseJobs(filesEndingWith(".test.ts"), { ...options, runtime: thisRuntime }).map((job) => ({
      ...job,
      testName: options.name,
    }));
  const jobs = options.failed ? failedJobs(filesEndingWith(".test.ts")) : choose();
  if (options.list) return console.log(jobs.map(({ title }) => title).join("\n"));

  await installPackages();
  // esbuild and the type checker are Go programs that keep most of what they allocate.
  process.env.GOGC ??= "400";
  process.on("exit", () => {
    stopAllJobs();
    rmSync(outdir, { recursive: true, force: true });
  });
  const interrupt = () => {
    isInterrupted = true;
    if (stopAllJobs() === 0) process.exit(130);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, interrupt);
  // The reader has gone, as after `scripts/test | head`.
  process.stdout.on("error", interrupt);
  if (options.tier !== "default") await installSystemPrograms(options.tier);
  if (options.watch) return watchAndRun(choose, options);
  const isResumable = (options.all || options.long) && options.repeat === 1;
  const saved = isResumable ? new SavedResults(options.tier, await runtimeVersions()) : undefined;
  const coverage = options.coverage ? await Coverage.create(outdir) : undefined;
  if (!options.resume) for (const job of jobs) saved?.delete(job);
  // process.exit() would cut off the report where a pipe is slow to take it.
  process.exitCode = (await runJobs(jobs, options, { saved, coverage })) ? 0 : 1;
});
