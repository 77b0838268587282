import type { Bytes } from "../../core/types/bytes.ts";

/**
 * Bytes by name, with transactions: the least that an agent needs of a database. Calls take effect
 * in the order in which they were made. Only one agent may have the same store open.
 */
export interface KeyValueStore {
  get(name: string): Promise<Bytes | undefined>;
  /** The names that start with `prefix`, sorted. */
  names(prefix: string): Promise<readonly string[]>;
  /** The values whose keys start with `prefix`, in the order of the keys. */
  contents(prefix: string): Promise<readonly Bytes[]>;
  /**
   * Stores all changes or none, and resolves when they are durable. `undefined` removes a key.
   * Each content has a buffer of its own, which the caller does not touch again.
   */
  change(changes: KeyValueChanges): Promise<void>;
  close(): Promise<void>;
}

export type KeyValueChanges = ReadonlyMap<string, Bytes | undefined>;

/** Opens the store that a `dataDir` names. */
export type OpenKeyValueStore = (dataDir: string) => Promise<KeyValueStore>;

/** Writes a number so that names sort as their numbers do. */
export function sortableNumber(number: number): string {
  return String(number).padStart(16, "0");
}

/** The changes that remove these keys. */
export function deletionsForKeys(names: readonly string[]): KeyValueChanges {
  return new Map(names.map((name) => [name, undefined]));
}
