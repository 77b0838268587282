// Keeps the output of each failed job, and the job itself for --failed, until that job passes.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileNameOf } from "./results.mjs";

const folder = ".build/logs";

/** The repetitions of a job have a log each, but share this file. */
const jobFileOf = ({ title }) => `${folder}/${fileNameOf({ title })}.json`;
const serialize = ({ repetition: _, ...job }) => JSON.stringify(job);

/** Returns the path of the log. */
export function saveFailure(job, output) {
  const log = `${folder}/${fileNameOf(job)}.log`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(log, output);
  writeFileSync(jobFileOf(job), serialize(job));
  return log;
}

/** A job of the same title that ran other tests, as with --name, does not clear the failure. */
export function clearFailure(job) {
  const file = jobFileOf(job);
  if (existsSync(file) && readFileSync(file, "utf8") === serialize(job)) rmSync(file);
}

/** Returns the jobs that have failed, and have not passed since. `tests` are all existing files. */
export function failedJobs(tests) {
  const files = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(".json")) : [];
  const jobs = files.map((name) => JSON.parse(readFileSync(`${folder}/${name}`, "utf8")));
  const existing = jobs.filter((job) => job.gate !== undefined || job.tests.every((test) => tests.includes(test)));
  if (existing.length === 0) throw new Error("--failed has nothing to run: every job that failed has passed since");
  return existing;
}
