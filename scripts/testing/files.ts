// The test files. Each is known by its name below tests/, such as "core/formats/go/text".
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { filesBelow, root } from "../setup/process.mjs";

const folder = join(root, "tests");

export const pathOf = (test: string): string => join(folder, `${test}.test.ts`);

export function listTests(): string[] {
  return filesBelow(folder)
    .flatMap((path: string) => /^.*(?=\.test\.ts$)/.exec(path) ?? [])
    .sort();
}

/** True if one of these tests starts the command `consul` or imports the built package. */
export function needsProgram(tests: readonly string[]): boolean {
  const files = new Set(tests.map(pathOf));
  for (const file of files)
    for (const [, specifier = ""] of readFileSync(file, "utf8").matchAll(/(?:from |import ?\(?)"([^"]+)"/g)) {
      const path = join(dirname(file), specifier);
      if (/^proconsul(?:\/|$)/.test(specifier) || path === join(folder, "support/program.ts")) return true;
      if (path.startsWith(folder) && path.endsWith(".ts") && existsSync(path)) files.add(path);
    }
  return false;
}
