/** The side on Node of tests that run in a browser or in workerd. */
import { join } from "node:path";
import { build } from "esbuild";
import { assert } from "../../support/harness.ts";
import { root } from "../../support/program.ts";
import type { Outcome } from "./node-test.ts";

/** Returns one ES module. `entry` is relative to the project, and may import `proconsul`. */
export async function bundleForWeb(entry: string, conditions: readonly string[] = []): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    absWorkingDir: root,
    bundle: true,
    write: false,
    format: "esm",
    target: "es2023",
    minifyWhitespace: true,
    conditions: [...conditions],
    alias: {
      "node:test": join(root, "tests/targets/web/node-test.ts"),
      "node:assert/strict": join(root, "tests/targets/web/node-assert.ts"),
      "node:zlib": "fflate",
    },
  });
  return outputFiles[0]!.text;
}

/** Fails unless tests ran, and all of them passed. */
export function judge(outcomes: readonly Outcome[]): void {
  assert.ok(outcomes.length > 0);
  assert.deepEqual(
    outcomes.filter((outcome) => "failure" in outcome),
    [],
  );
  console.log(`MEASURED: ${outcomes.length} sentences of the contracts hold`);
}
