// Keeps the output of each failed job, and the job itself for --failed, until that job passes.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { fileNameOf } from "./results.mjs";

const folder = ".build/logs";

const logFileOf = (job) => `${folder}/${fileNameOf(job)}.log`;
/** The repetitions of a job have a log each, but share this file. */
const jobFileOf = ({ title }) => `${folder}/${fileNameOf({ title })}.json`;
const readJob = (file) => (existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined);

/**
 * Returns the path of the log. A run of some tests of a job must not hide the failures of its other
 * tests. So the saved job has no --name, and it keeps the files of earlier failures.
 */
export function saveFailure(job, output) {
  const { repetition, testName, ...saved } = job;
  const earlier = readJob(jobFileOf(job));
  if (earlier?.tests !== undefined) saved.tests = [...new Set([...earlier.tests, ...job.tests])];

  mkdirSync(folder, { recursive: true });
  writeFileSync(jobFileOf(job), JSON.stringify(saved));
  writeFileSync(logFileOf(job), output);
  return logFileOf(job);
}

/**
 * Forgets the failure of a job that has passed, unless it ran fewer tests than the failed one.
 * `existingTests` are the names of all test files.
 */
export function clearFailure(job, existingTests) {
  const failed = readJob(jobFileOf(job));
  if (failed === undefined || job.testName !== undefined || !isDeepStrictEqual(job.env, failed.env)) return;
  const hasRunAllFiles = withExistingTests(failed, existingTests).tests?.every((test) => job.tests.includes(test)) ?? true;
  if (!hasRunAllFiles) return;

  const logs = new RegExp(`^${fileNameOf(job)}(?:-\\d+)?\\.log$`);
  for (const name of readdirSync(folder)) if (logs.test(name)) rmSync(`${folder}/${name}`, { force: true });
  rmSync(jobFileOf(job), { force: true });
}

/** Returns the jobs that have failed, and have not passed since. */
export function failedJobs(existingTests) {
  const files = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".json")) : [];
  const jobs = files.map((name) => withExistingTests(readJob(`${folder}/${name}`), existingTests));
  const runnable = jobs.filter(({ tests }) => tests?.length !== 0);
  if (runnable.length === 0) throw new Error("--failed has nothing to run, because no failed job is recorded");
  return runnable;
}

/** Leaves out the files that have been deleted or renamed. A static check has no files. */
function withExistingTests(job, existingTests) {
  if (job.tests === undefined) return job;
  return { ...job, tests: job.tests.filter((test) => existingTests.includes(test)) };
}
