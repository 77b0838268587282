/**
 * Joins the members whose addresses the configuration lists, in either pool. The agent runs
 * meanwhile, and tries until an address answers.
 *
 *   trying ──an address answers──► retrying ────all have answered, and others are known──► joined
 *     ▲ └──none──► waiting ──┐       ▲ └──► waiting ──┐                    no live server │  ▲
 *     └──────────────────────┘       └────────────────┘                                   ▼  │
 *                                                                                      rejoining
 *
 * Consul stops at the first answer. Often that is the agent's own, because all servers have the
 * same list. If the network came up late, nobody would ever try again. So this agent goes on
 * silently, until the addresses that were silent have answered, too.
 *
 * Consul tries every `retry_interval`. Between those attempts this agent makes quiet ones, which
 * are neither counted nor logged: a server that listens a little later than the others is found at
 * once, and not half a minute later.
 *
 * Consul joins only at its start. This agent tries its addresses again whenever it knows no live
 * server, because the servers may have been replaced. `retry_max` limits only the first join.
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import type { Problem } from "../../base/warnings/group.ts";
import type { AgentConfig } from "../../config/config.ts";
import { isAutoJoinEntry } from "../../config/discovery-text.ts";
import type { InternalClusterApi } from "../../interfaces/api/cluster.ts";
import type { Clock, Logger, Timer } from "../../ports/mod.ts";
import { Backoff } from "../../scheduling/limits/backoff.ts";
import { mapConcurrently } from "../../scheduling/time/map-concurrently.ts";
import { AddressDiscovery, type AddressDiscoveryOptions, discoveryTimeout } from "./discovery.ts";
import { serverKey } from "./index-keys.ts";
import { lanJoinProblems, wanJoinProblems } from "./join-warnings.ts";
import { potentialVoters } from "./servers.ts";

type PoolKind = "lan" | "wan";

/** `trying` until the first attempt has ended, and then `incomplete` while an address is silent. */
export type JoinProgress = "trying" | "incomplete" | "complete";

/**
 * The delay between two tries is this part of the time since the first, within these bounds. So
 * waiting for a late member costs at most a fortieth more than the member is late.
 */
const pauseShare = 1 / 40;
const pauseMin: Millis = 250;
/** An address that is silent for so long is given up, if others have answered. */
const silenceMax: Millis = 3_600_000;
/** How often a joined agent checks that it knows a live server, unless `interval` is shorter. */
const monitorInterval: Millis = 2000;
/** Addresses that are tried at a time. */
const atOnceMax = 8;

export interface RetryJoinOptions {
  readonly pool: PoolKind;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly addresses: readonly string[];
  readonly interval: Millis;
  /** How many tries may follow the first one, as in Consul. 0: no limit. */
  readonly retriesMax: number;
  /** Returns how many members answered. Rejects if none did. Logs the outcome. */
  readonly join: (addresses: readonly string[]) => Promise<number>;
  /** The same, but logs nothing. */
  readonly joinQuietly: (addresses: readonly string[]) => Promise<number>;
  /** Whether the pool shows those others whom this agent needs. */
  readonly hasPeers: () => boolean;
  /** Whether to look for every address, even if other members are known. */
  readonly wantsAll: boolean;
  /** Called when all tries have failed. */
  readonly onExhausted: () => void;
  /** Called when an address has answered. */
  readonly onJoined: () => void;
}

export class RetryJoin {
  readonly #options: RetryJoinOptions;
  /** Addresses that have not answered yet. */
  #silent: readonly string[];
  #timer: Timer | undefined;
  #stopped = false;
  #hasJoined = false;
  /** Whether an announced attempt is under way. */
  #isAnnouncing = false;
  #tries = 0;
  #startedAt: Millis = 0;
  #nextAttemptAt: Millis = 0;
  /** The error of the last attempt with each list of addresses, unless that has succeeded. */
  readonly #errors = new Map<string, string>();

  constructor(options: RetryJoinOptions) {
    this.#options = options;
    this.#silent = options.addresses;
  }

  start(): void {
    const { addresses, clock, logger, pool } = this.#options;
    if (addresses.length === 0) return;
    logger.log("info", "Joining cluster...", { cluster: pool.toUpperCase() });
    this.#startedAt = clock.monotonic();
    this.#nextAttemptAt = this.#startedAt;
    void this.#try(); // reports to the log
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  get progress(): JoinProgress {
    if (this.#silent.length === 0) return "complete";
    return this.#hasJoined || this.#tries > 0 ? "incomplete" : "trying";
  }

  /** Why the latest attempts have failed. Empty once this agent has joined those whom it needs. */
  currentErrors(): readonly string[] {
    if (this.#errors.size > 0 && (this.#stopped || (this.#hasJoined && this.#options.hasPeers()))) this.#errors.clear();
    return [...this.#errors.values()];
  }

  async #attempt(how: "join" | "joinQuietly", addresses: readonly string[]): Promise<number> {
    const key = addresses.join("\n");
    try {
      const joined = await this.#options[how](addresses);
      this.#errors.delete(key);
      return joined;
    } catch (error) {
      this.#errors.set(key, messageOf(error));
      throw error;
    }
  }

  async #try(): Promise<void> {
    const { addresses, clock, logger, pool } = this.#options;
    const announced = this.#untilAttempt() === 0;
    if (announced) {
      this.#isAnnouncing = true;
      this.#nextAttemptAt = clock.monotonic() + this.#options.interval;
      // A provider may hang, and the other entries must be tried meanwhile.
      if (hasSeveralWays(addresses)) this.#tryAfter(discoveryTimeout);
    }
    try {
      const joined = await this.#attempt(announced ? "join" : "joinQuietly", addresses);
      if (this.#stopped || this.#hasJoined) return;
      const cluster = pool.toUpperCase();
      if (!announced) logger.log("info", `(${cluster}) joined`, { number_of_nodes: joined });
      logger.log("info", "Join cluster completed. Synced with initial agents", { cluster, num_agents: joined });
      this.#keepJoining(joined);
    } catch (error) {
      if (this.#stopped || this.#hasJoined) return;
      if (announced) this.#isAnnouncing = false;
      if (announced && !this.#mayRetry(messageOf(error))) this.stop();
      else this.#tryAfter(Math.min(this.#pause(), this.#untilAttempt()));
    }
  }

  /** `joined` members have answered at the addresses. Looks for the others, if there are more. */
  #keepJoining(joined: number): void {
    const { addresses, clock, onJoined } = this.#options;
    this.#hasJoined = true;
    this.#timer?.cancel();
    onJoined();
    this.#startedAt = clock.monotonic();
    // The members of one provider say nothing about the other entries.
    if (!hasSeveralWays(addresses) && joined >= addresses.length) this.#silent = [];
    this.#scheduleJoinRemaining();
  }

  #tryAfter(delay: Millis): void {
    this.#after(delay, () => void this.#try());
  }

  /** The time until the next announced attempt, which never begins while one is under way. */
  #untilAttempt(): Millis {
    return this.#isAnnouncing ? Number.POSITIVE_INFINITY : Math.max(0, this.#nextAttemptAt - this.#options.clock.monotonic());
  }

  /** After an announced attempt. */
  #mayRetry(error: string): boolean {
    const { logger, pool, interval, retriesMax, onExhausted } = this.#options;
    const cluster = pool.toUpperCase();
    this.#tries++;
    if (retriesMax > 0 && this.#tries > retriesMax) {
      logger.log("error", "Retry join failed", { error: `agent: max join ${cluster} retry exhausted, exiting` });
      onExhausted();
      return false;
    }
    logger.log("warn", "Join cluster failed, will retry", {
      cluster,
      retry_interval: `${interval / 1000}s`,
      error,
    });
    return true;
  }

  #scheduleJoinRemaining(): void {
    if (this.#isDone()) this.#monitor();
    else this.#after(this.#pause(), () => void this.#joinRemaining());
  }

  #monitor(): void {
    const { hasPeers, interval, logger, pool } = this.#options;
    const period = Math.max(pauseMin, Math.min(interval, monitorInterval));
    this.#after(period, () => {
      if (hasPeers()) return this.#monitor();
      logger.log("warn", "Lost contact with the servers; trying the join addresses again", { cluster: pool.toUpperCase() });
      void this.#rejoin(new Backoff({ min: period, max: Math.max(period, this.#options.interval) }));
    });
  }

  /** The delay doubles up to `interval`, because all agents lose the servers at the same time. */
  async #rejoin(backoff: Backoff): Promise<void> {
    const { addresses, hasPeers, logger, pool } = this.#options;
    if (!hasPeers()) await this.#attempt("joinQuietly", addresses).catch(() => 0);
    if (this.#stopped) return;
    if (!hasPeers()) return this.#after(backoff.next(), () => void this.#rejoin(backoff));
    logger.log("info", "Rejoined the cluster", { cluster: pool.toUpperCase() });
    this.#monitor();
  }

  #after(delay: Millis, act: () => void): void {
    this.#timer?.cancel();
    if (!this.#stopped) this.#timer = this.#options.clock.after(delay, act);
  }

  async #joinRemaining(): Promise<void> {
    const { addresses, hasPeers } = this.#options;
    if (this.#isDone()) return this.#monitor();
    // A name may stand for this agent alone at first, and for others later.
    const sought = hasPeers() ? this.#silent : addresses;
    const joined = await mapConcurrently(sought, atOnceMax, (address) =>
      this.#attempt("joinQuietly", [address]).then(
        () => true,
        () => false,
      ),
    );
    this.#silent = sought.filter((_, at) => joined[at] === false);
    this.#scheduleJoinRemaining();
  }

  #isDone(): boolean {
    const { clock, hasPeers, wantsAll } = this.#options;
    if (!hasPeers()) return false;
    return !wantsAll || this.#silent.length === 0 || clock.monotonic() - this.#startedAt >= silenceMax;
  }

  #pause(): Millis {
    const { clock, interval } = this.#options;
    return Math.min(interval, Math.max(pauseMin, (clock.monotonic() - this.#startedAt) * pauseShare));
  }
}

/** Each provider is one way into a pool, and all plain addresses together are another. */
function hasSeveralWays(entries: readonly string[]): boolean {
  return entries.length > 1 && entries.some(isAutoJoinEntry);
}

export interface ConfiguredJoinsOptions extends AddressDiscoveryOptions {
  readonly config: AgentConfig;
  readonly cluster: Pick<InternalClusterApi, "join" | "joinQuietly" | "members" | "leader" | "peers">;
  readonly onExhausted: () => void;
  /** Called once this agent has joined the LAN pool, or if it has no addresses to join. */
  readonly onJoined: () => void;
}

/** All that the configuration asks to join. */
export class ConfiguredJoins {
  readonly discoveries: AddressDiscovery;
  readonly #options: ConfiguredJoinsOptions;
  readonly #joins: Readonly<Record<PoolKind, RetryJoin>>;
  /**
   * True if the agent has reached its servers while the current join errors lasted. If it loses the
   * servers later, those errors are not the cause.
   */
  #hadPeersDespiteErrors = false;

  constructor(options: ConfiguredJoinsOptions) {
    this.#options = options;
    this.discoveries = new AddressDiscovery(options);
    this.#joins = { lan: this.#createJoin("lan"), wan: this.#createJoin("wan") };
  }

  start(): void {
    const { config, onJoined } = this.#options;
    if (config.retryJoin.length === 0) onJoined();
    this.#joins.lan.start();
    // Only servers are in the WAN pool.
    if (config.server) this.#joins.wan.start();
  }

  stop(): void {
    this.#joins.lan.stop();
    this.#joins.wan.stop();
    this.discoveries.stop();
  }

  get lanProgress(): JoinProgress {
    return this.#joins.lan.progress;
  }

  problems(): readonly Problem[] {
    const { config, cluster } = this.#options;
    const discovered = this.discoveries.latest.filter(({ pool }) => pool === "lan");
    const errors = this.#joins.lan.currentErrors();

    // This runs once a second, so `hasPeers`, which scans all members, is called only if needed.
    if (errors.length === 0) this.#hadPeersDespiteErrors = false;
    else this.#hadPeersDespiteErrors ||= hasPeers("lan", this.#options);

    const isLeaderless = errors.length > 0 && config.server && cluster.leader() === "";
    const awaitsLeader = isLeaderless && (cluster.peers().length > 0 || otherVoters(this.#options).length > 0);
    const lan = lanJoinProblems({ config, errors, discovered, awaitsLeader, hasPeers: this.#hadPeersDespiteErrors });
    return [...lan, ...wanJoinProblems(this.#joins.wan.currentErrors())];
  }

  #createJoin(pool: PoolKind): RetryJoin {
    const { config, onJoined } = this.#options;
    return new RetryJoin({
      ...this.#options,
      pool,
      addresses: pool === "lan" ? config.retryJoin : config.retryJoinWan,
      interval: pool === "lan" ? config.retryInterval : config.retryIntervalWan,
      retriesMax: pool === "lan" ? config.retryMax : config.retryMaxWan,
      join: (known) => this.discoveries.join(known, pool, "join"),
      joinQuietly: (known) => this.discoveries.join(known, pool, "joinQuietly"),
      hasPeers: () => hasPeers(pool, this.#options),
      wantsAll: config.server,
      onJoined: pool === "lan" ? onJoined : () => {},
    });
  }
}

/**
 * Whom an agent needs: a client needs a server; a server needs a leader, or as many servers as can
 * bootstrap a cluster; in the WAN pool, each other datacenter needs a live server.
 */
function hasPeers(pool: PoolKind, { config, cluster }: Pick<ConfiguredJoinsOptions, "config" | "cluster">): boolean {
  const { datacenter, server, bootstrapExpect } = config;
  if (pool === "wan") {
    const remote = cluster.members(pool, serverKey).filter(({ tags }) => tags["dc"] !== datacenter);
    const reachable = new Set(remote.filter(({ status }) => status === "alive").map(({ tags }) => tags["dc"]));
    return reachable.size > 0 && remote.every(({ tags }) => reachable.has(tags["dc"]));
  }
  const others = otherVoters({ config, cluster });
  if (others.length === 0) return false;
  return !server || cluster.leader() !== "" || others.length + 1 >= bootstrapExpect;
}

function otherVoters({ config, cluster }: Pick<ConfiguredJoinsOptions, "config" | "cluster">) {
  return potentialVoters(cluster.members("lan", serverKey), config.datacenter).filter(({ name }) => name !== config.nodeName);
}

interface JoinOnceOptions {
  readonly pool: PoolKind;
  readonly logger: Logger;
  readonly join: (addresses: readonly string[]) => Promise<number>;
}

/** Makes one attempt and logs it. Rejects with `rejected` and memberlist's text. */
export async function joinOnce(addresses: readonly string[], options: JoinOnceOptions): Promise<number> {
  const cluster = options.pool.toUpperCase();
  options.logger.log("info", `(${cluster}) joining`, { [`${options.pool}_addresses`]: addresses });
  try {
    const joined = await options.join(addresses);
    options.logger.log("info", `(${cluster}) joined`, { number_of_nodes: joined });
    return joined;
  } catch (error) {
    options.logger.log("warn", `(${cluster}) couldn't join`, { number_of_nodes: 0, error: messageOf(error) });
    throw new AgentError("rejected", { message: messageOf(error), cause: error });
  }
}
