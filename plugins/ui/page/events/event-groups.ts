/**
 * Turns changes into event groups. One entry of the log may change many records: a node goes with
 * its services, a failed check ends a session and frees its locks. Such changes become the
 * consequences of their cause, or are merged into it without being shown.
 */
import { awaitsFirstResult, checkState } from "../../../../core/catalog/health/health.ts";
import { type Check, groupBy, nodeScopedKey, serfCheckId } from "../catalog/model.ts";
import { type Change, stateBefore } from "../catalog/spans.ts";
import type { Health } from "../parts/parts.ts";

export const topics = ["health", "members", "leader", "keys"] as const;

type Verb =
  | "created"
  | "changed"
  | "deleted"
  | "registered"
  | "removed"
  | "joined"
  | "left"
  | "removedFailing"
  | "started"
  | "silent"
  | "back"
  | "leads"
  | "crit"
  | "warn"
  | "recovered"
  | "rests"
  | "resumes"
  | "checkAdded"
  | "checkChanged"
  | "checkRemoved"
  | "locked"
  | "released"
  | "began"
  | "ended"
  | "restored";

interface EventDescription {
  readonly topic: (typeof topics)[number] | "restore";
  readonly subject: "service" | "node" | "key" | "session" | "snapshot";
  readonly name: string;
  readonly verb: Verb;
  readonly node?: string;
  /** The health before and after. */
  readonly transition?: readonly [Health, Health];
  readonly detail?: string;
  readonly term?: number | undefined;
  /** The milliseconds for which a check had not passed. */
  readonly lasted?: number | undefined;
}

export interface EventGroup extends EventDescription {
  readonly id: string;
  readonly at: number;
  readonly consequences: EventGroup[];
  /** The changes that this group represents, including those of its consequences. */
  readonly changes: Change[];
}

/** For each check that does not pass: since when, and whether it began without a result. */
type Failing = Map<string, { readonly since: number; readonly isNew: boolean }>;

/** The order in which the changes of one log entry are processed: causes before their effects. */
const causesFirst = ["node", "service", "check", "session", "key"];

/** Takes changes oldest first, and returns event groups newest first. */
export function eventGroupsOf(changes: readonly Change[]): EventGroup[] {
  const groups: EventGroup[] = [];
  const failingSince: Failing = new Map();
  for (const entry of groupBy(changes, ({ Index }) => String(Index)).values()) {
    const causes = new Map<string, EventGroup>();
    for (const change of entry.sort((a, b) => causesFirst.indexOf(a.Kind) - causesFirst.indexOf(b.Kind))) {
      const description = describeChange(change, failingSince);
      if (description === undefined) continue;
      const group: EventGroup = Object.assign(description, {
        id: change.ID,
        at: Date.parse(change.Time),
        consequences: [],
        changes: [change],
      });
      const { needs = [], gives } = linksOf(change);
      const cause = needs.map((link) => causes.get(link)).find(Boolean);
      if (gives !== undefined) causes.set(gives, cause ?? group);
      if (cause === undefined) groups.push(group);
      // The removal of a node or service ends its failure, but must not read like a recovery.
      if (
        cause &&
        (cause.verb === "left" || cause.verb === "removed") &&
        group.transition?.[0] === "crit" &&
        group.subject === cause.subject
      )
        Object.assign(cause, { verb: "removedFailing", transition: group.transition });
      cause?.changes.push(change);
      if (change.Kind === "service" || change.Kind === "key") cause?.consequences.push(group);
    }
  }
  return groups.reverse();
}

/**
 * A change is caused by an earlier change in the same log entry that `gives` a key which it
 * `needs`.
 */
function linksOf({ Kind, Before, After }: Change): { needs?: string[]; gives?: string } {
  const changeType = Before === null ? "new" : After === null ? "gone" : "changed";
  switch (Kind) {
    case "node":
      return { gives: `${changeType} ${nodeScopedKey((After ?? Before)!.Node, "")}` };
    case "service": {
      const { Node, ID } = (After ?? Before)!;
      return { needs: After ? [] : [`gone ${nodeScopedKey(Node, "")}`], gives: `${changeType} ${nodeScopedKey(Node, ID)}` };
    }
    case "check": {
      const { Node, ServiceID } = (After ?? Before)!;
      const isStatusChange = After !== null && After.Status !== (Before?.Status ?? "passing") && !awaitsFirstResult(After);
      const endsSessions = After === null || After.Status === "critical";
      return {
        needs: isStatusChange ? [] : [`${changeType} ${nodeScopedKey(Node, ServiceID)}`],
        ...(endsSessions && { gives: `failed ${Node}` }),
      };
    }
    case "session":
      return After || !Before
        ? {}
        : { needs: [`gone ${nodeScopedKey(Before.Node, "")}`, `failed ${Before.Node}`], gives: `ended ${Before.ID}` };
    case "key":
      return Before?.Session ? { needs: [`ended ${Before.Session}`] } : {};
    default:
      return {};
  }
}

function describeChange({ Kind, Before, After, Time }: Change, failingSince: Failing): EventDescription | undefined {
  const either = (added: Verb, gone: Verb): Verb => (Before === null ? added : After === null ? gone : "changed");
  switch (Kind) {
    case "node": {
      const { Node, Address } = (After ?? Before)!;
      return { topic: "members", subject: "node", name: Node, verb: either("joined", "left"), detail: Address };
    }
    case "service": {
      const { Node, Service } = (After ?? Before)!;
      return { topic: "health", subject: "service", name: Service, node: Node, verb: either("registered", "removed") };
    }
    case "check":
      return describeCheckChange({ Before, After }, Date.parse(Time), failingSince);
    case "session": {
      const { ID, Name, Node } = (After ?? Before)!;
      return { topic: "keys", subject: "session", name: Name || ID, node: Node, verb: either("began", "ended") };
    }
    case "key": {
      const locking = After && After.Session !== Before?.Session && (After.Session ? "locked" : "released");
      return { topic: "keys", subject: "key", name: (After ?? Before)!.Key, verb: locking || either("created", "deleted") };
    }
    case "tree":
      return { topic: "keys", subject: "key", name: `${(After ?? Before)!.Prefix}*`, verb: "deleted" };
    case "restore":
      return { topic: "restore", subject: "snapshot", name: "", verb: "restored" };
    case "leader":
      return After ? { topic: "leader", subject: "node", name: After.Node, verb: "leads", term: After.Term } : undefined;
    default:
      return undefined;
  }
}

function describeCheckChange(
  { Before, After }: Record<"Before" | "After", Check | null>,
  at: number,
  failingSince: Failing,
): EventDescription {
  const { Node, CheckID, Name, ServiceName, Notes, Output } = (After ?? Before)!;
  const about = { topic: "health", subject: ServiceName ? "service" : "node", name: ServiceName || Node, node: Node } as const;
  const key = nodeScopedKey(Node, CheckID);
  const { since, isNew = false } = failingSince.get(key) ?? {};
  const lasted = since === undefined ? undefined : at - since;
  if (Before?.Status === After?.Status) return { ...about, verb: "checkChanged", detail: Name };
  const from = Before && stateBefore(Before, After, lasted ?? Infinity, isNew);
  const to = After && checkState(After);
  if (to === null || to === "ok") failingSince.delete(key);
  else failingSince.set(key, { since: from === "starting" ? at : (since ?? at), isNew: to === "starting" });

  if (to === "maint") return { ...about, verb: "rests", transition: ["ok", to], detail: Notes && `“${Notes}”` };
  if (from === "maint") return { ...about, verb: "resumes", transition: [from, "ok"], lasted };
  if (to === "starting") return { ...about, verb: "checkAdded", detail: Name };
  if (from === "starting" && to === "ok")
    return { ...about, verb: "started", transition: [from, to], lasted, detail: `(${Name})` };
  if (to === null && from === "crit") return { ...about, verb: "checkRemoved", transition: [from, "lost"], detail: Name };
  if (to === null || (from === null && to === "ok")) return { ...about, verb: to ? "checkAdded" : "checkRemoved", detail: Name };
  const transition = [from ?? "lost", to] as const;
  if (CheckID === serfCheckId)
    return { ...about, topic: "members", transition, ...(to === "ok" ? { verb: "back", lasted } : { verb: "silent" }) };
  if (to === "ok") return { ...about, verb: "recovered", transition, lasted, detail: `(${Name})` };
  return { ...about, verb: to === "warn" ? "warn" : "crit", transition, detail: summarizeOutput(Output) || Name };
}

/** The status of an HTTP check's answer, or else the first line. */
const summarizeOutput = (output: string): string =>
  /^HTTP \w+ \S+: (\d{3} .*?) Output:/.exec(output)?.[1] ?? output.trim().split("\n", 1)[0]!;
