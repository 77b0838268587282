/**
 * Predicts what a server will need for the state of a snapshot, before a step that is hard to undo.
 * Only the size of the state in memory is an estimate. The rules are those of the server's budgets.
 */
import type { StateSize } from "../../archive/state-size.ts";
import { unsharedBytesOf } from "../../catalog/catalog.ts";
import { limitsForData } from "../../limits/memory-shares.ts";
import type { MemorySizes } from "../../ports/memory.ts";
import { memoryUsageThresholds } from "../../types/thresholds.ts";
import { inMebibytes } from "./budget.ts";
import { capacityForState } from "./disk-budget.ts";
import { countedSizes } from "./memory-budget.ts";

const mebibyte = 1024 * 1024;
/** The heap of a server without data. */
const idleBytes = 20 * mebibyte;
/** The heap that a row and a key take besides their content, as measured on Node and Bun. */
const rowOverheadBytes = 160;
const keyOverheadBytes = 96;

export interface ServerRequirements {
  /** With less, the leader refuses writes that add data. */
  readonly memoryMin: MemorySizes;
  /** With less, servers warn. */
  readonly memoryAdvised: MemorySizes;
  /** The room for the Raft log and the snapshots. With less, the leader refuses those writes. */
  readonly diskBytes: number;
}

export function requirementsOf(size: StateSize): ServerRequirements {
  const heap = idleBytes + size.rowBytes + size.rows * rowOverheadBytes + size.nameLength + size.keys * keyOverheadBytes;
  const data = countedSizes({ heap, total: heap + size.valueBytes }, unsharedBytesOf(size));
  return {
    memoryMin: limitsForData(data, memoryUsageThresholds.full),
    memoryAdvised: limitsForData(data, memoryUsageThresholds.warning),
    diskBytes: capacityForState(size.snapshotBytes),
  };
}

/** Says what a server with these limits lacks, and the remedy. Undefined if the data fits. */
export function describeMemoryShortage(
  { memoryMin, memoryAdvised }: ServerRequirements,
  limits: MemorySizes,
): string | undefined {
  const describe = (name: string, kind: keyof MemorySizes): string =>
    `The data needs about ${inMebibytes(memoryMin[kind])} of ${name}, and with ${inMebibytes(limits[kind])} the servers would refuse new keys, services and sessions. Delete data, or give each server ${inMebibytes(memoryAdvised[kind])} or more`;
  if (limits.total < memoryMin.total) return describe("memory", "total");
  if (limits.heap < memoryMin.heap) return `${describe("heap memory", "heap")} (--max-old-space-size)`;
  return undefined;
}
