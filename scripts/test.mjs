// Runs the gates and all tests on the given runtimes (default: all three), and ends with `N passed,
// N failed`.
//
//   gates (check.mjs) → build → tests/** except the following, on each runtime → tests/program and tests/clusters
//   with the command `consul` on each runtime → tests/interop with real peers → tests/targets
//   → tests/console in Chromium
//
// Beside the first stage of tests, two others run with up to two files each. This works because
// every process has its own ports and addresses, and much of the time is spent waiting. tests/sim
// fills those gaps: its time is virtual, so a busy machine cannot change its results. A test whose
// program is missing says so and counts as skipped. With CI=true a skipped test counts as failed.
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { count, failed, number } from "./test-output.mjs";
import { finished } from "./test-process.mjs";

process.chdir(join(dirname(fileURLToPath(import.meta.url)), ".."));
const runtimes = process.argv.length > 2 ? process.argv.slice(2) : ["node", "bun", "deno"];
const strict = process.env.CI === "true";
const total = { passed: 0, failed: 0, skipped: 0 };
const failures = [];
const startedAll = Date.now();
const since = (started) => `${((Date.now() - started) / 1000).toFixed(1)} s`;

/**
 * The time limit for one file or one test, in milliseconds. It is so long that it only ends tests
 * that hang, even on a slow machine. Tests in the background also wait for the processor.
 */
const patience = { foreground: 900_000, background: 1_800_000 };
/** A runner that has a time limit of its own gets this much longer to name the test that hangs. */
const reportTime = 30_000;

const runners = {
  node: (files, timeLimit, atOnce) => [
    process.execPath,
    [
      "--enable-source-maps",
      "--test",
      `--test-concurrency=${atOnce}`,
      `--test-timeout=${timeLimit}`,
      "--test-reporter=tap",
      ...files,
    ],
  ],
  bun: (files, timeLimit) => [
    ".toolchain/bun/node_modules/.bin/bun",
    ["test", "--timeout", String(timeLimit), ...files.map((file) => `./${file}`)],
  ],
  deno: (files) => [".toolchain/deno/node_modules/.bin/deno", ["test", "--allow-all", "--no-check", "--reporter=tap", ...files]],
};

/**
 * Runs test files on one runtime. On Node, up to `atOnce` of them run at the same time. With
 * `inBackground` they take only the processor time that other tests leave.
 */
async function run(title, runtime, files, { env = {}, atOnce = 1, inBackground = false } = {}) {
  if (files.length === 0) return;
  const started = Date.now();
  const timeLimit = inBackground ? patience.background : patience.foreground;
  const words = runners[runtime](files, timeLimit, atOnce).flat();
  const { status, output } = await finished(inBackground ? ["nice", ...words] : words, env, timeLimit + reportTime);
  const counted = count(runtime, output);
  if (status !== 0 && counted.failed === 0) counted.failed = 1;
  total.passed += counted.passed;
  total.failed += counted.failed;
  total.skipped += counted.skipped;
  console.log(
    `${status === 0 ? "ok    " : "FAILED"} ${title}: ${counted.passed} passed, ${counted.failed} failed, ${counted.skipped} skipped (${since(started)})`,
  );
  if (status !== 0) {
    mkdirSync(".build/logs", { recursive: true });
    const log = `.build/logs/${title.replace(/[^a-z0-9]+/gi, "-")}.log`;
    writeFileSync(log, output);
    failures.push(`${title}: the whole output is in ${log}\n${failed(output)}`);
  }
  for (const line of new Set(output.match(/(?:SKIPPED|MEASURED): .*/g) ?? [])) console.log(`       ${line}`);
}

/** Runs the acts in their order, two at a time. */
async function inPairs(acts) {
  const waiting = [...acts];
  const work = async () => {
    for (let act = waiting.shift(); act !== undefined; act = waiting.shift()) await act();
  };
  await Promise.all([work(), work()]);
}

const startedGates = Date.now();
const gates = spawnSync(process.execPath, ["scripts/check.mjs"], { encoding: "utf8" });
process.stdout.write(gates.stdout.replace(/\n\d+ passed, \d+ failed\n$/, "\n"));
console.log(`       gates (${since(startedGates)})`);
total.passed += number(gates.stdout, /(\d+) passed, \d+ failed\n$/);
total.failed += number(gates.stdout, /\d+ passed, (\d+) failed\n$/) || (gates.status === 0 ? 0 : 1);

const built = spawnSync(process.execPath, ["scripts/build.mjs", "tests"], { encoding: "utf8" });
if (built.status !== 0) {
  console.log(`FAILED building the tests\n${built.stderr}`);
  total.failed++;
} else {
  const tests = readdirSync(".build/tests", { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(".test.mjs"))
    .map((entry) => join(entry.parentPath ?? entry.path, entry.name))
    .sort();
  const of = (folder) => tests.filter((file) => file.startsWith(`.build/tests/${folder}/`));
  const whole = [...of("program"), ...of("interop"), ...of("clusters"), ...of("console"), ...of("targets")];
  const unit = tests.filter((file) => ![...whole, ...of("sim")].includes(file));
  const units = async () => {
    for (const runtime of runtimes) await run(`unit, contract and runtime tests on ${runtime}`, runtime, unit);
  };
  // Simulated histories are the same on every runtime, so the first one searches them for errors.
  // The others run the tests that pin this sameness, and those of the entry for users.
  const everywhere = /\/(determinism|gossip|simulate)\.test/;
  const simulations = (async () => {
    for (const runtime of runtimes) {
      const files = of("sim").filter((file) => runtime === runtimes[0] || everywhere.test(file));
      await run(`simulations on ${runtime}`, runtime, files, { inBackground: true });
    }
  })();
  // scripts/test has built the program. From here on nothing is built again, even if files change.
  process.env.CONSUL_AS_BUILT = "1";
  // These tests cover what a single file could lack: data, plugins, the console, native code.
  const ofOneFile = of("program").filter((file) => /\/(server|plugins|console-page|process)\.test/.test(file));
  const programs = async () => {
    for (const runtime of runtimes)
      await run(`whole program on ${runtime}`, "node", of("program"), { env: { CONSUL_RUNTIME: runtime }, atOnce: 2 });
    // npm has no package with the runtime that Deno puts into an executable.
    for (const runtime of runtimes.filter((name) => name !== "deno" || process.env.DENORT_BIN)) {
      const env = { CONSUL_RUNTIME: runtime, CONSUL_AS_ONE_FILE: "1" };
      // The Node of scripts/programs is a shared library, of which no executable can be made.
      const hasThreads = runtime !== "node" || Number.parseInt(process.versions.node, 10) >= 24;
      const files = [...ofOneFile, ...of("program").filter((file) => hasThreads && file.includes("/threads.test"))];
      await run(`whole program as one file of ${runtime}`, "node", files, { env, atOnce: 2 });
    }
  };
  // The first runtime runs all tests. The others run only those that depend on how a runtime
  // handles sockets, files and signals.
  const essential = /(crashes|pauses|disks)\.test/;
  const groups = async () => {
    for (const runtime of runtimes) {
      const files = of("clusters").filter((file) => runtime === runtimes[0] || essential.test(file));
      await run(`groups of servers on ${runtime}`, "node", files, { env: { CONSUL_RUNTIME: runtime }, atOnce: 2 });
    }
  };
  const interop = () => run("interop with real peers", "node", of("interop"), { atOnce: 2 });
  const targets = () => run("executables, packages, edge and browser", "node", of("targets"));
  await Promise.all([units(), inPairs([interop, programs, groups, targets])]);
  // Every runtime serves the same bytes, so one is enough. Browser and cluster fill two cores.
  await run("the console in a browser", "node", of("console"), { env: { CONSUL_RUNTIME: runtimes[0] } });
  await simulations;
}

for (const failure of failures) console.log(`\n--- ${failure}`);
if (strict && total.skipped > 0) {
  console.log(`CI=true: ${total.skipped} skipped count as failed`);
  total.failed += total.skipped;
  total.skipped = 0;
}
console.log(`       everything (${since(startedAll)})`);
console.log(`${total.passed} passed, ${total.failed} failed${total.skipped > 0 ? `, ${total.skipped} skipped` : ""}`);
process.exit(total.failed === 0 ? 0 : 1);
