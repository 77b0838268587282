/** Cards with warnings. Their texts come from the agents, and are always in English. */
import type { ComponentChildren } from "preact";
import { type AgentWarning, type GroupedWarning, groupWarnings } from "../../rules/warnings.ts";
import { useLive } from "../base/live.ts";
import { displayName, markInvisible } from "../base/messages.ts";
import { href } from "../base/router.ts";
import { HealthIcon } from "../parts/parts.ts";
import { Card } from "./detail.tsx";
import { Since } from "./health.tsx";
import { t } from "./messages.ts";
import { type AgentWarnings, useAgentWarnings, warningsInterval } from "./warnings.ts";

const groupsMax = 20;
const namesMax = 5;
const causesMax = 3;

const namesText = (names: readonly string[]): string =>
  t.list(names.slice(0, namesMax).map(displayName), names.length - namesMax);

/** One line of plain text, for a chat. */
export const warningSummaryLine = ({ nodes, code, summary }: GroupedWarning): string =>
  `- ${namesText(nodes)}, ${code}: ${summary}`;

/** The warnings of all agents, and the agents about which nothing is known. */
export function ClusterWarnings({ warnings }: { warnings: AgentWarnings }) {
  const { groups, Unsupported, Pending, Unknown } = warnings;
  if (groups.length + Unsupported.length + Pending.length + Unknown.length === 0) return null;
  return (
    <WarningCard groups={groups} namesNodes>
      <Gaps warnings={warnings} />
    </WarningCard>
  );
}

export function NodeWarnings({ node }: { node: string }) {
  const all = useAgentWarnings();
  const groups = groupWarnings(all.Nodes.filter(({ Node }) => Node === node));
  const Unknown = all.Unknown.filter((name) => name === node);
  const Pending = all.Pending.filter((name) => name === node);
  if (groups.length + Pending.length + Unknown.length === 0) return null;
  return (
    <WarningCard groups={groups}>
      <Gaps warnings={{ ...all, Pending, Unknown, Unsupported: [] }} />
    </WarningCard>
  );
}

/** The warnings of the agent that serves the page. It reports them even without its servers. */
export function OwnWarnings({ showsNone }: { showsNone?: boolean }) {
  const { data, filtered } = useLive<AgentWarning[]>("agent/warnings", { every: warningsInterval, query: { dc: undefined } });
  // A filtered list has only the critical warnings, so an empty one says nothing.
  if (!data || (data.length === 0 && (filtered || !showsNone))) return null;
  const groups = groupWarnings([{ Node: "", Local: true, OutOfDateReason: "", Warnings: data }]);
  return <WarningCard groups={groups}>{data.length === 0 && <Remark health="ok">{t.noWarnings}</Remark>}</WarningCard>;
}

function WarningCard(props: { groups: readonly GroupedWarning[]; namesNodes?: boolean; children: ComponentChildren }) {
  const { groups, namesNodes = false, children } = props;
  const further = groups.slice(groupsMax).map(({ code }) => code);
  return (
    <div class="warnings">
      <Card title={t.warnings}>
        <ul>
          {groups.slice(0, groupsMax).map((group) => (
            <GroupItem key={group.code} group={group} namesNodes={namesNodes} />
          ))}
          {further.length > 0 && <Remark health="warn">{namesText(further)}</Remark>}
          {children}
        </ul>
      </Card>
    </div>
  );
}

function GroupItem({ group, namesNodes }: { group: GroupedWarning; namesNodes: boolean }) {
  const { code, summary, remedy, nodes, outOfDateNodes, causes } = group;
  return (
    <li>
      <HealthIcon health={group.isCritical ? "crit" : "warn"} spoken />
      <div>
        <div class="warning-head">
          {namesNodes && <NodeLinks nodes={nodes} />}
          {namesNodes && outOfDateNodes.length > 0 && <span class="medium">{t.outdates}</span>}
          <span class="small dim mono">{displayName(code)}</span>
          <span class="small faint">
            <Since at={group.since} />
          </span>
        </div>
        <p lang="en">{markInvisible(summary)}</p>
        {causes.slice(0, causesMax).map(({ node, cause }) => (
          <p key={`${node} ${cause}`} class="small dim mono" lang="en">
            {nodes.length > 1 && `${displayName(node)}: `}
            {markInvisible(cause)}
          </p>
        ))}
        <p class="small dim">
          <span lang="en">{markInvisible(remedy)}</span>
          {causes.length === 0 && (
            <>
              {" "}
              {t.moreDetails[0]}
              <code>consul doctor</code>
              {t.moreDetails[1]}
            </>
          )}
        </p>
      </div>
    </li>
  );
}

function NodeLinks({ nodes }: { nodes: readonly string[] }) {
  return (
    <b>
      {nodes.slice(0, namesMax).map((node, at) => [
        at > 0 && ", ",
        <a key={node} href={href(["nodes", node])}>
          {displayName(node)}
        </a>,
      ])}
      {t.list([], nodes.length - namesMax)}
    </b>
  );
}

function Gaps({ warnings }: { warnings: AgentWarnings }) {
  const { Unsupported, Pending, Unknown } = warnings;
  return (
    <>
      {Unknown.length > 0 && (
        <Remark health="lost">
          {t.warningsUnknown(namesText(Unknown))} <span lang="en">{markInvisible(warnings.Error)}</span>
        </Remark>
      )}
      {Pending.length > 0 && <Remark health="lost">{t.warningsPending(namesText(Pending))}</Remark>}
      {Unsupported.length > 0 && <Remark health="lost">{t.unsupported(namesText(Unsupported))}</Remark>}
    </>
  );
}

function Remark({ health, children }: { health: "ok" | "warn" | "lost"; children: ComponentChildren }) {
  return (
    <li>
      <HealthIcon health={health} />
      <p class="dim">{children}</p>
    </li>
  );
}
