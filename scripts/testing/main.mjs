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
import { runJob, stopAllJobs } from "./job.mjs";
import { Report } from "./report.mjs";
import { SavedResults } from "./results.mjs";
import { schedule } from "./schedule.mjs";
import { installSystemPrograms, runtimeVersions } from "./system.mjs";
import { chooseJobs } from "./tiers.mjs";

const usage = `usage: scripts/test [--all | --long] [--shard I/N] [--resume] [--watch] [--list] [--name TEXT] [FILTER...]

  (no option)  types, lint, unit and contract tests, pinned simulations and the tutorials
  --all        also three runtimes, clusters, real Consul, the browser, executables and the edge;
               installs system packages, and says which
  --long       every test on every runtime, and the search for all planted errors
  --shard I/N  splits the jobs into N parts, and runs part I, counted from 1
  --resume     continues a run of --all or --long: a job that has passed or failed on the same
               sources keeps its result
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
    all: flag,
    long: flag,
    shard: { type: "string" },
    resume: flag,
    watch: flag,
    list: flag,
    name: { type: "string", short: "t" },
    help: { ...flag, short: "h" },
  };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const filters = positionals.map((filter) => portablePath(filter).replace(/^(?:.*\/)?tests\//, "tests/"));
    const tier = values.long ? "long" : values.all ? "all" : "default";
    if (values.resume && (tier === "default" || values.watch)) throw new Error("--resume needs --all or --long, and no --watch");
    if (values.name !== undefined && tier !== "default")
      throw new Error("--name finds tests of any tier, and takes no --all or --long");
    if (values.name !== undefined && filters.length === 0) filters.push(...filesContaining(values.name));
    return { ...values, filters, tier, shard: parseShard(values.shard ?? "1/1") };
  } catch (error) {
    throw new Error(`${error.message.split(". ")[0]}\n${usage}`);
  }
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
async function build(jobs) {
  const testJobs = jobs.filter(({ gate }) => gate === undefined);
  const bundles = await bundleTests(testJobs, outdir);
  const runtimes = new Set(
    testJobs.filter(({ name }) => needsProgram(bundles.get(name).imports)).flatMap(({ programs }) => programs),
  );
  for (const runtime of runtimes) await prepareProgram(runtime);
  return bundles;
}

/** Runs the jobs that have no result in `saved`. Resolves with true if all have passed. */
async function runJobs(jobs, { filters, resume }, saved) {
  const earlier = new Map(jobs.map((job) => [job, saved?.get(job)]).filter(([, result]) => result !== undefined));
  const waiting = jobs.filter((job) => !earlier.has(job));
  if (resume) console.log(`${earlier.size} of ${jobs.length} jobs have a result for the present sources.`);
  const building = build(waiting);
  // The static checks come first and need no build, so they use the cores that it leaves idle.
  if (waiting[0]?.gate === undefined) await building;
  const report = new Report(jobs.length, { showsOutput: filters.length > 0 });
  for (const [job, result] of earlier) report.end(job, result);
  const running = schedule(waiting, async (job) => {
    const command = await commandOf(job, job.gate === undefined ? (await building).get(job.name).file : undefined);
    if (isInterrupted) return;
    const ended = await runJob(command, report.begin(job));
    if (isInterrupted) return;
    const result = { ...ended, ...judge(job, ended) };
    saved?.set(job, result);
    report.end(job, result);
  });
  await Promise.all([building, running]);
  if (isInterrupted) process.exit(130);
  return report.finish();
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
  const jobs = choose();
  if (options.list) return console.log(jobs.map(({ title }) => title).join("\n"));

  await installPackages({ dev: true });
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
  // The search for the rarest planted errors needs this many seeds.
  if (options.tier === "long") process.env.MUTATION_SEEDS ??= "4000";
  if (options.watch) return watchAndRun(choose, options);
  const saved = options.tier === "default" ? undefined : new SavedResults(options.tier, await runtimeVersions());
  if (!options.resume) for (const job of jobs) saved?.delete(job);
  // process.exit() would cut off the report where a pipe is slow to take it.
  process.exitCode = (await runJobs(jobs, options, saved)) ? 0 : 1;
});
