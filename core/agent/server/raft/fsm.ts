/**
 * The Raft state machine (Consul's FSM). It applies committed commands to the catalog in the order
 * of the log, and reports them to listeners.
 *
 *   raft-node.ts ──entries──► chunks of large commands joined ──► catalog ──► results, for the proposers
 *                                                                ├──► listeners: the leader routines
 *                                                                └──► watches, after the last entry
 *
 * Raft also saves and replaces the whole state through this object.
 */

import type { Bytes } from "../../../base/bytes.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import { decodeZeroCopy, encodeToScratch } from "../../../formats/codec/cbor.ts";
import { type Clock, runSoon } from "../../../ports/clock.ts";
import type { LogEntry } from "../../../ports/storage.ts";
import { entryCommand } from "../../../protocols/raft/messages.ts";
import { Assembler } from "../../../protocols/raft/pieces.ts";
import type { SnapshottableFsm } from "../../../protocols/raft/snapshot-transfer.ts";
import { sharedQueueOf } from "../../../scheduling/limits/scheduler.ts";
import { Turns } from "../../../scheduling/limits/turns.ts";
import type { Catalog } from "../../../state/catalog/catalog.ts";
import { migrateCommand } from "../../../state/catalog/migrations/commands.ts";
import { type Command, type CommandResult, commandDepthMax } from "../../../state/catalog/model/commands.ts";
import { requireValidCommand } from "../../../state/catalog/model/validate-command.ts";
import { entryIdOf, failedEntryError } from "./failed-entry.ts";
import type { RequestAndApplyMetrics } from "./store-metrics.ts";

/** How many bytes of a snapshot are written or read in one turn, which takes a few milliseconds. */
const bytesBetween = 256 * 1024;

/**
 * Validates and encodes a command. Every Raft proposal goes through this function. Throws
 * `bad-request`.
 */
export function encodeCommand(command: Command): Bytes {
  requireValidCommand(command);
  // Copy the bytes, because the log retains them, and a view would retain the whole scratch buffer.
  return encodeToScratch(command, commandDepthMax).slice();
}

/**
 * Decodes a command. Its byte strings are views of `bytes`, and the catalog copies what it keeps.
 */
export function decodeCommand(bytes: Bytes): Command {
  return migrateCommand(decodeZeroCopy(bytes) as Command);
}

/** A restore stops postponing snapshots once the log's other entries reach this size. */
const writtenDuringRestoreBytesMax = 8 * 1024 * 1024;

export interface StateMachineOptions {
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly metrics: Pick<RequestAndApplyMetrics, "onApplied">;
  /** The IDs of the entries that an operator has decided to skip (failed-entry.ts). */
  readonly skippedEntries?: readonly string[];
  readonly onSkipped?: (id: string) => void;
}

export type AppliedListener = (command: Command, result: CommandResult) => void;

export class StateMachine implements SnapshottableFsm {
  readonly catalog: Catalog;
  readonly #clock: Clock;
  readonly #metrics: Pick<RequestAndApplyMetrics, "onApplied">;
  readonly #skippedEntries: readonly string[];
  readonly #onSkipped: StateMachineOptions["onSkipped"];
  readonly #assembler = new Assembler();
  readonly #listeners: AppliedListener[] = [];
  #sweeping = false;
  #waking = false;
  /** The last snapshot's actual size minus the catalog's estimate of it, in bytes. */
  #estimateError = 0;
  /** Each write asks for this three times. Undefined after a change of the catalog. */
  #snapshotBytes: number | undefined;

  constructor({ catalog, clock, metrics, skippedEntries = [], onSkipped }: StateMachineOptions) {
    this.catalog = catalog;
    this.#clock = clock;
    this.#metrics = metrics;
    this.#skippedEntries = skippedEntries;
    this.#onSkipped = onSkipped;
    catalog.onSweepable = () => this.#sweepSoon();
  }

  /** Calls `listener` after each command, in the order of the log. */
  onApplied(listener: AppliedListener): void {
    this.#listeners.push(listener);
  }

  /**
   * Applies committed entries, and returns one result for each: undefined if the entry is not a
   * complete command. The results of entries below `awaitedFrom` are not used. Throws if an entry
   * cannot be applied.
   */
  apply(committed: readonly LogEntry[], awaitedFrom: LogIndex): readonly unknown[] {
    let begun = this.#clock.monotonic();
    const results = this.#assembler.assemble(committed).map((entry) => {
      if (entry.type !== entryCommand) return undefined;
      if (this.#isSkipped(entry)) {
        this.#onSkipped?.(entryIdOf(entry));
        return undefined;
      }

      const { command, result } = this.#applyEntry(entry, entry.index >= awaitedFrom);
      const now = this.#clock.monotonic();
      this.#metrics.onApplied(command, begun, now);
      begun = now;
      return result;
    });
    if (!this.#waking) this.#wake();
    this.#sweep();
    return results;
  }

  #isSkipped(entry: LogEntry): boolean {
    // The index is compared first, because the checksum reads the whole entry.
    for (const id of this.#skippedEntries) if (Number.parseInt(id, 10) === entry.index && id === entryIdOf(entry)) return true;
    return false;
  }

  #applyEntry(entry: LogEntry, isAwaited: boolean): { readonly command: Command; readonly result: CommandResult } {
    try {
      const command = decodeCommand(entry.data);
      const result = this.catalog.apply(entry.index, command, isAwaited);
      for (const listener of this.#listeners) listener(command, result);
      return { command, result };
    } catch (cause) {
      this.catalog.markInconsistent();
      throw failedEntryError(entry, cause);
    }
  }

  /** Wakes the blocking queries whose data changed. Yields to the event loop if they are many. */
  #wake(): void {
    const turns = new Turns(this.#clock);
    this.#waking = this.catalog.watches.flush(() => turns.over);
    if (this.#waking) sharedQueueOf(this.#clock, "normal").schedule(() => this.#wake());
  }

  /**
   * Frees the memory of deleted keys in short turns, without relying on later commands to do so. A
   * full server refuses writes, so none may follow.
   */
  #sweep(): void {
    this.#snapshotBytes = undefined;
    if (!this.#sweeping && this.catalog.sweep()) this.#sweepSoon();
  }

  #sweepSoon(): void {
    if (this.#sweeping) return;
    this.#sweeping = true;
    runSoon(this.#clock, () => {
      this.#sweeping = false;
      this.#sweep();
    });
  }

  midway(): boolean {
    return this.#assembler.midway;
  }

  /**
   * A restore keeps its chunks until it ends, and they share their memory with the log's entries.
   * So a snapshot would free nothing, and only write the old state and all chunks once more.
   */
  postponesSnapshot(appliedBytes: number): boolean {
    const { restoringBytes } = this.catalog;
    return restoringBytes > 0 && appliedBytes - restoringBytes < writtenDuringRestoreBytesMax;
  }

  /** About the size that a snapshot would have now. It is exact just after one. */
  get snapshotBytes(): number {
    const { catalog } = this;
    this.#snapshotBytes ??= Math.max(catalog.estimatedSnapshotBytes + this.#estimateError, catalog.unsharedBytes.values);
    return this.#snapshotBytes;
  }

  #setEstimateError(bytes: number): void {
    this.#estimateError = bytes;
    this.#snapshotBytes = undefined;
  }

  capture(): AsyncIterable<Bytes> {
    const estimate = this.catalog.estimatedSnapshotBytes;
    return givingWay(this.#clock, this.catalog.snapshot(), (bytes) => this.#setEstimateError(bytes - estimate));
  }

  async restore(content: AsyncIterable<Bytes>): Promise<void> {
    const restoring = this.catalog.restore();
    let bytes = 0;
    for await (const chunk of givingWay(this.#clock, content)) {
      restoring.push(chunk);
      bytes += chunk.length;
    }
    restoring.finish();
    this.#setEstimateError(bytes - this.catalog.estimatedSnapshotBytes);
    this.#assembler.reset();
    if (!this.#waking) this.#wake();
  }
}

/**
 * Gives others a turn now and then. A store in memory never waits by itself, even for a million
 * keys. `onEnd` gets the size of the whole content.
 */
async function* givingWay(
  clock: Clock,
  content: Iterable<Bytes> | AsyncIterable<Bytes>,
  onEnd?: (bytes: number) => void,
): AsyncGenerator<Bytes> {
  let bytes = 0;
  let since = 0;
  for await (const piece of content) {
    yield piece;
    bytes += piece.length;
    since += piece.length;
    if (since < bytesBetween) continue;
    since = 0;
    await new Promise<void>((resolve) => runSoon(clock, resolve));
  }
  onEnd?.(bytes);
}
