/** The release from which the tests upgrade. It is built from the repository's history. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type RunningAgent, root, temporaryFolder } from "./program.ts";

/** The last release: 1.0.0-rc.5. */
const oldCommit = "74e2e93b6a09e8b91f3c410fda8fad617902f46c";

/** Added to the old version, because both builds have the same one until the next release. */
const buildMetadata = `+${oldCommit.slice(0, 8)}`;

/** The reason to skip a test that needs the old release, or false. */
export function missingOldRelease(): string | false {
  if (spawnSync("git", ["cat-file", "-e", `${oldCommit}^{tree}`], { cwd: root }).status === 0) return false;
  const reason = `the old release is built from commit ${oldCommit}, which is missing here. Use a full clone, or git fetch --unshallow`;
  console.log(`SKIPPED: ${reason}`);
  return reason;
}

/** Returns the folder of its sources. They use the libraries and runtimes of this release. */
export function unpackOldRelease(): string {
  const cwd = temporaryFolder();
  const archive = join(cwd, "sources.tar");
  const paths = ["core", "adapters", "plugins", "scripts", "package.json", "tsconfig.json"];
  execFileSync("git", ["archive", `--output=${archive}`, oldCommit, ...paths], { cwd: root });
  execFileSync("tar", ["-xf", archive], { cwd });
  for (const shared of ["node_modules", ".toolchain"]) symlinkSync(join(root, shared), join(cwd, shared));
  return cwd;
}

/** Returns the path of its scripts/consul. */
export function buildOldRelease(): string {
  const cwd = unpackOldRelease();
  replaceInFile(join(cwd, "core/version.ts"), /proconsulVersion = "[^"]+/, `$&${buildMetadata}`);
  // Terser is not installed. That release used it only for its basic client.
  replaceInFile(join(cwd, "scripts/build/build.mjs"), /^(import .* from "terser"|await compress\(.*\));$/gm, "");
  // Without .git, that release's scripts/consul uses this build as it is, and installs nothing.
  execFileSync(process.execPath, ["scripts/build/build.mjs"], { cwd });
  return join(cwd, "scripts/consul");
}

function replaceInFile(path: string, pattern: RegExp, replacement: string): void {
  writeFileSync(path, readFileSync(path, "utf8").replace(pattern, replacement));
}

export type Release = "old" | "new";

/** Judges by the version that the process has printed at its start. */
export function releaseOf({ output }: RunningAgent): Release {
  return output.includes(buildMetadata) ? "old" : "new";
}
