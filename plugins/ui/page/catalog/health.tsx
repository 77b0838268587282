/** Small pictures and phrases for the health of one subject. */
import { useMemo } from "preact/hooks";
import type { GroupedWarning } from "../../rules/warnings.ts";
import { displayName } from "../base/messages.ts";
import { day, timeText } from "../base/time.ts";
import { type Health, HealthIcon, healthLabels, Icon, Time } from "../parts/parts.ts";
import { hrefOf } from "./catalog.ts";
import { type RecentHistory, useStateSince } from "./history.ts";
import { t } from "./messages.ts";
import { type CatalogItem, healthyCountOf, type Instance, isUnhealthy, type Service, worstHealth } from "./model.ts";
import { type HealthPeriod, mergeTimeRanges } from "./spans.ts";
import { translateWarning } from "./warning-texts.ts";
import { healthOfWarning, useAgentWarnings, useShownHealth } from "./warnings.ts";

const pipsMax = 12;

export function NameCell({ subject, text = subject.name, leads }: { subject: CatalogItem; text?: string; leads?: boolean }) {
  const health = useShownHealth()(subject);
  const warning = useWorstWarning(subject);
  return (
    <td class="max">
      <a class="name" href={hrefOf(subject)}>
        <HealthIcon health={warning && health !== "lost" ? worstHealth([health, healthOfWarning(warning)]) : health} />
        <span class="cut" title={displayName(text)}>
          {displayName(text)}
        </span>
        {leads && (
          <span class="token only-phone">
            <Icon name="crown" />
          </span>
        )}
      </a>
    </td>
  );
}

export const Since = ({ at }: { at: number | undefined }) =>
  at === undefined ? null : <Time at={at}>{t.since(timeText(at))}</Time>;

/** "Critical since 02:14". */
export function HealthWithSince({ subject }: { subject: CatalogItem }) {
  const since = useStateSince()(subject);
  const lost = subject.kind === "node" && subject.agent === "lost";
  return (
    <>
      <b class="medium">{lost ? t.lost : healthLabels[subject.health]}</b>{" "}
      <span class="faint">
        <Since at={since} />
      </span>
    </>
  );
}

function useWorstWarning(subject: CatalogItem): GroupedWarning | undefined {
  const { worst } = useAgentWarnings();
  return subject.kind === "node" ? worst.get(subject.name) : undefined;
}

export function WarningSummary({ warning, class: className }: { warning: GroupedWarning; class?: string }) {
  const { summary, lang } = translateWarning(warning);
  return (
    <span class={className} lang={lang} title={summary}>
      {summary}
    </span>
  );
}

export function StateCell({ subject, class: className }: { subject: CatalogItem; class: string }) {
  const isOutOfDate = useShownHealth()(subject) !== subject.health;
  const warning = useWorstWarning(subject);
  if (subject.health === "ok" && !isOutOfDate && !warning)
    return <td class={`fit no-phone faint ${className}`}>{healthLabels.ok}</td>;
  return (
    <td class={`${warning ? "max" : "fit"} under ${className}`}>
      <div class="row-state">
        {isOutOfDate && <b class="medium">{t.outOfDate}</b>}
        {subject.health !== "ok" && (
          <span>
            <HealthWithSince subject={subject} />
          </span>
        )}
        {warning && <WarningSummary warning={warning} class="cut" />}
      </div>
    </td>
  );
}

export function Tags({ tags, tagsMax = 6 }: { tags: readonly string[]; tagsMax?: number }) {
  const shown = [...tags.slice(0, tagsMax), ...(tags.length > tagsMax ? [`+${tags.length - tagsMax}`] : [])];
  return (
    <div class="cut no-phone">
      {shown.map((tag, at) => [
        <span key={at} class="tag">
          {displayName(tag)}
        </span>,
        " ",
      ])}
    </div>
  );
}

export function InstanceDots({ service }: { service: Service }) {
  const { instances } = service;
  const shownHealth = useShownHealth();
  const share = t.healthy(healthyCountOf(service), instances.length);
  if (instances.length > pipsMax) return <span class="small dim cut">{share}</span>;
  return (
    <span class="pips" role="img" aria-label={share}>
      {instances.map((instance, at) => (
        <Icon key={at} class="pip" name={`p-${shownHealth(instance)}`} />
      ))}
    </span>
  );
}

/** Steps in a row that have the same health. */
type Run = { health: Health; from: number; to: number };

const namedRunsMax = 3;
const steps = 48;
const stepTime = day / steps;
const stepWidth = 3;
/** The class of a stroke, and the height of its middle. */
const strokes = {
  ok: ["p0", 15],
  warn: ["p1", 12],
  degraded: ["pd", 10],
  crit: ["p2", 8],
  down: ["p2", 8],
  starting: ["pm", 15],
  maint: ["pm", 15],
  lost: ["pu", 15],
} as const;

/** The worst state of each half hour. A time that is unknown, or without an instance, is grey. */
export function HealthTimeline({ subject, past }: { subject: Service | Instance; past: RecentHistory }) {
  const periods = past.of(subject);
  // Most timelines are unaffected by a change of the catalog, so they are not rendered again.
  return useMemo(() => <Strokes periods={periods} past={past} />, [JSON.stringify(periods), past.start]);
}

function Strokes({ periods, past }: { periods: readonly HealthPeriod[]; past: Pick<RecentHistory, "start"> }) {
  const timeAt = (step: number) => past.start + step * stepTime;
  const runs: Run[] = [];
  for (let step = 0; step < steps; step++) {
    // The last step is open, because the servers' clocks may be ahead of the browser's.
    const end = step === steps - 1 ? Infinity : timeAt(step + 1);
    const states = periods.filter(({ from, to }) => from < end && to > timeAt(step)).map(({ health }) => health);
    const health = states.length === 0 ? "lost" : worstHealth(states);
    const last = runs.at(-1);
    if (last?.health === health) last.to++;
    else runs.push({ health, from: step, to: step + 1 });
  }
  const nameOf = ({ health, from, to }: Run) =>
    `${healthLabels[health]} ${timeText(timeAt(from), "clock")}–${timeText(timeAt(to), "clock")}`;
  const times = runs
    .filter(({ health }) => health !== "ok" && health !== "lost")
    .slice(-namedRunsMax)
    .map(nameOf)
    .join(", ");
  const outages = t.outages(mergeTimeRanges(periods.filter(isUnhealthy)).length);
  // A timeline without problems has no times to announce, so it is not a tab stop.
  return (
    <div class="timed" data-times={times}>
      <svg
        class="pulse"
        role="img"
        aria-label={outages}
        aria-description={times}
        tabindex={times ? 0 : undefined}
        viewBox="0 0 144 16"
      >
        {runs.map(({ health, from, to }) => (
          <path key={from} class={strokes[health][0]} d={`M${from * stepWidth} ${strokes[health][1]}H${to * stepWidth}`}>
            <title>{nameOf({ health, from, to })}</title>
          </path>
        ))}
      </svg>
    </div>
  );
}
