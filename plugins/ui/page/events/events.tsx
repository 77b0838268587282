/**
 * The page "Events": changes as sentences, newest first. The filters are in the address.
 *
 *   /v1/changes, or observed.ts ──► stories.ts ──► bars.tsx, feed.tsx ──► line.tsx
 */
import { useMemo, useState } from "preact/hooks";
import { features } from "../base/agent.ts";
import { useCommands } from "../base/commands.ts";
import { download } from "../base/download.ts";
import { datacenter, route, setQuery } from "../base/router.ts";
import { visible } from "../base/words.ts";
import { WithCatalog } from "../catalog/detail.tsx";
import type { Catalog } from "../catalog/model.ts";
import { useChanges } from "../catalog/past.ts";
import { Button, Choice, CommandButton, Loading, SearchField } from "../parts/parts.ts";
import { Bars, type Period, periodText } from "./bars.tsx";
import { Feed } from "./feed.tsx";
import { useObserved } from "./observed.ts";
import { type Story, storiesOf, topics } from "./stories.ts";
import { t } from "./words.ts";

export const Page = () => <WithCatalog>{(catalog) => <Events catalog={catalog} />}</WithCatalog>;

function Events({ catalog }: { catalog: Catalog }) {
  const observes = features.value.changes === false;
  const observed = useObserved(observes ? catalog : undefined);
  const latest = useChanges("node,service,check,session,key,leader")?.changes ?? observed;
  const [paused, setPaused] = useState<typeof latest>();
  const changes = paused ?? latest;
  const stories = useMemo(() => storiesOf(changes ?? []), [changes]);
  const { about, topic, period } = readFilters();
  const found = stories.filter(matcher(about, topic, catalog));
  const shown = period ? found.filter(({ at }) => at >= period.from && at < period.to) : found;

  const pause = {
    label: paused ? t.resume : t.pause,
    icon: paused ? "play" : "pause",
    run: () => setPaused(paused ? undefined : latest),
  };
  const run = () => {
    const told = new Set(shown.flatMap((story) => story.changes));
    download(`${datacenter.value}-events.json`, JSON.stringify(changes?.filter((change) => told.has(change)) ?? [], null, 2));
  };
  const save = { label: t.export, icon: "export", run };
  useCommands([pause, save]);
  const offered = topics.filter((name) => !observes || name === "health" || name === "members");
  return (
    <>
      <div class="head">
        <h1>{t.events}</h1>
        <span class="grow" />
        <CommandButton command={pause}>{pause.label}</CommandButton>
        <CommandButton class="no-phone" command={save}>
          {save.label}
        </CommandButton>
      </div>
      <div class="row wrap sieve">
        <SearchField label={t.search} placeholder={t.searched} value={about} onInput={(about) => setQuery({ about })} />
        {period && (
          <Button icon="x" onClick={() => choosePeriod(undefined)}>
            {periodText(period)}
          </Button>
        )}
        <Choice
          label={t.kind}
          value={topic}
          options={[["", t.all], ...offered.map((name) => [name, t.topics[name]] as const)]}
          onChange={(kind) => setQuery({ kind })}
        />
      </div>
      {observes && <p class="dim sieve">{t.observing}</p>}
      {changes === undefined ? (
        <Loading />
      ) : (
        <section class="card chronicle">
          {stories.length > 0 && <Bars stories={found} oldest={stories.at(-1)!.at} period={period} onChoose={choosePeriod} />}
          {shown.length > 0 ? (
            <Feed key={String(route.value.query)} stories={shown} all={stories} catalog={catalog} />
          ) : (
            <Nothing about={about} isFiltered={stories.length > 0} />
          )}
        </section>
      )}
    </>
  );
}

function readFilters(): { about: string; topic: string; period: Period | undefined } {
  const text = (name: string) => route.value.query.get(name) ?? "";
  const [from, to] = [Date.parse(text("from")), Date.parse(text("to"))];
  return {
    about: text("about"),
    topic: text("kind"),
    period: from || to ? { from: from || -Infinity, to: to || Infinity } : undefined,
  };
}

function choosePeriod(period: Period | undefined): void {
  const text = (time: number) => new Date(time).toISOString().replace(":00.000", "");
  setQuery({ from: period && text(period.from), to: period && text(period.to) });
}

/** The exact name of a service also finds the failures of the nodes that it runs on. */
function matcher(about: string, topic: string, { services }: Catalog): (story: Story) => boolean {
  const words = about.toLowerCase().match(/\S+/g) ?? [];
  const carriers = new Set(services.find(({ name }) => name === about)?.instances.map(({ node }) => node.name));
  const mentions = ({ name, node = "", detail = "", consequences }: Story, word: string): boolean =>
    `${name} ${node} ${detail}`.toLowerCase().includes(word) || consequences.some((one) => mentions(one, word));
  const isOnTopic = (story: Story): boolean =>
    story.topic === topic || (topic === "health" && story.turn !== undefined) || story.consequences.some(isOnTopic);
  const isCarrier = ({ subject, turn, name }: Story) => subject === "node" && turn !== undefined && carriers.has(name);
  return (story) => (topic === "" || isOnTopic(story)) && (isCarrier(story) || words.every((word) => mentions(story, word)));
}

function Nothing({ about, isFiltered }: { about: string; isFiltered: boolean }) {
  return (
    <div class="note-card">
      <h2>{isFiltered ? t.noMatch(visible(about)) : t.waiting}</h2>
      {isFiltered && (
        <p>
          <Button class="tiny" onClick={() => setQuery({ about: "", kind: "", from: "", to: "" })}>
            {t.clear}
          </Button>
        </p>
      )}
    </div>
  );
}
