/**
 * Bootstrap (`bootstrap_expect`): how the servers of a new cluster agree on the first Raft
 * configuration. They have no log yet, so they cannot use Raft. This class is the only entry point
 * of this folder. Once the cluster exists, it only answers requests.
 *
 *   waiting ──enough servers are alive, and ours has the lowest ID──► enrolling ──all did──► deciding ──► done
 *      ▲                                                                  │                     │
 *      └───────────────────────── the bootstrap is void ──────────────────┴─────────────────────┘
 *
 * One server initiates: the one with the lowest ID. Its set is all servers that it sees alive. It
 * asks them twice:
 *
 *   enroll   All of the set must agree. Each then belongs to this attempt, and to no other until
 *           this one is settled.
 *   accept  A majority of the set must accept the outcome "found", which means "bootstrap".
 *
 * The initiator then writes the set as the first configuration, and campaigns. The others have no
 * data. They vote for the initiator, and get the configuration with the log.
 *
 * Whether a bootstrap attempt succeeded is one decision of Paxos among its set. It ends in "found"
 * or in "void" (aborted). The initiator has the first ballot. If it falls silent, another server of
 * the set asks a majority with a higher ballot. If one of them has accepted an outcome, this server
 * completes it, and may write the configuration in the initiator's place. Several may do that,
 * because they all write the same bytes. If none has, the bootstrap attempt becomes void. Every
 * promise is durable before it is given.
 *
 * The protocol tolerates arbitrarily slow disks. A response may arrive long after its request, and
 * a repeated request causes no further write. A server's timeouts grow with the latency of its
 * disk.
 *
 * The guarantee: of two bootstrap attempts that share a server, at most one succeeds, whatever
 * crashes, stalls or is cut off. So there is only one cluster if `bootstrap_expect` is more than
 * half of all servers that are started before the cluster exists. Consul 1.8 has no such guarantee.
 * There, each server writes the configuration that it sees, and two that see different members
 * bootstrap two clusters. With a smaller `bootstrap_expect` two clusters are possible here as well,
 * but only if no server of either set knows one of the other.
 *
 * The cost: about 900 lines, and once, before the first election, two rounds of requests and
 * two writes to each server's disk. All servers of the set must answer the first request. If a
 * majority of the set is permanently lost before the cluster exists, nobody can tell whether it was
 * bootstrapped. The others wait, until an operator empties their data directories; Consul needs the
 * same.
 *
 *   set.ts        who initiates, and with whom
 *   proposal.ts   asking the set
 *   member.ts     what a server of the set answers
 *   record.ts     what it must remember
 *   messages.ts   requests and responses
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Clock, FileStore, Logger, Timer } from "../../ports/mod.ts";
import { type Random, randomBetween } from "../../ports/random.ts";
import type { RaftServer } from "../../protocols/raft/messages.ts";
import { Backoff, backoffDelay } from "../../scheduling/limits/backoff.ts";
import { serverKey } from "../members/index-keys.ts";
import type { Members } from "../members/members.ts";
import { potentialVoters } from "../members/servers.ts";
import { enrollmentInAttempt, handleBootstrapMessage, handleLeaderClaim } from "./member.ts";
import {
  type Attempt,
  type Ballot,
  type BootstrapMessage,
  type BootstrapResponse,
  compareBallots,
  otherServersPerResponseMax,
  readBootstrapMessage,
  readBootstrapResponse,
  sameServers,
} from "./messages.ts";
import { type BootstrapNack, Proposal, type ProposalResult, type SendBootstrapMessage } from "./proposal.ts";
import { type AttemptEnrollment, type BootstrapRecord, createRecordStore, emptyRecord, type RecordStore } from "./record.ts";
import { type BootstrapDecision, decideBootstrap } from "./set.ts";

const pollInterval: Millis = 1000;
const againAfter: Millis = 100;
/**
 * The first request is sent before connections exist, so the retry delay starts short and doubles.
 */
const againAfterMin: Millis = 5;
/** How long a response is accepted. Meanwhile the request is repeated (proposal.ts). */
const responseTimeout: Millis = 30_000;
/**
 * If a bootstrap attempt is silent for one to two times this long, another server of its set
 * settles it. With a slow disk, the timeout is the time of `timeoutWrites` writes, because the
 * other servers may be writing.
 */
const requestTimeout: Millis = 5000;
const timeoutWrites = 4;
/** The longest time to wait for another proposer to finish. */
const proposerTimeMax: Millis = 120_000;
/**
 * The shortest and longest backoff after another proposer had a higher ballot, or a server refused.
 * It is random, so that two proposers do not keep colliding. A proposal takes three sequential
 * writes, so with a slow disk the longest backoff grows by the time of `giveWayWrites` writes.
 */
const giveWayMin: Millis = 200;
const giveWayMax: Millis = 1500;
const giveWayWrites = 8;
/** The longest backoff while servers keep refusing. Each attempt costs every server a write. */
const refusedPauseMax: Millis = 15_000;
/** How many changes of the record may wait for the disk. Further ones are refused. */
const changesMax = 64;

export interface BootstrapOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly files: Pick<FileStore, "get" | "put">;
  readonly nodeId: NodeId;
  readonly config: Pick<AgentConfig, "bootstrapExpect" | "datacenter" | "readReplica">;
  readonly members: Pick<Members, "members">;
  readonly raft: {
    readonly hasData: boolean;
    /** Set if this server has lost its log. It then takes part in no bootstrap attempt. */
    readonly lostLogReason?: string | undefined;
    /** Writes the first configuration, and campaigns. Does nothing if there is a log. */
    bootstrap(servers: readonly RaftServer[]): void;
  };
  /** Sends a message to another server, whose {@link Bootstrap.handleRequest} replies. */
  readonly requests: {
    send(to: NodeId, request: { readonly kind: "bootstrap"; readonly message: unknown }, timeout: Millis): Promise<unknown>;
  };
}

export class Bootstrap {
  readonly #options: BootstrapOptions;
  readonly #records: RecordStore;
  #record: BootstrapRecord = emptyRecord;
  #damage: unknown;
  #onEnrolled: () => void = () => {};
  #state: "new" | "running" | "stopped" = "new";
  /** True while this server may bootstrap a cluster. */
  #mayBootstrap = false;
  /** True while this server sends requests to others. It runs one exchange at a time. */
  #isExchanging = false;
  #timer: Timer | undefined;
  /** The last change of the record. The next one waits for it. */
  #changes: Promise<unknown> = Promise.resolve();
  #changesWaiting = 0;
  /** This server's own proposal. It is kept until it has a result. */
  #proposal: Proposal | undefined;
  /** When this server stops waiting for the initiator, and settles the bootstrap attempt itself. */
  #settleAt: Millis = 0;
  /** When this server last promised something new. */
  #promisedAt: Millis = 0;
  /** The duration of the slowest recent write. */
  #writeTime: Millis = 0;
  readonly #openBackoff = new Backoff({ min: againAfterMin, max: againAfter });
  /** The highest round and attempt number that other servers have reported. */
  #roundHeard = 0;
  #numberHeard = 0;
  /** How many bootstrap attempts in a row were refused. */
  #rejections = 0;
  /** The servers of the last refused attempt, and when they may be asked again. */
  #refused: { readonly servers: readonly RaftServer[]; readonly until: Millis } = { servers: [], until: 0 };
  /** The subject of the last log message, so that the same message is not logged repeatedly. */
  #said = "";

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#records = createRecordStore(options.files);
  }

  /** Loads this server's persisted promises. Must be called before any request is handled. */
  async load(): Promise<void> {
    try {
      this.#record = await this.#records.load();
    } catch (error) {
      this.#damage = error;
    }
  }

  /**
   * Must be called after the Raft node has read its log. `onEnrolled` is called whenever this
   * server enrolls in another bootstrap attempt, and when it leaves one. Throws `storage-failed` if
   * the record of promises is corrupt and there is no log. With a log, the promises no longer
   * matter.
   */
  start(onEnrolled: () => void): void {
    const { config, raft, logger } = this.#options;
    const { hasData } = raft;
    this.#onEnrolled = onEnrolled;
    if (this.#damage !== undefined) {
      if (!hasData) throw this.#damage;
      logger.log("error", "failed to read the bootstrap state", {
        error: messageOf(this.#damage),
      });
    }
    this.#state = "running";
    this.#promisedAt = this.#options.clock.monotonic();
    this.#mayBootstrap = config.bootstrapExpect > 1 && !hasData;
    if (config.bootstrapExpect > 1 && hasData) logger.log("info", "Raft data found, disabling bootstrap mode");
    this.#extendTimeout();
    this.poll();
  }

  /** The servers of the bootstrap attempt in which this one is enrolled. */
  get enrolledWith(): readonly RaftServer[] {
    return this.#record.enrollment?.attempt.servers ?? [];
  }

  /** Says what a server without a log is waiting for. */
  get waitReason(): string {
    const { config, members, raft } = this.#options;
    if (raft.lostLogReason !== undefined) return raft.lostLogReason;
    if (!this.#mayBootstrap) return "This server does not bootstrap a cluster itself, and no leader has added it";

    const decision = this.#decide();
    if (decision.kind === "wait" && decision.error !== undefined) return `${decision.error.member}: ${decision.error.message}`;
    const names = potentialVoters(members.members("lan", serverKey), config.datacenter).map(({ name }) => name);
    return `bootstrap_expect is ${config.bootstrapExpect}, and these servers are alive: ${names.sort().join(", ")}`;
  }

  /** Decides what to do next. Call it when members have changed. */
  poll(): void {
    if (this.#state !== "running" || this.#isExchanging) return;
    if (this.#options.raft.hasData || this.#options.raft.lostLogReason !== undefined) {
      this.#mayBootstrap = false;
      this.#timer?.cancel();
      return;
    }
    const decision = this.#decide();
    const { enrollment } = this.#record;
    if (enrollment === undefined) {
      if (!this.#mayBootstrap || this.#record.claimed.length > 0) return;
      const pause = this.#refused.until - this.#options.clock.monotonic();
      if (decision.kind !== "propose") this.#arm(pollInterval);
      else if (pause > 0 && sameServers(decision.servers, this.#refused.servers)) this.#arm(pause);
      else void this.#converse(() => this.#begin(decision.servers)); // writes errors to the log
      return;
    }
    const left = this.#settleAt - this.#options.clock.monotonic();
    if (this.#leads(enrollment, decision)) void this.#converse(() => this.#lead(enrollment.attempt));
    else if (left <= 0 || this.#isSettling(enrollment) || this.#isOutdated(enrollment, decision))
      void this.#converse(() => this.#settle(enrollment));
    else this.#arm(left);
  }

  /**
   * Handles a message from another server of a set. Rejects with `bad-request` if that server may
   * not send it, and with the storage error if the response could not be persisted.
   */
  async handleRequest(from: NodeId, raw: unknown): Promise<BootstrapResponse> {
    const message = readBootstrapMessage(raw);
    if (message === undefined) throw new AgentError("bad-request", { message: "malformed bootstrap request from a server" });
    const { attempt } = message;
    const speaks = message.kind === "enroll" ? attempt.by === from : !("ballot" in message) || message.ballot.by === from;
    const isOf = (id: NodeId): boolean => attempt.servers.some((server) => server.id === id);
    if (!speaks || !isOf(from) || !isOf(this.#options.nodeId))
      throw new AgentError("bad-request", { message: `${from} may not send this server the bootstrap request ${message.kind}` });
    // A refusal would end the others' attempts for good, but an operator may yet reset this server.
    const { lostLogReason } = this.#options.raft;
    if (lostLogReason !== undefined) throw new AgentError("storage-failed", { message: lostLogReason });
    this.#settleIfAbandoned(attempt);
    return this.#handleMessage(message);
  }

  /** Binds this server to a cluster whose leader wants to add it: {@link handleLeaderClaim}. */
  claim(servers: readonly NodeId[]): Promise<readonly NodeId[]> {
    return this.#change((record) => handleLeaderClaim(record, servers));
  }

  stop(): void {
    this.#state = "stopped";
    this.#timer?.cancel();
  }

  /**
   * If the initiator of our attempt has begun a later one, we have missed that ours is void. Our
   * timeout may be minutes away after a stalled disk, and we refuse every attempt until then.
   */
  #settleIfAbandoned(heard: Attempt): void {
    const own = this.#record.enrollment?.attempt;
    if (own?.by !== heard.by || own.number >= heard.number) return;
    this.#settleAt = this.#options.clock.monotonic();
    this.poll();
  }

  #decide(): BootstrapDecision {
    const { nodeId, config, members } = this.#options;
    if (!this.#mayBootstrap) return { kind: "wait" };
    const decision = decideBootstrap({
      self: nodeId,
      expect: config.bootstrapExpect,
      datacenter: config.datacenter,
      members: members.members("lan", serverKey),
    });
    if (decision.kind === "wait" && decision.error !== undefined)
      this.#say(decision.error.member, "error", decision.error.message, { member: decision.error.member });
    return decision;
  }

  /** True if this server leads the attempt, and its set still matches the servers that we see. */
  #leads(enrollment: AttemptEnrollment, decision: BootstrapDecision): boolean {
    return this.#isOurs(enrollment) && decision.kind === "propose" && sameServers(decision.servers, enrollment.attempt.servers);
  }

  /**
   * True if this server leads the attempt, but its set differs from the servers that we now see.
   */
  #isOutdated(enrollment: AttemptEnrollment, decision: BootstrapDecision): boolean {
    return this.#isOurs(enrollment) && (decision.kind === "propose" || decision.kind === "follow");
  }

  /** True if this server is the initiator, and no other has taken over. */
  #isOurs({ attempt, promised }: AttemptEnrollment): boolean {
    return attempt.by === this.#options.nodeId && promised.round === 0 && this.#roundHeard === 0;
  }

  /** True while our proposal is open, and we have promised nothing to a higher one. */
  #isSettling({ attempt, promised }: AttemptEnrollment): boolean {
    const { ballot } = this.#proposal ?? {};
    return (
      this.#proposal?.attempt === attempt && ballot !== undefined && compareBallots(ballot, promised) === 0 && ballot.round > 0
    );
  }

  async #converse(talk: () => Promise<Millis>): Promise<void> {
    this.#isExchanging = true;
    let pause = pollInterval;
    try {
      pause = await talk();
    } catch (error) {
      this.#options.logger.log("error", "failed to persist the bootstrap state", { error: messageOf(error) });
    }
    this.#isExchanging = false;
    if (this.#state !== "running") return;
    if (pause === 0) this.poll();
    else this.#arm(pause);
  }

  async #begin(servers: readonly RaftServer[]): Promise<Millis> {
    const number = Math.max(this.#record.highest, this.#numberHeard) + 1;
    // This server enrolls durably first, so that no number is ever used for two sets.
    const { kind } = await this.#handleMessage({ kind: "enroll", attempt: { number, by: this.#options.nodeId, servers } });
    return kind === "enrolled" ? 0 : againAfter;
  }

  async #lead(attempt: Attempt): Promise<Millis> {
    if (this.#proposal?.attempt !== attempt) this.#propose(attempt, { round: 0, by: attempt.by });
    return this.#conclude(attempt, await this.#advance());
  }

  async #settle(enrollment: AttemptEnrollment): Promise<Millis> {
    const { attempt, promised } = enrollment;
    if (!this.#isSettling(enrollment)) {
      const ballot: Ballot = { round: Math.max(promised.round, this.#roundHeard) + 1, by: this.#options.nodeId };
      // This server promises durably first, so that no ballot is ever used twice.
      await this.#handleMessage({ kind: "prepare", attempt, ballot });
      this.#propose(attempt, ballot);
    }
    const conclusion = await this.#advance();
    this.#extendTimeout();
    if (conclusion.kind === "open") {
      const waitsFor = attempt.servers.filter(({ id }) => conclusion.silent.includes(id)).map(({ address }) => address);
      this.#say(
        `${attempt.number} ${attempt.by}`,
        "warn",
        "waiting for a majority of the servers that began to bootstrap the cluster",
        {
          servers: attempt.servers.map(({ address }) => address).join(","),
          silent: waitsFor.join(","),
        },
      );
    }
    return this.#conclude(attempt, conclusion);
  }

  #propose(attempt: Attempt, ballot: Ballot): void {
    this.#proposal = new Proposal({ clock: this.#options.clock, send: this.#send, attempt, ballot });
  }

  async #advance(): Promise<ProposalResult> {
    const conclusion: ProposalResult = (await this.#proposal?.advance()) ?? { kind: "open", silent: [] };
    if (conclusion.kind !== "open") this.#proposal = undefined;
    return conclusion;
  }

  async #conclude(attempt: Attempt, conclusion: ProposalResult): Promise<Millis> {
    const { logger } = this.#options;
    if (conclusion.kind === "others") return againAfter;
    if (conclusion.kind === "open") return this.#openBackoff.next();
    if (conclusion.kind === "behind") {
      this.#roundHeard = Math.max(this.#roundHeard, conclusion.promised.round);
      const pause = this.#giveWay();
      this.#settleAt = this.#options.clock.monotonic() + pause;
      return pause;
    }
    if (conclusion.outcome === "void") return this.#voided(attempt, conclusion.nack);
    this.#rejections = 0;
    if (this.#state !== "running" || this.#options.raft.hasData) return pollInterval;
    logger.log("info", "Found expected number of peers, attempting bootstrap", {
      peers: attempt.servers.map((server) => server.address).join(","),
    });
    this.#options.raft.bootstrap(attempt.servers);
    return pollInterval;
  }

  /** Leaves a void attempt, and tells the others. Returns the delay before the next one. */
  async #voided(attempt: Attempt, nack: BootstrapNack | undefined): Promise<Millis> {
    const { logger, nodeId } = this.#options;
    const message = { kind: "voided", attempt } as const;
    await this.#handleMessage(message);
    for (const { id } of attempt.servers) if (id !== nodeId) void this.#send(id, message); // never rejects
    if (nack === undefined) return againAfter;
    this.#numberHeard = Math.max(this.#numberHeard, nack.highest);
    if (nack.hasData && this.#mayBootstrap) {
      this.#mayBootstrap = false;
      logger.log("info", "Existing Raft peers reported by server, disabling bootstrap mode.", { server: nack.by });
    }
    const pause = backoffDelay({ min: this.#giveWay(), max: refusedPauseMax }, this.#rejections++);
    this.#refused = { servers: attempt.servers, until: this.#options.clock.monotonic() + pause };
    return pause;
  }

  #giveWay(): Millis {
    return randomBetween(this.#options.random, giveWayMin, giveWayMax + giveWayWrites * this.#writeTime);
  }

  readonly #send: SendBootstrapMessage = async (to, message) => {
    const { nodeId, requests, logger } = this.#options;
    try {
      if (to === nodeId) return await this.#handleMessage(message);
      return readBootstrapResponse(await requests.send(to, { kind: "bootstrap", message }, responseTimeout));
    } catch (error) {
      logger.log("debug", "Failed to confirm peer status for server (will retry).", { server: to, error: messageOf(error) });
      return undefined;
    }
  };

  #handleMessage(message: BootstrapMessage): Promise<BootstrapResponse> {
    const { raft, clock } = this.#options;
    // The message shows that the proposer is alive. Note that now, and not after a pending write.
    const isTimely = clock.monotonic() - this.#promisedAt < proposerTimeMax;
    if (isTimely && enrollmentInAttempt(this.#record, message.attempt) !== undefined) this.#extendTimeout();
    return this.#change((record) =>
      handleBootstrapMessage(record, message, {
        hasData: raft.hasData,
        isReadReplica: this.#options.config.readReplica,
        othersThan: (attempt) => this.#othersThan(attempt),
      }),
    );
  }

  #othersThan({ servers }: Attempt): readonly NodeId[] {
    const { members, config } = this.#options;
    const alive = potentialVoters(members.members("lan", serverKey), config.datacenter);
    return alive.flatMap(({ id }) => (servers.some((server) => server.id === id) ? [] : id)).slice(0, otherServersPerResponseMax);
  }

  /** Changes run sequentially. Each is durable before its response is sent. */
  #change<Reply>(
    decide: (record: BootstrapRecord) => { readonly record: BootstrapRecord; readonly response: Reply },
  ): Promise<Reply> {
    if (this.#damage !== undefined) return Promise.reject(new AgentError("storage-failed", { message: messageOf(this.#damage) }));
    if (this.#changesWaiting >= changesMax)
      return Promise.reject(new AgentError("rate-limited", { message: `${changesMax} bootstrap requests are in progress` }));
    this.#changesWaiting++;
    const change = this.#changes.then(async () => {
      try {
        const before = this.#record;
        const { record, response } = decide(before);
        if (record !== before) await this.#save(record);
        this.#record = record;
        if (record.enrollment?.attempt !== before.enrollment?.attempt) this.#enrollmentChanged();
        return response;
      } finally {
        this.#changesWaiting--;
      }
    });
    this.#changes = change.catch(() => undefined); // the caller gets the error
    return change;
  }

  async #save(record: BootstrapRecord): Promise<void> {
    const { clock } = this.#options;
    const begun = clock.monotonic();
    await this.#records.save(record);
    this.#promisedAt = clock.monotonic();
    this.#writeTime = Math.max(this.#promisedAt - begun, this.#writeTime / 2);
  }

  #enrollmentChanged(): void {
    this.#roundHeard = 0;
    this.#extendTimeout();
    this.#onEnrolled();
    if (!this.#isExchanging) this.#arm(pollInterval);
  }

  #extendTimeout(): void {
    const { clock, random } = this.#options;
    const shortest = Math.max(requestTimeout, timeoutWrites * this.#writeTime);
    this.#settleAt = clock.monotonic() + randomBetween(random, shortest, 2 * shortest);
  }

  /** Writes a message to the log, unless the last one was about the same subject. */
  #say(about: string, level: "warn" | "error", message: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#said === about) return;
    this.#said = about;
    this.#options.logger.log(level, message, fields);
  }

  #arm(delay: Millis): void {
    this.#timer?.cancel();
    if (this.#state === "running") this.#timer = this.#options.clock.after(delay, () => this.poll());
  }
}
