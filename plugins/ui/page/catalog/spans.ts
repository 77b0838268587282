/** Turns changes of checks into the stretches of time in which something did not pass. */
import type { Health } from "../parts/parts.ts";
import { type Check, healthOf, keyOn, type ServiceRecord } from "./model.ts";

type Of<Kind, Shape> = { readonly Kind: Kind; readonly Before: Shape | null; readonly After: Shape | null };

/** An item of /v1/changes. */
export type Change = { readonly ID: string; readonly Index: number; readonly Time: string } & (
  | Of<"check", Check>
  | Of<"service", ServiceRecord & { readonly Node: string }>
  | Of<"key", { readonly Key: string; readonly Session?: string }>
  | Of<"leader", { readonly Node: string; readonly Term: number }>
  | Of<"node", { readonly Node: string; readonly Address: string }>
  | Of<"session", { readonly ID: string; readonly Name: string; readonly Node: string }>
  | Of<"tree", { readonly Prefix: string }>
  | Of<"reset", never>
);

/** Times are milliseconds. `to` is infinite while it lasts. */
interface Stretch {
  readonly from: number;
  readonly to: number;
}

export interface Span extends Stretch {
  readonly check: Check;
  readonly health: Health;
}

/** `present` are today's checks. A state that no change has begun is dated `knownFrom`. */
export function spansOf(changes: readonly Change[], present: readonly Check[], knownFrom: number): Span[] {
  const spans: Span[] = [];
  const begun = new Map<string, { from: number; check: Check | null }>();
  const add = (check: Check | null, from: number, to: number) => {
    if (check !== null && healthOf(check) !== "ok") spans.push({ check, health: healthOf(check), from, to });
  };
  for (const { Kind, Before, After, Time } of changes) {
    if (Kind !== "check" || Before?.Status === After?.Status) continue;
    const { Node, CheckID } = (After ?? Before) as Check;
    const key = keyOn(Node, CheckID);
    add(Before, begun.get(key)?.from ?? knownFrom, Date.parse(Time));
    begun.set(key, { from: Date.parse(Time), check: After });
  }
  for (const { check, from } of begun.values()) add(check, from, Infinity);
  for (const check of present) if (!begun.has(keyOn(check.Node, check.CheckID))) add(check, knownFrom, Infinity);
  return spans;
}

/** Joins stretches that overlap or lie at most `gap` apart. The result is oldest first. */
export function joined(stretches: readonly Stretch[], gap = 0): Stretch[] {
  const all: { from: number; to: number }[] = [];
  for (const { from, to } of stretches.toSorted((a, b) => a.from - b.from)) {
    const last = all.at(-1);
    if (last !== undefined && from <= last.to + gap) last.to = Math.max(last.to, to);
    else all.push({ from, to });
  }
  return all;
}
