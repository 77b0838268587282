/** The thresholds of warnings, which several parts of the agent share. */
import type { Millis } from "../types/ids.ts";

/** A server warns from the first share of its limit on, and refuses writes from the second. */
export const memoryUsageThresholds = { warning: 0.7, full: 0.85 } as const;

/** A disk is low with less than this to spare: a share of its size, but at most these bytes. */
const diskLow = { share: 0.2, bytesMax: 2 ** 30 } as const;

/** If the disks of a majority are "full", the leader refuses writes that add data. */
export function diskState(disk: Readonly<Record<"totalBytes" | "freeBytes" | "neededBytes", number>>): "ok" | "low" | "full" {
  const spare = disk.freeBytes - disk.neededBytes;
  return spare < 0 ? "full" : spare < Math.min(disk.totalBytes * diskLow.share, diskLow.bytesMax) ? "low" : "ok";
}

const hour: Millis = 3_600_000;
/** A certificate with less time left is reported as expiring. */
export const certExpiryWarningWindow: Millis = 30 * 24 * hour;
/** A certificate of auto_encrypt lives three days, and is renewed before it has this long left. */
export const autoEncryptWarningWindow: Millis = 6 * hour;
