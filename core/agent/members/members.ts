/**
 * Gossip as the agent uses it: a LAN pool with every agent of the datacenter, and a WAN pool with
 * the servers of all datacenters.
 *
 *   LAN pool ──member, user event, new leader──► the agent's role
 *      │ servers
 *      ▼
 *   flood-join.ts ──► WAN pool ──member──► the other datacenters
 *
 *   tags.ts          what this agent says of itself       servers.ts        which members are servers, read from their tags
 *   pool.ts          one pool, as configured              retry-join.ts     asking again until somebody answers
 *   flood-join.ts    LAN servers into the WAN pool        keyring.ts        changing keys on every member
 *   index-keys.ts    finding members without a scan       keyring-files.ts  where the keys are kept
 *
 * An agent without sockets is its only member, and receives its own user events.
 */

import { type Bytes, emptyBytes, text, utf8 } from "../../base/bytes.ts";
import { AgentError, messageOf, rejected } from "../../base/errors/errors.ts";
import type { Coordinate } from "../../base/types/coordinate.ts";
import type { NodeId } from "../../base/types/ids.ts";
import type { StringMap } from "../../base/types/json.ts";
import type { Problem } from "../../base/warnings/group.ts";
import type { AgentConfig, ListenAddress } from "../../config/config.ts";
import { formatMultiError } from "../../formats/go/text.ts";
import {
  emptyFailureDetectorReport,
  type FailureDetectorReport,
  type InternalClusterApi,
  type Member,
} from "../../interfaces/api/cluster.ts";
import { type Address, type FileStore, formatAddress, type Logger, type Runtime, type Storage } from "../../ports/mod.ts";
import type { CallOutcome } from "../../protocols/serf/calls.ts";
import type { MemberEventKind } from "../../protocols/serf/members.ts";
import type { Pool, PoolEvent, PoolOptions } from "../../protocols/serf/pool.ts";
import { FloodJoin } from "./flood-join.ts";
import { indexKeysOf, serverKey } from "./index-keys.ts";
import { type Keyrings, openKeyrings } from "./keyring-files.ts";
import type { GossipPoolOptions } from "./pool.ts";
import { joinOnce } from "./retry-join.ts";
import { type ServerMember, serverOf, serversAmong } from "./servers.ts";
import { clientTags, defaultCoordinate, nameInPool, serverTags, standaloneMember, startTag, warningsTag } from "./tags.ts";

/** The prefix of user events' names in the pool. */
const userEventPrefix = "consul:event:";
/** The name of the event by which a new leader tells all agents. Consul uses the same name. */
const newLeaderEvent = "consul:new-leader";
/** Consul's agents silently ignore an event without their prefix. */
const restoredEvent = "proconsul:restored";

export interface MembersOptions {
  readonly runtime: Runtime;
  readonly storage: Pick<Storage, "files">;
  readonly config: AgentConfig;
  readonly nodeId: NodeId;
  /** Undefined: this agent is the only member. */
  readonly createPool: ((options: GossipPoolOptions) => Pool) | undefined;
  readonly logger: Logger;
  /** For lines that Consul logs under the agent's own name. */
  readonly agentLogger: Logger;
  /** Answers the calls of other members of the LAN pool. */
  readonly onCall?: PoolOptions["onCall"];
  /** Called for a direct message from another member of the LAN pool. */
  readonly onDirectMessage?: (from: string, payload: Bytes) => void;
}

export interface MemberEvents {
  /** A member of the LAN pool joined, left, failed or changed. */
  readonly onMember: (member: Member, change: MemberEventKind) => void;
  /** The same for the WAN pool. */
  readonly onWanMember: (member: Member, change: MemberEventKind) => void;
  /** A user event arrived through the LAN pool, at this Lamport time. */
  readonly onUserEvent: (payload: Bytes, time: number) => void;
  /** Another server announced that it leads. */
  readonly onNewLeader: () => void;
  /** Called when a snapshot has replaced the catalog. Any member can forge this. */
  readonly onRestored: () => void;
}

type PoolKind = "lan" | "wan";

export class Members {
  readonly #options: MembersOptions;
  /** Keeps the members and keys across a restart. Undefined: they are not kept. */
  readonly #files: FileStore | undefined;
  #events: MemberEvents | undefined;
  #lan: Pool | undefined;
  #wan: Pool | undefined;
  #flood: FloodJoin | undefined;
  #keyrings: Keyrings = { lan: undefined, wan: undefined };
  /** The ports on which this agent listens. Port 0 stands for one that is not known yet. */
  readonly #ports: { server: number; lan: number; wan: number };
  /** The Lamport time of user events if there is no pool. */
  #aloneTime = 1;
  /** Tags of a server that do not follow from its configuration. */
  #ownTags: StringMap = {};

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#files = options.config.dataDir === undefined ? undefined : options.storage.files;
    const { server, serfLan, serfWan } = options.config.ports;
    this.#ports = { server: Math.max(0, server), lan: Math.max(0, serfLan), wan: Math.max(0, serfWan) };
  }

  /**
   * `serverPort` is the port on which other agents reach this server. Rejects with `config-invalid`
   * or `address-in-use`.
   */
  async start(events: MemberEvents, serverPort?: number, ownTags: StringMap = {}): Promise<void> {
    const { config, createPool, logger } = this.#options;
    this.#ownTags = ownTags;
    this.#events = events;
    if (serverPort !== undefined) this.#ports.server = serverPort;
    if (createPool === undefined) return;
    // The keys come first, because an agent must not gossip without them.
    this.#keyrings = await openKeyrings({ config, files: this.#files, logger });
    if (config.server && config.ports.serfWan >= 0) {
      this.#wan = createPool(this.#poolOptions("wan"));
      this.#ports.wan = (await this.#wan.start()).port;
    }
    // The LAN pool comes last, because this agent's tags in it name the other two ports.
    this.#lan = createPool(this.#poolOptions("lan"));
    this.#ports.lan = (await this.#lan.start()).port;
    const own = config.server ? serverOf(this.self(), config.datacenter) : undefined;
    if (own !== undefined) this.#logServer("Adding LAN server", own);
    this.#startFlood();
  }

  /** Undefined without sockets, and before the start. */
  get lan(): Pool | undefined {
    return this.#lan;
  }

  /** Also undefined on clients, and if the configuration switches this pool off. */
  get wan(): Pool | undefined {
    return this.#wan;
  }

  /** Returns all members of a pool, or only those indexed under `key` (see index-keys.ts). */
  members(pool: PoolKind, key?: string): readonly Member[] {
    if (this.#options.createPool !== undefined) return this.#poolOf(pool)?.members(key) ?? [];
    const self = this.#alone(pool);
    return key === undefined || indexKeysOf(self).includes(key) ? [self] : [];
  }

  /** The servers of this datacenter, whatever their status. */
  servers(): readonly ServerMember[] {
    return serversAmong(this.members("lan", serverKey), this.#options.config.datacenter);
  }

  self(): Member {
    return this.#lan?.self() ?? this.#alone("lan");
  }

  evidence(pool: PoolKind, node?: string): FailureDetectorReport {
    return this.#poolOf(pool)?.evidence(node) ?? emptyFailureDetectorReport;
  }

  coordinate(): Coordinate {
    return this.#lan?.coordinate() ?? defaultCoordinate;
  }

  /** The keyring of the LAN pool in base64, the primary key first. Empty without encryption. */
  gossipKeys(): readonly string[] {
    return this.#lan?.ownKeys() ?? [];
  }

  /** The address at which other agents reach this server's RPC. */
  serverAddress(): Address {
    return { host: this.#options.config.advertiseAddr, port: this.#ports.server };
  }

  /**
   * Returns the address on which the agent listens for "server", "serf_lan" or "serf_wan".
   * Undefined if it does not.
   */
  address(listener: string): ListenAddress | undefined {
    const { config, createPool } = this.#options;
    if (createPool === undefined) return undefined;
    switch (listener) {
      case "server":
        return config.server ? { host: config.bindAddr, port: this.#ports.server } : undefined;
      case "serf_lan":
        return { host: config.serfLanBind, port: this.#ports.lan };
      case "serf_wan":
        return this.#wan === undefined ? undefined : { host: config.serfWanBind, port: this.#ports.wan };
      default:
        return undefined;
    }
  }

  /** Joins, and logs how that went. */
  join(addresses: readonly string[], pool: PoolKind): Promise<number> {
    const { agentLogger: logger } = this.#options;
    return joinOnce(addresses, { pool, logger, join: () => this.#join(addresses, pool, false) });
  }

  /** Returns how many members were joined. Rejects with `rejected` and Consul's text. */
  joinQuietly(addresses: readonly string[], pool: PoolKind): Promise<number> {
    return this.#join(addresses, pool, true);
  }

  async #join(addresses: readonly string[], pool: PoolKind, quiet: boolean): Promise<number> {
    const { config } = this.#options;
    if (!config.server && pool === "wan") throw rejected("Must be a server to join WAN cluster");
    if (this.#lan === undefined)
      throw new AgentError("not-supported", { message: "Cannot join: this agent runs without sockets" });
    if (pool === "lan") return this.#lan.join(addresses, { quiet });
    if (this.#wan === undefined) throw rejected("WAN Federation is disabled");
    return this.#wan.join(addresses, { quiet });
  }

  /** `node` is a member's name in either pool. A server is removed from both, unless `onlyWan`. */
  async forceLeave(node: string, prune: boolean, onlyWan = false): Promise<void> {
    if (onlyWan && !this.#options.config.server) throw rejected("Must be a server to force-leave a member of the WAN pool");
    const has = (pool: PoolKind, name: string): boolean => this.members(pool).some((member) => member.name === name);
    const wanName = has("wan", node) ? node : `${node}.${this.#options.config.datacenter}`;
    const inLan = !onlyWan && has("lan", node);
    const inWan = has("wan", wanName);
    if (!inLan && !inWan) throw rejected(`agent: No node found with name '${node}'`);
    if (inLan) await this.#lan?.forceLeave(node, prune);
    if (inWan) await this.#wan?.forceLeave(wanName, prune);
  }

  /**
   * Tells gossip to probe a server at once: its connection was closed, and a new one was refused.
   */
  probeNow(id: NodeId): void {
    const name = this.servers().find((server) => server.id === id && server.reachable)?.name;
    if (name !== undefined) this.#lan?.probeNow(name);
  }

  /** Tells all agents that this server leads now. */
  announceLeader(): void {
    const { config, logger } = this.#options;
    if (this.#lan === undefined) {
      logger.log("info", "New leader elected", { payload: config.nodeName });
      return;
    }
    this.#lan
      .userEvent(newLeaderEvent, utf8(config.nodeName), false)
      .catch((error: unknown) => logger.log("error", "failed to broadcast new leader event", { error: messageOf(error) }));
  }

  /** Tells all agents, including this one, that a snapshot has replaced the catalog. */
  announceRestore(): void {
    const { logger } = this.#options;
    if (this.#lan === undefined) this.#events?.onRestored();
    this.#lan
      ?.userEvent(restoredEvent, emptyBytes, false)
      .catch((error: unknown) => logger.log("error", "failed to gossip the snapshot restore event", { error: messageOf(error) }));
  }

  /**
   * Sends a user event to every agent of the LAN pool. `name` is without a prefix. Rejects with
   * `rejected`, in Consul's words.
   */
  async fireEvent(name: string, payload: Bytes): Promise<void> {
    if (this.#lan === undefined) {
      this.#onUserEvent(userEventPrefix + name, payload, this.#aloneTime++);
      return;
    }
    try {
      await this.#lan.userEvent(userEventPrefix + name, payload, false);
    } catch (error) {
      const message = formatMultiError([`error broadcasting event to segment "": ${messageOf(error)}`]);
      throw new AgentError("rejected", { message, cause: error });
    }
  }

  /** Asks one member of the LAN pool. */
  async call(member: string, request: Bytes): Promise<CallOutcome> {
    return this.#lan?.call(member, request) ?? { kind: "unreached" };
  }

  emitMetrics(): void {
    this.#lan?.emitMetrics();
    this.#wan?.emitMetrics();
  }

  /** The problems of joining this datacenter's servers to the WAN pool. */
  wanProblems(): readonly Problem[] {
    return this.#flood?.problems() ?? [];
  }

  /** The groups `serf_lan` and `serf_wan` of `consul info`. */
  stats(): Readonly<Record<string, StringMap>> {
    return {
      ...(this.#lan === undefined ? {} : { serf_lan: this.#lan.stats() }),
      ...(this.#wan === undefined ? {} : { serf_wan: this.#wan.stats() }),
    };
  }

  async leave(): Promise<void> {
    this.#flood?.stop();
    await this.#wan?.leave();
    await this.#lan?.leave();
  }

  async stop(): Promise<void> {
    this.#flood?.stop();
    await Promise.all([this.#lan?.stop(), this.#wan?.stop()]);
  }

  #poolOf(kind: PoolKind): Pool | undefined {
    return kind === "lan" ? this.#lan : this.#wan;
  }

  #tags(kind: PoolKind): StringMap {
    const { config, nodeId } = this.#options;
    if (!config.server) return clientTags(config, nodeId);
    return { ...serverTags(config, nodeId, kind, { server: this.#ports.server, serfWan: this.#ports.wan }), ...this.#ownTags };
  }

  #alone(kind: PoolKind): Member {
    const { config } = this.#options;
    return standaloneMember(nameInPool(config, kind), config.advertiseAddr, this.#ports[kind], this.#tags(kind));
  }

  #poolOptions(kind: PoolKind): GossipPoolOptions {
    const start = String(Math.floor(this.#options.runtime.clock.wall() / 1000));
    return {
      ...this.#options,
      kind,
      files: this.#files,
      tags: { ...this.#tags(kind), ...(kind === "lan" && { [startTag]: start, [warningsTag]: "1" }) },
      keys: this.#keyrings[kind],
      onEvent: (event) => (kind === "lan" ? this.#onLanEvent(event) : this.#onWanEvent(event)),
    };
  }

  #onWanEvent(event: PoolEvent): void {
    if ("member" in event) this.#events?.onWanMember(event.member, event.kind);
  }

  #onLanEvent(event: PoolEvent): void {
    if ("member" in event) this.#onMember(event.member, event.kind);
    else if (event.kind === "user") this.#onUserEvent(event.name, event.payload, event.time);
    else if (event.kind === "direct") this.#options.onDirectMessage?.(event.from, event.payload);
  }

  #onMember(member: Member, change: MemberEventKind): void {
    const { config } = this.#options;
    const server = config.server && member.name !== config.nodeName ? serverOf(member, config.datacenter) : undefined;
    if (server !== undefined && change === "join") {
      this.#logServer("Adding LAN server", server);
      this.#flood?.trigger();
    } else if (server !== undefined && change !== "update") this.#logServer("removing server", server);
    this.#events?.onMember(member, change);
  }

  #onUserEvent(name: string, payload: Bytes, time: number): void {
    const { logger } = this.#options;
    if (name === newLeaderEvent) {
      logger.log("info", "New leader elected", { payload: text(payload) });
      this.#events?.onNewLeader();
    } else if (name === restoredEvent) {
      logger.log("info", "A snapshot was restored; syncing this agent's services and checks");
      this.#events?.onRestored();
    } else if (name.startsWith(userEventPrefix)) {
      logger.log("debug", "user event", { name: name.slice(userEventPrefix.length) });
      this.#events?.onUserEvent(payload, time);
    }
  }

  #startFlood(): void {
    const { config, runtime, logger } = this.#options;
    const wan = this.#wan;
    if (wan === undefined) return;
    this.#flood = new FloodJoin({
      clock: runtime.clock,
      logger,
      datacenter: config.datacenter,
      lan: () => this.members("lan", serverKey),
      wan: () => wan.members(),
      join: (address) => wan.join([address]),
    });
    this.#flood.start();
  }

  #logServer(what: string, { name, address }: ServerMember): void {
    const { logger, config } = this.#options;
    logger.log("info", what, { server: `${name} (Addr: tcp/${formatAddress(address)}) (DC: ${config.datacenter})` });
  }
}

type FromGossip = "members" | "evidence" | "self" | "coordinate" | "address" | "join" | "joinQuietly" | "forceLeave";

/** The part of the cluster's API that is the same on servers and clients. */
export function gossipApi(members: Members): Pick<InternalClusterApi, FromGossip> {
  return {
    members: (pool, key) => members.members(pool, key),
    evidence: (pool, node) => members.evidence(pool, node),
    self: () => members.self(),
    coordinate: () => members.coordinate(),
    address: (listener) => members.address(listener),
    join: (addresses, pool) => members.join(addresses, pool),
    joinQuietly: (addresses, pool) => members.joinQuietly(addresses, pool),
    forceLeave: (node, prune, onlyWan) => members.forceLeave(node, prune, onlyWan),
  };
}
