/**
 * Keeps the data of a cluster within its disks. A full disk could not take the write that deletes.
 *
 *   capacity = free space + log + snapshots
 *   ├─ newest snapshot ─┼─ next snapshot ─┼─ log: as much as a snapshot, and 10 MiB ─┤
 *
 * Each server keeps its log within the room that two snapshots leave
 * (core/protocols/raft/snapshots.ts). The leader refuses what would make the state too large for a
 * majority. It compares the size of the state, which it always knows, with capacities, which no
 * write changes. So a burst cannot outrun the reports, and a deletion counts at once.
 *
 *   a majority lacks room for      the leader refuses
 *   a larger state                 growth and restores, but sessions and locks have a reserve
 *   the next snapshot              also large overwrites, because the log cannot be compacted
 *   2 MiB of log                   also small overwrites of keys, which leaves the rest to deletions
 *
 * Only another program, or growth that the leader cannot refuse, leads beyond the first row. A
 * server that does not report its disk is assumed to have room.
 */

import { AgentError, messageOf } from "../../base/errors/errors.ts";
import type { Millis, NodeId } from "../../base/types/ids.ts";
import { diskFull, diskLow } from "../../base/warnings/resources.ts";
import { diskState } from "../../base/warnings/thresholds.ts";
import type { WarningSink } from "../../base/warnings/warnings.ts";
import type { ClusterHealth, ServerDisk } from "../../interfaces/api/autopilot.ts";
import type { Clock, Logger, Metrics, Timer } from "../../ports/mod.ts";
import type { DiskSpace, Storage } from "../../ports/storage.ts";
import { majority } from "../../protocols/raft/quorum.ts";
import { logSharesMax, type SmallDisk } from "../../protocols/raft/snapshots.ts";
import { withTimeout } from "../../scheduling/time/with-timeout.ts";
import {
  capacityForState,
  inMebibytes,
  logBytesMin,
  logOverheadBytes,
  logShareBytesMin,
} from "../../state/capacity/requirements.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import type { Retention } from "../../state/catalog/model/changes.ts";
import type { Command } from "../../state/catalog/model/commands.ts";
import { BudgetLog, limitRetention, remedyUnlessFreeing, updateBudgetWarnings, withoutGrowth } from "./budget.ts";

const mebibyte = 1024 * 1024;
/**
 * If a log share reaches both this size and that of a snapshot, Raft's normal limits are stricter.
 */
const logShareBytesMax = 64 * mebibyte;
/** A margin for the log, which keeps growing while a snapshot is saved. */
const snapshotMarginBytes = mebibyte;
const deletionReserveBytes = 2 * mebibyte;
/** Sessions and locks may add this much, and this share of the state, while growth is refused. */
const lockReserveBytes = 256 * 1024;
const lockReserveShare = 1 / 16;
const smallCommandBytesMax = 8 * 1024;
/** The share of a file system for the KV history, and for the change log. */
const pastShare = 1 / 64;
const measureInterval: Millis = 1000;
/** A start waits this long for the first measurement. */
const firstMeasureTimeout: Millis = 1000;
/** Older measurements are ignored, so that a hung measurement cannot block writes forever. */
const measurementAgeMax: Millis = 15_000;

const warningTypes = { low: diskLow, full: diskFull } as const;
const remedy = "Give the servers more disk space, or save a snapshot and then remove unused keys and services";

export interface DiskBudgetOptions {
  readonly storage: Pick<Storage, "measureSpace" | "snapshots">;
  readonly clock: Pick<Clock, "monotonic" | "after">;
  readonly logger: Logger;
  readonly warnings?: WarningSink | undefined;
  readonly metrics: Metrics;
  readonly nodeId: NodeId;
  readonly nodeName: string;
  readonly catalog: Pick<Catalog, "hasUnsweptKeys" | "isGrownBy" | "keyAndSessionBytes">;
  /** The size that a snapshot would have now. */
  readonly stateBytes: () => number;
  /** The size of the commands that are proposed and not applied yet. */
  readonly pendingBytes: () => number;
  readonly onMeasured: () => void;
}

interface NamedDisk extends DiskSpace {
  readonly name: string;
}

/** For each rule, the disk that determines whether a majority has room. Undefined if unknown. */
interface DecidingDisks {
  readonly growth: NamedDisk | undefined;
  readonly compaction: NamedDisk | undefined;
  readonly log: NamedDisk | undefined;
}

export class DiskBudget {
  readonly #options: DiskBudgetOptions;
  readonly #log: BudgetLog;
  #own: NamedDisk | undefined;
  #measuredAt: Millis = Number.NEGATIVE_INFINITY;
  #health: ClusterHealth["servers"];
  #deciding: DecidingDisks = { growth: undefined, compaction: undefined, log: undefined };
  /** The size of keys and sessions when the reserve for locks was last unused. */
  #reserveFrom = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: DiskBudgetOptions) {
    this.#options = options;
    this.#log = new BudgetLog(options, {
      ok: "disk space is sufficient again",
      low: `disk space is low; if a majority has less than it needs, the leader refuses writes that add data. ${remedy}`,
      full: `this server has less disk space than it needs; if a majority does, the leader refuses writes that add data. ${remedy}`,
    });
  }

  /** Call this before Raft starts. Never rejects. */
  async start(): Promise<void> {
    const { storage, clock } = this.#options;
    if (storage.measureSpace === undefined) return;
    await withTimeout(clock, firstMeasureTimeout, this.#measure()).catch(() => undefined); // the measurement goes on
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** This server's disk, for the leader. Undefined if it is not known. */
  report(): ServerDisk | undefined {
    const own = this.#current();
    if (own === undefined) return undefined;
    const { name: _, ...space } = own;
    return { ...space, neededBytes: Math.max(0, own.freeBytes + missingToGrow(own, this.#options.stateBytes())) };
  }

  /** The limits for this server's Raft log. Undefined if the disk sets none. */
  smallDisk(): SmallDisk | undefined {
    const own = this.#current();
    if (own === undefined) return undefined;
    const stateBytes = this.#options.stateBytes();
    const logShareBytes = logShareOf(own, stateBytes);
    if (logShareBytes >= Math.max(logShareBytesMax, stateBytes)) return undefined;
    return { logShareBytes, stateBytes, hasRoomForSnapshot: spareOf(own) >= stateBytes };
  }

  /**
   * Limits the retention by the disk's total size, not its free space, so that a temporarily full
   * disk loses no history.
   */
  limited(retention: Retention): Retention {
    return this.#own === undefined ? retention : limitRetention(retention, this.#own.totalBytes * pastShare);
  }

  /**
   * Call this before the leader proposes a client's command. `servers` has their last reports.
   * Returns the command to propose, in which the outputs of checks may be shorter. Throws
   * `insufficient-storage` or `rate-limited`.
   */
  admit(command: Command, bytes: number, servers: ClusterHealth["servers"]): Command {
    if (servers !== this.#health) this.#decide(servers);
    if (command.kind === "restoreBegin") return this.#admitRestore(command);
    const { growth, compaction, log } = this.#deciding;
    if (growth === undefined || compaction === undefined || log === undefined) return command;
    const { catalog, stateBytes, pendingBytes } = this.#options;
    const state = stateBytes();
    const pending = pendingBytes();
    const missing = missingToGrow(growth, state + pending + bytes);
    if (command.kind === "restoreChunk") {
      if (missing > 0) throw this.#refuse(growth, missing, `for the rest of the snapshot. ${restoreRemedy}`);
      return command;
    }
    const isSmall = bytes <= smallCommandBytesMax;
    // Limit uncommitted entries, which no snapshot can compact. Small commands get a higher limit.
    if (pending >= logShareOf(growth, state) * (isSmall ? 2 : 1) && !isDeletion(command))
      throw new AgentError("rate-limited", { message: "Too many writes are in progress for the servers' disk space" });
    if (missing <= 0 || isDeletion(command)) return command;
    if (isSmall && isLocking(command) && this.#usedReserve() < lockReserveBytes + state * lockReserveShare) return command;
    const isGrowing = catalog.isGrownBy(command);
    if (!isGrowing && isSmall && !(isPlainWrite(command) && spareOf(log) < deletionReserveBytes)) return command;
    if (!isGrowing && !isSmall && missingToCompact(compaction, state) + bytes <= 0) return command;
    const shortened = withoutGrowth(catalog, command, "disk");
    if (shortened !== undefined) return shortened;
    const refused = isGrowing ? "writes that add data are refused" : "this write is refused, although it adds no data";
    throw this.#refuse(growth, missing, `to have room for snapshots, so ${refused}. ${remedyUnlessFreeing(catalog, remedy)}`);
  }

  /** Call this once a second, on every server. */
  emitMetrics(): void {
    const { metrics, warnings } = this.#options;
    // The measurement may have become too old.
    if (this.#own !== undefined) this.#decide(this.#health);
    const disk = this.report();
    if (disk === undefined) {
      updateBudgetWarnings(warnings, warningTypes, "ok", "");
      return;
    }
    metrics.gauge("disk.total_bytes").set(disk.totalBytes);
    metrics.gauge("disk.free_bytes").set(disk.freeBytes);
    metrics.gauge("disk.needed_bytes").set(disk.neededBytes);

    const state = diskState(disk);
    const free = inMebibytes(disk.freeBytes);
    const needed = inMebibytes(disk.neededBytes);
    this.#log.note(state, { free, needed });
    const cause = `It has ${free} of free disk space, and needs ${needed} for its log and snapshots`;
    updateBudgetWarnings(warnings, warningTypes, state, cause);
  }

  /** Until a restore ends, the snapshots of the servers hold both the old state and the new one. */
  #admitRestore(command: Extract<Command, { kind: "restoreBegin" }>): Command {
    const bytes = this.#options.stateBytes() + (command.bytes ?? 0);
    const { growth } = this.#deciding;
    const own = this.#current();
    if (growth !== undefined && missingToGrow(growth, bytes) > 0)
      throw this.#refuse(growth, missingToGrow(growth, bytes), `to restore this snapshot. ${restoreRemedy}`);
    // If a restore fills the leader's own disk, the leader steps down and the restore fails.
    if (own !== undefined && missingToGrow(own, bytes) > 0) {
      const advice = "The other servers have room, so let one of them lead: consul operator raft transfer-leader";
      throw this.#refuse(own, missingToGrow(own, bytes), `to restore this snapshot. ${advice}`);
    }
    return command;
  }

  /**
   * Client agents derive the error code from the start of the message
   * (core/protocols/rpc/client.ts).
   */
  #refuse({ name }: NamedDisk, missingBytes: number, purpose: string): AgentError {
    this.#options.metrics.counter("disk.refused_writes").add(1);
    const missing = inMebibytes(Math.ceil(missingBytes / mebibyte) * mebibyte);
    return new AgentError("insufficient-storage", {
      message: `Insufficient disk space on the servers: ${name} needs ${missing} more ${purpose}`,
    });
  }

  /**
   * Finds the weakest disk of the best majority among the voters that answer and write. Before a
   * new leader has reports, it assumes that all disks are like its own.
   */
  #decide(servers: ClusterHealth["servers"]): void {
    const { nodeId, stateBytes } = this.#options;
    this.#health = servers;
    const voters = (servers ?? []).filter(({ voter }) => voter);
    const others = voters
      .filter(({ id, stableSince, writeFailure }) => id !== nodeId && stableSince !== undefined && writeFailure === undefined)
      .map(({ name, disk }) => disk && { ...disk, name });
    const disks = [this.#current(), ...others];
    const last = Math.min(majority(voters.length), disks.length) - 1;
    const by = (missing: (disk: DiskSpace) => number): NamedDisk | undefined => {
      const rank = (disk: DiskSpace | undefined): number => (disk === undefined ? Number.MIN_SAFE_INTEGER : missing(disk));
      return disks.toSorted((left, right) => rank(left) - rank(right))[last];
    };
    const state = stateBytes();
    const growth = by((disk) => missingToGrow(disk, state));
    this.#deciding = { growth, compaction: by((disk) => missingToCompact(disk, state)), log: by((disk) => -spareOf(disk)) };
    // A rejected write leaves some space unused, which must not reset the reserve.
    const hasRoom = growth === undefined || missingToGrow(growth, state + lockReserveBytes) <= 0;
    if (hasRoom) this.#reserveFrom = Number.POSITIVE_INFINITY;
  }

  #usedReserve(): number {
    const bytes = this.#options.catalog.keyAndSessionBytes;
    this.#reserveFrom = Math.min(this.#reserveFrom, bytes);
    return bytes - this.#reserveFrom;
  }

  #current(): NamedDisk | undefined {
    if (this.#own === undefined) return undefined;
    return this.#options.clock.monotonic() - this.#measuredAt < measurementAgeMax ? this.#own : undefined;
  }

  /** The next measurement waits for this one, so that calls do not pile up on a disk that hangs. */
  async #measure(): Promise<void> {
    const { storage, clock, logger, nodeName, onMeasured } = this.#options;
    try {
      const space = await storage.measureSpace?.();
      if (this.#isStopped) return;
      this.#own = space && { ...space, name: nodeName };
      this.#measuredAt = clock.monotonic();
      this.#decide(this.#health);
      onMeasured();
      if (space?.reclaimableBytes !== 0 && this.smallDisk() !== undefined) await storage.snapshots.removeOlder?.();
    } catch (error) {
      logger.log("debug", "failed to measure the disk space", { error: messageOf(error) });
    }
    if (!this.#isStopped) this.#timer = clock.after(measureInterval, () => void this.#measure());
  }
}

const restoreRemedy = "The state is unchanged. Give the servers more disk space, or save a snapshot and then remove unused data";

/** The room for the next snapshot. */
function spareOf({ freeBytes, reclaimableBytes }: DiskSpace): number {
  return freeBytes + reclaimableBytes;
}

function logShareOf({ freeBytes, usedBytes }: DiskSpace, stateBytes: number): number {
  return Math.max(logShareBytesMin, Math.floor((freeBytes + usedBytes - 2 * stateBytes - logOverheadBytes) / logSharesMax));
}

/**
 * How many more bytes a disk needs to compact its log into snapshots of this size. Negative if it
 * has spare room.
 */
function missingToCompact(disk: DiskSpace, stateBytes: number): number {
  const capacity = disk.freeBytes + disk.usedBytes;
  return Math.max(2 * stateBytes + logBytesMin - capacity, stateBytes + snapshotMarginBytes - spareOf(disk));
}

/**
 * How many more bytes a disk needs for a state of this size to grow. Negative if it has spare room.
 */
function missingToGrow(disk: DiskSpace, stateBytes: number): number {
  return Math.max(capacityForState(stateBytes) - disk.freeBytes - disk.usedBytes, missingToCompact(disk, stateBytes));
}

/**
 * Other deleting commands need no entry here: they are admitted because they are small and do not
 * grow the state.
 */
function isDeletion(command: Command): boolean {
  if (command.kind === "kv") return !("value" in command.op);
  if (command.kind === "txn") return command.ops.every(({ verb }) => /^(delete|get|check)/.test(verb));
  return command.kind === "deregister" || command.kind === "sessionDestroy" || command.kind.startsWith("restore");
}

function isLocking(command: Command): boolean {
  if (command.kind === "kv") return command.op.op === "acquire" || command.op.op === "release";
  if (command.kind === "txn") return command.ops.some(({ verb }) => verb === "lock" || verb === "unlock");
  return command.kind === "sessionCreate";
}

/** Check-and-set does not count as a plain write, because semaphores depend on it. */
function isPlainWrite(command: Command): boolean {
  if (command.kind === "txn") return command.ops.some(({ on, verb }) => on === "kv" && verb === "set");
  return command.kind === "coordinates" || (command.kind === "kv" && command.op.op === "set");
}
