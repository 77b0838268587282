import { useMemo, useRef, useState } from "preact/hooks";
import { useKeys } from "../base/keyboard.ts";

/**
 * Keeps the order of rows while `isHeld()`, so that none moves away from the pointer or the focus.
 * New rows go to the end. `moved` counts the rows that are out of order. A new `view` always sorts
 * again.
 */
export function useStableOrder<Row>(sorted: readonly Row[], keyOf: (row: Row) => string, isHeld: () => boolean, view = "") {
  const [sortings, setSortings] = useState(0);
  const epoch = `${sortings} ${view}`;
  const last = useRef({ epoch: "", rows: sorted });
  const steady = useMemo(() => {
    if (last.current.epoch !== epoch || !isHeld()) return { rows: sorted, moved: 0 };
    const positions = new Map(last.current.rows.map((row, at) => [keyOf(row), at]));
    const ranked = sorted.map((row, rank) => ({ row, rank, position: positions.get(keyOf(row)) ?? positions.size }));
    ranked.sort((left, right) => left.position - right.position);
    // One row that rises pushes many down, and the other way round. The smaller group has moved.
    const moved = Math.min(ranked.filter(({ rank }, at) => rank < at).length, ranked.filter(({ rank }, at) => rank > at).length);
    return { rows: ranked.map(({ row }) => row), moved };
  }, [sorted, epoch]);
  last.current = { epoch, rows: steady.rows };
  return { ...steady, sortAgain: () => setSortings(sortings + 1) };
}

export const isHoveredOrFocused = (list: Element | null): boolean => list?.matches(":hover, :focus-within") === true;

/** Gives a short list the keys of a table. `selector` matches one link in each row. */
export function useRowNavigation(selector: string): void {
  const step = (by: number) => () => {
    const links = [...document.querySelectorAll<HTMLElement>(selector)];
    const next = links[links.indexOf(document.activeElement as HTMLElement) + by];
    next?.focus();
    return next !== undefined;
  };
  const open = () => document.querySelector<HTMLElement>(`${selector}:focus`)?.click();
  useKeys({ j: step(1), ArrowDown: step(1), k: step(-1), ArrowUp: step(-1), o: open });
}
