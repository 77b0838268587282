/**
 * The first page: is anything wrong, since when, and what can be done about it?
 *
 *   troubles.ts  todo.tsx   the things to do, joined by cause
 *   lanes.tsx               the last 24 hours
 *   cluster-card.tsx        leader, servers and counts
 *   first-run.tsx           takes the page's place while no service is registered
 */
import { useRef, useState } from "preact/hooks";
import { datacenter, href } from "../base/router.ts";
import { durationText, minute, timeText } from "../base/time.ts";
import { figure, visible } from "../base/words.ts";
import { useCommands } from "../base/commands.ts";
import { hrefOf } from "../catalog/catalog.ts";
import { Card, CatalogForbidden, WithCatalog } from "../catalog/detail.tsx";
import { Pips } from "../catalog/health.tsx";
import { answers, type Catalog, countOf, isTroubled, type Service } from "../catalog/model.ts";
import { type Past, usePast, useSince } from "../catalog/past.ts";
import { CommandButton, copyText, type Health, healthWords, Icon, Mark } from "../parts/parts.ts";
import { isTouched, useSteady } from "../parts/steady.ts";
import { useAutopilot } from "../catalog/members.ts";
import { ClusterCard } from "./cluster-card.tsx";
import { FirstRun } from "./first-run.tsx";
import { Lanes } from "./lanes.tsx";
import { summaryLine, Todo } from "./todo.tsx";
import { type Trouble, troublesOf } from "./troubles.ts";
import { t } from "./words.ts";

const tilesMax = 200;
const sentencesMax = 3;

export const Page = () => <WithCatalog>{(catalog) => <Overview catalog={catalog} />}</WithCatalog>;

function Overview({ catalog }: { catalog: Catalog }) {
  const past = usePast(catalog);
  const troubles = troublesOf(catalog);
  const own = catalog.services.filter(({ name }) => name !== "consul");
  // The guide stays for its later steps when the first service has come.
  const beganEmpty = useRef(own.length === 0);
  const [dismissed, dismiss] = useState(false);
  if (catalog.services.length === 0) return <CatalogForbidden />;
  if (beganEmpty.current && !dismissed && own.length <= 1 && troubles.length === 0)
    return <FirstRun catalog={catalog} service={own[0]} onDone={() => dismiss(true)} />;
  return (
    <>
      <Lede catalog={catalog} troubles={troubles} past={past} />
      <div class="stack overview">
        {troubles.length > 0 && <Todo troubles={troubles} />}
        <div class={past ? "cols two level" : ""}>
          {past && <Lanes past={past} />}
          <ClusterCard catalog={catalog} past={past} />
        </div>
        <Tiles services={catalog.services} />
      </div>
    </>
  );
}

function headlineOf({ services }: Catalog, troubles: readonly Trouble[]): [Health, string] {
  for (const health of ["crit", "warn"] as const) {
    if (countOf(services, health) > 0) return [health, t[health](countOf(services, health), "service")];
    const nodes = troubles.filter((trouble) => trouble.health === health).length;
    if (nodes > 0) return [health, t[health](nodes, "node")];
  }
  return ["ok", t.passing(countOf(services, "ok"), countOf(services, "maint"))];
}

function Lede({ catalog, troubles, past }: { catalog: Catalog; troubles: readonly Trouble[]; past: Past | undefined }) {
  const [health, headline] = headlineOf(catalog, troubles);
  const since = useSince();
  const tolerance = useAutopilot()?.FailureTolerance;
  const summary = () => [
    `${datacenter.value}, ${timeText(Date.now(), "exact")}: ${headline}`,
    ...troubles.map((trouble) => summaryLine(trouble, since(trouble.causes))),
    location.href,
  ];
  const copy = { label: t.copySummary, icon: "copy", run: () => copyText(summary().join("\n")) };
  useCommands([copy]);
  const failing = catalog.services.filter((service) => service.health === "crit").slice(0, sentencesMax);
  const failedAt = past?.spans
    .filter((span) => span.health === "crit")
    .reduce((last, { to }) => Math.max(last, to), Math.max(past.start, past.knownFrom));
  const calm = Date.now() - (failedAt ?? Infinity);
  return (
    <div class={`lede ${health}`}>
      <Mark health={health} />
      <div class="grow">
        <h1>{headline}</h1>
        <p>
          {failing.map(({ name, instances }) => (
            <span key={name}>
              <b>{visible(name)}</b> {t.answersWith(instances.filter(answers).length, instances.length)}{" "}
            </span>
          ))}
          {calm >= minute && t.calmFor(durationText(calm))}
          {failing.length === 0 && tolerance !== undefined && t.canLose(tolerance)}
        </p>
      </div>
      {health !== "ok" && (
        <CommandButton class="no-phone" command={copy}>
          {copy.label}
        </CommandButton>
      )}
    </div>
  );
}

function Tiles({ services }: { services: readonly Service[] }) {
  const grid = useRef<HTMLDivElement>(null);
  const wanted = services.length > tilesMax ? services.filter(({ health }) => health !== "ok").slice(0, tilesMax) : services;
  const { rows, sortAnew } = useSteady(
    wanted,
    ({ name }) => name,
    () => isTouched(grid.current),
  );
  const legend = (
    <>
      <span class="faint small grow">{figure(services.length)}</span>
      <span class="row small faint no-phone legend">
        {(["ok", "warn", "crit", "maint"] as const).map((health) => (
          <span key={health}>
            <Icon class="pip" name={`p-${health}`} /> {healthWords[health]}
          </span>
        ))}
      </span>
    </>
  );
  return (
    <Card title={t.everyService} beside={legend}>
      <div class="tiles" ref={grid} onPointerLeave={sortAnew}>
        {rows.map((service) => (
          <a
            key={service.name}
            class={`tile ${service.health === "crit" ? "bad" : isTroubled(service) ? "meh" : ""}`}
            href={hrefOf(service)}
          >
            <span class="cut" title={visible(service.name)}>
              {visible(service.name)}
            </span>
            <Pips service={service} />
          </a>
        ))}
        {rows.length < services.length && (
          <a class="tile link" href={href(["services"])}>
            {t.more(services.length - rows.length)}
          </a>
        )}
      </div>
    </Card>
  );
}
