// Subjects of commits are short enough for every list of commits. The reason stands in the body.
import { spawnSync } from "node:child_process";

const subjectMax = 72;
/** The rule holds for what came after this commit. */
const since = "b05f7a44f71735df0acc4682da792a023c8e26a7";

const git = (...args) => spawnSync("git", args, { encoding: "utf8" });

/** Gives undefined where the history is not at hand: in an archive, or in a shallow clone. */
export function longSubjects() {
  if (git("merge-base", "--is-ancestor", since, "HEAD").status !== 0) return undefined;
  // GitHub tests a pull request in a merge commit, whose subject has two whole hashes.
  const subjects = git("log", "--no-merges", "--format=%h %s", `${since}..HEAD`).stdout.trim().split("\n");
  return subjects
    .map((line) => ({ line, length: line.length - line.indexOf(" ") - 1 }))
    .filter(({ length }) => length > subjectMax)
    .map(({ line, length }) => `${line}: ${length} characters; at most ${subjectMax}`);
}
