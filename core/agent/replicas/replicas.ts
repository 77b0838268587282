/**
 * Replicas: threads that answer reads from their own copy of a server's catalog (docs/threads.md).
 *
 *   main      replicas.ts ─► slot.ts: keeps one thread alive
 *             feed.ts ──ring: applied commands──┐  ──head: the lease──┐   loads.ts: snapshots
 *                                               ▼                     ▼
 *   replica   replica.ts ─► store.ts ─────► copy.ts ◄──────────── freshness.ts ─► main-time.ts
 *
 *   topics.ts   all messages between the two        pauses.ts   the waits before another attempt
 *   hashes.ts   compares their catalogs
 *
 * Invariants
 * - The main thread never waits for a replica. One that falls a whole ring behind loads again.
 * - A command is in the ring before its writer or any reader hears of it.
 * - A replica answers only if the main thread could, and if it has read the ring to an end that
 *   was there after the request arrived. So no thread of a server goes back behind another.
 * - A replica's catalog never moves during a synchronous call of its guard.
 */
import type { ReplicaReport } from "../../api/replicas.ts";
import { isPrimary } from "../../config/acl.ts";
import type { Clock, Crypto, Logger, Metrics } from "../../ports/mod.ts";
import type { Threads } from "../../ports/threads.ts";
import { Head, headBytes } from "../../threads/head.ts";
import type { Link } from "../../threads/link.ts";
import { ringMemoryBytes, RingWriter } from "../../threads/ring.ts";
import { memosBytes, SharedMemos } from "../../threads/shared-memos.ts";
import { rateLimitBytes, SharedRateLimit } from "../../threads/shared-rate-limit.ts";
import { inTime } from "../../time/in-time.ts";
import { AgentError, assert } from "../../types/errors.ts";
import type { Millis } from "../../types/ids.ts";
import type { StringMap } from "../../types/json.ts";
import type { AgentReplicas, Replicated } from "../replicated.ts";
import { Feed } from "./feed.ts";
import { Hashes } from "./hashes.ts";
import { Slot } from "./slot.ts";
import { type SharedMemory, toMain, toReplica } from "./topics.ts";

const ringBytesDefault = 32 * 1024 * 1024;
const memosMax = 65_536;
/** The agent goes on after these times. A replica that is late forwards its requests meanwhile. */
const startWaitMax: Millis = 10_000;
const settingsWaitMax: Millis = 1000;
/** Deno cannot interrupt a thread, and the server must close its log all the same. */
const stopWaitMax: Millis = 2000;

export interface ReplicasOptions {
  readonly threads: Threads;
  readonly count: number;
  readonly clock: Clock;
  readonly crypto: Crypto;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly ringBytes?: number;
}

type ThreadListener = (link: Link, slot: number) => void;

export class Replicas implements AgentReplicas {
  readonly rateLimit: SharedRateLimit;
  readonly memos: SharedMemos;
  readonly #options: ReplicasOptions;
  readonly #memory: SharedMemory;
  readonly #head: Head;
  readonly #slots: readonly Slot[];
  readonly #listeners: ThreadListener[] = [];
  #attached: Replicated | undefined;
  #hashes: Hashes | undefined;

  constructor(options: ReplicasOptions) {
    const { threads, count, ringBytes = ringBytesDefault } = options;
    this.#options = options;
    this.#memory = {
      ring: threads.memory(ringMemoryBytes(ringBytes)),
      head: threads.memory(headBytes),
      rateLimit: threads.memory(rateLimitBytes),
      memos: threads.memory(memosBytes(memosMax)),
    };
    this.#head = new Head(this.#memory.head);
    this.rateLimit = new SharedRateLimit(this.#memory.rateLimit);
    this.memos = new SharedMemos(this.#memory.memos, options.crypto);
    const onThread: ThreadListener = (link, slot) => this.#serve(link, slot);
    this.#slots = Array.from({ length: count }, (_, at) => new Slot({ ...options, slot: at + 1, onThread }));
  }

  /** Calls `listener` for each new thread, before its first message. `link.closed` is its end. */
  onThread(listener: ThreadListener): void {
    this.#listeners.push(listener);
  }

  attach(agent: Replicated): void {
    const { clock } = this.#options;
    const feed = new Feed({ ...agent, clock, head: this.#head, ring: new RingWriter(this.#memory.ring) });
    this.#attached = agent;
    this.onThread((link, slot) => feed.serve(link, slot));
  }

  async start(): Promise<void> {
    const { config } = this.#agent.settings();
    if (config.acl.isEnabled && !isPrimary(config) && !config.acl.replicatesTokens)
      this.#options.logger.log(
        "warn",
        "read threads pass every request on to the main thread, because this datacenter has no copy of the tokens. Set acl.enable_token_replication",
      );
    await this.#forAll(startWaitMax, (slot) => slot.start());
  }

  onSettings(): Promise<void> {
    this.#head.raiseEdition();
    return this.#forAll(settingsWaitMax, (slot) => slot.link?.call(toReplica.settingsChanged, undefined));
  }

  quiesce(): void {
    for (const slot of this.#slots) slot.quiesce();
  }

  stop(): Promise<void> {
    return this.#forAll(stopWaitMax, (slot) => slot.stop());
  }

  /** Asks all threads; the main one comes first. */
  async report({ withHash = false }: { readonly withHash?: boolean } = {}): Promise<readonly ReplicaReport[]> {
    const { catalog } = this.#agent.state;
    this.#hashes ??= new Hashes(catalog, this.#options.clock);
    const [content, ...replicas] = await Promise.all([
      withHash ? this.#hashes.take() : { index: catalog.lastIndex },
      ...this.#slots.map((slot) => slot.report(withHash)),
    ]);
    return [{ slot: 0, state: "serving", starts: 1, loads: 0, reads: 0, ...content }, ...replicas];
  }

  /** Resolves when the slot's thread has ended. A new one follows. Rejects with `not-found`. */
  async restart(slot: number): Promise<void> {
    const found = this.#slots[slot - 1];
    if (found !== undefined) return found.restart();
    throw new AgentError("not-found", { message: `There is no read thread ${slot}. Name one from 1 to ${this.#slots.length}` });
  }

  stats(): Readonly<Record<string, StringMap>> {
    const sum = (of: (report: ReplicaReport) => number): string =>
      String(this.#slots.reduce((total, slot) => total + of(slot.lastReport), 0));
    return {
      threads: {
        loads: sum(({ loads }) => loads),
        read_threads: String(this.#slots.length),
        reads: sum(({ reads }) => reads),
        serving: sum(({ state }) => Number(state === "serving")),
        starts: sum(({ starts }) => starts),
      },
    };
  }

  get #agent(): Replicated {
    assert(this.#attached !== undefined, "only a server has replicas");
    return this.#attached;
  }

  #serve(link: Link, slot: number): void {
    link.serve(toMain.hello, () => ({ slot, memory: this.#memory, receivedAt: this.#options.clock.monotonic() }));
    link.serve(toMain.settings, () => {
      const settings = this.#agent.settings();
      // Plugins run on the main thread, and their sections need not be cloneable.
      return { ...settings, config: { ...settings.config, sections: {} }, edition: this.#head.edition };
    });
    link.serve(toMain.denied, ({ accessor, permission }) => this.#agent.denials.note(accessor, permission));
    for (const listener of this.#listeners) listener(link, slot);
  }

  /** Never rejects: each slot deals with a thread that fails or hangs. */
  async #forAll(waitMax: Millis, act: (slot: Slot) => Promise<void> | undefined): Promise<void> {
    await inTime(this.#options.clock, waitMax, Promise.allSettled(this.#slots.map(act))).catch(() => undefined);
  }
}
