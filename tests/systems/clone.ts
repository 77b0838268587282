/** Clones of the repository for other systems, and the verdict on `npm test` in one. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { assert } from "../support/harness.ts";
import { root, temporaryFolder } from "../support/system.ts";
import type { Wine } from "../support/wine.ts";

const skippedShareMax = 0.03;

/**
 * Clones the working tree, with its uncommitted changes, into a folder with a space below `parent`.
 * `settings` are those of Git. Returns the clone's path.
 */
export function cloneBelow(parent: string, settings: readonly string[] = []): string {
  const origin = temporaryFolder();
  const clone = join(parent, "Ann Lee/proconsul");
  const git = (...args: string[]) => execFileSync("git", args, { cwd: origin, stdio: "pipe" });
  git("init");
  git(`--work-tree=${root}`, "add", "--all");
  git("-c", "user.name=Ann Lee", "-c", "user.email=ann@example.com", "commit", "--quiet", "--no-gpg-sign", "--message=Add all");
  git("clone", ...settings.map((setting) => `--config=${setting}`), origin, clone);
  return clone;
}

/** A clone with the defaults of Git for Windows. */
export function cloneOnWindows(wine: Wine): string {
  return cloneBelow(wine.drive, ["core.autocrlf=true", "core.symlinks=false"]);
}

/** Fails unless `npm test` has passed, and has skipped fewer than 3 % of the tests. */
export function assertTestsPassed(system: string, { code, output }: { code: number | null; output: string }): void {
  assert.equal(code, 0, output);
  const [summary, passed, skipped = 0] =
    /^(\d+) passed, 0 failed(?:, (\d+) skipped)?$/m.exec(output) ?? assert.fail("no summary");
  console.log(`MEASURED: npm test ${system}: ${summary}`);
  assert.ok(Number(skipped) < skippedShareMax * (Number(passed) + Number(skipped)), summary);
}
