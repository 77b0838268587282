/**
 * The list of event groups. Its rows differ in height, so it is paginated instead of virtualized.
 */
import { Fragment } from "preact";
import { useRef, useState } from "preact/hooks";
import { useKeys } from "../base/keyboard.ts";
import { timeText } from "../base/time.ts";
import type { Catalog } from "../catalog/model.ts";
import { Button } from "../parts/parts.ts";
import { isHoveredOrFocused } from "../parts/steady.ts";
import type { EventGroup } from "./event-groups.ts";
import { EventGroupRow } from "./line.tsx";
import { t } from "./messages.ts";

const rowsMax = 50;
const dayOf = (time: number): string => timeText(time, "day");

/** `groups` are those of `all` that pass the filters. */
export function Feed({ groups, all, catalog }: { groups: readonly EventGroup[]; all: readonly EventGroup[]; catalog: Catalog }) {
  const list = useRef<HTMLUListElement>(null);
  const [{ first }, setPosition] = useState({ first: 0 });
  const [newestAtFirst] = useState(groups[0]?.at ?? 0);
  // New groups are held back while the list is hovered, focused or past its first page, so that
  // rows do not shift.
  const held = useRef(groups);
  if (first === 0 && !isHoveredOrFocused(list.current)) held.current = groups;
  const rows = held.current.slice(first, first + rowsMax);
  const count = held.current.length;
  const top = groups.findIndex(({ id }) => id === held.current[0]?.id);
  const waiting = top < 0 ? groups.length : top;

  const showPageAt = (first: number) => {
    if (first >= count) return;
    if (first <= 0) held.current = groups;
    setPosition({ first: Math.max(0, first) });
    scrollTo(0, 0);
  };
  const newer = () => showPageAt(first - rowsMax);
  const older = () => showPageAt(first + rowsMax);
  const move = (step: number) => () => {
    const lines = [...(list.current?.querySelectorAll("li:has(a)") ?? [])];
    lines[lines.findIndex((line) => line.matches(":focus-within")) + step]?.querySelector("a")?.focus();
  };
  const open = () => list.current?.querySelector<HTMLElement>("a:focus")?.click();
  useKeys({ j: move(1), ArrowDown: move(1), k: move(-1), ArrowUp: move(-1), o: open, "[": newer, "]": older });

  const stillLost = ({ id, verb, name }: EventGroup) => {
    const isLatest = verb === "silent" && all.find((other) => other.verb === verb && other.name === name)?.id === id;
    const node = isLatest && catalog.nodes.find((node) => node.name === name && node.agent === "lost");
    return node ? { node, catalog } : undefined;
  };
  return (
    <div class="list" onPointerLeave={() => setPosition({ first })}>
      {waiting > 0 && (
        <Button class="tiny moved" onClick={() => showPageAt(0)}>
          {t.fresh(waiting)}
        </Button>
      )}
      <ul class="feed" ref={list}>
        {rows.map((group, at) => (
          <Fragment key={group.id}>
            {dayOf(group.at) !== dayOf(rows[at - 1]?.at ?? Date.now()) && <li class="day">{dayOf(group.at)}</li>}
            <EventGroupRow group={group} isNew={first === 0 && group.at > newestAtFirst} loss={stillLost(group)} />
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
