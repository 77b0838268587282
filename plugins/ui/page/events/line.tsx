/** One story as a row: time, before and after, the sentence, and its consequences. */
import { href } from "../base/router.ts";
import { durationText, hoursText, timeText } from "../base/time.ts";
import { visible } from "../base/words.ts";
import { reapTime } from "../catalog/members.ts";
import { type Catalog, healthyOf, type Node } from "../catalog/model.ts";
import { removal } from "../catalog/repairs.tsx";
import { keyHref } from "../kv/address.ts";
import { CommandButton, Icon, Mark, Time } from "../parts/parts.ts";
import type { Story } from "./stories.ts";
import { t } from "./words.ts";

const consequencesMax = 6;
const pageOf = { service: "services", node: "nodes", key: "kv", session: "locks" } as const;

interface LineProps {
  readonly story: Story;
  readonly isNew?: boolean;
  /** Replaces the note at the end of the row. */
  readonly end?: string | undefined;
  /** Set if the story tells of a lost node that has not returned. */
  readonly loss?: { readonly node: Node; readonly catalog: Catalog } | undefined;
}

export function Line({ story, isNew, end, loss }: LineProps) {
  const { at, turn, topic, subject, node, term } = story;
  const detail = term === undefined ? story.detail : t.term(term);
  return (
    <li class={isNew ? "new" : ""}>
      <Time at={at}>{timeText(at, "seconds")}</Time>
      <span class="turn">
        {turn ? (
          <>
            <Mark health={turn[0]} spoken />
            <Icon name="arrow" />
            <Mark health={turn[1]} spoken />
          </>
        ) : (
          <Icon class="i big" name={topic === "leader" ? "crown" : pageOf[subject]} />
        )}
      </span>
      <div>
        <p>
          <Sentence story={story} /> {detail && <span class="dim">{visible(detail)}</span>}
        </p>
        <Consequences story={story} loss={loss} />
      </div>
      {loss ? (
        <span class="end row">
          <CommandButton class="tiny" command={removal([loss.node])}>
            {t.removeNode}
          </CommandButton>
        </span>
      ) : (
        <span class="end faint small cut">
          {end ?? (topic === "health" ? visible(node ?? "") : t.ends[subject === "session" ? subject : topic])}
        </span>
      )}
    </li>
  );
}

function Sentence({ story: { subject, name, verb, node = "", lasted } }: { story: Story }) {
  const place = subject === "service" || subject === "session" ? t.on(visible(node)) : "";
  return (
    <>
      {subject === "session" ? t.session : (verb === "locked" || verb === "released") && t.lock}
      <Name subject={subject} name={name} />
      {` ${place}${t.verbs[verb]}${lasted === undefined ? "" : t.after(durationText(lasted))}`}
    </>
  );
}

function Name({ subject, name }: Pick<Story, "subject" | "name">) {
  if (subject === "key")
    return (
      <a href={keyHref(name)}>
        <code>{visible(name)}</code>
      </a>
    );
  return (
    <a href={href(subject === "session" ? ["locks"] : [pageOf[subject], name])}>
      <b>{visible(name)}</b>
    </a>
  );
}

function Consequences({ story, loss }: LineProps) {
  const carried = (loss?.catalog.services ?? [])
    .filter(({ instances }) => instances.some(({ node }) => node === loss?.node))
    .map((service) => ({ name: service.name, left: healthyOf(service) }))
    .sort((a, b) => a.left - b.left);
  const count = carried.length + story.consequences.length;
  if (count === 0 && !loss) return null;
  const [services, others] = [carried.slice(0, consequencesMax), story.consequences.slice(0, consequencesMax)];
  const untold = count - services.length - others.length;
  return (
    <div class="small dim therefore">
      {services.map(({ name, left }) => (
        <p key={name}>
          {t.therefore}
          <Name subject="service" name={name} /> {t.instancesLeft(left)}
        </p>
      ))}
      {others.map((one) => (
        <p key={one.id}>
          {one.verb === "released" ? t.thereforeLock : t.therefore}
          <Name {...one} /> {t.verbs[one.verb]}
        </p>
      ))}
      {untold > 0 && <p>{t.more(untold)}</p>}
      {loss && <p>{t.reaped(hoursText(reapTime()))}</p>}
    </div>
  );
}
