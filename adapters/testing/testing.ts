/**
 * The contract tests of your own key-value store, for any test runner. The built-in stores pass the
 * same tests.
 *
 * @module proconsul/testing
 */
import { checkedKeyValueStore, openKeyValueStorage } from "../ports/portable/storage/key-value-storage.ts";
import type { KeyValueStore } from "../ports/portable/storage/key-value-store.ts";
import { keyValueStoreContract } from "./contract.ts";
import { type StorageFixture, storageContract, type TestFunction, withFixture } from "./fixture.ts";

export type { KeyValueStore, StorageFixture, TestFunction };

/**
 * Registers the tests of a {@link KeyValueStore}, and of the storage that is built on it.
 *
 * @param createFixture Called once for each test.
 * @throws {AgentError} With the code `"config-invalid"` if an argument is not a function.
 * @example
 * import { mkdtemp, rm } from "node:fs/promises";
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { test } from "node:test";
 * import type { OpenKeyValueStore } from "proconsul";
 * import { testKeyValueStore } from "proconsul/testing";
 *
 * declare const openSqlite: OpenKeyValueStore; // Your implementation.
 *
 * testKeyValueStore(test, async () => {
 *   const path = await mkdtemp(join(tmpdir(), "store-"));
 *   return { open: () => openSqlite(path), dispose: () => rm(path, { recursive: true }) };
 * });
 */
export function testKeyValueStore(test: TestFunction, createFixture: () => Promise<StorageFixture<KeyValueStore>>): void {
  keyValueStoreContract(withFixture(test, createFixture, async (store) => checkedKeyValueStore(store)));
  storageContract(withFixture(test, createFixture, (store) => openKeyValueStorage(async () => store, "the test's database")));
}
