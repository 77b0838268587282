/**
 * Remembers the shared reads that each view's readers were allowed, and the store's key for each.
 * That depends only on rights and query, so the next such read needs neither a check nor a new key.
 */
import type { CatalogView } from "../../api/store.ts";

/** Beyond so many characters in all keys, everything is forgotten and checked again. */
const charactersMax = 4 * 1024 * 1024;

export class Admitted {
  #keys = new WeakMap<CatalogView, Map<string, string>>();
  #characters = 0;

  storeKey(view: CatalogView, key: string): string | undefined {
    return this.#keys.get(view)?.get(key);
  }

  /** Returns the store's key. A whole answer is shared with all who may see all of it. */
  add(view: CatalogView, key: string, isWhole: boolean): string {
    const known = this.storeKey(view, key);
    if (known !== undefined) return known;
    this.#characters += key.length;
    if (this.#characters > charactersMax) {
      this.#keys = new WeakMap();
      this.#characters = key.length;
    }
    const storeKey = isWhole ? key : view.keyPrefix + key;
    this.#keys.set(view, (this.#keys.get(view) ?? new Map<string, string>()).set(key, storeKey));
    return storeKey;
  }
}
