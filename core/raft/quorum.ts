/**
 * Decides which servers form a quorum. There is always one configuration, as in Consul, and so no
 * joint majority.
 *
 * A voter that answers from another address than the configuration's has moved, or it is a copy of
 * a server that still runs elsewhere. Nobody can tell which. So a quorum is either
 *
 *   a majority of the voters, all of them at their addresses in the configuration, or
 *   all voters, wherever they are.
 *
 * Any two such sets share a process, unless a majority of the servers was copied. The second kind
 * lets a cluster recover when all its servers come back at new addresses. The leader then writes
 * the new addresses to the log (membership.ts).
 *
 * Two voters need more care, because one of them is already a majority with a third that the other
 * does not count. So autopilot adds and removes a third voter in two steps. In between it is
 * staging, which both others must confirm. After a removal in one step, the second kind waits until
 * that is known to be committed.
 */
import type { NodeId } from "../types/ids.ts";
import type { RaftServer } from "./messages.ts";
import type { RaftState } from "./state.ts";

/** How many of `voters` servers form a majority. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * The highest value that a quorum has reached. Given match indexes, this is the highest index that
 * a quorum holds. 0 without voters.
 */
export function highestQuorumValue(raft: RaftState, reachedBy: (voter: NodeId) => number): number {
  const { membership, addresses } = raft;
  const byUnmoved: number[] = [];
  const mayHaveThird = membership.voters.length === 2 && membership.hasLostVoterSince(raft.knownCommitted);
  let byAll = mayHaveThird ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  for (const server of membership.servers) {
    if (!server.voter) continue;
    const value = reachedBy(server.id);
    byAll = Math.min(byAll, value);
    byUnmoved.push(hasUnconfirmedAddress(server, addresses.get(server.id)) ? Number.NEGATIVE_INFINITY : value);
  }
  return byUnmoved.length === 0 ? 0 : Math.max(byAll, reachedByMajority(byUnmoved));
}

/** True if the configuration does not confirm the address from which a server answers. */
export function hasUnconfirmedAddress(server: RaftServer, address: string = server.address): boolean {
  return server.isStaging === true || address !== server.address;
}

/** Sorts `values` in place by insertion, which is fastest for a cluster's few servers. */
function reachedByMajority(values: number[]): number {
  for (let at = 1; at < values.length; at++) {
    const value = values[at] as number;
    let slot = at;
    for (; slot > 0 && (values[slot - 1] as number) < value; slot--) values[slot] = values[slot - 1] as number;
    values[slot] = value;
  }
  return values[majority(values.length) - 1] as number;
}
