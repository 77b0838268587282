/** The free space that the servers report to autopilot. */
import { diskState } from "../../../core/types/thresholds.ts";
import type { AutopilotHealthResponse } from "../../ui/extension.ts";
import { type Report, sanitizeText } from "./report.ts";

const mebibyte = 1024 * 1024;

export function checkDiskSpace(servers: NonNullable<AutopilotHealthResponse["Servers"]>, report: Report): void {
  const fix = "Free space on that disk or enlarge it, or delete keys or deregister services.";
  for (const { Name = "", Disk, WriteFailure } of servers) {
    if (Disk === undefined || WriteFailure) continue;
    const { TotalBytes: totalBytes, FreeBytes: freeBytes, NeededBytes: neededBytes } = Disk;
    const state = diskState({ totalBytes, freeBytes, neededBytes });
    // Both are rounded alike, or a disk that is only low could seem to have less than it needs.
    const [free, needed] = [Math.round(freeBytes / mebibyte), Math.round(neededBytes / mebibyte)];
    const problem = `The server ${sanitizeText(Name)} has ${free} MiB of free disk space, and needs ${needed} MiB for its log and snapshots. Writes that add data are refused if they would leave a majority with less.`;
    if (state === "full") report.critical("disk", problem, fix);
    if (state === "low") report.warning("disk", problem, fix);
  }
}
