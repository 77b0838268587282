/** Compares the heap snapshots of a run, to show which kinds of objects have accumulated. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The parts of V8's format that are needed here. Bun writes this format, too. */
export interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: { readonly node_fields: readonly string[]; readonly node_types: readonly [readonly string[], ...unknown[]] };
  };
  /** For each object, one number for each of `node_fields`. */
  readonly nodes: readonly number[];
  readonly strings: readonly string[];
}

interface Usage {
  count: number;
  bytes: number;
}

const fileNamePattern = /^minute-(\d+)\.heapsnapshot$/;
const kindsShownMax = 5;

export function snapshotFileName(minute: number): string {
  return `minute-${minute}.heapsnapshot`;
}

/**
 * Compares the first and the last snapshot in an agent's folder. Returns one line with the growth
 * in total and of the kinds that grew most, or `undefined` if there are fewer than two snapshots.
 */
export function describeHeapGrowth(folder: string): string | undefined {
  const minutes = readdirSync(folder)
    .flatMap((name) => fileNamePattern.exec(name)?.[1] ?? [])
    .map(Number);
  if (minutes.length < 2) return undefined;
  const first = Math.min(...minutes);
  const last = Math.max(...minutes);
  const before = readUsageByKind(join(folder, snapshotFileName(first)));
  const after = readUsageByKind(join(folder, snapshotFileName(last)));

  const changes = [...new Set([...before.keys(), ...after.keys()])].map((kind) => ({
    kind,
    count: (after.get(kind)?.count ?? 0) - (before.get(kind)?.count ?? 0),
    bytes: (after.get(kind)?.bytes ?? 0) - (before.get(kind)?.bytes ?? 0),
  }));
  const total = changes.reduce((sum, { bytes }) => sum + bytes, 0);
  const largest = changes
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, kindsShownMax)
    .map(({ kind, count, bytes }) => `${kind} ${formatKibibytes(bytes)} (${withSign(count)} objects)`);
  return [`minute ${first} → ${last}: ${formatKibibytes(total)} in total`, ...largest].join("; ");
}

/** The kind of an object is the name of its class, or otherwise its type, such as `(string)`. */
function readUsageByKind(path: string): Map<string, Usage> {
  const { snapshot, nodes, strings }: HeapSnapshot = JSON.parse(readFileSync(path, "utf8"));
  const fields = snapshot.meta.node_fields;
  const [types] = snapshot.meta.node_types;
  const usageByKind = new Map<string, Usage>();
  for (let offset = 0; offset < nodes.length; offset += fields.length) {
    const field = (name: string): number => nodes[offset + fields.indexOf(name)] as number;
    const type = types[field("type")];
    const kind = type === "object" || type === "native" ? String(strings[field("name")]) : `(${type})`;
    const usage = usageByKind.get(kind) ?? { count: 0, bytes: 0 };
    usage.count += 1;
    usage.bytes += field("self_size");
    usageByKind.set(kind, usage);
  }
  return usageByKind;
}

function formatKibibytes(bytes: number): string {
  return `${withSign(Math.round(bytes / 1024))} KiB`;
}

function withSign(value: number): string {
  return value > 0 ? `+${value}` : `${value}`;
}
