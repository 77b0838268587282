// The command line and the environment of a job, and the verdict on its result.
import { join } from "node:path";
import { isWindows, root } from "../setup/process.mjs";
import { runtimePath, scriptCommand } from "../setup/runtimes.mjs";

const escapeRegExp = (text) => text.replace(/[$()*+./?[\\\]^{|}]/g, "\\$&");

/** A test process is short-lived, so it need not collect its old generation below this many MiB. */
const heapFlag = "--initial-old-space-size=512";

/**
 * Each runtime's own test runner runs one bundle. `counts` finds the numbers of tests in its
 * summary, and `select` gives the flags that choose tests by name.
 */
const runners = {
  node: {
    // Other jobs use the other cores, so threads for garbage collection would only add work.
    args: ["--single-threaded-gc", heapFlag, "--enable-source-maps", "--test-reporter=spec"],
    select: (name) => [`--test-name-pattern=${escapeRegExp(name)}`],
    counts: { passed: /^ℹ pass (\d+)$/m, failed: /^ℹ fail (\d+)$/m, skipped: /^ℹ skipped (\d+)$/m },
  },
  bun: {
    args: ["test", "--timeout=0"],
    select: (name) => ["--pass-with-no-tests", `--test-name-pattern=${escapeRegExp(name)}`],
    counts: { passed: /^ *(\d+) pass$/m, failed: /^ *(\d+) fail$/m, skipped: /^ *(\d+) skip$/m },
  },
  deno: {
    args: ["test", "--allow-all", "--no-check"],
    select: (name) => [`--filter=${name}`],
    // Deno counts a `describe` as one test, and the tests in it as steps: "2 passed (9 steps)".
    counts: Object.fromEntries(
      Object.entries({ passed: "passed", failed: "failed", skipped: "ignored" }).map(([count, word]) => [
        count,
        new RegExp(String.raw`^(?:ok|FAILED) .*\| (\d+) ${word}(?: \((\d+) step)?`, "m"),
      ]),
    ),
  },
};

/** Settings for the user's own cluster and proxy must not reach the agents of a test. */
const personal = /^(?:CONSUL_(?:HTTP|CA|CLIENT|TLS|GRPC|NAMESPACE|PARTITION)|ATLAS_|FORCE_COLOR$|npm_config_user_agent$)/;

/**
 * Resolves with `{ command, env, timeoutSeconds }` for runJob. `bundle` is the path of the bundled
 * test.
 */
export async function commandOf(job, bundle) {
  const timeoutSeconds = Number(process.env.TEST_TIMEOUT || job.timeoutSeconds);
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !personal.test(name))),
    // Tests of script checks run the system's own tools, such as sh and cat.
    ...(isWindows ? {} : { PATH: `${process.env.PATH}:/usr/bin:/bin` }),
    NO_COLOR: "1",
    CONSUL_RUNTIME: job.runtime,
    // The program is built. An edit during the run must not make a test build it again.
    CONSUL_AS_BUILT: "1",
    ...job.env,
  };
  if (job.gate !== undefined)
    return { command: scriptCommand(join(root, "scripts/gates/main.ts"), job.gate), env, timeoutSeconds };
  // This is meant for the build and the gates, and not for real Consul.
  delete env.GOGC;
  // Node parses this file at its start, which takes longer than many a test.
  if (!job.downloads) delete env.NODE_EXTRA_CA_CERTS;
  const { args, select } = runners[job.runner];
  const selection = job.testName === undefined ? [] : select(job.testName);
  return { command: [await runtimePath(job.runner), ...args, ...selection, bundle], env, timeoutSeconds };
}

/**
 * Returns `{ verdict, reason, counts }`. The verdict is "passed", "skipped" (in part) or "failed".
 * `counts` has the number of tests with each verdict. A static check counts as one test, and so
 * does a failure outside of any test.
 */
export function judge(job, { status, output, timeout }) {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const [name, pattern] of Object.entries(runners[job.runner]?.counts ?? {}))
    counts[name] = Number(pattern.exec(output)?.findLast(Boolean) ?? 0);
  const result = (verdict, reason) => ({ verdict, reason, counts: { ...counts, [verdict]: Math.max(counts[verdict], 1) } });
  if (timeout !== undefined) return result("failed", timeout);
  if (status !== 0) return result("failed", status === null ? "it was killed" : `exit code ${status}`);
  if (job.gate !== undefined) return result("passed");
  // Bun prints no summary of a file in which no test has the name.
  const hasEnded =
    runners[job.runner].counts.passed.test(output) || (job.testName !== undefined && output.includes("matched 0 tests"));
  if (job.testName !== undefined && hasEnded && !output.includes("SKIPPED: ")) return { verdict: "passed", counts };
  // The exit code is 0, too, if the code under test ends the process.
  if (!hasEnded) return result("failed", "it ended before its runner printed a summary");
  // No package registry has a recent Consul, so CI cannot install it.
  const maySkip = process.env.CI !== "true" || (job.needsRecentConsul && !process.env.RECENT_CONSUL);
  // `itExceptOn` prints this for each test that it skips, which it never does on Linux.
  const inapplicable = output.match(/NOT APPLICABLE: /g)?.length ?? 0;
  // Node marks a skipped `describe` with "﹣", but does not count it.
  counts.skipped = Math.max(counts.skipped, inapplicable, output.match(/^ *﹣ /gm)?.length ?? 0);
  if (counts.skipped > inapplicable || output.includes("SKIPPED: "))
    return maySkip ? result("skipped") : result("failed", "CI=true allows no skipped test that applies to this system");
  if (counts.passed + counts.skipped === 0) return result("failed", "it has run no test");
  return result("passed");
}
