import { useRef, useState } from "preact/hooks";
import type { ClusterHealth } from "../../rules/cluster.ts";
import { features } from "../base/agent.ts";
import { useRowCommands } from "../base/commands.ts";
import { href } from "../base/router.ts";
import { durationText, now, timeText } from "../base/time.ts";
import { visible } from "../base/words.ts";
import { hrefOf } from "../catalog/catalog.ts";
import { Since } from "../catalog/health.tsx";
import { healthyOf } from "../catalog/model.ts";
import { useSince } from "../catalog/past.ts";
import { commandsOf, maintenance, removal, rerun } from "../catalog/repairs.tsx";
import { clusterMarks } from "../catalog/servers.ts";
import { t as common } from "../catalog/words.ts";
import { CommandButton, healthWords, Mark, Menu } from "../parts/parts.ts";
import { isTouched, useSteady, useStepping } from "../parts/steady.ts";
import type { Trouble } from "./troubles.ts";
import { t } from "./words.ts";

const troublesMax = 8;
const carriedMax = 3;

interface TodoProps {
  readonly troubles: readonly Trouble[];
  /** Set if the servers need attention, which comes before all else. */
  readonly servers: { readonly cluster: ClusterHealth; readonly details: string } | undefined;
}

export function Todo({ troubles, servers }: TodoProps) {
  const list = useRef<HTMLUListElement>(null);
  const { rows, sortAnew } = useSteady(
    troubles,
    ({ key }) => key,
    () => isTouched(list.current),
  );
  useStepping(".todo .who a");
  return (
    <section class="card" aria-label={t.attention}>
      <ul class="todo" ref={list} onPointerLeave={sortAnew}>
        {servers && <ServersItem {...servers} />}
        {rows.slice(0, troublesMax).map((trouble) => (
          <Item key={trouble.key} trouble={trouble} />
        ))}
      </ul>
      {rows.length > troublesMax && (
        <p class="pad small">
          <a class="link" href={href([`${rows[troublesMax]?.subject.kind}s`])}>
            {t.more(rows.length - troublesMax)}
          </a>
        </p>
      )}
    </section>
  );
}

function ServersItem({ cluster, details }: NonNullable<TodoProps["servers"]>) {
  const isQuorumLost = cluster.state === "leaderless" && cluster.votersAlive < cluster.quorum;
  const advice = isQuorumLost ? t.restoreQuorum : clusterMarks[cluster.state] === "down" ? t.checkServers : t.restoreServer;
  return (
    <li>
      <Mark health={clusterMarks[cluster.state]} spoken />
      <div class="what wide">
        <div class="who">
          <a href={href(["cluster"])}>{advice}</a>
        </div>
        <div class="why">{details}</div>
      </div>
      <div class="acts">
        <a class="btn tiny" href={href(["cluster"])}>
          {isQuorumLost ? t.recover : t.showServers}
        </a>
      </div>
    </li>
  );
}

const stateOf = ({ subject, machine, health }: Trouble): string =>
  subject === machine && machine.agent === "lost" ? common.lost : healthWords[health];

function extentOf({ subject, health, instances, carried = [] }: Trouble): string {
  if (subject.kind === "service")
    return health === "warn"
      ? t.extent(instances.length, subject.instances.length)
      : t.healthyOf(healthyOf(subject), subject.instances.length);
  const names = carried.slice(0, carriedMax).map(({ name, health }) => visible(name) + (health === "down" ? t.downNote : ""));
  return names.length === 0 ? "" : t.carries(common.list(names, carried.length - carriedMax));
}

/** The subject whose state dates a trouble, or the checks that do. */
export const datedBy = ({ subject, health, causes }: Trouble) => (health === "down" ? subject : causes);

function outputOf({ causes: [check] }: Trouble): string {
  const text = check?.Output || check?.Notes || check?.Name || "";
  // The address would push the reason out of the line.
  return visible(text.replace(/^HTTP (\w+) https?:\/\/[^/\s]+(?=\/)/, "$1 ").replace(/\s+/g, " "));
}

/** One line of plain text, for a chat. */
export function summaryLine(trouble: Trouble, since: number | undefined): string {
  const { subject, machine } = trouble;
  const state = [stateOf(trouble), since && common.since(timeText(since))].filter(Boolean).join(" ");
  const reason = machine?.agent === "lost" ? t.itsNode.join(visible(machine.name)) : outputOf(trouble);
  return `- ${[visible(subject.name), state, extentOf(trouble)].filter(Boolean).join(", ")}: ${reason}`;
}

function Item({ trouble }: { trouble: Trouble }) {
  const { subject, machine, health, instances } = trouble;
  const [focused, setFocused] = useState(false);
  const lost = machine?.agent === "lost";
  const target = machine ?? instances[0] ?? subject;
  const maintain = maintenance(machine ? [machine] : instances);
  const commands = commandsOf(target);
  useRowCommands(focused ? commands : []);
  return (
    <li class={health === "warn" ? "calm" : ""} onFocusIn={() => setFocused(true)} onFocusOut={() => setFocused(false)}>
      <Mark health={health} spoken />
      <div class="what">
        <div class="who">
          <a class="cut" href={hrefOf(subject)}>
            {visible(subject.name)}
          </a>
          <span class={`word ${health}`}>{stateOf(trouble)}</span>
          <span class="cut">{extentOf(trouble)}</span>
        </div>
        {!lost && <div class="why cut mono">{outputOf(trouble)}</div>}
        {lost && (
          <div class="why cut">
            {subject === machine ? (
              t.silent
            ) : (
              <>
                {t.itsNode[0]}
                <b>{visible(machine.name)}</b>
                {t.itsNode[1]}
              </>
            )}
          </div>
        )}
      </div>
      <Age trouble={trouble} />
      <div class="acts">
        <CommandButton class="tiny" busy={common.running} command={rerun(target)}>
          {t.runCheck}
        </CommandButton>
        {health !== "warn" && (
          <CommandButton class="tiny" command={maintain}>
            {maintain?.short}
          </CommandButton>
        )}
        {lost && (
          <CommandButton class="tiny" command={removal([machine])}>
            {t.removeNode}
          </CommandButton>
        )}
        <Menu class="btn icon tiny bare" label={common.actions} commands={commands} />
      </div>
    </li>
  );
}

/** Without the change history, the page knows only when it first saw the trouble. */
function Age({ trouble }: { trouble: Trouble }) {
  const since = useSince()(datedBy(trouble));
  const [seenAt] = useState(Date.now);
  if (since === undefined && features.value.since !== false) return <div class="since" />;
  return (
    <div class="since small">
      <b>
        <Since at={since ?? seenAt} />
      </b>
      {since === undefined ? (
        <span class="dim">{t.orLonger}</span>
      ) : (
        <span class="faint">{t.lasting(durationText(now.value - since))}</span>
      )}
    </div>
  );
}
