/** Stored bytes change only together with the data format. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MemoryFileStore } from "../../../../../adapters/ports/portable/storage/memory.ts";
import { migrateFiles } from "../../../../../core/agent/migrations/files.ts";
import { utf8 } from "../../../../../core/base/bytes.ts";
import { dataFormat } from "../../../../../core/version.ts";
import { samplesDirectory, samplesOf } from "../../../../data-formats/samples.ts";
import { expectedState, readStateFiles } from "../../../../data-formats/state-files.ts";
import { storedBytes, storedBytesPath } from "../../../../data-formats/stored-bytes.ts";
import { assert, describe, it } from "../../../../support/harness.ts";

const remedy = 'See "Change stored data" in CONTRIBUTING.md';

describe("the current data format", () => {
  it("each store has a sample of the current data format", () => {
    for (const store of ["agents", "browser", "edge"] as const)
      assert.ok(samplesOf(store).includes(`${store}-format-${dataFormat}`), `${store} has none. ${remedy}`);
    assert.ok(existsSync(storedBytesPath), `${storedBytesPath} is missing. ${remedy}`);
  });

  it("this release stores the same bytes as the first release of its data format", async () => {
    const recorded = JSON.parse(readFileSync(storedBytesPath, "utf8"));
    const current = await storedBytes();

    const changed = Object.keys({ ...recorded, ...current }).filter((name) => recorded[name] !== current[name]);
    assert.deepEqual(changed, [], `These need a new data format: ${changed.join(", ")}. ${remedy}`);
  });
});

describe("the recorded text files", () => {
  for (const sample of readdirSync(samplesDirectory).filter((name) => name.startsWith("stored-bytes-")))
    it(`an agent reads the marker, tokens, schedule and cursors of ${sample}`, async () => {
      const recorded: Record<string, string> = JSON.parse(readFileSync(join(samplesDirectory, sample), "utf8"));
      const files = new MemoryFileStore();
      for (const [name, content] of Object.entries(recorded))
        if (name.startsWith("file ")) await files.put(name.slice("file ".length), utf8(content));

      await migrateFiles(files);
      assert.deepEqual(await readStateFiles(files), expectedState);
    });
});
