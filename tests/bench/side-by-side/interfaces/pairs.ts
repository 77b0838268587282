/** Compares two ways to do the same thing. */
import type { Figure } from "../figures.ts";
import { Stopwatch } from "../stopwatch.ts";

/** The sides take short turns, because the machine drifts by more than they differ. */
const turnMilliseconds = 40;
const turnsPerSide = 8;
const warmUpMilliseconds = 500;

export interface Side {
  /** The processes whose CPU time counts. */
  readonly pids: readonly number[];
  /** Repeats the operation for this long, and resolves with the number of operations. */
  run(milliseconds: number): Promise<number>;
}

export interface Pair {
  readonly name: string;
  readonly ours: Side;
  readonly baseline: Side;
  readonly baselineName: string;
}

export async function* compare({ name, ours, baseline, baselineName }: Pair, effort: number): AsyncGenerator<Figure> {
  const own = totalsOf(ours);
  const other = totalsOf(baseline);
  const order = [own, other];
  for (const { side } of order) {
    // The first operation may start an agent, which must not use up the warm-up.
    await side.run(0);
    await side.run(warmUpMilliseconds * effort);
  }

  for (let turn = 0; turn < turnsPerSide * effort; turn++) {
    for (const totals of order) totals.operations += await totals.stopwatch.time(() => totals.side.run(turnMilliseconds));
    // In a fixed order, even two equal calls have differed by 4 %.
    order.reverse();
  }

  for (const [field, label] of [
    ["cpu", "CPU time"],
    ["wall", "wall time"],
  ] as const) {
    const each = ({ stopwatch, operations }: typeof own): number => stopwatch[field] / operations;
    yield { name: `${name}, ${label}`, unit: "µs", value: 1000 * each(own) };
    yield { name: `${name}, ${label} relative to ${baselineName}`, unit: "%", value: (100 * each(own)) / each(other) };
  }
}

function totalsOf(side: Side): { readonly side: Side; readonly stopwatch: Stopwatch; operations: number } {
  return { side, stopwatch: new Stopwatch(() => side.pids), operations: 0 };
}
