/** Chooses the rows of a table that exist in the page, and the elements that show them. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";

export type Body = { readonly current: HTMLTableSectionElement | null };

/** A table of up to this many rows is drawn whole. */
export const rowsMax = 56;
/** Rows beyond each edge of the screen, because the browser scrolls before it tells the page. */
const rowsAhead = 6;
/** The drawn rows change in steps of this many, which fit into one frame. */
const rowsPerStep = 3;
const phone = matchMedia("(max-width: 720px)");
export const rowHeight = (): number => (phone.matches ? 60 : 38);

/** The range of the `count` rows that is on or near the screen. `end` is exclusive. */
export function useDrawnRange(body: Body, count: number): { first: number; end: number } {
  const [above, setAbove] = useState(0);
  const [fitting, setFitting] = useState(rowsOnScreen);
  useLayoutEffect(() => {
    const stop = new AbortController();
    const measure = () => {
      const hidden = -(body.current?.getBoundingClientRect().top ?? 0) / rowHeight();
      setAbove(Math.max(0, Math.round(hidden / rowsPerStep) * rowsPerStep));
      setFitting(rowsOnScreen());
    };
    for (const event of ["scroll", "resize"]) addEventListener(event, measure, { signal: stop.signal });
    measure();
    return () => stop.abort();
  }, [body]);
  if (count <= rowsMax) return { first: 0, end: count };
  const first = Math.max(0, Math.min(above, count - fitting) - rowsAhead);
  return { first, end: Math.min(count, first + rowsMax, above + fitting + rowsAhead) };
}

const rowsOnScreen = (): number => Math.ceil(innerHeight / rowHeight());

/**
 * Numbers the elements of the rows with these keys, which begin at the row `first`. A row keeps its
 * element. A new `view` or a leap fills the old elements, which is much faster than making new
 * ones, unless one has the focus: that must never pass to another row.
 */
export function useSlots(body: Body, keys: readonly string[], view: string, first: number): ReadonlyMap<string, number> {
  const last = useRef({ view, first, made: 0, slots: new Map<string, number>() }).current;
  const allNew = view !== last.view || Math.abs(first - last.first) >= keys.length;
  const refilled = allNew && !body.current?.contains(document.activeElement) && [...last.slots.values()];
  last.slots = new Map(keys.map((key, at) => [key, (refilled ? refilled[at] : last.slots.get(key)) ?? last.made++]));
  last.view = view;
  last.first = first;
  return last.slots;
}
