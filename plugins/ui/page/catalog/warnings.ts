/** The warnings of all agents, and the nodes whose health data they make out of date. */
import { type GroupedWarning, groupWarnings, type MemberWarnings } from "../../rules/warnings.ts";
import { useLive } from "../base/live.ts";
import { isLocalDatacenter } from "../base/router.ts";
import type { Health } from "../parts/parts.ts";
import type { CatalogItem } from "./model.ts";

export interface AgentWarnings extends MemberWarnings {
  readonly groups: readonly GroupedWarning[];
  /** The reason, by the name of the node. */
  readonly outOfDate: ReadonlyMap<string, string>;
}

export const warningsInterval = 4000;

const none: AgentWarnings = { Nodes: [], Unsupported: [], Pending: [], Unknown: [], Error: "", groups: [], outOfDate: new Map() };

async function read(response: Response): Promise<AgentWarnings> {
  const all: MemberWarnings = await response.json();
  const outdated = all.Nodes.filter(({ OutOfDateReason }) => OutOfDateReason !== "");
  const outOfDate = new Map(outdated.map(({ Node, OutOfDateReason }) => [Node, OutOfDateReason]));
  return { ...all, groups: groupWarnings(all.Nodes), outOfDate };
}

/** An agent knows the warnings of its own datacenter only, and HashiCorp's Consul knows none. */
export function useAgentWarnings(): AgentWarnings {
  return useLive(isLocalDatacenter.value ? "agent/members/warnings" : undefined, { every: warningsInterval, read }).data ?? none;
}

/** Returns a function that turns "passing" into "unknown" if all data behind it is out of date. */
export function useShownHealth(): (subject: CatalogItem) => Health {
  const { outOfDate } = useAgentWarnings();
  const isOutOfDate = (subject: CatalogItem): boolean => {
    if (subject.kind === "service") return subject.instances.every(isOutOfDate);
    return outOfDate.has(subject.kind === "node" ? subject.name : subject.node.name);
  };
  return (subject) => (subject.health === "ok" && outOfDate.size > 0 && isOutOfDate(subject) ? "lost" : subject.health);
}
