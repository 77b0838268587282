import { useMemo, useRef, useState } from "preact/hooks";

/**
 * Keeps the order of rows while `isHeld()`, so that none moves away under a hand. New rows go to
 * the end. `moved` counts the rows that are out of order. A new `view` always sorts anew.
 */
export function useSteady<Row>(sorted: readonly Row[], keyOf: (row: Row) => string, isHeld: () => boolean, view = "") {
  const [sortings, setSortings] = useState(0);
  const epoch = `${sortings} ${view}`;
  const last = useRef({ epoch: "", rows: sorted });
  const steady = useMemo(() => {
    if (last.current.epoch !== epoch || !isHeld()) return { rows: sorted, moved: 0 };
    const places = new Map(last.current.rows.map((row, at) => [keyOf(row), at]));
    const ranked = sorted.map((row, rank) => ({ row, rank, place: places.get(keyOf(row)) ?? places.size }));
    ranked.sort((left, right) => left.place - right.place);
    // One row that rises pushes many down, and the other way round. The smaller group has moved.
    const moved = Math.min(ranked.filter(({ rank }, at) => rank < at).length, ranked.filter(({ rank }, at) => rank > at).length);
    return { rows: ranked.map(({ row }) => row), moved };
  }, [sorted, epoch]);
  last.current = { epoch, rows: steady.rows };
  return { ...steady, sortAnew: () => setSortings(sortings + 1) };
}
