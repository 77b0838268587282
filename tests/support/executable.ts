/** The single executables, built as a user builds them. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { root, run } from "./program.ts";

/**
 * Resolves with the path of an executable, by default for this machine. All test files share one
 * build, so copy the file before you change it.
 */
export async function builtExecutable(runtime: "bun" | "node" | "deno" = "bun", target?: string): Promise<string> {
  const args = target === undefined ? [runtime] : [runtime, "--target", target];
  const { code, stdout, stderr } = await run(join(root, "scripts/executable"), args);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}
