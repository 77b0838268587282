/** Cards with warnings. Their causes come from the agents, and are always in English. */
import type { ComponentChildren } from "preact";
import { type AgentWarning, type GroupedWarning, groupWarnings } from "../../rules/warnings.ts";
import { useLive } from "../base/live.ts";
import { displayName, markInvisible } from "../base/messages.ts";
import { href } from "../base/router.ts";
import { HealthIcon } from "../parts/parts.ts";
import { Card } from "./detail.tsx";
import { Since } from "./health.tsx";
import { namesText, t } from "./messages.ts";
import { translateWarning } from "./warning-texts.ts";
import { type AgentWarnings, healthOfWarning, useAgentWarnings, warningsInterval } from "./warnings.ts";

const groupsMax = 20;
const namesMax = 5;
const causesMax = 3;

/** One line of plain text, for a chat. */
export const warningSummaryLine = (group: GroupedWarning): string =>
  `- ${namesText(group.nodes, namesMax)}, ${displayName(group.code)}: ${translateWarning(group).summary}`;

/** The warnings of all agents, and the agents about which nothing is known. */
export function ClusterWarnings({ warnings }: { warnings: AgentWarnings }) {
  const { groups, Unsupported, Pending, Unknown } = warnings;
  if (groups.length + Unsupported.length + Pending.length + Unknown.length === 0) return null;
  return (
    <WarningCard groups={groups} showsNodes>
      <UnknownWarnings nodes={Unknown} reason={warnings.Error} />
      <PendingWarnings nodes={Pending} />
      {Unsupported.length > 0 && <Remark health="lost">{t.warningsUnsupported(namesText(Unsupported, namesMax))}</Remark>}
    </WarningCard>
  );
}

export function NodeWarnings({ node }: { node: string }) {
  const all = useAgentWarnings();
  const groups = groupWarnings(all.Nodes.filter(({ Node }) => Node === node));
  const unknown = all.Unknown.filter((name) => name === node);
  const pending = all.Pending.filter((name) => name === node);
  if (groups.length + pending.length + unknown.length === 0) return null;
  return (
    <WarningCard groups={groups}>
      <UnknownWarnings nodes={unknown} reason={all.Error} />
      <PendingWarnings nodes={pending} />
    </WarningCard>
  );
}

export function ServerWarnings({ servers }: { servers: readonly string[] }) {
  const groups = groupWarnings(useAgentWarnings().Nodes.filter(({ Node }) => servers.includes(Node)));
  return groups.length === 0 ? null : <WarningCard groups={groups} showsNodes />;
}

/** The warnings of the agent that serves the page. It reports them even without its servers. */
export function OwnWarnings({ showsIfEmpty }: { showsIfEmpty?: boolean }) {
  const { data, filtered } = useLive<AgentWarning[]>("agent/warnings", { every: warningsInterval, query: { dc: undefined } });
  // A filtered list has only the critical warnings, so an empty one says nothing.
  if (!data || (data.length === 0 && (filtered || !showsIfEmpty))) return null;
  const groups = groupWarnings([{ Node: "", Local: true, OutOfDateReason: "", Warnings: data }]);
  return <WarningCard groups={groups}>{data.length === 0 && <Remark health="ok">{t.noWarnings}</Remark>}</WarningCard>;
}

function WarningCard(props: { groups: readonly GroupedWarning[]; showsNodes?: boolean; children?: ComponentChildren }) {
  const { groups, showsNodes = false, children } = props;
  const omittedCodes = groups.slice(groupsMax).map(({ code }) => code);
  return (
    <div class="warnings">
      <Card title={t.warnings}>
        <ul>
          {groups.slice(0, groupsMax).map((group) => (
            <GroupItem key={group.code} group={group} showsNodes={showsNodes} />
          ))}
          {omittedCodes.length > 0 && <Remark health="warn">{namesText(omittedCodes, namesMax)}</Remark>}
          {children}
        </ul>
      </Card>
    </div>
  );
}

function GroupItem({ group, showsNodes }: { group: GroupedWarning; showsNodes: boolean }) {
  const { code, nodes, outOfDateNodes, causes } = group;
  const { summary, remedy, lang } = translateWarning(group);
  const omitsCauses = causes.length === 0 || causes.length > causesMax;
  return (
    <li>
      <HealthIcon health={healthOfWarning(group)} spoken />
      <div>
        <div class="warning-head">
          {showsNodes && <NodeLinks nodes={nodes} />}
          {showsNodes && outOfDateNodes.length > 0 && <span class="medium">{t.outOfDateNote}</span>}
          <span class="small dim mono">{displayName(code)}</span>
          <span class="small faint">
            <Since at={group.since} />
          </span>
        </div>
        <p lang={lang}>{summary}</p>
        {causes.slice(0, causesMax).map(({ node, cause }) => (
          <p key={`${node} ${cause}`} class="small dim mono" lang="en">
            {nodes.length > 1 && `${displayName(node)}: `}
            {markInvisible(cause)}
          </p>
        ))}
        <p class="small dim">
          <span lang={lang}>{remedy}</span>
          {omitsCauses && (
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

function PendingWarnings({ nodes }: { nodes: readonly string[] }) {
  if (nodes.length === 0) return null;
  return <Remark health="lost">{t.warningsPending(namesText(nodes, namesMax))}</Remark>;
}

function UnknownWarnings({ nodes, reason }: { nodes: readonly string[]; reason: string }) {
  if (nodes.length === 0) return null;
  return (
    <Remark health="lost">
      {t.warningsUnknown(namesText(nodes, namesMax))} <span lang="en">{markInvisible(reason)}</span>
    </Remark>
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
