/** A line chart over time. Its legend has the latest values, or those under the pointer. */
import { useState } from "preact/hooks";
import { metricsInterval } from "../../rules/metrics.ts";
import { minute, timeText } from "../base/time.ts";
import { Card } from "../catalog/detail.tsx";
import { t } from "./messages.ts";

interface Series {
  readonly name: string;
  /** One for each time. Undefined leaves a gap. */
  readonly values: readonly (number | undefined)[];
  /** Drawn as a dashed line. */
  readonly isLimit?: boolean;
}

interface ChartProps {
  readonly title: string;
  /** Milliseconds, ascending, and at least one. */
  readonly times: readonly number[];
  readonly series: readonly Series[];
  readonly format: (value: number) => string;
  readonly note?: string | undefined;
}

const spanMin = 2 * minute;
/** A limit further above the values would flatten their lines, so only the legend has it. */
const limitRatioMax = 4;

export function Chart({ title, times, series, format, note }: ChartProps) {
  const [pointed, setPointed] = useState<number>();
  const end = times.at(-1)!;
  const span = Math.max(spanMin, end - times[0]!);
  const peakOf = (some: readonly Series[]) => Math.max(0, ...some.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const peak = peakOf(series.filter(({ isLimit }) => !isLimit));
  const showsLimit = peakOf(series) <= peak * limitRatioMax;
  const top = axisMax(showsLimit ? peakOf(series) : peak);
  const x = (time: number): number => 100 * (1 - (end - time) / span);
  const shown = times.includes(pointed ?? -1) ? times.indexOf(pointed!) : times.length - 1;
  const point = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    const distance = (time: number) => Math.abs(x(time) - (100 * (clientX - left)) / width);
    setPointed(times.reduce((best, time) => (distance(time) < distance(best) ? time : best)));
  };
  return (
    <Card title={title}>
      <div class="pad plot">
        <span class="small faint">{series.some(({ values }) => values.some(Boolean)) ? format(top) : "\u00a0"}</span>
        <svg
          viewBox="0 0 100 100"
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerMove={point}
          onPointerLeave={() => setPointed(undefined)}
        >
          <path class="grid" d="M0 0H100M0 50H100M0 100H100" />
          {pointed !== undefined && <path class="cursor" d={`M${x(times[shown]!)} 0V100`} />}
          {series.map(({ name, values, isLimit }, at) => {
            if (isLimit && !showsLimit) return null;
            const points = values.map((value, index) =>
              value === undefined ? undefined : `${x(times[index]!)} ${100 - (100 * value) / top}`,
            );
            return (
              <g key={name} class={isLimit ? "limit" : `series-${at}`}>
                <path d={isLimit && points.at(-1) ? `M${points.at(-1)}H0` : lineThrough(times, points)} />
                {!isLimit && points[shown] && <path class="dot" d={`M${points[shown]}h0`} />}
              </g>
            );
          })}
        </svg>
        <div class="row small faint">
          <span class="grow">{timeText(end - span, "seconds")}</span>
          <span>{timeText(times[shown]!, "seconds")}</span>
        </div>
        <dl>
          {series.map(({ name, values, isLimit }, at) => (
            <div key={name} class={isLimit ? "limit" : `series-${at}`}>
              <dt class="small dim">{name}</dt>
              <dd class="medium">{values[shown] === undefined ? t.noValue : format(values[shown])}</dd>
            </div>
          ))}
        </dl>
        {note && <p class="small dim">{note}</p>}
      </div>
    </Card>
  );
}

/** The line breaks where an interval is missing, because nothing is known about that time. */
function lineThrough(times: readonly number[], points: readonly (string | undefined)[]): string {
  const continues = (at: number) => points[at - 1] !== undefined && times[at]! - times[at - 1]! <= metricsInterval;
  return points.map((point, at) => (point === undefined ? "" : continues(at) ? `L${point}` : `M${point}h0`)).join("");
}

/** The next round number. */
function axisMax(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value || 1));
  return power * [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((factor) => factor * power >= value)!;
}
