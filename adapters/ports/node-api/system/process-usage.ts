/**
 * The resource usage of this process. Only Linux reports more than CPU time and resident memory.
 */
import { readdir } from "node:fs/promises";
import type { ProcessUsage } from "../../../../core/ports/own-process.ts";
import { isGranted, readOptionalText } from "./permissions.ts";

const descriptorsDirectory = "/proc/self/fd";

export async function processUsage(): Promise<ProcessUsage> {
  const { user, system } = process.cpuUsage();
  const status = readOptionalText("/proc/self/status") ?? "";
  const limits = readOptionalText("/proc/self/limits") ?? "";
  const traffic = readOptionalText("/proc/self/net/netstat") ?? "";
  return {
    cpuSeconds: (user + system) / 1e6,
    startedAt: performance.timeOrigin,
    residentBytes: residentBytes(),
    virtualBytes: virtualBytesIn(status),
    virtualBytesMax: softLimitIn(limits, "Max address space"),
    descriptors: await countDescriptors(),
    descriptorsMax: softLimitIn(limits, "Max open files"),
    receivedBytes: ipCounterIn(traffic, "InOctets"),
    sentBytes: ipCounterIn(traffic, "OutOctets"),
  };
}

function residentBytes(): number | undefined {
  try {
    return process.memoryUsage.rss();
  } catch {
    // The call reads a file, and there may be no free descriptor.
    return undefined;
  }
}

function virtualBytesIn(status: string): number | undefined {
  const kibibytes = /^VmSize:\s+(\d+) kB/m.exec(status)?.[1];
  return kibibytes === undefined ? undefined : Number(kibibytes) * 1024;
}

function softLimitIn(limits: string, name: string): number | undefined {
  const limit = new RegExp(`^${name}\\s+(\\d+|unlimited)`, "m").exec(limits)?.[1];
  if (limit === undefined) return undefined;
  return limit === "unlimited" ? Number.POSITIVE_INFINITY : Number(limit);
}

/** The file has a line with the names of the counters, and then one with their values. */
function ipCounterIn(netstat: string, name: string): number | undefined {
  const lines = netstat.split("\n").filter((line) => line.startsWith("IpExt:"));
  const [names = [], values = []] = lines.map((line) => line.split(" "));
  const value = values[names.indexOf(name)];
  return value === undefined ? undefined : Number(value);
}

async function countDescriptors(): Promise<number | undefined> {
  if (!isGranted({ name: "read", path: descriptorsDirectory })) return undefined;
  const names = await readdir(descriptorsDirectory).catch(() => undefined);
  return names?.length;
}
