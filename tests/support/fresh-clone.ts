/** Copies of the sources in which nothing is installed or built, and shells with few programs. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, realpathSync, symlinkSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { findProgram, root, runtimeProgram, temporaryFolder } from "./system.ts";

// npm has set these, which would tell Bun that the machine has Node.
for (const name of ["NODE", "npm_node_execpath"]) delete process.env[name];

/** Copies the files of the clone that git does not ignore. Like a ZIP download, it has no .git. */
export function freshClone(): string {
  const clone = temporaryFolder();
  const files = execFileSync("git", ["ls-files", "-z", "-co", "--exclude-standard"], { cwd: root, encoding: "utf8" }).split("\0");
  for (const file of files) if (file !== "" && existsSync(join(root, file))) cpSync(join(root, file), join(clone, file));
  return clone;
}

/** A fresh clone that links to this clone's node_modules, and so need not install anything. */
export function freshCloneWithPackages(): string {
  const clone = freshClone();
  symlinkSync(join(root, "node_modules"), join(clone, "node_modules"));
  return clone;
}

/** The variables of a shell whose PATH has these programs alone. Each is a name or a path. */
export function shellWith(...programs: readonly string[]): Record<string, string> {
  const folder = temporaryFolder();
  for (const program of programs) {
    const path = isAbsolute(program) ? program : (findProgram(program) ?? runtimeProgram(program));
    symlinkSync(realpathSync(path), join(folder, basename(program)));
  }
  return { PATH: folder, CONSUL_RUNTIME: "", CONSUL_AS_BUILT: "" };
}
