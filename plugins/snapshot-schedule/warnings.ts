/** The types of warnings about scheduled snapshots. */
import type { WarningType } from "../../core/plugin/mod.ts";

export const scheduledSnapshotsFailing: WarningType = {
  code: "scheduled-snapshots-failing",
  severity: "warning",
  summary: "Scheduled snapshots are failing or overdue, so the last backup is getting old.",
  remedy: "Make sure that the leader can write to the path of snapshot_schedule.",
  // A failure also occurs when the leadership is lost, which the server notices within seconds.
  delay: 10_000,
};
