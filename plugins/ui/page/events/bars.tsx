/** The number of events over time. Dragging, or the arrow keys with Shift, choose a period. */
import { useRef } from "preact/hooks";
import { minute, now, timeText } from "../base/time.ts";
import type { EventGroup } from "./event-groups.ts";
import { t } from "./messages.ts";

/** In milliseconds, without `to` itself. An open end is infinite. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

interface BarsProps {
  readonly groups: readonly EventGroup[];
  /** The time of the oldest event, whether the search finds it or not. */
  readonly oldest: number;
  readonly period: Period | undefined;
  readonly onChoose: (period: Period | undefined) => void;
}

const barCount = 48;
/** A short history gets finer bars, or it would all be in the last one. */
const fineSteps = [minute, 5 * minute];
const usualStep = 30 * minute;
const clamp = (bar: number): number => Math.max(0, Math.min(barCount - 1, Math.floor(bar)));

export const periodText = ({ from, to }: Period): string =>
  [from, to].map((end) => (Number.isFinite(end) ? timeText(end) : "…")).join(" – ");

export function EventHistogram({ groups, oldest, period, onChoose }: BarsProps) {
  const latest = Math.max(now.value, groups[0]?.at ?? 0);
  const step = fineSteps.find((step) => latest - oldest < step * (barCount - 1)) ?? usualStep;
  const start = (Math.floor(latest / step) + 1 - barCount) * step;
  const bars = Array.from({ length: barCount }, (_, at) => ({
    from: start + at * step,
    to: start + (at + 1) * step,
    all: 0,
    critical: 0,
  }));
  for (const { at, transition } of groups) {
    const bar = bars[Math.floor((at - start) / step)];
    if (bar === undefined) continue;
    bar.all++;
    if (transition?.[1] === "crit") bar.critical++;
  }
  const highest = Math.max(1, ...bars.map(({ all }) => all));
  const selection = useRef({ anchor: barCount - 1, end: barCount - 1 });
  const choose = (end: number, widens: boolean) => {
    const anchor = widens ? selection.current.anchor : end;
    selection.current = { anchor, end };
    onChoose({ from: bars[Math.min(anchor, end)]!.from, to: bars[Math.max(anchor, end)]!.to });
  };
  const onPointer = ({ currentTarget, type, pointerId, clientX, shiftKey }: PointerEvent) => {
    const chart = currentTarget as HTMLElement;
    const { left, width } = chart.getBoundingClientRect();
    const bar = clamp(((clientX - left) / width) * barCount);
    if (type === "pointerdown") {
      chart.setPointerCapture(pointerId);
      choose(bar, shiftKey);
    } else if (chart.hasPointerCapture(pointerId) && bar !== selection.current.end) choose(bar, true);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const end = period ? selection.current.end : barCount;
    const bar = { ArrowLeft: end - 1, ArrowRight: end + 1, Home: 0, End: barCount }[event.key];
    if (event.key === "Escape" && period) onChoose(undefined);
    else if (bar !== undefined && !event.altKey) choose(clamp(bar), event.shiftKey);
    else return;
    event.preventDefault();
  };
  return (
    <div class="pad">
      <div
        class="hist"
        role="slider"
        tabIndex={0}
        aria-label={t.period}
        aria-valuemax={barCount - 1}
        aria-valuenow={selection.current.end}
        aria-valuetext={period ? periodText(period) : t.all}
        onPointerDown={onPointer}
        onPointerMove={onPointer}
        onKeyDown={onKeyDown}
      >
        {bars.map((bar) => (
          <Bar key={bar.from} {...bar} highest={highest} chosen={period} />
        ))}
      </div>
      <div class="row small faint hours">
        {[0, 1, 2, 3].map((quarter) => (
          <span key={quarter}>{timeText(start + (quarter * step * barCount) / 4, "clock")}</span>
        ))}
        <span>{t.now}</span>
      </div>
    </div>
  );
}

function Bar({
  from,
  to,
  all,
  critical,
  highest,
  chosen,
}: Period & { all: number; critical: number; highest: number; chosen: Period | undefined }) {
  return (
    <span
      class={chosen && from < chosen.to && to > chosen.from ? "sel" : ""}
      style={{ height: all > 0 ? `max(4px, ${(100 * all) / highest}%)` : "0" }}
      title={`${timeText(from, "clock")} · ${t.count(all)}`}
    >
      {critical > 0 && <i style={{ height: `max(2px, ${(100 * critical) / all}%)` }} />}
    </span>
  );
}
