/** Child programs for tests. They run on the runtime under test, because Windows has no sh. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runtimeCommand, temporaryFolder } from "./system.ts";

let folder: string | undefined;
let count = 0;

const preamble = `
import { spawn } from "node:child_process";
const out = (text) => process.stdout.write(text), err = (text) => process.stderr.write(text);
const stay = () => setTimeout(() => {}, 600_000);
const input = async () => { let all = ""; for await (const piece of process.stdin) all += piece; return all; };
// On Windows, the runtimes would end a child with its parent unless it is detached.
const background = ([file, ...args], detached = process.platform === "win32") => {
  const child = spawn(file, args, { stdio: "inherit", detached });
  child.unref();
  return child;
};
`;

/** The command that runs `source`, which can call the functions of the preamble. */
export function script(source: string): [string, ...string[]] {
  folder ??= temporaryFolder();
  const file = join(folder, `child ${count++}.mjs`);
  writeFileSync(file, preamble + source);
  return [...runtimeCommand(), file];
}

/** Like `script`, as a line for sh or cmd. */
export const scriptLine = (source: string): string =>
  script(source)
    .map((word) => `"${word}"`)
    .join(" ");
