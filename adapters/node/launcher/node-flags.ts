import { controlGroupLimit } from "../../node-api/system/memory.ts";
import { readOptionalText } from "../../node-api/system/permissions.ts";
import { isLongRunning } from "./long-running.ts";

/**
 * A small young generation is no slower, and 5,000 waiting clients need a third less memory. V8
 * would let the old generation grow to four times its live data before it collects, and its four
 * helper threads would crowd out the main one on a small machine.
 */
export const memoryFlags = ["--v8-pool-size=1", "--heap-growing-percent=50", "--max-semi-space-size=4"];

/**
 * The flags of Node for the arguments of `consul`. Short commands get none, because any such flag
 * slows the start of Node.
 */
export function nodeFlags(args: readonly string[]): string[] {
  return isLongRunning(args) ? [...memoryFlags, ...heapFlags()] : [];
}

/** A control group of version 1 that has no limit reports far more than this. */
const mebibytesMax = 1e8;

/** Node would give its heap half of a container's memory, and at most 4 GiB. */
function heapFlags(): string[] {
  const { NODE_OPTIONS: options = "", CONSUL_MEMORY_MIB: given = "" } = process.env;
  if (/max[-_]old[-_]space[-_]size/.test(options)) return [];
  // The agent reports a value that is no size.
  const mebibytes = /^[1-9]\d+$/.test(given) ? Number(given) : controlGroupLimit(readOptionalText) / 2 ** 20;
  return mebibytes < mebibytesMax ? [`--max-old-space-size=${Math.floor((mebibytes * 3) / 4)}`] : [];
}
