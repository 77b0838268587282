/** This has a file of its own, because the build of scripts/mutate is larger. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { assert, it } from "../support/harness.ts";
import { root } from "../support/program.ts";

const built = readFileSync(join(root, "dist/client-basic.mjs"), "utf8");

/** docs/guides/client.md promises this size. */
const gzippedBytesMax = 30_000;

it("proconsul/client/basic is under 30 KB gzipped", () => {
  const { length } = gzipSync(built);
  console.log(`MEASURED: proconsul/client/basic has ${built.length} bytes, ${length} gzipped`);
  // A file that it imports would be loaded, too, without being counted.
  assert.doesNotMatch(built, /\b(?:from|import)\s*\(?"/);
  assert.ok(length < gzippedBytesMax, `${length} bytes`);
});
