/** The place where a rendezvous server keeps its records. */

/**
 * Stores strings under keys such as "tokens/3fa9". Only one rendezvous server may use a storage at
 * a time. The server reads all records at startup, and never writes concurrently.
 */
export interface RendezvousStorage {
  /** Returns all records whose keys start with `prefix`. */
  list(prefix: string): Promise<Iterable<readonly [key: string, value: string]>>;
  /** Replaces the value atomically, and resolves when that is durable. */
  put(key: string, value: string): Promise<void>;
  /** Deletes a key, and resolves when that is durable. Does nothing if the key does not exist. */
  delete(key: string): Promise<unknown>;
}

/** Creates a rendezvous storage in memory. Its data is lost when the process exits. */
export function memoryStorage(): RendezvousStorage {
  const values = new Map<string, string>();
  return {
    list: async (prefix) => [...values].filter(([key]) => key.startsWith(prefix)),
    put: async (key, value) => void values.set(key, value),
    delete: async (key) => values.delete(key),
  };
}

/**
 * Creates a rendezvous storage on `state.storage` of a Durable Object. The platform delays
 * responses until the writes before them are durable.
 */
export function durableObjectStorage(
  storage: Omit<RendezvousStorage, "list"> & { list<Value>(options: { prefix: string }): Promise<Map<string, Value>> },
): RendezvousStorage {
  return {
    list: (prefix) => storage.list<string>({ prefix }),
    put: (key, value) => storage.put(key, value),
    delete: (key) => storage.delete(key),
  };
}
