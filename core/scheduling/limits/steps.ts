/**
 * Work that can pause: a generator that yields wherever other work may have its turn. Short work is
 * finished at once, long work in turns (core/scheduling/limits/turns.ts).
 */
export type Steps<Result> = Generator<undefined, Result, undefined>;

/** Runs the steps to completion without pausing. */
export function finish<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

/** The number of rows processed between two pauses, if each takes about a microsecond. */
export const rowsBetweenPauses = 256;

/** Calls `visit` for each item, where one call takes a microsecond or so. */
export function* visitAll<Item>(items: Iterable<Item>, visit: (item: Item) => void): Steps<void> {
  let visited = 0;
  for (const item of items) {
    visit(item);
    if (++visited % rowsBetweenPauses === 0) yield;
  }
}

/**
 * The items that `matches` selects. By default it pauses after each, because a caller's filter may
 * take milliseconds for one.
 */
export function* filterInSteps<Item>(
  items: readonly Item[],
  matches: (item: Item) => boolean,
  itemsBetweenPauses = 1,
): Steps<Item[]> {
  const found: Item[] = [];
  let tested = 0;
  for (const item of items) {
    if (matches(item)) found.push(item);
    if (++tested % itemsBetweenPauses === 0) yield;
  }
  return found;
}

/** Collects the items of a long result. An undefined item requests a pause. */
export function* collectInSteps<Item>(items: Iterable<Item | undefined>): Steps<Item[]> {
  const all: Item[] = [];
  for (const item of items) if (item === undefined || all.push(item) % rowsBetweenPauses === 0) yield;
  return all;
}

/** Items that are sorted before the first pause. */
const sortedAtOnceMax = 1024;
/** Items that are merged between two pauses. */
const mergedAtOnceMax = 4096;

/** Sorts a copy, for lists of any length. Items that compare as equal keep their order. */
export function* sortInSteps<Item>(items: readonly Item[], compare: (left: Item, right: Item) => number): Steps<Item[]> {
  let runs: Item[][] = [];
  for (let at = 0; at < items.length; at += sortedAtOnceMax) {
    if (at > 0) yield;
    runs.push(items.slice(at, at + sortedAtOnceMax).sort(compare));
  }
  while (runs.length > 1) {
    const merged: Item[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      const left = runs[at] as Item[];
      const right = runs[at + 1];
      merged.push(right === undefined ? left : yield* merge(left, right, compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<Item>(
  left: readonly Item[],
  right: readonly Item[],
  compare: (left: Item, right: Item) => number,
): Steps<Item[]> {
  const merged: Item[] = [];
  let fromLeft = 0;
  let fromRight = 0;
  while (fromLeft < left.length || fromRight < right.length) {
    if (merged.length % mergedAtOnceMax === mergedAtOnceMax - 1) yield;
    const isLeft =
      fromRight === right.length || (fromLeft < left.length && compare(left[fromLeft] as Item, right[fromRight] as Item) <= 0);
    merged.push(isLeft ? (left[fromLeft++] as Item) : (right[fromRight++] as Item));
  }
  return merged;
}
