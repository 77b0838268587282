/** Runs the contract tests of contract.ts on a database, with any test runner. */

import { callback } from "../../core/base/argument-rules.ts";
import { parseSetting } from "../../core/config/arguments.ts";
import type { Storage } from "../../core/ports/storage.ts";
import { type ContractTest, fileStoreContract, raftStoreContract, snapshotStoreContract } from "./contract.ts";

/** The function `test` or `it` of a test runner, such as `node:test` or Vitest. */
export type TestFunction = (name: string, body: () => Promise<void>) => unknown;

/** An empty database for one test. */
export interface StorageFixture<Store> {
  /** Opens the database. To simulate a restart, a test closes the store and calls this again. */
  open(): Promise<Store>;
  /** Deletes the database after the test. */
  dispose(): Promise<void>;
  /** Whether the data survive `close`. If not, the tests skip their restarts. Default: true. */
  readonly persistent?: boolean;
}

/**
 * Registers the tests of a complete {@link Storage}: its Raft log, snapshots and files.
 *
 * @param createFixture Called once for each test.
 * @throws {AgentError} With the code `"config-invalid"` if an argument is not a function.
 * @example
 * import { test } from "node:test";
 * import { type Storage, testStorage } from "proconsul/unstable";
 *
 * // Your implementation.
 * declare function createTestDatabase(): Promise<{ url: string; drop(): Promise<void> }>;
 * declare function openMyStorage(url: string): Promise<Storage>;
 *
 * testStorage(test, async () => {
 *   const database = await createTestDatabase();
 *   return { open: () => openMyStorage(database.url), dispose: () => database.drop() };
 * });
 */
export function testStorage(test: TestFunction, createFixture: () => Promise<StorageFixture<Storage>>): void {
  storageContract(withFixture(test, createFixture, async (storage) => storage));
}

export function storageContract(it: ContractTest<Storage>): void {
  raftStoreContract(it);
  snapshotStoreContract(it);
  fileStoreContract(it);
}

/** `adapt` turns the store that a fixture opens into the subject of the tests. */
export function withFixture<Store, Subject extends { close(): Promise<void> }>(
  test: TestFunction,
  createFixture: () => Promise<StorageFixture<Store>>,
  adapt: (store: Store) => Promise<Subject>,
): ContractTest<Subject> {
  parseSetting(callback, test, "test");
  parseSetting(callback, createFixture, "createFixture");

  return (name, body) =>
    test(name, async () => {
      const fixture = await createFixture();
      let subject: Subject | undefined;

      async function close(): Promise<void> {
        const closing = subject;
        subject = undefined;
        await closing?.close();
      }

      async function reopen(): Promise<Subject> {
        if (fixture.persistent !== false) await close();
        subject ??= await adapt(await fixture.open());
        return subject;
      }

      try {
        await body(await reopen(), reopen);
      } finally {
        await close().finally(() => fixture.dispose());
      }
    });
}
