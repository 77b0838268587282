/**
 * Keeps a server's data within its memory, so that it refuses writes instead of being killed.
 *
 *   live data ──► 70 % of the budget: a warning ──► 85 %: the leader refuses what grows the state
 *
 * A runtime reports only how much memory is in use, garbage included. That is an upper bound of the
 * live data. So a low figure is believed at once, and a high one only after a full collection.
 * Collections stop the thread, so they are forced only where the figure decides something.
 *
 * Bun updates its figure only when it collects garbage. So near the limit, a figure that has not
 * changed since the last measurement says nothing about the writes in between.
 */

import { AgentError } from "../../base/errors/errors.ts";
import type { Millis } from "../../base/types/ids.ts";
import { memoryFull, memoryLow } from "../../base/warnings/resources.ts";
import { memoryUsageThresholds } from "../../base/warnings/thresholds.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import { archiveBytesMax } from "../../interfaces/archive/format.ts";
import type { Memory, MemorySizes } from "../../ports/memory.ts";
import type { Clock, Logger, Metrics } from "../../ports/mod.ts";
import type { CacheBudget } from "../../scheduling/limits/cache-budget.ts";
import {
  memoryRemedy,
  memoryShare,
  memoryShareBytes,
  processBytesMax,
  unlimitedMemory,
} from "../../scheduling/limits/memory-shares.ts";
import { countedSizes, inMebibytes } from "../../state/capacity/requirements.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Retention } from "../../state/catalog/model/changes.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import { BudgetLog, limitRetention, remedyUnlessFreeing, updateBudgetWarnings, withoutGrowth } from "./budget.ts";

const { warning: warningShare, full: fullShare } = memoryUsageThresholds;
/** Garbage is collected at this share of the budget, because some engines know no limit. */
const collectionShare = 1.5;
/** The frozen states of slow readers may take this share beyond the budget. */
const frozenShare = 0.5;
/** A command is assumed to take at most so many times its size in memory, plus that of a row. */
const growthFactor = 16;
const rowBytes = 1024;
/** The writes between two measurements may take this share of the budget. */
const stepShare = 0.02;
/** Changes of ACL records may take this share of the budget while it is full. */
const aclReserveShare = 0.1;
/** From this share of the memory on, a restore collects its own garbage. */
const restoreCollectionShare = 0.3;
/** Such a restore forces a full collection whenever memory use has grown by this share. */
const promotedShare = 0.05;
/** The time between collections, in multiples of the last one's duration. */
const urgentSpacing = 5;
const idleSpacing = 100;
const idleSpacingMin: Millis = 2000;

/**
 * Whether a command can free memory. After one, a write is rejected only after a new collection.
 */
function mayShrink(command: Command): boolean {
  if (command.kind === "kv") return !("value" in command.op);
  if (command.kind === "txn") return command.ops.some(({ verb }) => verb.startsWith("delete"));
  return command.kind !== "register" && command.kind !== "coordinates" && command.kind !== "barrier";
}

const fixedLimitRemedy = "The platform has no more memory, so remove unused keys and services";
const remedy = "Give the servers more memory, or save a snapshot and then remove unused keys and services";

export interface MemoryBudgetOptions {
  /** If undefined, no write is rejected. */
  readonly memory: Memory | undefined;
  /** True if `memory` is that of estimated-memory.ts: it has no garbage, and is free to ask. */
  readonly isEstimated?: boolean;
  readonly clock: Pick<Clock, "monotonic">;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  readonly cacheBudget: Pick<CacheBudget, "bytes" | "trim">;
  readonly catalog: Pick<Catalog, "estimatedSnapshotBytes" | "hasUnsweptKeys" | "isGrownBy" | "unsharedBytes">;
  /** The size of Raft's log in memory. It does not count, because no deletion makes it smaller. */
  readonly logBytes: () => number;
  /** The memory of connections. It does not count, or any caller could have writes refused. */
  readonly connectionBytes: () => number;
}

export class MemoryBudget {
  readonly #options: MemoryBudgetOptions;
  readonly #limits: MemorySizes;
  readonly #budget: MemorySizes;
  /** The smaller of the two budgets. */
  readonly #least: number;
  /** The live data, as last known. */
  #live: MemorySizes = { heap: 0, total: 0 };
  /** An upper bound of how much writes have grown the data since `#live` was known. */
  #grown = 0;
  /** The upper bound of the growth since the last measurement. */
  #unmeasured = 0;
  /** An upper bound of how much ACL changes have grown the data since it became full. */
  #aclGrown = 0;
  /** The total that the runtime reported at the last measurement or collection. */
  #reportedBytes = 0;
  #mayHaveShrunk = false;
  /** Whether the last collection could not free the keys of a deleted tree yet. */
  #hadUnsweptKeys = false;
  /** Whether the last collection left no memory to borrow. */
  #isProcessFull = false;
  #collectedAt: Millis = Number.NEGATIVE_INFINITY;
  #collectionTook: Millis = 0;
  /** The least memory that was in use since the last full collection. */
  #collectedToBytes = 0;
  /** The last time at which the memory in use was low, or at which garbage was collected. */
  #knownAt: Millis;
  readonly #stateLog: BudgetLog;

  /** Throws `config-invalid`. */
  constructor(options: MemoryBudgetOptions) {
    this.#options = options;
    this.#limits = options.memory?.limits() ?? unlimitedMemory;
    this.#budget = memoryShare("data", this.#limits);
    this.#least = Math.min(this.#budget.heap, this.#budget.total);
    this.#knownAt = options.clock.monotonic();
    const logRemedy = options.isEstimated
      ? fixedLimitRemedy
      : `${memoryRemedy("data", this.#limits)} at each server, or save a snapshot and then remove unused keys and services`;
    this.#stateLog = new BudgetLog(options, {
      ok: "memory is sufficient again",
      low: `memory is over 70 % full; at 85 % a leader refuses writes that add data. ${logRemedy}`,
      full: `memory is over 85 % full, so a leader refuses writes that add data. ${logRemedy}`,
    });
  }

  /** The memory limit for each half of the Raft log, in bytes. */
  get logBytesMax(): number {
    return Math.floor(memoryShareBytes("raftLog", this.#limits) / 2);
  }

  limited(retention: Retention): Retention {
    return limitRetention(retention, memoryShareBytes("history", this.#limits));
  }

  /**
   * Call this before the leader proposes a client's command. Returns the command to propose, in
   * which the outputs of checks may be shorter. Throws `insufficient-memory`.
   */
  admit(command: Command, bytes: number): Command {
    if (this.#least === Number.POSITIVE_INFINITY) return command;
    if (command.kind === "restoreChunk") this.#admitRestore();
    if (command.kind === "restoreEnd") this.#collectedAt = Number.NEGATIVE_INFINITY;
    if (this.#options.isEstimated) this.#collect();
    this.#admitValues(command);
    const growth = growthOf(bytes);
    this.#unmeasured += growth;
    // Far from the limit, assume that every write grows the state, which saves a table lookup.
    const isFar = shareOf(this.#live, this.#budget) + (this.#grown + growth) / this.#least < warningShare;
    const { catalog } = this.#options;
    const isGrowing = isFar || command.kind === "aclPut" || catalog.isGrownBy(command);
    if (isGrowing) this.#grown += growth;
    else this.#mayHaveShrunk ||= mayShrink(command);
    if (this.#unmeasured >= this.#least * stepShare) this.#measure();
    if (isFar || !isGrowing || !this.#isFull()) return command;
    if (command.kind === "aclPut" && !catalog.isGrownBy(command) && this.#aclGrown < this.#least * aclReserveShare) {
      this.#aclGrown += growth;
      return command;
    }
    const shortened = withoutGrowth(catalog, command, "memory");
    if (shortened !== undefined) return shortened;
    throw insufficient(this.#refuse());
  }

  /**
   * Call this before the server's own agent adds a service or a check, which it would keep even if
   * the catalog refused it. Throws `insufficient-memory`.
   */
  admitRegistration(bytes: number): void {
    if (this.#least === Number.POSITIVE_INFINITY) return;
    if (this.#options.isEstimated) this.#collect();
    const growth = growthOf(bytes);
    this.#unmeasured += growth;
    this.#grown += growth;
    if (this.#unmeasured >= this.#least * stepShare) this.#measure();
    if (this.#isFull())
      throw new AgentError("insufficient-memory", { message: `Insufficient memory on this server: ${this.#refuse()}` });
  }

  /** See `WatchMemory`. Only growth counts, so that an overfull server can still be backed up. */
  watchGrowth(): () => boolean {
    const before = shareOf(this.#live, this.#budget);
    return () => {
      const now = shareOf(this.#live, this.#budget);
      return now >= Math.max(1, before) + frozenShare || (this.#isProcessFull && now >= before + stepShare);
    };
  }

  /** Call this while a snapshot arrives for a restore. Throws `insufficient-memory`. */
  admitUpload(): void {
    if (this.#least !== Number.POSITIVE_INFINITY) this.#admitRestore();
  }

  /**
   * Call this on every server after each few hundred KiB of a restore. When the process has 80 % of
   * its memory, JavaScriptCore marks the whole heap for each few MiB of garbage, and a restore
   * would spend most of its time on that. Collecting the young generation first prevents it.
   */
  onRestoreProgress(): void {
    const { memory } = this.#options;
    if (memory?.collectYoung === undefined || memory.used().total < this.#limits.total * restoreCollectionShare) return;
    memory.collectYoung();
    const used = memory.used().total;
    this.#collectedToBytes = Math.min(this.#collectedToBytes, used);
    if (used - this.#collectedToBytes >= this.#limits.total * promotedShare) this.#collect();
  }

  /** Call this once a second, on every server. */
  emitMetrics(): void {
    if (this.#least === Number.POSITIVE_INFINITY) return;
    const { clock, metrics } = this.#options;
    const share = this.#measure();
    if (share < warningShare) this.#knownAt = clock.monotonic();
    else if (clock.monotonic() - this.#knownAt >= Math.max(idleSpacingMin, idleSpacing * this.#collectionTook)) this.#collect();
    const { used, limit } = this.#tightest();
    if (used / limit < fullShare) this.#aclGrown = 0;
    metrics.gauge("memory.used_bytes").set(used);
    metrics.gauge("memory.limit_bytes").set(Math.floor(limit));
    this.#log();
  }

  #isFull(): boolean {
    if (shareOf(this.#live, this.#budget) < fullShare) return false;
    const hasSwept = this.#hadUnsweptKeys && !this.#options.catalog.hasUnsweptKeys;
    if ((this.#mayHaveShrunk || hasSwept) && this.#mayCollect()) this.#collect();
    return shareOf(this.#live, this.#budget) >= fullShare;
  }

  /** Counts a refusal, and returns its reason. */
  #refuse(): string {
    this.#options.metrics.counter("memory.refused_writes").add(1);
    const { used, limit } = this.#tightest();
    const advice = remedyUnlessFreeing(this.#options.catalog, this.#options.isEstimated ? fixedLimitRemedy : remedy);
    return `its data takes ${inMebibytes(used)} of the ${inMebibytes(limit)} that it can hold, so writes that add data are refused. ${advice}`;
  }

  /**
   * Returns the share of the budget in use. It includes garbage, unless a collection was forced.
   */
  #measure(): number {
    this.#unmeasured = 0;
    const previousBytes = this.#reportedBytes;
    const used = this.#used();
    const isStale = this.#reportedBytes === previousBytes;
    const share = shareOf(used, this.#budget);
    const live = shareOf(this.#live, this.#budget);
    const isFarFromLimit = share < warningShare && live < warningShare;
    const isLow = share < warningShare || share <= live;
    // A stale figure is accepted only far from the limit, to avoid forcing collections there.
    const isAccepted = isStale ? isFarFromLimit : isLow;
    if (isAccepted) {
      this.#live = used;
      this.#isProcessFull &&= share >= warningShare;
      this.#grown = 0;
      return share;
    }
    const grown = this.#grown / this.#least;
    const hasGrownEnough = live < fullShare && live + grown >= fullShare && grown >= stepShare;
    // The figure is stale again right after each collection, so these collections are spaced out.
    const mayHaveBecomeFull = hasGrownEnough && (share >= fullShare || (isStale && this.#mayCollect()));
    const hasMuchGarbage = share >= collectionShare && share - live >= warningShare;
    const needsCollection = mayHaveBecomeFull || (hasMuchGarbage && this.#mayCollect());
    if (!needsCollection) return share;
    this.#collect();
    return shareOf(this.#live, this.#budget);
  }

  /** Values may not compress, and a server must be able to save and restore what it holds. */
  #admitValues(command: Command): void {
    const { catalog, metrics } = this.#options;
    const bytesMax = fullShare * archiveBytesMax;
    if (catalog.unsharedBytes.values < bytesMax || (command.kind !== "kv" && command.kind !== "txn")) return;
    if (!catalog.isGrownBy(command)) return;
    metrics.counter("memory.refused_writes").add(1);
    const advice = remedyUnlessFreeing(catalog, "Delete keys");
    throw insufficient(`its keys take ${inMebibytes(bytesMax)}, and more would not fit into a snapshot. ${advice}`);
  }

  #admitRestore(): void {
    const limits = processBytesMax(this.#limits);
    const memory = this.#options.memory as Memory;
    if (shareOf(memory.used(), limits) < 1) return;
    this.#collect();
    // Require room for more than this chunk, or every following chunk would force a collection.
    if (shareOf(memory.used(), limits) < 1 - stepShare) return;
    this.#mayHaveShrunk = true;
    throw insufficient(
      "the snapshot does not fit beside the current state, which is unchanged. Delete data first, restore into an empty cluster, or give the servers more memory",
    );
  }

  #mayCollect(): boolean {
    return this.#options.clock.monotonic() - this.#collectedAt >= urgentSpacing * this.#collectionTook;
  }

  #collect(): void {
    const { memory, clock, cacheBudget } = this.#options;
    const begun = clock.monotonic();
    memory?.collect();
    // Evict caches before rejecting a write, if they are large enough to justify a second
    // collection.
    if (cacheBudget.bytes > this.#least * stepShare && shareOf(this.#used(), this.#budget) >= fullShare) {
      cacheBudget.trim((this.#least * stepShare) / 2, () => false);
      memory?.collect();
    }
    this.#collectedAt = clock.monotonic();
    this.#collectionTook = this.#collectedAt - begun;
    this.#knownAt = this.#collectedAt;
    this.#live = this.#used();
    const used = (memory as Memory).used();
    this.#collectedToBytes = used.total;
    this.#isProcessFull = shareOf(used, processBytesMax(this.#limits)) >= 1;
    this.#grown = 0;
    this.#mayHaveShrunk = false;
    this.#hadUnsweptKeys = this.#options.catalog.hasUnsweptKeys;
    this.#log();
  }

  /** Asks the runtime, and returns the part of the memory in use that counts as data. */
  #used(): MemorySizes {
    const { memory, catalog, logBytes, connectionBytes } = this.#options;
    const { heap, total } = (memory as Memory).used();
    this.#reportedBytes = total;
    const withoutLog = Math.max(0, total - logBytes());
    // Connections are charged more than they use, and the excess must not hide the catalog.
    const data = Math.max(withoutLog - connectionBytes(), Math.min(withoutLog, catalog.estimatedSnapshotBytes));
    return countedSizes({ heap, total: data }, catalog.unsharedBytes);
  }

  /** Returns the usage and limit of whichever budget is closer to being exhausted. */
  #tightest(): { readonly used: number; readonly limit: number } {
    const live = this.#live;
    const budget = this.#budget;
    const kind = live.heap / budget.heap > live.total / budget.total ? "heap" : "total";
    return { used: live[kind], limit: budget[kind] };
  }

  #log(): void {
    const { used, limit } = this.#tightest();
    const state = used / limit >= fullShare ? "full" : used / limit >= warningShare ? "low" : "ok";
    this.#stateLog.note(state, { used: inMebibytes(used), limit: inMebibytes(limit) });
    const cause = `Its data takes ${inMebibytes(used)} of the ${inMebibytes(limit)} that it can hold`;
    updateBudgetWarnings(this.#options.warnings, { low: memoryLow, full: memoryFull }, state, cause);
  }
}

function growthOf(bytes: number): number {
  return bytes * growthFactor + rowBytes;
}

function shareOf(used: MemorySizes, limits: MemorySizes): number {
  return Math.max(used.heap / limits.heap, used.total / limits.total);
}

/**
 * Client agents derive the error code from the start of the message (core/protocols/rpc/client.ts).
 */
function insufficient(reason: string): AgentError {
  return new AgentError("insufficient-memory", { message: `Insufficient memory on the leader: ${reason}` });
}
