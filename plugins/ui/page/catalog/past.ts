/** The change history. A real Consul has none, and every hook here then returns undefined. */
import { computed } from "@preact/signals";
import { useMemo } from "preact/hooks";
import { features } from "../base/agent.ts";
import { useLive } from "../base/live.ts";
import { day, minute, now } from "../base/time.ts";
import { type Catalog, type Check, grouped, keyOn, type Subject } from "./model.ts";
import { type Change, type Span, spansOf } from "./spans.ts";

export const changesMax = 10_000;

interface Memory {
  /** Oldest first. */
  readonly changes: readonly Change[];
  /** No change after this time is missing. */
  readonly knownFrom: number;
}

async function readChanges(response: Response, before: Memory | undefined): Promise<Memory> {
  const all: Change[] = [...(before?.changes ?? []), ...(await response.json())];
  const afterReset = all.slice(all.findLastIndex(({ Kind }) => Kind === "reset") + 1);
  // The servers forget more wisely than by age alone. After an error, the query restarts.
  if (before && (afterReset.length < all.length || all.length > 2 * changesMax))
    throw new Error("The change history has to be read again");
  const changes = before ? all : afterReset.slice(-changesMax);
  const told = before?.knownFrom ?? Date.parse(response.headers.get("X-Consul-Changes-Since") ?? "");
  return { changes, knownFrom: changes.length === all.length ? told || 0 : Date.parse(changes[0]?.Time ?? "") || Date.now() };
}

/** `kind` is a list with commas. */
export function useChanges(kind: string): Memory | undefined {
  const query = { kind, values: "false", state: "false" };
  return useLive(features.value.changes ? "changes" : undefined, { query, read: readChanges }).data ?? undefined;
}

async function readSince(response: Response) {
  const rows: (Check & { Since: string | null })[] = await response.json();
  return new Map(rows.filter((row) => row.Status !== "passing").map((row) => [keyOn(row.Node, row.CheckID), row]));
}

/** Returns a function that tells when the first of some checks stopped passing. */
export function useSince(): (checks: readonly Check[]) => number | undefined {
  const { data } = useLive(features.value.since ? "health/since" : undefined, { read: readSince });
  return (checks) => {
    const times = checks.flatMap(({ Node, CheckID, Status }) => {
      const row = data?.get(keyOn(Node, CheckID));
      return row?.Since && row.Status === Status ? [Date.parse(row.Since)] : [];
    });
    return times.length === 0 ? undefined : times.reduce((a, b) => Math.min(a, b));
  };
}

/** The last 24 hours. */
export interface Past extends Memory {
  readonly start: number;
  readonly spans: readonly Span[];
  of(subject: Exclude<Subject, { kind: "node" }>): readonly Span[];
}

const dayStart = computed(() => Math.ceil(now.value / minute) * minute - day);

export function usePast(catalog: Catalog): Past | undefined {
  const memory = useChanges("check,leader");
  const start = dayStart.value;
  return useMemo(() => {
    if (memory === undefined) return undefined;
    const present = catalog.nodes.flatMap((node) => node.checks);
    const spans = spansOf(memory.changes, present, memory.knownFrom).filter(({ to }) => to > start);
    const byService = grouped(spans, ({ check }) => check.ServiceName);
    const byInstance = grouped(spans, ({ check }) => keyOn(check.Node, check.ServiceID));
    const ofMachine = (node: string) => byInstance.get(keyOn(node, "")) ?? [];
    const of: Past["of"] = (subject) =>
      subject.kind === "instance"
        ? [...(byInstance.get(subject.key) ?? []), ...ofMachine(subject.node.name)]
        : [
            ...(byService.get(subject.name) ?? []),
            ...[...new Set(subject.instances.map(({ node }) => node.name))].flatMap(ofMachine),
          ];
    return { ...memory, start, spans, of };
  }, [memory, catalog, start]);
}
