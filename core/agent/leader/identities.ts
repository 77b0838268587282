/**
 * Decides who holds a node ID or a node name, where gossip and registrations disagree.
 *
 *   a server that answers the leader   its own report over the server connection counts
 *   any other node                     the catalog's record counts, while gossip has that member alive
 *
 * Every holder of the gossip key can say anything about any member, and a cloned machine honestly
 * claims the ID of its original. Neither may change Raft or the catalog while the holder is alive.
 */

import { foldCase, sameName } from "../../base/text/names.ts";
import type { NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import { formatIp, parseIp } from "../../formats/go/ip.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import { type Address, type Clock, formatAddress, parseAddress } from "../../ports/mod.ts";
import type { Peers } from "../../protocols/peers/peers.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import { serfHealth } from "../../state/catalog/model/check-ids.ts";
import type { Command, RegisterCommand } from "../../state/catalog/model/commands.ts";
import { type NodeRecord, networkSegmentMetaKey } from "../../state/catalog/model/records.ts";
import { nameKey, serverKey } from "../members/index-keys.ts";
import type { Members } from "../members/members.ts";
import { hasReplicaTag, serverOf } from "../members/servers.ts";
import { standaloneMember } from "../members/tags.ts";
import { isFollowerUnreachable } from "./autopilot.ts";
import type { LeaderRaft } from "./leader-raft.ts";

export interface NodeIdentityGuardOptions {
  readonly clock: Clock;
  readonly nodeId: NodeId;
  readonly config: Pick<AgentConfig, "datacenter" | "nodeName" | "readReplica" | "raftMultiplier" | "devMode" | "acl">;
  readonly catalog: Pick<Catalog, "nodeNamed" | "nodeWithId">;
  readonly raft: Pick<LeaderRaft, "servers" | "progressOf">;
  readonly members: Pick<Members, "members" | "self">;
  readonly peers: Pick<Peers, "addressOf" | "isConnected" | "isReplaced" | "reportOf">;
}

type Claim = Pick<NodeRecord, "id" | "node" | "address">;

export class NodeIdentityGuard {
  readonly #options: NodeIdentityGuardOptions;
  /** The claims of placements that are proposed but not yet applied, by case-folded node name. */
  readonly #pending = new Map<string, { readonly claim: Claim; count: number }>();

  constructor(options: NodeIdentityGuardOptions) {
    this.#options = options;
  }

  /**
   * Returns at most one member for each server that is connected or in the configuration. Other
   * members that claim its identity are omitted, a server that responds to the leader is reported
   * as alive, and the tags of a read replica are corrected.
   */
  servers(): readonly Member[] {
    const { config, raft, members, nodeId } = this.#options;
    const configured = new Map(raft.servers().map(({ id, address }) => [id, parseAddress(address)]));
    const claims = new Map<NodeId, Member[]>([...configured.keys()].map((id) => [id, []]));
    for (const member of members.members("lan", serverKey)) {
      const id = serverOf(member, config.datacenter)?.id;
      if (id !== undefined && claims.get(id)?.push(member) === undefined) claims.set(id, [member]);
    }
    return [...claims].flatMap(([id, claimed]) =>
      id === nodeId ? members.self() : (this.#server(id, claimed, configured.get(id)) ?? []),
    );
  }

  /**
   * Returns why this gossip update must not be applied to the catalog now, or undefined. `reaped`
   * means that gossip has forgotten the member.
   */
  memberRejectReason(member: Member, reaped: boolean): string | undefined {
    const { catalog, config } = this.#options;
    const id = member.tags["id"] ?? "";
    const isAlive = member.status === "alive" && !reaped;
    const named = catalog.nodeNamed(member.name);
    // Gossip has two members where the catalog has one node.
    if (isAlive && named !== undefined && named.node !== member.name && this.#aliveInGossip(named) !== undefined)
      return `the live node ${named.node} has the same name except for letter case`;
    const holder = this.#responsiveServer(named?.id ?? "");
    if (holder !== undefined && sameName(holder.node, member.name)) {
      const claimed = serverOf(member, config.datacenter)?.address;
      if (!isAlive || id !== holder.id || claimed === undefined || formatAddress(claimed) !== formatAddress(holder.at))
        return `the server ${holder.node} is still reachable at ${formatAddress(holder.at)}`;
      if (hasReplicaTag(member) !== this.#isReadReplica(id, member))
        return `the server ${holder.node} reports another value of read_replica`;
    }
    return isAlive ? this.#conflict({ id, node: member.name, address: member.address }) : undefined;
  }

  /** True for this server, and for a server whose connection confirms the member's tags. */
  isServer(member: Member): boolean {
    const { config, members, nodeId, peers } = this.#options;
    const { id = "", port, role } = member.tags;
    if (role !== "consul") return false;
    if (id === nodeId) {
      const self = members.self();
      return member.name === config.nodeName && member.address === self.address && port === self.tags["port"];
    }
    const at = peers.isConnected(id) ? peers.addressOf(id) : undefined;
    const name = peers.reportOf(id)?.name ?? member.name;
    return at !== undefined && isSameHost(at.host, member.address) && String(at.port) === port && name === member.name;
  }

  /** Returns the reason why a command would take the identity of a live node, or undefined. */
  rejectReasonOf(command: Command): string | undefined {
    if (command.kind === "register") return this.#conflict(command) ?? this.#misplacement(command);
    if (command.kind !== "txn") return undefined;
    for (const op of command.ops) {
      const conflict = op.on === "node" && (op.verb === "set" || op.verb === "cas") ? this.#conflict(op.node) : undefined;
      if (conflict !== undefined) return conflict;
    }
    return undefined;
  }

  /**
   * Makes {@link rejectReasonOf} consider an accepted command until the returned function is
   * called.
   */
  reserve(command: Command): (() => void) | undefined {
    if (command.kind !== "register" || !this.#isPlacement(command)) return undefined;
    const name = foldCase(command.node);
    const pending = this.#pending.get(name) ?? { claim: command, count: 0 };
    pending.count++;
    this.#pending.set(name, pending);
    return () => {
      if (--pending.count === 0) this.#pending.delete(name);
    };
  }

  /** With ACLs, true for an agent's service and for the leader's registration of a member. */
  #isPlacement({ id, address, nodeMeta, service, checks }: RegisterCommand): boolean {
    if (!this.#options.config.acl.isEnabled || address === "") return false;
    if (service !== undefined) return id !== "" && nodeMeta?.[networkSegmentMetaKey] !== undefined;
    return checks[0]?.checkId === serfHealth;
  }

  /**
   * An agent sends a service without updating its node. Gossip may have put another member's node
   * under that name, whose address would then get the service's traffic.
   */
  #misplacement(command: RegisterCommand): string | undefined {
    if (!this.#isPlacement(command)) return undefined;
    // The catalog shows neither a move nor a service before it is applied.
    const pending = this.#pending.get(foldCase(command.node))?.claim;
    if (pending !== undefined && !fits(command, pending))
      return `The node ${pending.node} (${pending.address}) is being registered, so ${command.node} (${command.address}) must try again`;
    if (!command.skipNodeUpdate || command.service === undefined) return undefined;
    const node = this.#options.catalog.nodeNamed(command.node);
    if (node === undefined || fits(command, node)) return undefined;
    return `The catalog has the node ${node.node} (${node.address}), so ${command.node} (${command.address}) cannot add a service to it. The agent must first register its node with its agent token`;
  }

  #conflict(claim: Claim): string | undefined {
    const owner = claim.id === "" ? undefined : this.#options.catalog.nodeWithId(claim.id);
    if (owner === undefined || fits(claim, owner)) return undefined;
    const holder = this.#responsiveServer(owner.id) ?? this.#aliveInGossip(owner);
    if (holder === undefined || fits(claim, holder)) return undefined;
    return `Node ID ${owner.id} is in use by the live node ${holder.node} (${holder.address}), so ${claim.node} (${claim.address}) cannot have it. A cloned machine needs its own node name, and a data directory without the file node-id`;
  }

  #aliveInGossip(owner: NodeRecord): Claim | undefined {
    const member = this.#options.members.members("lan", nameKey(owner.node)).find(({ name }) => name === owner.node);
    const isAlive = member?.tags["id"] === owner.id && (member.status === "alive" || member.status === "leaving");
    return isAlive ? { id: owner.id, node: member.name, address: member.address } : undefined;
  }

  /** Describes this server, or a server that responds to this leader and is not leaving. */
  #responsiveServer(id: NodeId): (Claim & { readonly at: Address }) | undefined {
    const { config, raft, members, nodeId, peers } = this.#options;
    if (id === nodeId) {
      const at = serverOf(members.self(), config.datacenter)?.address;
      return at && { id, node: config.nodeName, address: at.host, at };
    }
    const report = peers.reportOf(id);
    if (report === undefined || report.isLeaving) return undefined;
    if (raft.progressOf(id) === undefined || isFollowerUnreachable(this.#options, id)) return undefined;
    const at = parseAddress(report.address);
    return at && { id, node: report.name, address: at.host, at };
  }

  #server(id: NodeId, claimed: readonly Member[], configured: Address | undefined): Member | undefined {
    const { config, peers } = this.#options;
    const at = peers.isConnected(id) ? peers.addressOf(id) : configured;
    if (at === undefined) return undefined;
    const name = peers.reportOf(id)?.name;
    const port = String(at.port);
    const own = claimed.filter((member) =>
      name === undefined ? member.address === at.host && member.tags["port"] === port : member.name === name,
    );
    // A server that was renamed appears twice.
    const known = own.find(({ status }) => status === "alive") ?? own[0];
    const replicaTag = this.#isReadReplica(id, known) ? "1" : "0";
    const described = (base: Member | undefined, status: Member["status"]): Member => ({
      ...(base ?? standaloneMember(name ?? "", at.host, 0, {})),
      address: at.host,
      tags: { ...base?.tags, role: "consul", dc: config.datacenter, id, port, read_replica: replicaTag, nonvoter: replicaTag },
      status,
    });
    if (this.#responsiveServer(id) !== undefined) return described(known, "alive");
    // The process that has the ID now can join as a new server once the voter is removed.
    if (peers.isReplaced(id) && known?.status !== "alive") return described(known, "left");
    return known && described(known, known.status);
  }

  /** Gossip counts only for a non-voter that is not connected, which autopilot does not promote. */
  #isReadReplica(id: NodeId, member: Member | undefined): boolean {
    const { config, raft, nodeId, peers } = this.#options;
    if (id === nodeId) return config.readReplica;
    if (peers.isConnected(id)) return peers.reportOf(id)?.isReadReplica === true;
    return member !== undefined && hasReplicaTag(member) && !raft.servers().some((server) => server.id === id && server.voter);
  }
}

/** A registration that keeps the node as it is need not name an address. */
function fits(claim: Claim, holder: Claim): boolean {
  return claim.node === holder.node && (claim.address === "" || isSameHost(claim.address, holder.address));
}

export function isSameHost(one: string, other: string): boolean {
  if (one === other) return true;
  const left = parseIp(one);
  const right = parseIp(other);
  return left !== undefined && right !== undefined && formatIp(left) === formatIp(right);
}
