import { href } from "../base/router.ts";
import { day, durationText, minute, now, timeText } from "../base/time.ts";
import { visible } from "../base/words.ts";
import { Card } from "../catalog/detail.tsx";
import { grouped, severity, worst } from "../catalog/model.ts";
import type { Past } from "../catalog/past.ts";
import { joined, type Span } from "../catalog/spans.ts";
import { t as common } from "../catalog/words.ts";
import { healthWords, Icon, Mark } from "../parts/parts.ts";
import { t } from "./words.ts";

const lanesMax = 8;
const electionsMax = 20;

/** The place of a time in the lane, in percent. */
const placeOf = (time: number, { start }: Past): number => Math.min(100, Math.max(0, (100 * (time - start)) / day));
const healthNow = (spans: readonly Span[]) => worst(spans.filter(({ to }) => to === Infinity).map(({ health }) => health));

export function Lanes({ past }: { past: Past }) {
  const newestFirst = past.spans.toSorted((a, b) => b.from - a.from);
  const lanes = [
    ...grouped(newestFirst, ({ check }) => href(check.ServiceName ? ["services", check.ServiceName] : ["nodes", check.Node])),
  ];
  lanes.sort(([, a], [, b]) => severity[healthNow(b)] - severity[healthNow(a)]);
  const events = (
    <>
      <span class="grow small faint cut">{past.knownFrom > past.start && t.remembered(timeText(past.knownFrom))}</span>
      <a class="small faint" href={href(["events"])}>
        {common.allEvents}
      </a>
    </>
  );
  return (
    <Card title={common.lastDay} beside={events}>
      <div class="lanes">
        {lanes.slice(0, lanesMax).map(([address, spans]) => (
          <Lane key={address} address={address} spans={spans} past={past} />
        ))}
        <Elections past={past} />
        <div class="lab faint">{lanes.length > lanesMax && t.more(lanes.length - lanesMax)}</div>
        <div class="axis">
          {[0, 25, 50, 75, 100].map((place) => (
            <span key={place} class={place % 50 ? "no-phone" : ""} style={{ left: `${place}%` }}>
              {place === 100 ? t.now : timeText(past.start + (day * place) / 100, "clock")}
            </span>
          ))}
        </div>
      </div>
    </Card>
  );
}

function Lane({ address, spans, past }: { address: string; spans: readonly Span[]; past: Past }) {
  const { check } = spans[0] as Span;
  const last = joined(spans).at(-1)!;
  const health = healthNow(spans);
  const lasted = durationText((health === "ok" ? last.to : now.value) - last.from);
  const bars = (["maint", "warn", "crit"] as const).flatMap((state) =>
    joined(
      spans.filter((span) => span.health === state),
      minute,
    ).map(({ from, to }) => (
      <span
        key={state + from}
        class={`bar ${state}`}
        title={`${healthWords[state]} ${common.since(timeText(from))}`}
        style={{ right: `${100 - placeOf(to, past)}%`, width: `${placeOf(to, past) - placeOf(from, past)}%` }}
      />
    )),
  );
  return (
    <>
      <a class="lab" href={address}>
        <Mark health={health} spoken />
        <span class="cut">{visible(check.ServiceName || check.Node)}</span>
      </a>
      <div class="lane">
        {bars}
        <Caption
          from={placeOf(last.from, past)}
          to={placeOf(last.to, past)}
          text={health === "ok" ? t.backAfter(lasted) : (health === "maint" && visible(check.Notes)) || lasted}
        />
      </div>
    </>
  );
}

/** Stands on the side of a bar that has more room, or on the bar if neither has enough. */
function Caption({ from, to, text }: { from: number; to: number; text: string }) {
  const room = Math.max(from, 100 - to, 25);
  const side = from > 100 - to ? "right" : "left";
  return (
    <span class="tell cut" style={{ [side]: `calc(${100 - room}% + 8px)`, maxWidth: `calc(${room}% - 8px)` }}>
      {text}
    </span>
  );
}

function Elections({ past }: { past: Past }) {
  const elections = past.changes
    .filter((change) => change.Kind === "leader")
    .filter(({ Time }) => Date.parse(Time) > past.start)
    .slice(-electionsMax);
  const last = elections.at(-1);
  const place = last ? placeOf(Date.parse(last.Time), past) : 0;
  const names = [last?.Before?.Node, last?.After?.Node].filter(Boolean).join(" → ");
  return (
    <>
      <div class="lab">
        <Icon name="crown" />
        {t.leader}
      </div>
      <div class="lane">
        {elections.map(({ ID, Time }) => (
          <span key={ID} class="mark" style={{ left: `${placeOf(Date.parse(Time), past)}%` }}>
            <Icon name="crown" />
          </span>
        ))}
        <Caption from={place} to={place} text={visible(names) || t.noElection} />
      </div>
    </>
  );
}
