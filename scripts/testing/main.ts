// The program behind scripts/test.
//
//   tiers.ts chooses the jobs ─► schedule.ts ─► commands.ts ─► job.ts ─► report.ts
import { readFileSync, rmSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { parseArgs } from "node:util";
import { installPackages } from "../setup/packages.mjs";
import { portablePath, root, thisRuntime } from "../setup/process.mjs";
import { prepareProgram } from "../setup/program.mjs";
import { runScript } from "../setup/runtimes.mjs";
import { commandOf, entryFolder, judge } from "./commands.ts";
import { listTests, needsProgram, pathOf } from "./files.ts";
import { runJob, stopAllJobs } from "./job.ts";
import { Report } from "./report.ts";
import { schedule } from "./schedule.ts";
import { installSystemPrograms } from "./system.ts";
import { chooseJobs, type Job } from "./tiers.ts";

const usage = `usage: scripts/test [OPTION...] [FILTER...]

  (no option)  types, lint, unit and contract tests, pinned simulations and the tutorials
  --ci         what CI runs after those: the other static checks, and a selection from --all
  --all        also three runtimes, clusters, real Consul, the browser, executables and the edge;
               installs system packages, and says which
  --long       every test on every runtime, and the search for all planted errors
  --shard I/N  splits the jobs into N parts, and runs part I, counted from 1
  --repeat N   runs each job N times, several at once, and fails if any run fails
  --list       prints the chosen jobs, and runs none
  --name TEXT  runs only the tests whose name contains it (short: -t); without a FILTER, in the
               files that contain it. Deno's runner knows only the outermost names of a file.
  FILTER       chooses the files below tests/ whose path contains it, such as catalog/kv; without
               --all or --long, they may be of any tier

CONSUL_RUNTIME=node|bun|deno chooses the runtime. For watch mode and coverage, use the runtime's own
runner: node --test --watch FILE. docs/internals/testing.md has the details.`;

let isInterrupted = false;

function parseOptions() {
  const flag = { type: "boolean" } as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      ci: flag,
      all: flag,
      long: flag,
      shard: { type: "string", default: "1/1" },
      repeat: { type: "string", default: "1" },
      list: flag,
      name: { type: "string", short: "t" },
      help: { ...flag, short: "h" },
    },
  });
  const [first, second] = (["ci", "all", "long", "name"] as const).filter((option) => option in values);
  if (second !== undefined) throw new Error(`--${first} cannot be combined with --${second}`);
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(values.shard)?.map(Number) ?? [];
  if (index < 1 || index > count)
    throw new Error(`--shard takes a part and the number of parts, such as 1/4, not "${values.shard}"`);
  if (!/^[1-9]\d*$/.test(values.repeat)) throw new Error(`--repeat takes the number of runs, such as 20, not "${values.repeat}"`);
  const timeout = process.env.TEST_TIMEOUT;
  if (timeout && !(Number(timeout) > 0)) throw new Error(`TEST_TIMEOUT takes a number of seconds, such as 60, not "${timeout}"`);

  const filters: string[] = positionals.map((filter) => portablePath(filter).replace(/^(?:.*\/)?tests\//, "tests/"));
  if (values.name !== undefined && filters.length === 0) filters.push(...filesContaining(values.name));
  const tier = first === undefined || first === "name" ? ("default" as const) : first;
  return { ...values, filters, tier, shard: { index, count }, repeat: Number(values.repeat) };
}

function filesContaining(text: string): string[] {
  const found = listTests().filter((test) => readFileSync(pathOf(test), "utf8").includes(text));
  if (found.length === 0) throw new Error("no test file contains that name; if the name is generated, add a FILTER for its file");
  return found.map((test) => `tests/${test}.test.ts`);
}

/** Deno downloads the runtime of its executables from its makers, unless DENORT_BIN names it. */
const isAvailable = ({ runtime, env }: Job) => !(runtime === "deno" && env?.CONSUL_AS_EXECUTABLE && !process.env.DENORT_BIN);

/** Resolves with true if all jobs have passed. */
async function runJobs(chosen: readonly Job[], { filters, name, repeat }: ReturnType<typeof parseOptions>): Promise<boolean> {
  const runOf = (at: number) => chosen.map((job) => (repeat === 1 ? job : { ...job, title: `${job.title} #${at + 1}` }));
  const jobs = Array.from({ length: repeat }, (_, at) => runOf(at)).flat();
  const report = new Report(jobs.length, { showsOutput: filters.length > 0 && repeat === 1 });
  // The build blocks this thread. The first static checks start before it, to use the other cores.
  const building = setImmediate().then(async () => {
    if (needsProgram(chosen.flatMap(({ tests }) => tests))) await prepareProgram(thisRuntime);
  });
  const running = schedule(jobs, async (job) => {
    if (job.gate === undefined) await building;
    const command = await commandOf(job, name);
    if (isInterrupted) return;
    const ended = await runJob(command, report.begin(job.title));
    if (!isInterrupted) report.end({ title: job.title, ...ended, ...judge(job, name, ended) });
  });
  await Promise.all([building, running]);
  if (isInterrupted) process.exit(130);
  return report.finish();
}

await runScript("test", async () => {
  process.chdir(root);
  const options = parseOptions();
  if (options.help) return console.log(usage);
  const { index, count } = options.shard;
  const all = chooseJobs(listTests(), { ...options, runtime: thisRuntime });
  if (count > all.length) throw new Error(`--shard cannot split ${all.length} jobs into ${count} parts`);
  // The split comes first, so that it is the same on every machine.
  const jobs = all.filter((job, at) => at % count === index - 1 && isAvailable(job));
  if (options.list) return console.log(jobs.map(({ title }) => title).join("\n"));

  await installPackages();
  // esbuild and the type checker are Go programs that keep most of what they allocate.
  process.env.GOGC ??= "400";
  process.on("exit", () => {
    stopAllJobs();
    rmSync(entryFolder, { recursive: true, force: true });
  });
  const interrupt = () => {
    isInterrupted = true;
    if (stopAllJobs() === 0) process.exit(130);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, interrupt);
  // The reader has gone, as after `scripts/test | head`.
  process.stdout.on("error", interrupt);
  if (options.tier !== "default") await installSystemPrograms(options.tier);
  // process.exit() would cut off the report where a pipe is slow to take it.
  process.exitCode = (await runJobs(jobs, options)) ? 0 : 1;
});
