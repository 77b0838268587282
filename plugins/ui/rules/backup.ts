/** Judges the scheduled snapshots of a datacenter. */

/** The answer of `GET /v1/operator/snapshot-schedule`. */
export interface SnapshotSchedule {
  readonly Enabled: boolean;
  readonly IntervalSeconds: number;
  readonly LastSuccess: null | { readonly Name: string; readonly AgeSeconds: number };
  /** Empty after a success. */
  readonly LastError: string;
}

/** A snapshot is one interval old when the next begins, and that one needs time, too. */
const intervalsMax = 2;
const graceSeconds = 60;

/** "failing" comes before "overdue", because its error says why. */
export function backupState(schedule: SnapshotSchedule): "off" | "pending" | "ok" | "failing" | "overdue" {
  if (!schedule.Enabled) return "off";
  if (schedule.LastError !== "") return "failing";
  if (schedule.LastSuccess === null) return "pending";
  return schedule.LastSuccess.AgeSeconds > intervalsMax * schedule.IntervalSeconds + graceSeconds ? "overdue" : "ok";
}
