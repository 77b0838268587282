/**
 * Remembers the shared reads that each view's readers were allowed, and the store's key for each.
 * That depends only on permissions and query, so the next such read needs neither a check nor a new
 * key.
 */
import type { CatalogView } from "../../api/store.ts";
import { BoundedMap } from "../../types/bounded-map.ts";

const readsMax = 16_384;
/** A read with a longer key is checked each time. This also limits the memory. */
const keyLengthMax = 512;

export class AuthorizedReads {
  /** By the view's prefix and the key of the read. */
  readonly #storeKeys = new BoundedMap<string, string>(readsMax);

  storeKey(view: CatalogView, key: string): string | undefined {
    return this.#storeKeys.get(view.keyPrefix + key);
  }

  /** Returns the store's key. A whole answer is shared with all who may see all of it. */
  add(view: CatalogView, key: string, isWhole: boolean): string {
    const ofView = view.keyPrefix + key;
    const storeKey = isWhole ? key : ofView;
    if (key.length <= keyLengthMax) this.#storeKeys.set(ofView, storeKey);
    return storeKey;
  }
}
