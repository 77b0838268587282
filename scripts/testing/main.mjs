// The program behind scripts/test.
//
//   tiers.mjs chooses the jobs ─► bundle.mjs ─► commands.mjs ─► job.mjs, one for each core ─► report.mjs
import { rmSync, watch } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { installPackages } from "../setup/packages.mjs";
import { root, runScript, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { bundleTests, filesEndingWith, needsProgram } from "./bundle.mjs";
import { commandOf, judge } from "./commands.mjs";
import { runJob, stopAllJobs } from "./job.mjs";
import { Report } from "./report.mjs";
import { installSystemPrograms } from "./system.mjs";
import { chooseJobs } from "./tiers.mjs";

const usage = `usage: scripts/test [--all | --long] [--watch] [--list] [FILTER...]

  (no option)  types, lint, unit and contract tests, pinned simulations and the tutorials
  --all        also three runtimes, clusters, real Consul, the browser, executables and the edge;
               installs system packages, and says which
  --long       every test on every runtime, and the search for all planted errors
  --watch      after each edit, runs the chosen tests that import the edited file
  --list       prints the chosen jobs, and runs none
  FILTER       chooses the files below tests/ whose path contains it, such as catalog/kv; without
               --all or --long, they may be of any tier

CONSUL_RUNTIME=node|bun|deno chooses the runtime. docs/internals/testing.md has the details.`;

const outdir = join(root, ".build", `tests-${process.pid}`);
let isInterrupted = false;

function parseOptions() {
  const flag = { type: "boolean" };
  const options = { all: flag, long: flag, watch: flag, list: flag, help: { ...flag, short: "h" } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const filters = positionals.map((filter) => filter.replace(/^(?:.*\/)?tests\//, ""));
    return { ...values, filters, tier: values.long ? "long" : values.all ? "all" : "default" };
  } catch (error) {
    throw new Error(`${error.message.split(". ")[0]}\n${usage}`);
  }
}

/** Bundles the tests of these jobs, and builds the program for those that need it. */
async function build(jobs) {
  const tests = jobs.filter(({ test }) => test !== undefined);
  const bundles = await bundleTests([...new Set(tests.map(({ test }) => test))], outdir);
  const runtimes = new Set(
    tests.filter(({ test }) => needsProgram(bundles.get(test).imports)).flatMap(({ programs }) => programs),
  );
  for (const runtime of runtimes) await prepareProgram(runtime);
  return bundles;
}

/** Runs the jobs in their order, one on each core. Resolves with true if all have passed. */
async function runJobs(jobs, bundles, { filters }) {
  const report = new Report(jobs.length, { showsOutput: filters.length > 0 });
  const waiting = [...jobs];
  const work = async () => {
    for (let job = waiting.shift(); job !== undefined && !isInterrupted; job = waiting.shift()) {
      const command = await commandOf(job, bundles.get(job.test)?.file);
      const result = await runJob(command, report.begin(job));
      if (!isInterrupted) report.end(job, { ...result, ...judge(job, result) });
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  if (isInterrupted) process.exit(130);
  return report.finish();
}

/** With a filter, all its tests run at first, and after an edit of a file that none imports. */
async function watchAndRun(choose, options) {
  const edited = new Set();
  let wake = () => {};
  for (const folder of ["core", "adapters", "plugins", "tests"])
    watch(folder, { recursive: true }, (_, name) => {
      edited.add(join(folder, name ?? ""));
      wake();
    });
  for (;;) {
    const files = [...edited];
    edited.clear();
    try {
      const chosen = choose().filter(({ test }) => test !== undefined);
      const bundles = await bundleTests([...new Set(chosen.map(({ test }) => test))], outdir);
      const affected = chosen.filter(({ test }) => files.some((file) => bundles.get(test).imports.has(file)));
      const jobs = affected.length > 0 || options.filters.length === 0 ? affected : chosen;
      if (jobs.length > 0) await runJobs(jobs, await build(jobs), options);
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
  const choose = () => chooseJobs(filesEndingWith(".test.ts"), { ...options, runtime: thisRuntime });
  const jobs = choose();
  if (options.list) return console.log(jobs.map(({ title }) => title).join("\n"));

  await installPackages({ dev: true });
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
  // process.exit() would cut off the report where a pipe is slow to take it.
  process.exitCode = (await runJobs(jobs, await build(jobs), options)) ? 0 : 1;
});
