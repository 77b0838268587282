/**
 * A server's problems with the other servers: their connections, the bootstrap and the election.
 *
 * A failed connection counts only while gossip says that the other server runs. So a server that is
 * being restarted causes no warning.
 */

import { messageOf } from "../../base/errors/errors.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import { type Problem, WarningGroup } from "../../base/warnings/group.ts";
import {
  bootstrapWaiting,
  leaderUnreachable,
  nodeIdConflict,
  noLeader,
  peerFailures,
  peerUnreachable,
  serverDown,
  serverPortUnreachable,
  voteRefused,
} from "../../base/warnings/network.ts";
import type { WarningSink, WarningType } from "../../base/warnings/warnings.ts";
import { type Clock, formatAddress } from "../../ports/mod.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import { majority } from "../../protocols/raft/quorum.ts";
import { tlsWarningFor } from "../../tls/failures.ts";
import type { AgentTls } from "../../tls/tls.ts";
import type { Bootstrap } from "../bootstrap/bootstrap.ts";
import type { Members } from "../members/members.ts";
import type { ServerMember } from "../members/servers.ts";
import type { RaftNode } from "./raft/raft-node.ts";

/** After this time, gossip in a small pool would have reported a stopped server as failed. */
const lastingFailureMin: Millis = 15_000;
/** A server takes this long to give up on a silent connection, as after a power failure. */
const oldConnectionMax: Millis = 20_000;
/** Messages that a leader sent before it stopped may arrive this long after its link has failed. */
const lateMessageMax: Millis = 1000;

/** For a server that is cut off from a running majority. It is listed before `no-leader`. */
const majorityUnreachable: WarningType = { ...peerUnreachable, severity: "critical", delay: lastingFailureMin };
/**
 * Connection failures explain a missing leader only if enough voters are running to elect one. The
 * warning is then delayed until connections blocked by a firewall have timed out and been reported.
 */
const noLeaderDespiteMajority: WarningType = {
  ...noLeader,
  delay: oldConnectionMax + lastingFailureMin,
  causedBy: [...(noLeader.causedBy ?? []), ...peerFailures],
};

export interface PeerWarningsOptions {
  readonly clock: Pick<Clock, "monotonic">;
  readonly warnings: WarningSink;
  readonly nodeId: NodeId;
  readonly tls: Pick<AgentTls, "isUsedOutgoing">;
  readonly members: Pick<Members, "serverAddress">;
  readonly peers: Pick<Peers, "addressOf" | "failureOf" | "hasCallers" | "isConnected">;
  readonly raft: Pick<RaftNode, "hasData" | "lastContact" | "leader" | "servers" | "voteRejectReason">;
  readonly bootstrap: Pick<Bootstrap, "waitReason">;
  /** Called when this server reaches a leader again after a lasting problem. */
  readonly onReconnected: () => void;
}

export class PeerWarnings {
  readonly #options: PeerWarningsOptions;
  readonly #group: WarningGroup;
  /** The other servers that gossip knows, with any status. */
  #others: readonly ServerMember[] = [];
  /** Since when this server has been without a leader that it can reach. */
  #leaderlessSince: Millis | undefined;

  constructor(options: PeerWarningsOptions) {
    this.#options = options;
    this.#group = new WarningGroup(options.warnings);
  }

  /**
   * Called when gossip reports a server change. Listing all members each second would be costly.
   */
  onServers(servers: readonly ServerMember[]): void {
    // Consul's servers, which are present during a migration, do not speak this Raft protocol.
    this.#others = servers.filter(({ id, isProconsul }) => isProconsul && id !== this.#options.nodeId);
  }

  /** Called once a second. */
  update(): void {
    const { clock, onReconnected } = this.#options;
    const leaderProblems = this.#leaderProblems();
    this.#group.set([...this.#connectionProblems(), ...this.#downServers(), ...leaderProblems]);

    const now = clock.monotonic();
    const since = this.#leaderlessSince ?? now;
    this.#leaderlessSince = leaderProblems.length > 0 ? since : undefined;
    if (leaderProblems.length === 0 && now - since >= lastingFailureMin) onReconnected();
  }

  /** Called instead of {@link update} while this server leaves, and so needs no other server. */
  clear(): void {
    this.#group.set([]);
  }

  /**
   * Returns the failed connection that keeps this server from a leader, or from a majority that may
   * have elected one. Undefined if the cluster seems to have no leader at all.
   */
  get isolationReason(): string | undefined {
    const { raft } = this.#options;
    const leader = raft.leader();
    if (leader !== undefined)
      return this.#failedFor(leader) > raft.lastContact() + lateMessageMax ? this.#describeFailure(leader) : undefined;

    const voters = raft.servers().filter(({ voter }) => voter);
    const unreachable = voters.filter(({ id }) => this.#isAlive(id) && this.#failedFor(id) >= lastingFailureMin);
    const [first] = unreachable;
    return first !== undefined && unreachable.length >= majority(voters.length) ? this.#describeFailure(first.id) : undefined;
  }

  #connectionProblems(): readonly Problem[] {
    const { peers, tls, members } = this.#options;
    const alive = this.#others.filter((server) => server.alive);
    const isCutOff = this.#isCutOff();
    const problems: Problem[] = [];
    for (const { id, name, offersTls } of alive) {
      const failure = peers.failureOf(id);
      // Behind a firewall, the first attempt to connect fails only after a long timeout.
      const isStillConnecting = isCutOff && !peers.isConnected(id);
      if (failure === undefined && !isStillConnecting) continue;

      const cause = this.#describeFailure(id);
      const tlsFailure = failure && tlsWarningFor(failure.error, { usesTls: tls.isUsedOutgoing, serverOffersTls: offersTls });
      const type = tlsFailure ?? (isCutOff ? majorityUnreachable : peerUnreachable);
      const isIdTaken = /node ID \S+ is in use/.test(cause) && this.#failedFor(id) >= oldConnectionMax;
      problems.push(isIdTaken ? { type: nodeIdConflict, cause } : { type, cause, subject: name });
    }

    if (!peers.hasCallers && alive.some(({ id }) => peers.isConnected(id)))
      problems.push({ type: serverPortUnreachable, cause: `This server advertises ${formatAddress(members.serverAddress())}` });
    return problems;
  }

  /** Whether this server has no leader, and cannot connect to a majority although one runs. */
  #isCutOff(): boolean {
    const { raft, peers } = this.#options;
    if (raft.leader() !== undefined) return false;
    return this.#isMajorityAlive() && !this.#hasMajority((id) => peers.isConnected(id));
  }

  #isMajorityAlive(): boolean {
    return this.#hasMajority((id) => this.#isAlive(id));
  }

  /** Whether this server and the others for which `holds` is true are a majority of the voters. */
  #hasMajority(holds: (id: NodeId) => boolean): boolean {
    const { raft, nodeId } = this.#options;
    const voters = raft.servers().filter(({ voter }) => voter);
    return voters.filter(({ id }) => id === nodeId || holds(id)).length >= majority(voters.length);
  }

  #downServers(): readonly Problem[] {
    const { raft, peers, nodeId } = this.#options;
    // Without a leader, the `no-leader` warning already names the missing servers.
    if (raft.leader() === undefined) return [];

    const down = raft.servers().filter(({ id }) => id !== nodeId && !peers.isConnected(id) && !this.#isAlive(id));
    return down.map(({ id }) => ({ type: serverDown, cause: this.#describeFailure(id), subject: this.#nameOf(id) }));
  }

  #leaderProblems(): readonly Problem[] {
    const { raft, bootstrap } = this.#options;
    if (raft.leader() !== undefined) {
      const cause = this.isolationReason;
      return cause === undefined ? [] : [{ type: leaderUnreachable, cause }];
    }

    if (!raft.hasData) {
      const cause = bootstrap.waitReason;
      // A separate subject keeps the wait for the bootstrap from counting as time for the first
      // election.
      return [
        { type: bootstrapWaiting, cause },
        { type: noLeader, cause, subject: "bootstrap" },
      ];
    }

    const refusal = raft.voteRejectReason;
    const type = this.#isMajorityAlive() ? noLeaderDespiteMajority : noLeader;
    const leaderless = { type, cause: this.#describeVoters() };
    return refusal === undefined ? [leaderless] : [{ type: voteRefused, cause: refusal }, leaderless];
  }

  #describeVoters(): string {
    const { raft, peers, nodeId } = this.#options;
    const voters = raft.servers().filter(({ voter }) => voter);
    const missing = voters.filter(({ id }) => id !== nodeId && !peers.isConnected(id));
    const reached = voters.length - missing.length;
    const count = `This server reaches ${reached} of ${voters.length} voters, and an election needs ${majority(voters.length)}`;
    return [count, ...missing.map(({ id }) => this.#describeFailure(id))].join("; ");
  }

  #describeFailure(id: NodeId): string {
    const { peers } = this.#options;
    const address = peers.addressOf(id);
    const failure = peers.failureOf(id);
    const place = address === undefined ? "" : ` at ${formatAddress(address)}`;
    return `no connection to the server ${this.#nameOf(id)}${place}${failure ? `: ${messageOf(failure.error)}` : ""}`;
  }

  /** How long the attempts to connect to a server have failed. 0 if the last one succeeded. */
  #failedFor(id: NodeId): Millis {
    const failure = this.#options.peers.failureOf(id);
    return failure === undefined ? 0 : this.#options.clock.monotonic() - failure.since;
  }

  #isAlive(id: NodeId): boolean {
    return this.#others.some((server) => server.id === id && server.alive);
  }

  #nameOf(id: NodeId): string {
    return this.#others.find((server) => server.id === id)?.name ?? id;
  }
}
