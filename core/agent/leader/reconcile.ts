/**
 * Makes the catalog agree with gossip: members appear in the catalog, failed ones turn critical,
 * and those that left are removed. Only the leader does this.
 *
 *   a member changes ──► one(member) ──┐
 *   every minute ──► all() ────────────┴─► its node, its check "serfHealth" and, of a server, its service "consul"
 *
 * Updates of one member are handled sequentially, because each decision needs the result of the
 * last write. If a member changes in the meantime, only its latest state is kept. (Consul 1.8,
 * agent/consul/leader.go)
 *
 * The leader writes without ACLs, and any holder of the gossip key can claim any name, address and
 * tag. The leader therefore leaves external nodes alone, moves no services to another address, and
 * trusts the role of a server only if that server's connection confirms it. An update that this
 * file or identities.ts rejects waits until the reason is gone, or a newer update replaces it.
 */

import { messageOf } from "../../base/errors/errors.ts";
import { foldCase } from "../../base/text/names.ts";
import type { LogIndex, Millis } from "../../base/types/ids.ts";
import { memberNotReconciled } from "../../base/warnings/servers.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { AgentConfig } from "../../config/config.ts";
import { omit } from "../../formats/schema/table.ts";
import type { Member } from "../../interfaces/api/cluster.ts";
import type { Clock, Logger, Metrics, Sample, Timer } from "../../ports/mod.ts";
import { Turns } from "../../scheduling/limits/turns.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import { dependsOnNodeHealth, serfHealth } from "../../state/catalog/model/check-ids.ts";
import {
  type CheckFields,
  type CheckStatus,
  type NodeRecord,
  networkSegmentMetaKey,
  type ServiceFields,
} from "../../state/catalog/model/records.ts";
import { nameKey, nodeIdKey } from "../members/index-keys.ts";
import type { Members } from "../members/members.ts";
import { hasReplicaTag, isConsulAgentRole } from "../members/servers.ts";
import { standaloneMember, startTag } from "../members/tags.ts";
import { isSameHost, type NodeIdentityGuard } from "./identities.ts";
import type { LeaderRaft } from "./leader-raft.ts";

const interval: Millis = 60_000;
/** The time to the next pass if gossip did not know all nodes. They have this long to come back. */
const unknownInterval: Millis = 10_000;
/**
 * Servers that restart together may rejoin only each other. Every 30 s, some client agents try a
 * failed member at random, so they usually find the servers within this time. A server removes no
 * unknown node for this long after it first becomes the leader.
 */
const rejoinGracePeriod: Millis = 60_000;
/**
 * How often postponed updates are retried, and for how many members. Updates beyond that limit wait
 * for the next full pass.
 */
const postponedInterval: Millis = 1000;
const postponedMax = 256;
/** Not logged, because gossip reports every new server before it is connected. */
const unconfirmedServer = "no connection confirms that it is a server";

export interface ReconciliationOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  readonly config: Pick<AgentConfig, "datacenter" | "nodeName"> & { readonly acl: Pick<AgentConfig["acl"], "isEnabled"> };
  readonly catalog: Catalog;
  readonly raft: Pick<LeaderRaft, "write">;
  readonly members: Pick<Members, "members" | "lan">;
  readonly identities: Pick<NodeIdentityGuard, "memberRejectReason" | "isServer">;
  readonly initialRestore: { readonly awaitsMembers: boolean };
}

/** The latest state of a member. `reaped` means that gossip has forgotten it. */
interface MemberUpdate {
  readonly member: Member;
  readonly reaped: boolean;
}

export class Reconciliation {
  readonly #options: ReconciliationOptions;
  readonly #passTime: Sample;
  readonly #memberTime: Sample;
  /** The members that are being reconciled, each with the latest update that arrived meanwhile. */
  readonly #underWay = new Map<string, MemberUpdate | undefined>();
  /** For each running pass, the members that changed since it began. */
  readonly #overtaken = new Set<Set<string>>();
  /**
   * Nodes with {@link serfHealth} that gossip did not know at the last pass. Gossip may not have
   * discovered all members yet.
   */
  #unknown: ReadonlySet<string> = new Set();
  /** The names, in folded case, that were in `#unknown`, until their members come back. */
  readonly #missed = new Set<string>();
  /** The catalog's index at {@link start}. */
  #startIndex: LogIndex = 0;
  /**
   * The node IDs of the members at the last restore. If the snapshot has another ID for such a
   * member's node, no agent was replaced, so the node's sessions stay.
   */
  #idsAtRestore: ReadonlySet<string> = new Set();
  /** When this server started, on the monotonic clock. */
  readonly #createdAt: Millis;
  readonly #postponed = new Map<string, { readonly rejectReason: string; readonly timer: Timer }>();
  /** Why the catalog has refused to register a member that is being worked on. */
  readonly #refusals = new Map<string, string>();
  #firstLedAt: Millis = Number.POSITIVE_INFINITY;
  #leading = false;
  #timer: Timer | undefined;

  constructor(options: ReconciliationOptions) {
    this.#options = options;
    const { metrics, clock } = options;
    this.#createdAt = clock.monotonic();
    this.#passTime = metrics.sample("leader.reconcile");
    this.#memberTime = metrics.sample("leader.reconcileMember");
  }

  /** Starts reconciling, because this server became the leader or a restore replaced the nodes. */
  start(): void {
    this.#unknown = new Set();
    this.#missed.clear();
    this.#startIndex = this.#options.catalog.lastIndex;
    this.#leading = true;
    this.#firstLedAt = Math.min(this.#firstLedAt, this.#options.clock.monotonic());
  }

  /** Called after {@link start} if the catalog is that of a restored snapshot. */
  onRestore(): void {
    this.#idsAtRestore = new Set(this.#options.members.members("lan").map(idOf));
  }

  stop(): void {
    this.#leading = false;
    for (const { timer } of this.#postponed.values()) timer.cancel();
    this.#postponed.clear();
    this.#options.warnings?.clear(memberNotReconciled);
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Repeats passes until {@link stop}. */
  repeat(): void {
    const timer = this.#options.clock.after(this.#unknown.size > 0 ? unknownInterval : interval, () => {
      void this.all().then(() => {
        if (this.#timer === timer) this.repeat();
      });
    });
    this.#timer = timer;
  }

  /** Reconciles all members, and removes the nodes of members that gossip has forgotten. */
  async all(): Promise<void> {
    const { clock } = this.#options;
    const begun = clock.monotonic();
    const members = this.#options.members.members("lan");
    const overtaken = new Set<string>();
    this.#overtaken.add(overtaken);
    const turns = new Turns(clock, "normal");
    for (const member of members) {
      if (turns.over) await turns.next();
      if (!this.#leading) break;
      if (!overtaken.has(member.name)) await this.#logFailure(member.name, this.#inTurn({ member, reaped: false }));
    }
    await this.#forgetUnknown(members, overtaken, turns);
    this.#overtaken.delete(overtaken);
    if (this.#leading) this.#passTime.observe(clock.monotonic() - begun);
  }

  /** Reconciles one member that has changed. `reaped` means that gossip has forgotten it. */
  async one(member: Member, reaped = false): Promise<void> {
    if (!this.#leading) return;
    for (const names of this.#overtaken) names.add(member.name);
    await this.#inTurn({ member, reaped });
  }

  /**
   * If the member is already being reconciled, resolves at once, and the running task handles this
   * update next.
   */
  async #inTurn(update: MemberUpdate): Promise<void> {
    const { name } = update.member;
    if (this.#underWay.has(name)) {
      this.#underWay.set(name, update);
      return;
    }
    this.#underWay.set(name, undefined);
    const { clock } = this.#options;
    const begun = clock.monotonic();
    try {
      await this.#reconcile(update);
      this.#memberTime.observe(clock.monotonic() - begun);
    } finally {
      const next = this.#underWay.get(name);
      this.#underWay.delete(name);
      this.#refusals.delete(name);
      if (next !== undefined && this.#leading) await this.#inTurn(next);
    }
  }

  async #logFailure(member: string, done: Promise<void>): Promise<void> {
    try {
      await done;
    } catch (error) {
      this.#options.logger.log("error", "failed to reconcile member", { member, error: messageOf(error) });
    }
  }

  /**
   * Removes nodes that have the leader's check but are unknown to gossip. Gossip forgot them while
   * this server was not the leader, so no event will report them. They are removed only in the
   * second pass, because a new leader may not have discovered all members yet.
   */
  async #forgetUnknown(members: readonly Member[], overtaken: ReadonlySet<string>, turns: Turns): Promise<void> {
    if (!this.#leading) return;
    const known = new Set(members.map(({ name }) => foldCase(name)));
    const unknownBefore = this.#unknown;
    const unknown: string[] = [];
    for (const check of this.#options.catalog.checksWithId(serfHealth)) {
      if (check?.checkId === serfHealth && !known.has(foldCase(check.node))) unknown.push(check.node);
      if (turns.over) await turns.next();
      if (!this.#leading) return;
    }
    this.#unknown = new Set(unknown);
    // Agents may be restarted to make them find the servers that a snapshot was moved to.
    if (!this.#options.initialRestore.awaitsMembers)
      for (const node of unknown) if (!overtaken.has(node)) this.#missed.add(foldCase(node));
    if (this.#awaitsMembers) return;
    for (const node of unknown) {
      if (!this.#leading) return;
      if (!unknownBefore.has(node) || overtaken.has(node)) continue;
      if (this.#options.identities.memberRejectReason(standaloneMember(node, "", 0, {}), true) === undefined)
        await this.#logFailure(node, this.#deregister(node, "reaped"));
    }
  }

  get #awaitsMembers(): boolean {
    const { clock, initialRestore, members } = this.#options;
    // Without gossip nobody can rejoin, and a server at the edge may never run for that long.
    const isInGracePeriod = members.lan !== undefined && clock.monotonic() - this.#firstLedAt < rejoinGracePeriod;
    return isInGracePeriod || initialRestore.awaitsMembers;
  }

  async #reconcile({ member, reaped }: MemberUpdate): Promise<void> {
    const { logger, config, identities } = this.#options;
    if (!isConsulAgentRole(member.tags["role"]) || member.tags["dc"] !== config.datacenter) {
      logger.log("warn", "skipping reconcile of node", { member: member.name });
      return;
    }
    const update = { member, reaped };
    // An older postponed update must not be retried during the write and replace this one.
    this.#postponed.get(member.name)?.timer.cancel();
    const conflictingMembers = this.#conflictingMembersOf(update);
    for (const { name } of conflictingMembers) if (this.#isOnlyOfGossip(name)) await this.#deregister(name, "contested");
    const conflictingMember = identities.isServer(member) ? undefined : conflictingMembers[0];
    const conflict =
      conflictingMember &&
      `the member ${conflictingMember.name} claims the same name or ID. The one that registers with its agent token gets the node`;
    const rejectReason = identities.memberRejectReason(member, reaped) ?? conflict ?? (await this.#follow(update));
    this.#postpone(update, rejectReason);
    this.#updateWarning(member.name, this.#refusals.get(member.name) ?? rejectReason);
  }

  #updateWarning(name: string, reason: string | undefined): void {
    const { config, warnings } = this.#options;
    const isProblem = this.#leading && reason !== undefined && reason !== unconfirmedServer && name !== config.nodeName;
    if (isProblem) warnings?.raise(memberNotReconciled, `The member ${name} is skipped: ${reason}`, name);
    else warnings?.clear(memberNotReconciled, name);
  }

  /**
   * Returns the other live members with the name or ID of a member that has no node. Being first
   * proves nothing, because a forged leave frees the name and the ID until it is refuted. With
   * ACLs, gossip therefore gives the node to none of them, unless one is a confirmed server.
   */
  #conflictingMembersOf({ member, reaped }: MemberUpdate): readonly Member[] {
    const { config, members } = this.#options;
    if (!config.acl.isEnabled || reaped || member.status !== "alive" || this.#isKnown(member.name)) return [];
    const claimants = [nameKey(member.name), nodeIdKey(idOf(member))].flatMap((key) => members.members("lan", key));
    const isLive = ({ status }: Member): boolean => status === "alive" || status === "leaving";
    return claimants.filter((other) => other.name !== member.name && isLive(other));
  }

  /** True if no token has registered the node, or a service on it. */
  #isOnlyOfGossip(node: string): boolean {
    if (!this.#isKnown(node)) return false;
    const { result } = this.#options.catalog.evaluate({ kind: "nodeServices", node });
    return result?.services.length === 0 && result.node.meta?.[networkSegmentMetaKey] === undefined;
  }

  /**
   * Applies a member update to the catalog. Returns why all or part of it must wait, or undefined.
   */
  async #follow({ member, reaped }: MemberUpdate): Promise<string | undefined> {
    if (reaped || member.status === "left") await this.#deregister(member.name, reaped ? "reaped" : "left");
    else if (member.status === "failed") await this.#markFailed(member);
    else if (member.status === "alive") return this.#markAlive(member);
    return undefined;
  }

  /** Schedules a retry of the update if there is a reason to reject it now. */
  #postpone(update: MemberUpdate, rejectReason: string | undefined): void {
    const { clock, logger } = this.#options;
    const { name, address, status } = update.member;
    const before = this.#postponed.get(name);
    this.#postponed.delete(name);
    if (rejectReason === undefined) return;
    if (rejectReason !== before?.rejectReason && rejectReason !== unconfirmedServer && name !== this.#options.config.nodeName)
      logger.log("warn", "skipping catalog update for gossip member", { member: name, address, status, reason: rejectReason });
    if (this.#leading && this.#postponed.size < postponedMax) {
      const timer = clock.after(postponedInterval, () => void this.#logFailure(name, this.#inTurn(update)));
      this.#postponed.set(name, { rejectReason, timer });
    }
  }

  /** Returns why all or part of the update must wait, or undefined. */
  async #markAlive(member: Member): Promise<string | undefined> {
    const { catalog, config, identities, logger } = this.#options;
    if (this.#missed.has(foldCase(member.name))) await this.#endSessionsUnlessOutlived(member);
    const node = catalog.nodeNamed(member.name);
    // A registration with a known ID removes the node that has it.
    for (const other of [node, idOf(member) === "" ? undefined : catalog.nodeWithId(idOf(member))])
      if (other !== undefined && !this.#isOfAgent(other))
        return `its name or ID is that of the external node ${other.node}. To take that node over, the agent must register with its agent token`;
    // The query runs only on demand, because each pass handles every member, and few need it.
    const services = () => (node && catalog.evaluate({ kind: "nodeServices", node: node.node }).result?.services) ?? [];
    const health = this.#healthOf(member.name);
    // Another agent may have the name now, and gossip knows only one of them. The catalog takes the
    // name of a healthy node away only if that node has no ID. (In Consul 1.8, an agent that was
    // replaced at once is refused forever.)
    const isTaken = node !== undefined && node.id !== "" && node.id !== idOf(member) && health === "passing";
    const isServer = identities.isServer(member);
    const hasSameNameAndHost = node?.node === member.name && isSameHost(node.address, member.address);
    if (config.acl.isEnabled && !isServer && !hasSameNameAndHost && services().length > 0) {
      if (isTaken) await this.#register(member, undefined, serfHealthCheck("critical"));
      return "its node has services at another address, or under a name that differs in letter case. To move them, the agent must register with its agent token";
    }
    const service = isServer ? consulService(member) : undefined;
    const isSame = node?.node === member.name && node.id === idOf(member) && node.address === member.address;
    if (!isSame || health !== "passing" || (service !== undefined && !services().some((entry) => describes(entry, service)))) {
      logger.log("info", "member joined, marking health alive", { member: member.name });
      if (isTaken) {
        // The new agent creates no session until the node has its ID (local/reboot.ts). An agent
        // of Consul, which lacks the tag, does not wait, so the sessions may be its own.
        if (member.tags[startTag] !== undefined && !this.#idsAtRestore.has(idOf(member)))
          await this.#endSessions(member.name, Infinity, "member was replaced by another agent, ending its session");
        await this.#register({ ...member, tags: { ...member.tags, id: "" } }, undefined, serfHealthCheck("passing"), node);
      }
      await this.#register(member, service, serfHealthCheck("passing"), isSame ? undefined : node);
    }
    return member.tags["role"] === "consul" && !isServer ? unconfirmedServer : undefined;
  }

  /**
   * The grace period keeps the sessions of an agent that has outlived the servers. An agent that
   * started after this server, and was missing at the election, has failed while nobody could see
   * it. This compares two wall clocks, but the sessions of a reboot do not depend on it
   * (local/reboot.ts), and Consul ends those of every missing node.
   */
  async #endSessionsUnlessOutlived({ name, tags }: Member): Promise<void> {
    const { clock } = this.#options;
    const serverStart = clock.wall() - (clock.monotonic() - this.#createdAt);
    if (Number(tags[startTag]) * 1000 > serverStart)
      await this.#endSessions(name, this.#startIndex, "member failed while the servers were down, ending its session");
    this.#missed.delete(foldCase(name));
  }

  /**
   * Invalidates the sessions that depend on the node's health and were created up to `lastIndex`.
   */
  async #endSessions(node: string, lastIndex: LogIndex, message: string): Promise<void> {
    const { catalog, clock, logger, raft } = this.#options;
    for (const session of catalog.evaluate({ kind: "nodeSessions", node }).result) {
      if (session.createIndex > lastIndex || !dependsOnNodeHealth(session)) continue;
      logger.log("info", message, { member: node, session: session.id });
      await raft.write({ kind: "sessionDestroy", id: session.id, now: clock.wall() });
    }
  }

  async #markFailed(member: Member): Promise<void> {
    if (!this.#isKnown(member.name) || this.#healthOf(member.name) === "critical") return;
    this.#options.logger.log("info", "member failed, marking health critical", { member: member.name });
    await this.#register(member, undefined, serfHealthCheck("critical"));
  }

  async #deregister(name: string, reason: "left" | "reaped" | "contested"): Promise<void> {
    const { config, logger, raft, clock } = this.#options;
    if (name === config.nodeName) {
      logger.log("warn", "deregistering self should be done by follower", { name });
      return;
    }
    if (!this.#isKnown(name)) return;
    logger.log("info", "deregistering member", { member: name, reason });
    const removal = { kind: "deregister", node: name, serviceId: undefined, checkId: undefined } as const;
    await raft.write({ ...removal, recordsOutage: true, now: clock.wall() });
    this.#missed.delete(foldCase(name));
  }

  /** Whether a member has a node. Gossip treats a name that differs in case as another member. */
  #isKnown(name: string): boolean {
    const node = this.#options.catalog.nodeNamed(name);
    return node?.node === name && this.#isOfAgent(node);
  }

  /**
   * False for an external node. An agent may register its node before the leader hears of it. A
   * matching ID proves nothing, because IDs are not secret.
   */
  #isOfAgent({ node, id, meta }: NodeRecord): boolean {
    return this.#healthOf(node) !== undefined || (id !== "" && meta?.[networkSegmentMetaKey] !== undefined);
  }

  #healthOf(node: string): string | undefined {
    const check = this.#options.catalog.checkOfNode(node, serfHealth);
    return check?.checkId === serfHealth ? check.status : undefined;
  }

  /**
   * Registers the node, with `before` as its record in the catalog if that is no longer true.
   * Otherwise the node keeps the description of its agent, which may be newer.
   */
  async #register(member: Member, service: ServiceFields | undefined, check: CheckFields, before?: NodeRecord): Promise<void> {
    const { raft, config, clock, logger } = this.#options;
    const result = await raft.write({
      ...(before && omit(before, "meta", "createIndex", "modifyIndex")),
      kind: "register",
      node: member.name,
      id: idOf(member),
      address: member.address,
      datacenter: config.datacenter,
      taggedAddresses: before?.taggedAddresses,
      nodeMeta: this.#metaFor(member, before),
      skipNodeUpdate: before === undefined,
      service,
      checks: [check],
      now: clock.wall(),
    });
    if (result.kind !== "rejected") return;
    logger.log("error", "failed to register member", { member: member.name, error: result.message });
    this.#refusals.set(member.name, result.message);
  }

  /** Another member must not look as if a token had registered it. */
  #metaFor(member: Member, before: NodeRecord | undefined): NodeRecord["meta"] {
    if (before?.node !== member.name || before.meta === undefined) return undefined;
    if (before.id === idOf(member) || !this.#options.config.acl.isEnabled) return before.meta;
    // The rest stays, because this write may overwrite the registration of a replaced machine.
    const { [networkSegmentMetaKey]: _ofAgent, ...rest } = before.meta;
    return rest;
  }
}

function idOf({ tags }: Member): string {
  return tags["id"] ?? "";
}

function serfHealthCheck(status: CheckStatus): CheckFields {
  return {
    checkId: serfHealth,
    name: "Serf Health Status",
    status,
    notes: "",
    output: status === "passing" ? "Agent alive and reachable" : "Agent not live or unreachable",
    serviceId: "",
    type: "",
    definition: {},
  };
}

function describes(entry: ServiceFields, consul: ServiceFields): boolean {
  const hasMeta = ["version", "non_voter"].every((key) => entry.meta?.[key] === consul.meta?.[key]);
  return entry.id === consul.id && entry.port === consul.port && hasMeta;
}

/** Returns the service `consul` of a server. */
function consulService(member: Member): ServiceFields {
  return {
    kind: "",
    id: "consul",
    service: "consul",
    tags: [],
    address: "",
    taggedAddresses: undefined,
    meta: {
      non_voter: String(hasReplicaTag(member)),
      raft_version: member.tags["raft_vsn"] ?? "",
      read_replica: String(hasReplicaTag(member)),
      serf_protocol_current: String(member.protocolCur),
      serf_protocol_max: String(member.protocolMax),
      serf_protocol_min: String(member.protocolMin),
      version: (member.tags["build"] ?? "").split(":")[0] ?? "",
    },
    port: Number(member.tags["port"] ?? 0),
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    proxy: undefined,
    connectNative: false,
  };
}
