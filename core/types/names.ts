/**
 * The one rule for equal names. The catalog, an agent's own registrations and ACL rules all use it
 * for nodes, services, their IDs, check IDs and prepared queries. If two of them disagreed, a name
 * that is free in one place would be another owner's row in the other.
 */

/** Go maps each character by itself. JavaScript makes two of İ, and looks at what follows Σ. */
const irregular = /[İΣ\p{Cs}]/gu;
const regular: Readonly<Record<string, string>> = { İ: "i", Σ: "σ" };

/**
 * Returns the name in lower case, as Go's `strings.ToLower` does. The result has the same length,
 * and a prefix stays a prefix. Half a surrogate pair becomes U+FFFD, as it does in UTF-8.
 */
export function foldedName(name: string): string {
  // Most names need no change, and one look at them is quicker than the platform's calls.
  for (let at = 0; at < name.length; at++) {
    const code = name.charCodeAt(at);
    if (code > 0x7f || (code >= 0x41 && code <= 0x5a))
      return name.replace(irregular, (character) => regular[character] ?? "\ufffd").toLowerCase();
  }
  return name;
}

export function sameName(left: string, right: string): boolean {
  return left === right || foldedName(left) === foldedName(right);
}

/** A map in which equal names are one key. Iteration gives each key as it was last set. */
export class NameMap<Value> implements ReadonlyMap<string, Value> {
  readonly #values = new Map<string, Value>();
  /** The keys that differ from their folded form, by that form. */
  readonly #spellings = new Map<string, string>();

  constructor(entries: Iterable<readonly [string, Value]> = []) {
    for (const [name, value] of entries) this.set(name, value);
  }

  get size(): number {
    return this.#values.size;
  }

  /** Returns the key that is equal to `name`, or `name` itself if there is none. */
  spellingOf(name: string): string {
    if (this.#values.has(name)) return name;
    const folded = foldedName(name);
    return this.#spellings.get(folded) ?? (this.#values.has(folded) ? folded : name);
  }

  has(name: string): boolean {
    return this.#values.has(this.spellingOf(name));
  }

  get(name: string): Value | undefined {
    return this.#values.get(this.spellingOf(name));
  }

  set(name: string, value: Value): void {
    if (!this.#values.has(name)) {
      this.delete(name);
      const folded = foldedName(name);
      if (folded !== name) this.#spellings.set(folded, name);
    }
    this.#values.set(name, value);
  }

  delete(name: string): boolean {
    const key = this.spellingOf(name);
    this.#spellings.delete(foldedName(key));
    return this.#values.delete(key);
  }

  clear(): void {
    this.#values.clear();
    this.#spellings.clear();
  }

  keys(): MapIterator<string> {
    return this.#values.keys();
  }

  values(): MapIterator<Value> {
    return this.#values.values();
  }

  entries(): MapIterator<[string, Value]> {
    return this.#values.entries();
  }

  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.#values.entries();
  }

  forEach(visit: (value: Value, name: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const [name, value] of this.#values) visit(value, name, this);
  }
}
