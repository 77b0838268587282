/**
 * An ordered map from strings, with prefix scans and O(1) copy-on-write clones. This is the only
 * module that uses sorted-btree.
 *
 *   get, set, delete   O(log n)
 *   prefix scan        O(log n + found), about 10 M items/s
 *   deletePrefix       O(log n), whatever the number of keys that go
 *   clone              O(1); afterwards each side copies a node (32 entries) when it first writes to it
 *
 * Keys have the order of their UTF-8 bytes, as in Consul, and not JavaScript's order of strings:
 * U+1F600 comes after U+FF5E although its first UTF-16 unit is smaller.
 */

import library from "sorted-btree";
import { compareAsUtf8 } from "../bytes.ts";

// The package is CommonJS. Its default import is the exports object on Node, on Deno and in a
// bundle. On Bun it is the class itself, because Bun honours the `__esModule` mark.
const BTree = library.default ?? (library as unknown as typeof library.default);
type Tree<Value> = InstanceType<typeof BTree<string, Value>>;

/** Called for each entry. Returning false ends the scan. */
export type Visit<Value> = (key: string, value: Value) => boolean | void;

/**
 * Shared by a map and its clones. `high` is true once a key has contained a UTF-16 unit from 0xD800
 * on.
 */
interface KeyOrder {
  high: boolean;
}

export class OrderedMap<Value> {
  readonly #tree: Tree<Value>;
  readonly #order: KeyOrder;

  /**
   * @internal Only `clone` passes an argument, so that the library's type is not visible outside.
   */
  constructor(from?: { readonly tree: Tree<Value>; readonly order: KeyOrder }) {
    const order = from?.order ?? { high: false };
    this.#order = order;
    // Without such keys both orders agree, and the engine's comparison is several times faster.
    this.#tree =
      from?.tree ??
      new BTree<string, Value>(undefined, (left, right) =>
        order.high ? compareAsUtf8(left, right) : left < right ? -1 : left === right ? 0 : 1,
      );
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: string): Value | undefined {
    return this.#tree.get(key);
  }

  has(key: string): boolean {
    return this.#tree.has(key);
  }

  set(key: string, value: Value): void {
    if (!this.#order.high && hasHighUnit.test(key)) this.#order.high = true;
    this.#tree.set(key, value);
  }

  /** True when the key existed. */
  delete(key: string): boolean {
    return this.#tree.delete(key);
  }

  /**
   * Deletes every key that starts with `prefix` ("" for all) and returns how many there were.
   * Takes microseconds for a million keys: whole branches of the tree are dropped unseen.
   */
  deletePrefix(prefix: string): number {
    const before = this.#tree.size;
    if (!this.hasPrefix(prefix)) return 0;
    const tree = this.#tree as unknown as TreeWithRoot;
    if (tree._root.minKey().startsWith(prefix) && tree._root.maxKey().startsWith(prefix)) this.#tree.clear();
    else {
      if (tree._root.isShared === true) tree._root = tree._root.clone();
      dropWithin(tree._root, prefix, tree._compare);
      // The few that are left lie at the two ends of the range. The last call also lets the library
      // shorten a root with a single child.
      for (let key = this.keyFrom(prefix); key?.startsWith(prefix); key = this.keyFrom(prefix)) this.#tree.delete(key);
      this.#tree.deleteRange(prefix, prefix, true);
    }
    return before - this.#tree.size;
  }

  /** Asserts that the tree is sound. For tests. */
  validate(): void {
    this.#tree.checkValid(true);
  }

  /** Makes an independent copy at once. Later writes pay for it. */
  clone(): OrderedMap<Value> {
    return new OrderedMap({ tree: this.#tree.clone(), order: this.#order });
  }

  /**
   * Visits the entries whose key starts with `prefix` ("" for all), in order. `visit` must not
   * change the map. Keys before `from`, which starts with `prefix`, are skipped.
   */
  scan(prefix: string, visit: Visit<Value>, from = prefix): void {
    const pair: (string | Value)[] = [];
    const entries = this.#tree.entries(from, pair) as IterableIterator<[string, Value]>;
    for (let next = entries.next(); next.done !== true; next = entries.next()) {
      const key = next.value[0];
      if (!key.startsWith(prefix)) return;
      if (visit(key, next.value[1]) === false) return;
    }
  }

  /** The values that {@link scan} would visit. */
  valuesOf(prefix: string): Value[] {
    // Comparing the keys would load each of them from memory.
    if (prefix === "") return this.#tree.valuesArray();
    const found: Value[] = [];
    this.scan(prefix, (_key, value) => {
      found.push(value);
    });
    return found;
  }

  /** True when a key starts with `prefix`. */
  hasPrefix(prefix: string): boolean {
    const pair = this.#tree.getPairOrNextHigher(prefix);
    return pair?.[0].startsWith(prefix) ?? false;
  }

  /** The first key at or after `from`. */
  keyFrom(from: string): string | undefined {
    return this.#tree.getPairOrNextHigher(from)?.[0];
  }

  keys(): IterableIterator<string> {
    return this.#tree.keys();
  }

  values(): IterableIterator<Value> {
    return this.#tree.values();
  }

  entries(): IterableIterator<[string, Value]> {
    return this.#tree.entries();
  }

  /**
   * Like {@link scan}, for readers that continue later. Use it on a clone, because the map must not
   * change meanwhile.
   */
  entriesOf(prefix: string): IterableIterator<[string, Value]> {
    const entries = this.#tree.entries(prefix);
    // A generator would allocate for each entry that it passes on.
    return Iterator.from({
      next(): IteratorResult<[string, Value]> {
        const next = entries.next();
        return next.done === true || next.value[0].startsWith(prefix) ? next : { done: true, value: undefined };
      },
    });
  }
}

type Compare = (left: string, right: string) => number;

/** A node of sorted-btree 2.1.0, as far as {@link dropWithin} needs it. Its package is pinned. */
interface TreeNode {
  /** Of a leaf, its keys; otherwise the greatest key of each child. */
  readonly keys: string[];
  /** Undefined in a leaf. */
  readonly children: TreeNode[] | undefined;
  /** How many keys are below; in nodes with children. */
  _size: number;
  /** Another tree may hold this node: it must be cloned before it is changed. */
  readonly isShared: boolean | undefined;
  size(): number;
  minKey(): string;
  maxKey(): string;
  clone(): TreeNode;
}
interface TreeWithRoot {
  _root: TreeNode;
  readonly _compare: Compare;
}

/**
 * Drops the children all of whose keys start with `prefix`, and goes down into those that hold
 * other keys as well. Keys with one prefix are neighbours, so a child is dropped when its first and
 * its last key start with it. `node` has other keys too, and is not shared.
 */
function dropWithin(node: TreeNode, prefix: string, compare: Compare): void {
  const { children, keys } = node;
  if (children === undefined) return;
  for (let at = children.length - 1; at >= 0; at--) {
    const child = children[at] as TreeNode;
    const first = child.minKey();
    const last = keys[at] as string;
    const begins = first.startsWith(prefix);
    const ends = last.startsWith(prefix);
    if (begins && ends) {
      node._size -= child.size();
      children.splice(at, 1);
      keys.splice(at, 1);
    } else if (child.children !== undefined && (begins || ends || (compare(first, prefix) < 0 && compare(prefix, last) < 0))) {
      const own = child.isShared === true ? child.clone() : child;
      const before = own.size();
      dropWithin(own, prefix, compare);
      if (own.size() === before) continue;
      children[at] = own;
      keys[at] = own.maxKey();
      node._size -= before - own.size();
    }
  }
}

const hasHighUnit = /[\ud800-\uffff]/;
