/** Raft lists the servers even without a leader. Only a leader's autopilot knows how they are. */
import { contact } from "../base/agent.ts";
import { type Live, useLive } from "../base/live.ts";
import { memberStatus, useMembers } from "../catalog/members.ts";
import { compareNames } from "../catalog/model.ts";
import type { Health } from "../parts/parts.ts";

interface Peer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

interface Report {
  readonly ID: string;
  readonly Healthy: boolean;
  readonly SerfStatus: string;
  readonly Version: string;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly StableSince: string;
}

export interface Server extends Peer {
  readonly health: Health;
  readonly report: Report | undefined;
}

export interface Group {
  /** The leader comes first. */
  readonly servers: readonly Server[];
  readonly leader: string | undefined;
  /** The number of servers that may fail. Undefined until autopilot has judged them. */
  readonly spare: number | undefined;
}

/** Autopilot answers with this status, and the usual body, if a server is not healthy. */
const unhealthy = 429;

export function useGroup(): Live<Group> {
  const { data: raft, ...live } = useLive<{ Servers: Peer[] | null }>("operator/raft/configuration");
  const isLeaderless = contact.value.kind === "leaderless";
  const leader = isLeaderless ? undefined : raft?.Servers?.find(({ Leader }) => Leader);
  const { data: autopilot } = useLive<{ FailureTolerance: number; Servers: Report[] | null }>(
    isLeaderless || (raft && !leader) ? undefined : "operator/autopilot/health",
    { accept: [unhealthy], query: { stale: false } },
  );
  const members = useMembers();
  if (!raft) return live;
  const servers = (raft.Servers ?? []).map((peer): Server => {
    const report = autopilot?.Servers?.find(({ ID }) => ID === peer.ID);
    const isAlive = members?.some(({ Name, Status }) => Name === peer.Node && Status === memberStatus.alive);
    return { ...peer, Leader: peer === leader, report, health: healthOf(report, isAlive) };
  });
  servers.sort((a, b) => Number(b.Leader) - Number(a.Leader) || compareNames(a.Node, b.Node));
  return { data: { servers, leader: leader?.Node, spare: autopilot?.Servers?.length ? autopilot.FailureTolerance : undefined } };
}

function healthOf(report: Report | undefined, isAlive: boolean | undefined): Health {
  if (report) return report.Healthy ? "ok" : report.SerfStatus === "alive" ? "warn" : "crit";
  return isAlive === undefined ? "lost" : isAlive ? "ok" : "crit";
}
