/** The release from which the tests upgrade. It is built from the repository's history. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type RunningAgent, root, temporaryFolder } from "./program.ts";

/** The last release: 1.0.0-rc.1. */
const oldCommit = "49a164a0936845430d0490bd9ab1fc1959a38f39";

/** Added to the old version, because both builds have the same one until the next release. */
const buildMetadata = `+${oldCommit.slice(0, 8)}`;

/** The reason to skip a test that needs the old release, or false. */
export function missingOldRelease(commit = oldCommit): string | false {
  if (spawnSync("git", ["cat-file", "-e", `${commit}^{tree}`], { cwd: root }).status === 0) return false;
  const reason = `the old release is built from commit ${commit}, which is missing here. Use a full clone, or git fetch --unshallow`;
  console.log(`SKIPPED: ${reason}`);
  return reason;
}

/** Returns the path of its scripts/consul. It uses the libraries and runtimes of this release. */
export function buildOldRelease(): string {
  const cwd = temporaryFolder();
  const archive = join(cwd, "sources.tar");
  const paths = ["core", "adapters", "plugins", "scripts", "package.json", "tsconfig.json"];
  execFileSync("git", ["archive", `--output=${archive}`, oldCommit, ...paths], { cwd: root });
  execFileSync("tar", ["-xf", archive], { cwd });
  for (const shared of ["node_modules", ".toolchain"]) symlinkSync(join(root, shared), join(cwd, shared));
  replaceInFile(join(cwd, "core/version.ts"), /proconsulVersion = "[^"]+/, `$&${buildMetadata}`);
  // Terser is no longer installed. It only shrank the JavaScript client, which no agent loads.
  replaceInFile(join(cwd, "scripts/build.mjs"), /import .* from "terser"/, "const minify = (code) => ({ code })");
  execFileSync(process.execPath, ["scripts/build.mjs"], { cwd });
  // Without these files, scripts/consul would install its own packages into the shared folders.
  for (const runtime of ["node", "bun", "deno"]) writeFileSync(join(cwd, `dist/.built-${runtime}`), "");
  // That installation would also create the link through which the script starts Bun.
  replaceInFile(join(cwd, "scripts/consul"), /exec "\S+\/bun\/consul"/, 'exec "$program"');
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
