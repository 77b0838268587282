/** Raft lists the servers even without a leader. Only a leader's autopilot knows how they are. */
import { contact } from "../base/agent.ts";
import { type Live, useLive } from "../base/live.ts";
import { memberStatus, type Report, useAutopilot, useMembers } from "../catalog/members.ts";
import { compareNames } from "../catalog/model.ts";
import type { Health } from "../parts/parts.ts";

interface Peer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

export interface Server extends Peer {
  readonly health: Health;
  readonly report: Report | undefined;
}

export interface Group {
  /** The leader comes first. */
  readonly servers: readonly Server[];
  readonly leader: string | undefined;
  /** The number of servers that may fail. Undefined without a current verdict of autopilot. */
  readonly spare: number | undefined;
}

export function useGroup(): Live<Group> {
  const { data: raft, ...live } = useLive<{ Servers: Peer[] | null }>("operator/raft/configuration");
  const isLeaderless = contact.value.kind === "leaderless";
  const leader = isLeaderless ? undefined : raft?.Servers?.find(({ Leader }) => Leader);
  const verdict = useAutopilot();
  const autopilot = leader && verdict;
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
