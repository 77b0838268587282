/**
 * The health of the servers, from Raft, autopilot and gossip. The catalog is not used, because it
 * cannot change without a leader. An input that is missing or denied never counts as healthy.
 */

/** A server in /v1/operator/raft/configuration. */
export interface Peer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

/** An item of /v1/agent/members. */
export interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Status: number;
  readonly Tags: Readonly<Partial<Record<"role" | "dc" | "port" | "expect" | "build" | "proconsul", string>>>;
}

export const memberStatus = { alive: 1, left: 3, failed: 4 };

/** Autopilot's view of one server. */
export interface AutopilotServerHealth {
  readonly ID: string;
  readonly Leader: boolean;
  readonly Healthy: boolean;
  readonly SerfStatus: string;
  readonly Version: string;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly StableSince: string;
  readonly Name?: string;
  readonly WriteFailure?: string;
  readonly Disk?: Readonly<Record<"TotalBytes" | "FreeBytes" | "NeededBytes", number>>;
}

/** The answer of /v1/operator/autopilot/health. */
export interface AutopilotHealthResponse {
  readonly FailureTolerance: number;
  readonly Servers: readonly AutopilotServerHealth[] | null;
}

export interface PeerWithHealth extends Peer {
  /** "unhealthy" is alive in gossip, but lags behind the leader or does not answer it. */
  readonly state: "alive" | "unhealthy" | "failed" | "unknown";
  readonly report: AutopilotServerHealth | undefined;
  /** True if gossip knows no member with this server's ID. `Node` is then its address. */
  readonly isUnnamed: boolean;
}

export interface ClusterHealth {
  /**
   * - "leaderless": nothing can be written.
   * - "noQuorum": Raft's last answer names a leader, but the agent reaches too few voters to keep one.
   * - "atRisk": the next failure of a voter loses the quorum.
   * - "degraded": a server has failed or is unhealthy, and another one may fail.
   * - "single": there is one server, and no sign that there should be more.
   */
  readonly state: "leaderless" | "noQuorum" | "atRisk" | "degraded" | "single" | "healthy" | "unknown";
  readonly servers: readonly PeerWithHealth[];
  readonly leader: PeerWithHealth | undefined;
  readonly voters: number;
  /** The voters that run, also those that are unhealthy. */
  readonly votersAlive: number;
  readonly quorum: number;
  /** The number of further voters that may fail. Undefined if it is unknown. */
  readonly tolerance: number | undefined;
  /** The names of servers that gossip remembers as gone, and that Raft no longer lists. */
  readonly removed: readonly string[];
}

export interface ClusterHealthInput {
  /** Undefined if they are unknown, and empty before the first election. */
  readonly peers: readonly Peer[] | undefined;
  readonly autopilot?: AutopilotHealthResponse | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The name in the Raft configuration of a server whose ID gossip does not know. */
const unknownName = "(unknown)";

export function clusterHealth({ peers, autopilot, members = [] }: ClusterHealthInput): ClusterHealth {
  const reports = currentReports(peers ?? [], autopilot?.Servers ?? []);
  const gossiping = members.filter(({ Tags }) => Tags.role === "consul");
  const servers = (peers ?? []).map((peer): PeerWithHealth => {
    const report = reports.find(({ ID }) => ID === peer.ID);
    const member = gossiping.find(({ Name }) => Name === peer.Node);
    const isUnnamed = peer.Node === unknownName;
    return { ...peer, Node: isUnnamed ? peer.Address : peer.Node, isUnnamed, report, state: serverState(report, member) };
  });
  const leader = servers.find(({ Leader }) => Leader);
  const voters = servers.filter(({ Voter }) => Voter);
  const quorum = Math.floor(voters.length / 2) + 1;
  // Gossip can show that no failure is tolerated, but only autopilot can show that one is.
  const atMost = Math.max(0, voters.filter((server) => !isImpaired(server)).length - quorum);
  const reported = reports.length > 0 ? Math.min(atMost, autopilot!.FailureTolerance) : undefined;
  const isReached = voters.filter(({ state }) => state !== "failed").length >= quorum;
  const tolerance = leader && isReached ? (atMost === 0 ? 0 : reported) : undefined;
  const removed = gossiping
    .filter(({ Name, Status }) => Status !== memberStatus.alive && !servers.some(({ Node }) => Node === Name))
    .map(({ Name }) => Name);
  const stateOf = (): ClusterHealth["state"] => {
    if (peers === undefined) return "unknown";
    if (leader === undefined) return "leaderless";
    if (!isReached) return "noQuorum";
    if (servers.length === 1 && removed.length === 0 && !gossiping.some(({ Tags }) => Number(Tags.expect) > 1)) return "single";
    if (tolerance === 0) return "atRisk";
    if (servers.some(isImpaired)) return "degraded";
    return tolerance === undefined ? "unknown" : "healthy";
  };
  const votersAlive = voters.filter(({ state }) => state === "alive" || state === "unhealthy").length;
  return { state: stateOf(), servers, leader, voters: voters.length, votersAlive, quorum, tolerance, removed };
}

/**
 * Only a leader runs autopilot, so the reports of a former leader are old. So are those in which
 * the leader trails a follower, because its own state was read before the followers' states.
 */
function currentReports(peers: readonly Peer[], reports: readonly AutopilotServerHealth[]): readonly AutopilotServerHealth[] {
  const leader = peers.find(({ Leader }) => Leader);
  const own = reports.find(({ ID }) => ID === leader?.ID);
  if (!own?.Leader) return [];

  const trailsFollower = !own.Healthy && !own.WriteFailure && reports.some(({ Healthy }) => Healthy);
  return trailsFollower ? [] : reports;
}

/** Why autopilot rates a running server as unhealthy. Undefined for all other servers. */
export function unhealthyReason({ state, report }: PeerWithHealth, leader: PeerWithHealth | undefined) {
  if (state !== "unhealthy" || report === undefined) return undefined;
  if (report.WriteFailure) return "cannotWrite";
  // Autopilot reports zeros for a server that it has not reached.
  if (!report.LastIndex) return "silent";
  return report.LastIndex < (leader?.report?.LastIndex ?? 0) ? "lagging" : "outOfTouch";
}

const isImpaired = ({ state }: PeerWithHealth): boolean => state === "failed" || state === "unhealthy";

/** ACLs may hide a member, so one that gossip does not list is unknown, and has not failed. */
function serverState(report: AutopilotServerHealth | undefined, member: Member | undefined): PeerWithHealth["state"] {
  if (member && member.Status !== memberStatus.alive) return "failed";
  if (report) return report.Healthy ? "alive" : report.SerfStatus === "alive" ? "unhealthy" : "failed";
  return member ? "alive" : "unknown";
}

/** The server whose Raft port has this address. */
export const memberAt = (address: string, members: readonly Member[]): Member | undefined =>
  members.find(({ Addr, Tags }) => `${Addr}:${Tags.port}` === address.replace(/[[\]]/g, ""));

/** The voters as /v1/status/peers and /v1/status/leader tell them, which need no permission. */
export function peersFromStatus(addresses: readonly string[], leader: string, members: readonly Member[] = []): Peer[] {
  return addresses.map((Address) => {
    const member = memberAt(Address, members);
    return { ID: Address, Node: member?.Name ?? Address, Address, Leader: Address === leader, Voter: true };
  });
}

export const failedMembers = (members: readonly Member[]): string[] =>
  members.filter(({ Status }) => Status === memberStatus.failed).map(({ Name }) => Name);

/** "Proconsul 0.1.0" for our agents, and Consul's bare version for others. */
export const versionText = (proconsul: string | undefined, consul: string | undefined) =>
  proconsul ? `Proconsul ${proconsul}` : consul;

export const memberVersionText = ({ Tags }: Member): string | undefined => versionText(Tags.proconsul, Tags.build?.split(":")[0]);
