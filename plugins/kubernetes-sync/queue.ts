/** The Services to compare, each once. Namespaces take turns, so that none starves the others. */
export class ServiceQueue {
  readonly #byNamespace = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#byNamespace.size === 0;
  }

  add(key: string): void {
    const namespace = namespaceOf(key);
    this.#byNamespace.set(namespace, (this.#byNamespace.get(namespace) ?? new Set<string>()).add(key));
  }

  take(): string | undefined {
    for (const [namespace, keys] of this.#byNamespace) {
      const [key] = keys;
      keys.delete(key as string);
      this.#byNamespace.delete(namespace);
      if (keys.size > 0) this.#byNamespace.set(namespace, keys);
      return key;
    }
    return undefined;
  }

  clear(): void {
    this.#byNamespace.clear();
  }
}

/** `key` is "NAMESPACE/NAME". */
export function namespaceOf(key: string): string {
  return key.slice(0, key.indexOf("/"));
}
