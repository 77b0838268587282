/**
 * The leader decides which servers join its cluster, get a vote, or are removed.
 *
 *   member alive, unknown to Raft ──► learner ──healthy for server_stabilization_time──► voter
 *   read replica ───────────────────► stays a learner; a voter is demoted, unless the rest would then be no quorum
 *   member left, or reaped ─────────► removed, unless the rest would then be no quorum
 *   member failed ──────────────────► forced to leave, where a minority failed (cleanup_dead_servers)
 *
 * Members are taken from identities.ts, so gossip alone neither moves nor removes a server that
 * answers. A server with data of another cluster is never added, because this cluster's data would
 * replace it.
 *
 * There is one change at a time. Each is decided from the current state, so nothing must be undone.
 * If a change is not possible now, the next poll tries again. (Consul 1.8: agent/consul/autopilot
 * and leader.go.)
 */

import { AgentError, messageOf, rejected } from "../../base/errors/errors.ts";
import type { LogIndex, Millis, NodeId } from "../../base/types/ids.ts";
import { serverOfOtherCluster } from "../../base/warnings/servers.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import type { Clock, Logger, Timer } from "../../ports/mod.ts";
import { formatAddress } from "../../ports/net.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import { type MembershipChange, type RaftServer, raftTiming } from "../../protocols/raft/messages.ts";
import { majority } from "../../protocols/raft/quorum.ts";
import { validateRaftConfiguration } from "../../protocols/raft/recovery.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { AutopilotSettings } from "../../state/catalog/model/records.ts";
import type { Members } from "../members/members.ts";
import { serversAmong } from "../members/servers.ts";
import type { LeaderRaft } from "./leader-raft.ts";

/** The settings that have an effect. */
type CareSettings = Omit<AutopilotSettings, "redundancyZoneTag" | "disableUpgradeMigration" | "upgradeVersionTag">;

export interface AutopilotInput {
  readonly now: Millis;
  readonly self: NodeId;
  readonly datacenter: string;
  readonly autopilot: CareSettings;
  readonly servers: readonly RaftServer[];
  readonly members: readonly Member[];
  /** The time since which each learner has been healthy. */
  readonly healthySince: ReadonlyMap<NodeId, Millis>;
  /** Servers that must not be added, demoted or removed now. */
  readonly skipped?: ReadonlySet<NodeId>;
  /** Servers that are leaving but still respond. They can confirm each other's removal. */
  readonly leaving?: ReadonlySet<NodeId>;
}

export interface AutopilotAction {
  readonly change: MembershipChange;
  readonly why: "joined" | "moved" | "stable" | "left" | "replica";
}

/** Returns the next change of the configuration. Undefined if none is due. */
export function nextRaftConfigChange(view: AutopilotInput): AutopilotAction | undefined {
  const { servers, members, datacenter, self } = view;
  const known = new Map(servers.map((server) => [server.id, server]));
  const present = new Map(serversAmong(members, datacenter).map((server) => [server.id, server]));
  for (const [id, member] of present) {
    const address = formatAddress(member.address);
    const server = known.get(id);
    if (view.skipped?.has(id) === true) continue;
    if (member.alive && server === undefined)
      return { change: { kind: "add", server: { id, address, voter: false } }, why: "joined" };
    if (member.alive && server !== undefined && server.address !== address)
      return { change: { kind: "add", server: { ...server, address } }, why: "moved" };
    const mayGo = id !== self && member.status === "left" && server !== undefined && hasQuorumWithout(view, [id]);
    if (mayGo) return { change: { kind: "remove", id }, why: "left" };
    // This may be the leader itself, which then steps down.
    if (member.readReplica && server?.voter === true && hasQuorumWithout(view, [id]))
      return { change: { kind: "demote", id }, why: "replica" };
  }
  // Two servers cannot share an address, so a new ID there has replaced the old one.
  const live = [...present.values()].filter(({ alive, id }) => alive && known.has(id));
  const holders = new Set(live.map(({ address }) => formatAddress(address)));
  for (const { id, address } of servers) {
    const isReplaced = id !== self && present.get(id)?.alive !== true && holders.has(address);
    if (isReplaced && view.skipped?.has(id) !== true && hasQuorumWithout(view, [id]))
      return { change: { kind: "remove", id }, why: "left" };
  }
  for (const server of servers) {
    const since = view.healthySince.get(server.id);
    if (server.voter || since === undefined || view.now - since < view.autopilot.serverStabilizationTime) continue;
    if (present.get(server.id)?.readReplica === true) continue;
    return { change: { kind: "add", server: { ...server, voter: true } }, why: "stable" };
  }
  return undefined;
}

/**
 * Returns true if the cluster still has a majority of live voters without the servers `gone`. A
 * cluster without a majority cannot even add a server again.
 */
export function hasQuorumWithout(
  view: Pick<AutopilotInput, "servers" | "members" | "datacenter" | "self" | "leaving">,
  gone: readonly NodeId[],
): boolean {
  const alive = new Set(serversAmong(view.members, view.datacenter).flatMap(({ alive, id }) => (alive ? [id] : [])));
  const voters = view.servers.filter((server) => server.voter && !gone.includes(server.id));
  return (
    voters.filter(({ id }) => id === view.self || alive.has(id) || view.leaving?.has(id)).length >= majority(voters.length) &&
    voters.length > 0
  );
}

/**
 * Returns true if a server may enter the cluster. `theirs` is its own configuration, and empty if
 * it has no data.
 */
export function mayJoinCluster(theirs: readonly NodeId[], id: NodeId, servers: readonly RaftServer[]): boolean {
  return theirs.length === 0 || servers.some((server) => server.id !== id && theirs.includes(server.id));
}

export interface DeadServers {
  /** The names of failed members that are servers of the cluster. */
  readonly failed: readonly string[];
  /** The servers that gossip does not know. */
  readonly unknown: readonly NodeId[];
  /** Why the voters among these servers must stay. Undefined if they may be removed. */
  readonly keep: string | undefined;
}

/**
 * Returns the dead servers to remove. The voters among them are always a minority, and at least
 * `min_quorum` voters remain.
 */
export function removableDeadServers(view: Omit<AutopilotInput, "now" | "healthySince">): DeadServers {
  const { servers, members, datacenter, self, autopilot } = view;
  const present = new Map(serversAmong(members, datacenter).map((server) => [server.id, server]));
  const failed: string[] = [];
  const unknown: NodeId[] = [];
  let removals = 0;
  for (const { id, voter } of servers) {
    if (id === self) continue;
    const member = present.get(id);
    if (member === undefined) unknown.push(id);
    else if (member.status === "failed") failed.push(member.name);
    else continue;
    if (voter) removals++;
  }
  const peers = servers.filter((server) => server.voter).length;
  let keep: string | undefined;
  if (removals > 0 && removals > Math.floor((peers - 1) / 2))
    keep = `too many dead servers: ${removals} dead servers out of ${peers}`;
  else if (peers - removals < autopilot.minQuorum) keep = `min quorum of ${autopilot.minQuorum} would be broken`;
  return { failed, unknown, keep };
}

const pollInterval: Millis = 1000;
/**
 * How long a live server is not added again after an operator has removed it. Consul 1.8 adds it
 * again with its next full pass.
 */
const removedFor: Millis = 60_000;
/** How long an operator's change waits for another change to finish, and how often it polls. */
const turnWaitMax: Millis = 4000;
const turnPause: Millis = 20;
/** A server is considered unreachable after it has missed this many heartbeats. */
const heartbeatsMissedMax = 10;
/**
 * How long a new server may take to report which cluster it belongs to. It may have to write to a
 * slow disk first. After `membershipTimeout`, other changes stop waiting for it, and the next poll
 * uses the response.
 */
const claimTimeout: Millis = 30_000;
const membershipTimeout: Millis = 2000;
/** How often dead servers are removed. */
const cleanupInterval: Millis = 10_000;

export interface AutopilotOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly nodeId: NodeId;
  readonly config: Pick<AgentConfig, "datacenter" | "raftMultiplier" | "devMode">;
  readonly currentConfig: () => Pick<AgentConfig, "autopilot">;
  readonly catalog: Pick<Catalog, "autopilot">;
  readonly raft: Pick<LeaderRaft, "servers" | "lastIndex" | "progressOf" | "change">;
  readonly members: Pick<Members, "forceLeave">;
  readonly identities: { servers(): readonly Member[] };
  readonly peers: Pick<Peers, "isConnected" | "isLeaving">;
  /** Sends the request `claim`, which core/agent/server/peer-requests.ts describes. */
  readonly requests: {
    send(
      to: NodeId,
      request: { readonly kind: "claim"; readonly servers: readonly NodeId[]; readonly lastIndex: LogIndex },
      timeout: Millis,
    ): Promise<unknown>;
  };
}

export class Autopilot {
  readonly #options: AutopilotOptions;
  readonly #healthySince = new Map<NodeId, Millis>();
  /** Servers of other clusters that have already been logged. */
  readonly #reported = new Set<NodeId>();
  /** Servers that an operator has removed, and until when each stays out. */
  readonly #removed = new Map<NodeId, Millis>();
  /** Pending `claim` requests to new servers, kept until a round has used the response. */
  readonly #pendingRequests = new Map<NodeId, Promise<readonly NodeId[] | undefined>>();
  #leading = false;
  #isLeaving = false;
  #polling: Promise<void> | undefined;
  #timer: Timer | undefined;
  #cleanupAt: Millis = 0;
  /** The last index of the log at the end of the previous round. */
  #indexBefore: LogIndex = 0;
  /**
   * The servers that gossip did not know at the last cleanup. A server is removed only at the
   * second cleanup, because a new leader may not have discovered all members yet.
   */
  #unknownBefore: ReadonlySet<NodeId> = new Set();

  constructor(options: AutopilotOptions) {
    this.#options = options;
  }

  start(): void {
    this.#leading = true;
    this.#healthySince.clear();
    this.#pendingRequests.clear();
    this.#unknownBefore = new Set();
    this.#indexBefore = this.#options.raft.lastIndex;
    this.#cleanupAt = this.#options.clock.monotonic() + cleanupInterval;
    this.poll();
  }

  stop(): void {
    this.#leading = false;
    this.#options.warnings?.clear(serverOfOtherCluster);
    this.#timer?.cancel();
  }

  /**
   * Stops all automatic changes. If all servers leave together, the last leader would otherwise
   * remove the others, and the cluster could only be restarted from that leader's disk.
   */
  onLeaving(): void {
    this.#isLeaving = true;
  }

  /** Decides what to do next. Call it when members have changed. */
  poll(): void {
    if (!this.#leading || this.#polling !== undefined) return;
    this.#timer?.cancel();
    this.#polling = this.#reconcile()
      .catch((error: unknown) =>
        this.#options.logger.log("debug", "autopilot failed to reconcile the servers", { error: messageOf(error) }),
      )
      .then(() => {
        this.#polling = undefined;
        this.#indexBefore = this.#options.raft.lastIndex;
        if (this.#leading) this.#timer = this.#options.clock.after(pollInterval, () => this.poll());
      });
  }

  /**
   * Removes a server for an operator, or for the server itself. Rejects with `rejected` and
   * Consul's text.
   */
  async remove(id: NodeId): Promise<void> {
    const { raft, logger, clock } = this.#options;
    const servers = raft.servers();
    if (!servers.some((server) => server.id === id))
      throw rejected(`id ${JSON.stringify(id)} was not found in the Raft configuration`);
    const error = validateRaftConfiguration({ servers: servers.filter((server) => server.id !== id) });
    if (error !== undefined) throw rejected(error);
    this.#checkQuorumWithout(id);
    this.#removed.set(id, clock.monotonic() + removedFor);
    await this.#changeInTurn({ kind: "remove", id });
    logger.log("warn", "Removed Raft peer", { id });
  }

  /**
   * Rejects a removal if the remaining servers cannot commit it. The removal would stay uncommitted
   * in the log, and no leader could be elected until the unreachable servers were back. Consul 1.8
   * allows that.
   */
  #checkQuorumWithout(id: NodeId): void {
    const { others, reached, isQuorum } = this.#votersWithout(id);
    if (isQuorum) return;
    throw rejected(
      `Not removing the server: of the ${others} other voters, ${reached} ${reached === 1 ? "is" : "are"} reachable, which is not a quorum. Start the others first, or remove those that are lost for good`,
    );
  }

  #votersWithout(id: NodeId): { readonly others: number; readonly reached: number; readonly isQuorum: boolean } {
    const others = this.#options.raft.servers().filter((server) => server.voter && server.id !== id);
    const reached = others.filter((server) => !isFollowerUnreachable(this.#options, server.id)).length;
    return { others: others.length, reached, isQuorum: reached >= majority(others.length) };
  }

  /**
   * Applies the change once no other change is in progress. A new leader's first entry also counts
   * as a change. Rejects with `rejected` if the wait times out.
   */
  async #changeInTurn(membership: MembershipChange): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonic() + turnWaitMax;
    for (;;) {
      try {
        return await this.#options.raft.change(membership);
      } catch (error) {
        if (!(error instanceof AgentError) || error.code !== "rate-limited") throw error;
        if (clock.monotonic() >= deadline) throw new AgentError("rejected", { message: error.message, cause: error });
      }
      await new Promise<void>((resolve) => void clock.after(turnPause, resolve));
    }
  }

  async #reconcile(): Promise<void> {
    const { clock, logger } = this.#options;
    this.#noteHealth();
    for (const [id, until] of this.#removed) if (until <= clock.monotonic()) this.#removed.delete(id);
    const skipped = new Set(this.#removed.keys());
    for (;;) {
      if (!this.#leading || this.#isLeaving) return;
      const step = nextRaftConfigChange({
        ...this.#view(),
        now: clock.monotonic(),
        healthySince: this.#healthySince,
        skipped,
        leaving: this.#leavingServers(),
      });
      if (step === undefined) break;
      if (step.why === "joined" && step.change.kind === "add" && !(await this.#isOurs(step.change.server))) {
        skipped.add(step.change.server.id);
        continue;
      }
      const uncounted = this.#voterUncountedBy(step.change);
      if (uncounted !== undefined && !this.#mayLose(uncounted)) {
        skipped.add(uncounted);
        continue;
      }
      await this.#options.raft.change(step.change);
      const { change: done, why } = step;
      // The new server may replace a dead one, which can now be removed.
      if (why === "joined") this.#cleanupAt = clock.monotonic();
      if (done.kind === "add")
        logger.log("info", why === "stable" ? "Promoted server to voter" : `server ${why}, updated raft peer`, {
          id: done.server.id,
          address: done.server.address,
        });
      else if (done.kind === "demote") logger.log("info", "Demoted read replica to non-voter", { id: done.id });
      else logger.log("info", "removed server with id", { id: done.id, reason: why });
    }
    if (clock.monotonic() >= this.#cleanupAt) await this.#cleanUp();
  }

  /**
   * Returns true if a voter may be removed or demoted now. This checks the connections, because
   * gossip lags and can be forged. A connection also closes when a server restarts or a certificate
   * changes, so a voter that responded recently stays, unless it has announced that it is leaving.
   */
  #mayLose(id: NodeId): boolean {
    const { nodeId, peers } = this.#options;
    const mayReconnect = id !== nodeId && !peers.isConnected(id) && !peers.isLeaving(id) && !isSilent(this.#options, id);
    return !mayReconnect && this.#votersWithout(id).isQuorum && this.#isStoringWithout(id);
  }

  /**
   * Returns true if a majority of the other voters is storing new entries. A voter whose disk hangs
   * still responds, but could not commit the removal, and the removed voter could then no longer
   * help.
   */
  #isStoringWithout(id: NodeId): boolean {
    const { raft, nodeId } = this.#options;
    const others = raft.servers().filter((server) => server.voter && server.id !== id);
    const storing = others.filter(
      (server) => server.id === nodeId || (raft.progressOf(server.id)?.match ?? 0) >= this.#indexBefore,
    );
    return storing.length >= majority(others.length);
  }

  /** Returns the voter that a change removes or demotes. */
  #voterUncountedBy(change: MembershipChange): NodeId | undefined {
    return change.kind === "add"
      ? undefined
      : this.#options.raft.servers().find(({ id, voter }) => voter && id === change.id)?.id;
  }

  #leavingServers(): ReadonlySet<NodeId> {
    const { raft, peers } = this.#options;
    const isLeaving = (id: NodeId): boolean => peers.isLeaving(id) && !isFollowerUnreachable(this.#options, id);
    return new Set(raft.servers().flatMap(({ id }) => (isLeaving(id) ? [id] : [])));
  }

  async #isOurs({ id, address }: RaftServer): Promise<boolean> {
    const { clock, raft, logger, warnings } = this.#options;
    const pending = this.#pendingRequests.get(id) ?? this.#fetchClusterOf(id);
    this.#pendingRequests.set(id, pending);
    const theirs = await new Promise<Awaited<typeof pending> | "late">((resolve) => {
      const timer = clock.after(membershipTimeout, () => resolve("late"));
      void pending.then((response) => {
        timer.cancel();
        resolve(response);
      });
    });
    if (theirs === "late") return false;
    this.#pendingRequests.delete(id);
    if (theirs === undefined) return false;
    if (mayJoinCluster(theirs, id, raft.servers())) return true;
    if (!this.#reported.has(id))
      logger.log("error", `not adding Raft peer: its data belongs to another cluster. ${serverOfOtherCluster.remedy}`, {
        id,
        address,
      });
    this.#reported.add(id);
    if (this.#leading) warnings?.raise(serverOfOtherCluster, `The server at ${address} has the node ID ${id}`, address);
    return false;
  }

  /** Resolves with undefined if the server does not report its cluster. */
  async #fetchClusterOf(id: NodeId): Promise<readonly NodeId[] | undefined> {
    const { requests, raft, logger } = this.#options;
    const ours = raft.servers().map((server) => server.id);
    try {
      const response = await requests.send(id, { kind: "claim", servers: ours, lastIndex: raft.lastIndex }, claimTimeout);
      return Array.isArray(response) ? response.map(String) : [];
    } catch (error) {
      logger.log("debug", "failed to check which cluster a new server belongs to", { id, error: messageOf(error) });
      return undefined;
    }
  }

  #view(): Omit<AutopilotInput, "now" | "healthySince"> {
    const { nodeId, config, raft, identities } = this.#options;
    return {
      self: nodeId,
      datacenter: config.datacenter,
      autopilot: settingsOf(this.#options),
      servers: raft.servers(),
      members: identities.servers(),
    };
  }

  #noteHealth(): void {
    const { clock, config, raft, peers } = this.#options;
    const { autopilot, servers, members, datacenter } = this.#view();
    const { lastContactThreshold, maxTrailingLogs } = autopilot;
    const now = clock.monotonic();
    const alive = new Set(serversAmong(members, datacenter).flatMap((server) => (server.alive ? [server.id] : [])));
    // A server that comes back may belong to another cluster by then.
    for (const id of this.#pendingRequests.keys()) if (!alive.has(id)) this.#pendingRequests.delete(id);
    for (const { id, voter } of servers) {
      const progress = raft.progressOf(id);
      const healthy =
        !voter &&
        progress !== undefined &&
        alive.has(id) &&
        // Without a connection, only gossip says whether it is a read replica.
        peers.isConnected(id) &&
        now - progress.lastContact <= lastContactThreshold + 2 * heartbeatIntervalMax(config) &&
        raft.lastIndex - progress.match <= maxTrailingLogs;
      if (!healthy) this.#healthySince.delete(id);
      else if (!this.#healthySince.has(id)) this.#healthySince.set(id, now);
    }
  }

  async #cleanUp(): Promise<void> {
    const { clock, logger, members } = this.#options;
    this.#cleanupAt = clock.monotonic() + cleanupInterval;
    const view = this.#view();
    if (!view.autopilot.cleanupDeadServers) return;
    const dead = removableDeadServers(view);
    const unknownBefore = this.#unknownBefore;
    this.#unknownBefore = new Set(dead.unknown);
    if (dead.keep !== undefined) logger.log("debug", "Failed to remove dead servers", { reason: dead.keep });
    // The quorum does not depend on non-voters, so they are always removed.
    const { failed, unknown } =
      dead.keep === undefined ? dead : removableDeadServers({ ...view, servers: view.servers.filter(({ voter }) => !voter) });
    for (const name of failed) {
      logger.log("info", "Attempting removal of failed server node", { name });
      await members.forceLeave(name, false);
    }
    for (const id of unknown) {
      const isVoter = view.servers.some((server) => server.id === id && server.voter);
      if (!unknownBefore.has(id) || (isVoter && !this.#mayLose(id))) continue;
      logger.log("info", "Attempting removal of stale server", { id });
      await this.#options.raft.change({ kind: "remove", id });
    }
  }
}

type Contacts = Pick<AutopilotOptions, "clock" | "config"> & { readonly raft: Pick<LeaderRaft, "progressOf"> };

/** Only the leader knows this. */
export function isFollowerUnreachable(options: Contacts & { readonly peers: Pick<Peers, "isConnected"> }, id: NodeId): boolean {
  return options.raft.progressOf(id) !== undefined && (!options.peers.isConnected(id) || isSilent(options, id));
}

function isSilent({ clock, raft, config }: Contacts, id: NodeId): boolean {
  const progress = raft.progressOf(id);
  return progress !== undefined && clock.monotonic() - progress.lastContact > heartbeatsMissedMax * heartbeatIntervalMax(config);
}

/** Returns the settings in the log, or this server's own if the log has none. */
export function settingsOf({ catalog, currentConfig }: Pick<AutopilotOptions, "catalog" | "currentConfig">): AutopilotSettings {
  return catalog.autopilot ?? currentConfig().autopilot;
}

/** The time between two heartbeats of the leader, at most. */
export function heartbeatIntervalMax({ raftMultiplier, devMode }: Pick<AgentConfig, "raftMultiplier" | "devMode">): Millis {
  return raftTiming(raftMultiplier, devMode).heartbeat / 10;
}
