import { inParallel } from "../production/pace.ts";

const concurrency = 16;

export function range(length: number): number[] {
  return Array.from({ length }, (_, at) => at);
}

/** Counts on from the start of the list when `at` exceeds its length. */
export function cycle<Item>(items: readonly Item[], at: number): Item {
  return items[at % items.length]!;
}

export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  action: (item: Item, at: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  await inParallel({ width: concurrency, count: items.length }, async (at) => {
    results[at] = await action(items[at]!, at);
  });
  return results;
}
