import { useMemo } from "preact/hooks";
import { href } from "../base/router.ts";
import { day, durationText } from "../base/time.ts";
import { Card } from "../catalog/detail.tsx";
import { grouped, type Instance, isTroubled, type Service } from "../catalog/model.ts";
import { type Past, useChanges } from "../catalog/past.ts";
import { t as common } from "../catalog/words.ts";
import { Line } from "../events/line.tsx";
import { type Story, storiesOf } from "../events/stories.ts";
import { t } from "./words.ts";

const leadUpMax = 6;
const historyMax = 50;

/** Newest first. The other changes are at hand already, so only those of keys are asked for. */
function useStories({ changes }: Past): readonly Story[] | undefined {
  const others = useChanges("key")?.changes;
  return useMemo(() => others && storiesOf([...changes, ...others].sort((a, b) => a.Index - b.Index)), [changes, others]);
}

/** True for the service itself and its sidecars, and for a key that has its name as a segment. */
function isAbout({ subject, name, consequences }: Story, service: Service): boolean {
  if (consequences.some((one) => isAbout(one, service))) return true;
  if (subject === "key") return `/${name}/`.includes(`/${service.name}/`);
  return subject === "service" && (name === service.name || service.instances[0]?.sidecars[0]?.name === name);
}

const nodesOf = (instances: readonly Instance[]) => new Set<string | undefined>(instances.map(({ node }) => node.name));

/** The day before `since`: the service, its keys, and all that runs on its failing nodes. */
export function LeadUp({ service, past, since }: { service: Service; past: Past; since: number }) {
  const nodes = nodesOf(service.instances.filter(isTroubled));
  const stories = useStories(past)?.filter(
    (story) => story.at <= since && story.at > since - day && (isAbout(story, service) || nodes.has(story.node)),
  );
  if (!stories?.length) return null;
  // A busy key or a flapping check must not crowd out the others.
  const latest = [...grouped(stories, ({ name, verb }) => `${verb} ${name}`).values()].map(([story]) => story as Story);
  const endOf = ({ at }: Story) => (since - at >= 1000 ? t.before(durationText(since - at)) : undefined);
  return (
    <Card title={t.leadUp}>
      <div class="chronicle">
        <ul class="feed">
          {latest.slice(0, leadUpMax).map((story) => (
            <Line key={story.id} story={story} end={endOf(story)} />
          ))}
        </ul>
      </div>
    </Card>
  );
}

export function History({ service, past }: { service: Service; past: Past }) {
  const nodes = nodesOf(service.instances);
  const stories = useStories(past)?.filter(
    (story) => isAbout(story, service) || (story.subject === "node" && nodes.has(story.node)),
  );
  const all = (
    <>
      <span class="grow" />
      <a class="small faint" href={href(["events"], { about: service.name })}>
        {common.allEvents}
      </a>
    </>
  );
  return (
    <Card title={t.history} beside={all}>
      {stories?.length === 0 && <p class="pad dim">{t.unchanged}</p>}
      <div class="chronicle">
        <ul class="feed">
          {stories?.slice(0, historyMax).map((story) => (
            <Line key={story.id} story={story} end={t.ago(durationText(Date.now() - story.at))} />
          ))}
        </ul>
      </div>
    </Card>
  );
}
