/** The list of stories. Its rows differ in height, so it is leafed through and not scrolled. */
import { Fragment } from "preact";
import { useRef, useState } from "preact/hooks";
import { useKeys } from "../base/keyboard.ts";
import { timeText } from "../base/time.ts";
import type { Catalog } from "../catalog/model.ts";
import { Button } from "../parts/parts.ts";
import { isTouched } from "../parts/steady.ts";
import { Line } from "./line.tsx";
import type { Story } from "./stories.ts";
import { t } from "./words.ts";

const rowsMax = 50;
const dayOf = (time: number): string => timeText(time, "day");

/** `stories` are those of `all` that pass the filters. */
export function Feed({ stories, all, catalog }: { stories: readonly Story[]; all: readonly Story[]; catalog: Catalog }) {
  const list = useRef<HTMLUListElement>(null);
  const [{ first }, setPlace] = useState({ first: 0 });
  const [newestAtFirst] = useState(stories[0]?.at ?? 0);
  // New stories wait while they would push a row away from under a hand or an eye.
  const held = useRef(stories);
  if (first === 0 && !isTouched(list.current)) held.current = stories;
  const rows = held.current.slice(first, first + rowsMax);
  const count = held.current.length;
  const top = stories.findIndex(({ id }) => id === held.current[0]?.id);
  const waiting = top < 0 ? stories.length : top;

  const leafTo = (first: number) => {
    if (first >= count) return;
    if (first <= 0) held.current = stories;
    setPlace({ first: Math.max(0, first) });
    scrollTo(0, 0);
  };
  const [newer, older] = [() => leafTo(first - rowsMax), () => leafTo(first + rowsMax)];
  const move = (step: number) => () => {
    const lines = [...(list.current?.querySelectorAll("li:has(a)") ?? [])];
    lines[lines.findIndex((line) => line.matches(":focus-within")) + step]?.querySelector("a")?.focus();
  };
  const open = () => list.current?.querySelector<HTMLElement>("a:focus")?.click();
  useKeys({ j: move(1), ArrowDown: move(1), k: move(-1), ArrowUp: move(-1), o: open, "[": newer, "]": older });

  const stillLost = ({ id, verb, name }: Story) => {
    const isLatest = verb === "silent" && all.find((other) => other.verb === verb && other.name === name)?.id === id;
    const node = isLatest && catalog.nodes.find((node) => node.name === name && node.agent === "lost");
    return node ? { node, catalog } : undefined;
  };
  return (
    <div class="list" onPointerLeave={() => setPlace({ first })}>
      {waiting > 0 && (
        <Button class="tiny moved" onClick={() => leafTo(0)}>
          {t.fresh(waiting)}
        </Button>
      )}
      <ul class="feed" ref={list}>
        {rows.map((story, at) => (
          <Fragment key={story.id}>
            {dayOf(story.at) !== dayOf(rows[at - 1]?.at ?? Date.now()) && <li class="day">{dayOf(story.at)}</li>}
            <Line story={story} isNew={first === 0 && story.at > newestAtFirst} loss={stillLost(story)} />
          </Fragment>
        ))}
      </ul>
      {count > rowsMax && (
        <div class="pad row">
          <span class="grow small faint">{t.range(first + 1, first + rows.length, count)}</span>
          {first > 0 && (
            <Button class="tiny" onClick={newer}>
              {t.newer}
            </Button>
          )}
          {first + rowsMax < count && (
            <Button class="tiny" onClick={older}>
              {t.older}
            </Button>
          )}
        </div>
      )}
    </div>
  );
}
