/**
 * A `table` element that fits its parent, and gives room to names before anything else. When the
 * columns do not fit, these steps follow each other:
 *
 * 1. Secondary text (`td.max` with a `.cut` inside) is truncated, down to a minimum width.
 * 2. Cells with the class `optional-1` are hidden, then those with `optional-2`, and so on. Give
 *    the class to the column's head, too.
 * 3. Names (`.name .cut`) wrap. A table with the class `virtual` truncates them after two lines.
 *
 * The rules are in style/surfaces.css. A script must choose the step, because a media query does
 * not know how long the names are.
 */
import type { ComponentProps } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { route } from "../base/router.ts";

const steps = ["1", "2", "3", "4", "5", "wrap"];

export function FittedTable(props: ComponentProps<"table">) {
  const table = useRef<HTMLTableElement>(null);
  // Another search or another language may leave room for the hidden columns.
  useLayoutEffect(() => keepFitted(table.current!), [String(route.value.query), props["aria-label"]]);
  return <table {...props} ref={table} />;
}

/** Returns a function that stops observing the table. */
function keepFitted(table: HTMLTableElement): () => void {
  const parent = table.parentElement!;
  let width = 0;
  let stepsTaken = 0;
  let frame = 0;

  const takeSteps = (count: number) => {
    stepsTaken = count;
    table.dataset["fit"] = steps.slice(0, count).join(" ");
  };
  // Only a new width brings columns back, so that they do not flicker while rows scroll by.
  const fit = () => {
    if (parent.clientWidth !== width) {
      width = parent.clientWidth;
      takeSteps(0);
    }
    while (table.offsetWidth > width && stepsTaken < steps.length) takeSteps(stepsTaken + 1);
  };
  fit();

  const content = new MutationObserver(fit);
  content.observe(table, { subtree: true, childList: true, characterData: true });
  // A change of the layout inside this callback would be reported as an error.
  const size = new ResizeObserver(() => {
    frame = requestAnimationFrame(fit);
  });
  size.observe(parent);

  return () => {
    content.disconnect();
    size.disconnect();
    cancelAnimationFrame(frame);
  };
}
