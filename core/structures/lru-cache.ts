/**
 * Orders the entries of a cache by their last use, and evicts the least recently used ones. The
 * owner finds entries by its own keys. A linked list keeps the order, so a hit allocates nothing.
 */
interface Link<Entry> {
  readonly entry: Entry;
  bytes: number;
  older: Link<Entry> | undefined;
  newer: Link<Entry> | undefined;
}

export class LruCache<Entry> {
  readonly #links = new Map<Entry, Link<Entry>>();
  readonly #onEvicted: (entry: Entry) => void;
  #oldest: Link<Entry> | undefined;
  #newest: Link<Entry> | undefined;
  #bytes = 0;

  constructor(onEvicted: (entry: Entry) => void) {
    this.#onEvicted = onEvicted;
  }

  get size(): number {
    return this.#links.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds an entry, or changes its size. A change does not count as a use. */
  set(entry: Entry, bytes = 0): void {
    const link = this.#links.get(entry) ?? this.#append({ entry, bytes: 0, older: undefined, newer: undefined });
    this.#links.set(entry, link);
    this.#bytes += bytes - link.bytes;
    link.bytes = bytes;
  }

  /** Notes a use. Ignores an unknown entry. */
  touch(entry: Entry): void {
    const link = this.#links.get(entry);
    if (link !== undefined) this.#append(this.#unlink(link));
  }

  delete(entry: Entry): void {
    const link = this.#links.get(entry);
    if (link !== undefined) this.#bytes -= this.#unlink(link).bytes;
    this.#links.delete(entry);
  }

  /** Returns false if the cache is still full, because all remaining entries are pinned. */
  evictWhile(isFull: () => boolean, isPinned?: (entry: Entry) => boolean): boolean {
    while (isFull()) {
      let link = this.#oldest;
      while (link !== undefined && isPinned?.(link.entry)) link = link.newer;
      if (link === undefined) return false;
      this.delete(link.entry);
      this.#onEvicted(link.entry);
    }
    return true;
  }

  #append(link: Link<Entry>): Link<Entry> {
    link.older = this.#newest;
    link.newer = undefined;
    if (this.#newest === undefined) this.#oldest = link;
    else this.#newest.newer = link;
    this.#newest = link;
    return link;
  }

  #unlink(link: Link<Entry>): Link<Entry> {
    if (link.older === undefined) this.#oldest = link.newer;
    else link.older.newer = link.newer;
    if (link.newer === undefined) this.#newest = link.older;
    else link.newer.older = link.older;
    return link;
  }
}
