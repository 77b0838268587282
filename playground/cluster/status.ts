/** The state of an agent, seen from outside of the cluster, and its meaning for requests. */

export interface AgentStatus {
  readonly name: string;
  readonly address: string;
  readonly isServer: boolean;
  readonly state: "running" | "starting" | "stopped";
  /** Counts the starts that have ended. */
  readonly starts: number;
  /** The agents that were cut off together with this one, and itself. */
  readonly partition: readonly string[] | undefined;
  /** The server's own view, as in `consul info`. Undefined for clients and unless it runs. */
  readonly raft: { readonly role: string; readonly term: number; readonly commitIndex: number } | undefined;
}

/** A leader that was cut off still claims the role for a moment, so the highest term decides. */
export function leaderAmong(agents: readonly AgentStatus[]): AgentStatus | undefined {
  const termOf = ({ raft }: AgentStatus): number => raft?.term ?? 0;
  return agents.filter(({ raft }) => raft?.role === "Leader").sort((one, other) => termOf(other) - termOf(one))[0];
}

export function roleOf({ state, raft, isServer }: AgentStatus): string {
  if (state !== "running") return state === "stopped" ? "Stopped" : "Starting";
  return raft?.role.replace("PreCandidate", "Pre-candidate") ?? (isServer ? "Server" : "Client");
}

/** Says why requests to `agent` fail, and which ones. Undefined if it reaches a leader. */
export function errorOf(agent: AgentStatus, agents: readonly AgentStatus[]): string | undefined {
  if (agent.state === "starting") return "It is starting, and refuses connections until it is ready.";
  if (agent.state === "stopped") return "It is stopped, so every request fails. Restart it, or choose another agent.";
  const servers = agents.filter(({ isServer }) => isServer);
  const reached = servers.filter(({ state, partition }) => state === "running" && partition === agent.partition);
  if (leaderAmong(reached) !== undefined) return undefined;
  if (reached.length === 0) return "It reaches no server, and a client has no copy of the data, so reads and writes fail.";
  if (reached.length > servers.length / 2) return "The servers have no leader yet, so writes wait for the election.";
  return `Its side has ${reached.length} of ${servers.length} servers, too few to elect a leader. Writes fail, and only stale reads work.`;
}
