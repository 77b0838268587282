import { controlGroupLimit, parseMemoryLimit } from "../../../ports/node-api/system/memory.ts";
import { readOptionalText } from "../../../ports/node-api/system/permissions.ts";
import { isLongRunning } from "./long-running.ts";

/**
 * A young generation of 16 MiB would save up to a tenth of the CPU time, but cost a quarter more
 * memory. V8 would let the old generation grow to four times its live data before it collects, and
 * its four helper threads would crowd out the main one on a small machine.
 */
export const memoryFlags = ["--v8-pool-size=1", "--heap-growing-percent=50", "--max-semi-space-size=4"];

/**
 * The flags of Node for the arguments of `consul`. Short commands get none, because any such flag
 * slows the start of Node.
 */
export function nodeFlags(args: readonly string[]): string[] {
  if (!isLongRunning(args)) return [];

  const mebibytes = memoryLimitInMebibytes();
  return [...bufferFlags(process.versions.node, mebibytes), ...memoryFlags, ...heapFlags(mebibytes)];
}

/** Below this memory limit, an agent cannot spare the memory that {@link bufferFlags} take. */
const bufferFlagsMebibytesMin = 512;

/**
 * Without these flags, V8 collects the whole heap after every few megabytes of short-lived buffers,
 * which doubles the cost of large values. They take about a tenth more memory. V8 may remove them
 * in any major release, and Node does not start with an unknown flag.
 */
export function bufferFlags(nodeVersion: string, mebibytes: number): string[] {
  if (!nodeVersion.startsWith("26.") || mebibytes < bufferFlagsMebibytesMin) return [];
  return ["--initial-old-space-size=64", "--external-memory-accounted-in-global-limit"];
}

/** A control group of version 1 that has no limit reports far more than this. */
const mebibytesMax = 1e8;

/** The flag by which a user sets the size of the heap. V8 accepts "-" and "_". */
const heapSizeFlag = /max[-_]old[-_]space[-_]size/;

/**
 * Gives the heap three quarters of the memory limit. Node would give it half of a container's
 * memory, and at most 4 GiB.
 */
function heapFlags(mebibytes: number): string[] {
  const nodeOptions = process.env["NODE_OPTIONS"] ?? "";
  if (heapSizeFlag.test(nodeOptions)) return [];

  const hasLimit = mebibytes < mebibytesMax;
  if (!hasLimit) return [];
  const heapMebibytes = Math.floor((mebibytes * 3) / 4);
  return [`--max-old-space-size=${heapMebibytes}`];
}

function memoryLimitInMebibytes(): number {
  const given = process.env["CONSUL_MEMORY_MIB"] ?? "";
  // An invalid value is ignored here, because the agent reports it when it starts.
  const bytes = parseMemoryLimit(given) ?? controlGroupLimit(readOptionalText);
  return bytes / 2 ** 20;
}
