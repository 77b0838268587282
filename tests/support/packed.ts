/** The npm package, installed as a user installs it. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, temporaryFolder } from "./system.ts";

/** Works offline, because the package has only optional dependencies. */
export function installPackage(project: string): void {
  const tarball = execFileSync(join(root, "scripts/package"), [temporaryFolder()], { encoding: "utf8" }).trim();
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "app", type: "module" }));
  execFileSync("npm", ["install", "--offline", "--no-audit", "--no-fund", tarball], { cwd: project, stdio: "pipe" });
}
