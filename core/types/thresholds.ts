/** The thresholds of warnings, which the agent's log, the web UI and `consul doctor` share. */
import type { Millis } from "./ids.ts";

/** A server warns from the first share of its limit on, and refuses writes from the second. */
export const memoryUsageThresholds = { warning: 0.7, full: 0.85 } as const;

const hour: Millis = 3_600_000;
/** A certificate with less time left is reported as expiring. */
export const certExpiryWarningWindow: Millis = 30 * 24 * hour;
/** A certificate of auto_encrypt lives three days, and is renewed before it has this long left. */
export const autoEncryptWarningWindow: Millis = 6 * hour;
