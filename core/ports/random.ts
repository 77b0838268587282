export interface Random {
  /** Uniform in [0, 2^32). Not for secrets; use Crypto for them. */
  uint32(): number;
  /**
   * An independent generator, so that the numbers drawn by one part of the program never change
   * those of another.
   */
  fork(label: string): Random;
}

/** A uniformly distributed fraction in [low, high). */
export function randomBetween(random: Random, low: number, high: number): number {
  return low + (random.uint32() / 4294967296) * (high - low);
}

/** A uniformly distributed whole number in [0, bound). `bound` is at most 2^32. */
export function randomBelow(random: Random, bound: number): number {
  return Math.floor((random.uint32() / 4294967296) * bound);
}

/** Shuffles in place (Fisher–Yates), and returns the same array. */
export function shuffle<Item>(random: Random, items: Item[]): Item[] {
  for (let last = items.length - 1; last > 0; last--) {
    const other = randomBelow(random, last + 1);
    const held = items[last] as Item;
    items[last] = items[other] as Item;
    items[other] = held;
  }
  return items;
}
