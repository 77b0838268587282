/**
 * A table of any length. It scrolls with the page, and only the rows near the viewport are
 * rendered.
 */
import type { Signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Command, useRowCommands } from "../base/commands.ts";
import { useKeys } from "../base/keyboard.ts";
import { route, saveHistoryState, setQuery } from "../base/router.ts";
import { FittedTable } from "./fitted-table.tsx";
import { t } from "./messages.ts";
import { isHoveredOrFocused, useStableOrder } from "./steady.ts";

export interface Column {
  readonly label: string;
  /** For example "num", or "optional-1" for a column that {@link FittedTable} may hide. */
  readonly class?: string;
  readonly span?: number;
  /** A click on the head sets the address's `sort` to this name, or to "-name". The page sorts. */
  readonly sort?: string;
  /** True if only screen readers get the label. */
  readonly unseen?: boolean;
}

interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** The `td` elements of a row. Enter follows the first link in them. */
  readonly cells: (row: Row) => ComponentChildren;
  /** The commands of the row that the keyboard is on. */
  readonly commands?: (row: Row) => readonly Command[];
  /** The keys of the selected rows. Without it, rows cannot be selected. */
  readonly selection?: Signal<ReadonlySet<string>>;
}

export function Table<Row>(props: TableProps<Row>) {
  const { keyOf, selection } = props;
  const body = useRef<HTMLTableSectionElement>(null);
  const isHeld = () => Boolean(selection?.value.size || isHoveredOrFocused(body.current));
  const view = String(route.value.query);
  const { rows, moved, sortAgain } = useStableOrder(props.rows, keyOf, isHeld, view);
  const { first, end } = useDrawnRange(body, rows.length);
  const drawn = rows.slice(first, end);
  const slots = useSlots(body, drawn.map(keyOf), view, first);
  const [here, setHere] = useCursor({ ...props, rows }, body);
  const gap = (count: number) => count > 0 && <tr class="gap" style={{ height: `${count * rowHeight()}px` }} />;
  return (
    <div class="list" onPointerLeave={() => moved > 0 && !isHeld() && sortAgain()}>
      {moved > 0 && (
        <button type="button" class="btn tiny moved" onClick={sortAgain}>
          {t.moved(moved)}
        </button>
      )}
      <FittedTable aria-label={props.label} aria-rowcount={rows.length + 1} class={rows.length > rowsMax ? "virtual" : ""}>
        <thead>
          <tr>
            {props.columns.map((column) => (
              <Head key={column.label} {...column} />
            ))}
          </tr>
        </thead>
        <tbody ref={body} onClickCapture={() => saveHistoryState({ here, selected: [...(selection?.value ?? [])] })}>
          {gap(first)}
          {drawn.map((row, at) => {
            const key = keyOf(row);
            return (
              <tr
                key={slots.get(key)}
                class={key === here ? "here" : ""}
                aria-rowindex={first + at + 2}
                aria-selected={selection?.value.has(key)}
                onFocusIn={() => setHere(key)}
              >
                <MemoizedCells row={row} cells={props.cells} />
              </tr>
            );
          })}
          {gap(rows.length - end)}
        </tbody>
      </FittedTable>
    </div>
  );
}

function Head({ label, class: className, span, sort, unseen }: Column) {
  const chosen = route.value.query.get("sort");
  const direction = chosen === sort ? "ascending" : chosen === `-${sort}` ? "descending" : undefined;
  return (
    <th class={className} colSpan={span ?? 1} aria-sort={direction}>
      {sort ? (
        <button type="button" onClick={() => setQuery({ sort: chosen === sort ? `-${sort}` : sort })}>
          {label}
        </button>
      ) : (
        <span class={unseen ? "sr" : ""}>{label}</span>
      )}
    </th>
  );
}

type CellsProps<Row> = Pick<TableProps<Row>, "cells"> & { readonly row: Row };

/** Scrolling draws only the new rows, because Preact skips an element that it has seen before. */
function MemoizedCells<Row>({ row, cells }: CellsProps<Row>) {
  return useMemo(() => <Cells row={row} cells={cells} />, [row, cells]);
}

/** Is a component, so that it follows the signals that `cells` reads. */
function Cells<Row>({ row, cells }: CellsProps<Row>) {
  return cells(row);
}

/** Holds the key of the row that the keyboard is on. The focus follows it. */
function useCursor<Row>({ rows, keyOf, commands, selection }: TableProps<Row>, body: Body) {
  const [here, setHere] = useState<string | undefined>(history.state?.here);
  const at = here === undefined ? -1 : rows.findIndex((row) => keyOf(row) === here);
  const control = (row: Element | null | undefined) => row?.querySelector<HTMLElement>("a, button");
  const move = (step: number) => () => {
    const drawn = [...(body.current?.querySelectorAll("[aria-rowindex]") ?? [])];
    const from = drawn.findIndex((row) => row.matches(".here"));
    const row = from < 0 ? drawn.find((row) => row.getBoundingClientRect().top >= 0) : drawn[from + step];
    control(row)?.focus({ preventScroll: true });
    row?.scrollIntoView({ block: "nearest" });
  };
  const open = () => at >= 0 && body.current?.querySelector<HTMLElement>(".here a")?.click();
  const select = (wide: boolean) => () => {
    if (selection === undefined || here === undefined || at < 0) return;
    const keys = new Set(selection.value);
    const anchor = wide ? rows.map(keyOf).indexOf([...keys].at(-1) ?? here) : -1;
    if (anchor >= 0) for (const row of rows.slice(Math.min(anchor, at), Math.max(anchor, at) + 1)) keys.add(keyOf(row));
    else if (!keys.delete(here)) keys.add(here);
    selection.value = keys;
  };
  useKeys({
    j: move(1),
    ArrowDown: move(1),
    k: move(-1),
    ArrowUp: move(-1),
    Enter: open,
    o: open,
    x: select(false),
    X: select(true),
  });
  useRowCommands(at < 0 || selection?.value.size ? [] : (commands?.(rows[at] as Row) ?? []));
  return [here, setHere] as const;
}

type Body = { readonly current: HTMLTableSectionElement | null };

/** A table of up to this many rows is drawn whole. */
const rowsMax = 56;
/** Rows beyond each edge of the screen, because the browser scrolls before it tells the page. */
const rowsAhead = 6;
/** The drawn rows change in steps of this many, which fit into one frame. */
const rowsPerStep = 3;
const phone = matchMedia("(max-width: 720px)");
const rowHeight = (): number => (phone.matches ? 60 : 38);

/** The range of the `count` rows that is on or near the screen. `end` is exclusive. */
function useDrawnRange(body: Body, count: number): { first: number; end: number } {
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
 * Assigns a DOM element number to each of these rows, which begin at the row `first`. A row keeps
 * its element. After a new `view` or a long jump, the old elements are reused, which is much faster
 * than creating new ones. That is skipped if one has the focus, which must never move to another
 * row.
 */
function useSlots(body: Body, keys: readonly string[], view: string, first: number): ReadonlyMap<string, number> {
  const last = useRef({ view, first, made: 0, slots: new Map<string, number>() }).current;
  const allNew = view !== last.view || Math.abs(first - last.first) >= keys.length;
  const refilled = allNew && !body.current?.contains(document.activeElement) && [...last.slots.values()];
  last.slots = new Map(keys.map((key, at) => [key, (refilled ? refilled[at] : last.slots.get(key)) ?? last.made++]));
  last.view = view;
  last.first = first;
  return last.slots;
}
