/** The place where a rendezvous server keeps its records. */

/**
 * Texts under keys such as "tokens/3fa9". Only one rendezvous server may use a storage at a time.
 * It reads everything when it starts, and never has two writes under way.
 */
export interface RendezvousStorage {
  list(prefix: string): Promise<Iterable<readonly [key: string, value: string]>>;
  /** Replaces the value atomically, and resolves when that is durable. */
  put(key: string, value: string): Promise<void>;
  /** Resolves when that is durable. Harmless if the key is missing. */
  delete(key: string): Promise<unknown>;
}

/** Forgets everything when the process ends. */
export function memoryStorage(): RendezvousStorage {
  const values = new Map<string, string>();
  return {
    list: async (prefix) => [...values].filter(([key]) => key.startsWith(prefix)),
    put: async (key, value) => void values.set(key, value),
    delete: async (key) => values.delete(key),
  };
}

interface ObjectStorage extends Omit<RendezvousStorage, "list"> {
  list<Value>(options: { prefix: string }): Promise<Map<string, Value>>;
}

/** Takes `state.storage` of a Durable Object, which holds answers back until writes are durable. */
export function durableObjectStorage(storage: ObjectStorage): RendezvousStorage {
  return {
    list: (prefix) => storage.list<string>({ prefix }),
    put: (key, value) => storage.put(key, value),
    delete: (key) => storage.delete(key),
  };
}
