/**
 * Decides whether this server holds an election together with another voter.
 *
 * A voter counts by its ID, at any address, so a majority of intact disks always elects a leader.
 * That is safe while each data directory runs once and keeps its log. There are three exceptions,
 * in which this server has seen signs of the opposite:
 *
 *   a voter is a copy that ran beside its original              until the copy restarts
 *   a voter has lost entries that this server may lack, too     until a leader replicates them
 *   a majority fell silent, and one of them has a new address   until a second is back, or 40 s
 *
 * The last case is a power failure, or a copy that was started on this side of a partition. Nobody
 * can tell which, so the wait is bounded. It only gives a short partition the time to end.
 *
 * All of this knowledge is in memory, so a restart of this server ends each exception.
 */
import type { Peers } from "../../../peers/peers.ts";
import { type Clock, formatAddress, type Logger } from "../../../ports/mod.ts";
import type { RaftServer } from "../../../raft/messages.ts";
import { majority } from "../../../raft/quorum.ts";
import type { LogIndex, Millis, NodeId } from "../../../types/ids.ts";

/** With an election, this is less than the minute that Consul's gossip can take for a move. */
const partitionWaitMax: Millis = 40_000;

export interface ElectionGuardOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly logger: Logger;
  readonly nodeId: NodeId;
  readonly peers: Pick<Peers, "addressOf" | "isReplaced" | "lostIndexOf" | "silenceOf">;
  readonly raft: { servers(): readonly RaftServer[]; readonly lastIndex: LogIndex };
}

export class ElectionGuard {
  readonly #options: ElectionGuardOptions;
  /** The last leader, while it is another server that may have gone on without this one. */
  #followed: NodeId | undefined;
  /** The last reason that was logged since the last leader. */
  #logged: string | undefined;

  constructor(options: ElectionGuardOptions) {
    this.#options = options;
  }

  onLeader(leader: NodeId): void {
    this.#followed = leader === this.#options.nodeId ? undefined : leader;
    this.#logged = undefined;
  }

  /** Called when the process of another server has ended. After a silence, nobody knows when. */
  onGone(peer: NodeId): void {
    if (peer === this.#followed && this.#options.peers.silenceOf(peer) === undefined) this.#followed = undefined;
  }

  /** Returns whether this server may ask for, give and count votes with another one. */
  admits(peer: NodeId): boolean {
    const reason = this.#reasonAgainst(peer);
    if (reason === undefined) return true;
    if (reason !== this.#logged) this.#options.logger.log("warn", `refusing to vote: ${reason}`);
    this.#logged = reason;
    return false;
  }

  /** Says why a voter is not admitted, and what ends that. Undefined if all are. */
  get rejectReason(): string | undefined {
    return this.#voters()
      .map((id) => this.#reasonAgainst(id))
      .find((reason) => reason !== undefined);
  }

  #reasonAgainst(peer: NodeId): string | undefined {
    const { peers, raft } = this.#options;
    if (peers.isReplaced(peer))
      return `A copy of the voter ${peer} ran beside its original. If the original is stopped for good, restart the copy: systemctl restart consul`;
    const at = peers.addressOf(peer);
    if (at === undefined) return undefined;
    const lostIndex = peers.lostIndexOf(peer);
    if (lostIndex !== undefined && (raft.lastIndex < lostIndex || this.#followed !== undefined))
      return `The voter at ${formatAddress(at)} has lost entries of its log, which this server may lack, too. Start the missing servers. If they are gone for good, accept the loss of their last writes by restarting this server: systemctl restart consul`;
    if (this.#awaitsSecondVoter(peer))
      return `A majority of the voters fell silent, and one is back at the new address ${formatAddress(at)}. If it is a copy, stop it now. Otherwise do nothing: it counts ${partitionWaitMax / 1000} s after its return, or as soon as a second one is back`;
    return undefined;
  }

  #awaitsSecondVoter(peer: NodeId): boolean {
    const { clock, peers } = this.#options;
    const movedAt = peers.silenceOf(peer)?.movedAt;
    if (movedAt === undefined || clock.monotonic() >= movedAt + partitionWaitMax) return false;
    const voters = this.#voters();
    const silences = voters.flatMap((id) => peers.silenceOf(id) ?? []);
    return silences.length >= majority(voters.length) && silences.filter(({ movedAt }) => movedAt !== undefined).length === 1;
  }

  #voters(): readonly NodeId[] {
    return this.#options.raft.servers().flatMap(({ id, voter }) => (voter ? [id] : []));
  }
}
