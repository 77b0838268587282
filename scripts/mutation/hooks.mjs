// Runs in the process of a test file. It tells coverage.cjs which test is running, and ends the
// process at the first test that fails or hangs.
import { readFileSync, writeSync } from "node:fs";
import { afterEach, beforeEach } from "node:test";
import { log, setCurrentTest } from "./coverage.cjs";

const { MUTATION_TIMEOUTS: timeoutsPath } = process.env;
const isDryRun = timeoutsPath === undefined;
const timeoutByName = new Map(isDryRun ? [] : JSON.parse(readFileSync(timeoutsPath, "utf8")));
// Tests may replace the timers.
const { setTimeout, clearTimeout } = globalThis;
const running = new Map();
// A process that a test forks would get these hooks with the flags.
process.execArgv.length = 0;

function fail(name, reason) {
  writeSync(1, `${String(reason).slice(0, 600)}\nFAILED ${JSON.stringify(name)}\n`);
  process.exit(1);
}

/** Code belongs to the whole file while no test runs, or several. */
const updateCurrentTest = () => setCurrentTest(running.size === 1 ? [...running.keys()][0] : "");

beforeEach(({ name }) => {
  const millis = timeoutByName.get(name);
  const timeout = millis && setTimeout(() => fail(name, "The test hangs."), millis).unref();
  clearTimeout(running.get(name)?.timeout);
  running.set(name, { started: performance.now(), timeout });
  updateCurrentTest();
});

afterEach(({ name, error }) => {
  if (error) fail(name, error.cause ?? error);
  const { started, timeout } = running.get(name) ?? {};
  if (!running.delete(name)) return;
  clearTimeout(timeout);
  if (isDryRun) log({ name, millis: performance.now() - started });
  updateCurrentTest();
});

/** This reporter sees the failures of hooks, too. */
export default async function* stopAtFailure(events) {
  for await (const { type, data } of events)
    if (type === "test:fail") fail(data.name, data.details.error.cause ?? data.details.error);
  yield "";
}
