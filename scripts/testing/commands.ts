// The command line and the environment of a job, and the verdict on its result.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isWindows, root } from "../setup/process.mjs";
import { runtimePath, scriptCommand } from "../setup/runtimes.mjs";
import type { Command, Ended } from "./job.ts";
import type { Job } from "./tiers.ts";

/** This folder lasts for one run. */
export const entryFolder = join(root, ".build", `tests-${process.pid}`);
let entryCount = 0;

/**
 * Writes a file that imports all tests of a job. If they got the files themselves, Deno would load
 * the product again for each, and Bun would run the hooks of progress.ts only in the first.
 */
function writeEntry({ tests }: Job): string {
  const entry = join(entryFolder, `${++entryCount}.test.mjs`);
  const files = ["support/progress.ts", ...tests.map((test) => `${test}.test.ts`)];
  mkdirSync(entryFolder, { recursive: true });
  writeFileSync(entry, files.map((file) => `import "../../tests/${file}";\n`).join(""));
  return entry;
}

/** A test process is short-lived, and other jobs use the other cores. */
const nodeHeapFlags = ["--initial-old-space-size=512", "--single-threaded-gc"];

/** The arguments of each runtime's own runner. `name` chooses tests by a part of their name. */
function argumentsOf(job: Job, name: string | undefined): string[] {
  const pattern = name === undefined ? [] : [`--test-name-pattern=${RegExp.escape(name)}`];
  if (job.runner === "deno") return ["test", "--allow-all", "--no-check", ...(name ? [`--filter=${name}`] : []), writeEntry(job)];
  if (job.runner === "bun") return ["test", "--timeout=0", "--pass-with-no-tests", ...pattern, writeEntry(job)];

  // A single file needs no --test, which would handle the signals that some tests expect.
  const sharing = job.tests.length > 1 ? ["--test", "--test-isolation=none"] : [];
  const preload = `--import=${import.meta.resolve("./preload.ts")}`;
  const files = job.tests.map((test) => `tests/${test}.test.ts`);
  return [...nodeHeapFlags, preload, ...sharing, "--test-reporter=spec", ...pattern, ...files];
}

/** Settings for the user's own cluster and proxy must not reach the agents of a test. */
const personal = /^(?:CONSUL_(?:HTTP|CA|CLIENT|TLS|GRPC|NAMESPACE|PARTITION)|ATLAS_|FORCE_COLOR$|npm_config_user_agent$)/;

export function environmentOf(job: Pick<Job, "runtime" | "env" | "gate" | "downloads">): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !personal.test(name))),
    // Tests of script checks run the system's own tools, such as sh and cat.
    ...(isWindows ? {} : { PATH: `${process.env.PATH}:/usr/bin:/bin` }),
    NO_COLOR: "1",
    // Deno's check for a new release would appear among the requests at a test's proxy.
    DENO_NO_UPDATE_CHECK: "1",
    CONSUL_RUNTIME: job.runtime,
    // The program is built. An edit during the run must not make a test build it again.
    CONSUL_AS_BUILT: "1",
    ...job.env,
  };
  if (job.gate !== undefined) return env;
  // This is meant for the build and the gates, and not for real Consul.
  delete env.GOGC;
  // Node parses this file at its start, which takes longer than many a test.
  if (!job.downloads) delete env.NODE_EXTRA_CA_CERTS;
  return env;
}

export async function commandOf(job: Job, name: string | undefined): Promise<Command> {
  const command =
    job.gate === undefined
      ? [await runtimePath(job.runner), ...argumentsOf(job, name)]
      : scriptCommand(join(root, "scripts/gates/main.ts"), job.gate);
  return { command, env: environmentOf(job), timeoutSeconds: Number(process.env.TEST_TIMEOUT || job.timeoutSeconds) };
}

/** A job is "skipped" if some of its tests were. */
export type Verdict = "passed" | "failed" | "skipped";

export interface Judgement {
  readonly verdict: Verdict;
  readonly reason?: string | undefined;
  /** A static check counts as one test, and so does a failure outside of any test. */
  readonly counts: Record<Verdict, number>;
}

/** Deno counts a `describe` as one test, and the tests in it as steps: "2 passed (9 steps)". */
const denoCount = (word: string) => new RegExp(String.raw`^(?:ok|FAILED) .*\| (\d+) ${word}(?: \((\d+) step)?`, "m");

/** Where the summary of each runner has its numbers. */
const summaries: Record<string, Record<Verdict, RegExp>> = {
  node: { passed: /^ℹ pass (\d+)$/m, failed: /^ℹ fail (\d+)$/m, skipped: /^ℹ skipped (\d+)$/m },
  bun: { passed: /^ *(\d+) pass$/m, failed: /^ *(\d+) fail$/m, skipped: /^ *(\d+) skip$/m },
  deno: { passed: denoCount("passed"), failed: denoCount("failed"), skipped: denoCount("ignored") },
};

export function judge(job: Job, name: string | undefined, { status, output, timeout }: Ended): Judgement {
  const summary = summaries[job.runner ?? ""];
  const countOf = (verdict: Verdict) => Number(summary?.[verdict].exec(output)?.findLast(Boolean) ?? 0);
  const counts = { passed: countOf("passed"), failed: countOf("failed"), skipped: countOf("skipped") };
  const result = (verdict: Verdict, reason?: string) => ({
    verdict,
    reason,
    counts: { ...counts, [verdict]: counts[verdict] || 1 },
  });
  if (timeout !== undefined) return result("failed", timeout);
  if (status !== 0) return result("failed", status === null ? "it was killed" : `exit code ${status}`);
  if (summary === undefined) return result("passed");

  // The exit code is 0, too, if the code under test ends the process. Bun prints no summary if no
  // test has the name.
  const hasEnded = summary.passed.test(output) || (name !== undefined && output.includes("matched 0 tests"));
  if (!hasEnded) return result("failed", "it ended before its runner printed a summary");
  if (name !== undefined && !output.includes("SKIPPED: ")) return { verdict: "passed", counts };

  // No package registry has a recent Consul, so CI cannot install it.
  const maySkip = process.env.CI !== "true" || (job.title.includes("/recent-consul/") && !process.env.RECENT_CONSUL);
  // `itExceptOn` prints this for each test that it skips, which it never does on Linux.
  const inapplicable = output.match(/NOT APPLICABLE: /g)?.length ?? 0;
  // Node marks a skipped `describe` with "﹣", but does not count it.
  counts.skipped = Math.max(counts.skipped, inapplicable, output.match(/^ *﹣ /gm)?.length ?? 0);
  if (counts.skipped > inapplicable || output.includes("SKIPPED: "))
    return maySkip ? result("skipped") : result("failed", "CI=true allows no skipped test that applies to this system");

  // `node --test` reports a file without tests as a test that has passed.
  const hasEmptyFile = counts.passed + counts.skipped === 0 || /^✔ .*\.test\.ts \([\d.]+ms\)$/m.test(output);
  return hasEmptyFile ? result("failed", "a file has run no test") : result("passed");
}
