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
    const [free, needed] = [Math.floor(freeBytes / mebibyte), Math.ceil(neededBytes / mebibyte)];
    const problem = `The server ${sanitizeText(Name)} has ${free} MiB of free disk space, and needs ${needed} MiB for its log and snapshots.`;
    if (state === "full") report.critical("disk", `${problem} If a majority lacks space, writes that add data are refused.`, fix);
    if (state === "low") report.warning("disk", problem, fix);
  }
}
