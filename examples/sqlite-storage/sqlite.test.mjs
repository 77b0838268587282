import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { testKeyValueStore } from "proconsul/testing";
import { openSqlite } from "./sqlite.mjs";

testKeyValueStore(test, async () => {
  const directory = await mkdtemp(join(tmpdir(), "sqlite-"));
  return {
    open: () => openSqlite(directory),
    dispose: () => rm(directory, { recursive: true }),
  };
});
