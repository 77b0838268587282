/** Judges the scheduled snapshots of a datacenter. */
import { isSnapshotOverdue } from "../../../core/types/thresholds.ts";

/** The answer of `GET /v1/operator/snapshot-schedule`. */
export interface SnapshotSchedule {
  readonly Enabled: boolean;
  readonly IntervalSeconds: number;
  readonly LastSuccess: null | { readonly Name: string; readonly AgeSeconds: number };
  /** Empty after a success. */
  readonly LastError: string;
}

/** "failing" comes before "overdue", because its error says why. */
export function backupState(schedule: SnapshotSchedule): "off" | "pending" | "ok" | "failing" | "overdue" {
  if (!schedule.Enabled) return "off";
  if (schedule.LastError !== "") return "failing";
  if (schedule.LastSuccess === null) return "pending";
  const isOverdue = isSnapshotOverdue({ ageSeconds: schedule.LastSuccess.AgeSeconds, intervalSeconds: schedule.IntervalSeconds });
  return isOverdue ? "overdue" : "ok";
}
