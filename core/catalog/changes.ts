/**
 * The catalog's memory of its past: the latest changes of all records, and earlier versions of keys.
 *
 *   command ──► tables ──effects──► took effect? ──► change-log.ts ──► evaluate-changes.ts ──► readers
 *                                                └─► kv-history.ts
 *
 * Both are replicated state, and so are their limits. So every server gives a change the same ID,
 * and a reader can go on at any server, also after a restart. docs/changes.md has the user's side.
 *
 * Invariant: a reader gets every change after its cursor once and in order, or else a `reset`.
 */
import type { LogIndex, Term } from "../types/ids.ts";
import type { CheckRecord, KvRecord, LeaderTime, NodeRecord, ServiceRecord, SessionRecord } from "./records.ts";

/** The records that each kind of change is about. */
export interface ChangedRecords {
  readonly node: NodeRecord;
  readonly service: ServiceRecord;
  readonly check: CheckRecord;
  /** A check of which only the output changed. That is frequent, and few readers care. */
  readonly output: CheckRecord;
  readonly session: SessionRecord;
  readonly key: KvRecord;
  /** All keys with a prefix were deleted, and they were too many to be listed. */
  readonly tree: { readonly prefix: string };
  readonly leader: Leader;
  /** The changes after the reader's cursor are forgotten. The whole state follows. */
  readonly reset: never;
  /** The state that followed a `reset` is complete. */
  readonly ready: never;
}
export type ChangeKind = keyof ChangedRecords;

export interface Leader {
  /** The name of the server. */
  readonly node: string;
  readonly term: Term;
}

/** A record before and after a command. A new record has no `before`, a removed one no `after`. */
export type Effect<Kinds extends ChangeKind = Exclude<ChangeKind, "reset" | "ready">> = {
  readonly [Kind in Kinds]: {
    readonly kind: Kind;
    readonly before: ChangedRecords[Kind] | undefined;
    readonly after: ChangedRecords[Kind] | undefined;
  };
}[Kinds];

export type Change = Effect<ChangeKind> & {
  /**
   * A reader that has handled this change goes on after this ID. Undefined from a `reset` until its
   * `ready`, because nobody can go on from half a state.
   */
  readonly id: string | undefined;
  /** All changes of one command have the same index. */
  readonly index: LogIndex;
  /** Milliseconds since 1970, by the leader's clock. */
  readonly time: LeaderTime;
  /** True for a record of the state that follows a `reset`. */
  readonly isState: boolean;
};

/** The first item of each answer: no change of the selected kinds after `time` is forgotten. */
export interface Horizon {
  readonly kind: "horizon";
  readonly time: LeaderTime;
}

/** The log keeps these kinds apart. A `tree` counts as a `key`. */
export const loggedKinds = ["leader", "node", "service", "check", "output", "session", "key"] as const;
export type LoggedKind = (typeof loggedKinds)[number];

/** "member" selects nodes, and the check that says whether gossip finds a node alive. */
export const selectableKinds = [...loggedKinds, "member"] as const;
export type SelectableKind = (typeof selectableKinds)[number];

/** A change must be of one of the `kinds`, and match at least one of the other filters given. */
export interface ChangeSelection {
  /** Default: all kinds. */
  readonly kinds?: readonly SelectableKind[] | undefined;
  /** Keys that begin with this. */
  readonly prefix?: string | undefined;
  /** The instances of this service, and their checks. */
  readonly service?: string | undefined;
  /** This node, with its services, checks and sessions. */
  readonly node?: string | undefined;
  /** Without a cursor: only so many of the newest changes. */
  readonly last?: number | undefined;
  /** Leaves the values of keys empty. */
  readonly withoutValues?: boolean | undefined;
  /** No state follows a `reset`. */
  readonly withoutState?: boolean | undefined;
}

/** A place in the stream: after all changes of `index`, or after the one at `position` of them. */
export interface Cursor {
  readonly index: LogIndex;
  readonly position?: number | undefined;
}

/** Reads the ID of a change ("418-2"), or an index ("418"). Undefined if the text is neither. */
export function parseCursor(text: string): Cursor | undefined {
  const [, index, position] = /^(\d{1,15})(?:-(\d{1,9}))?$/.exec(text) ?? [];
  if (index === undefined) return undefined;
  return position === undefined ? { index: Number(index) } : { index: Number(index), position: Number(position) };
}

/** How much of the past is kept. Each new leader writes that of its configuration into the log. */
export interface Retention {
  readonly changesMax: number;
  readonly changesBytesMax: number;
  /** For each key, the current one included. */
  readonly versionsMax: number;
  /** For the earlier versions of all keys together. */
  readonly versionsBytesMax: number;
  /** Exceptions to `versionsMax`, the longest prefix first. */
  readonly prefixes: readonly { readonly prefix: string; readonly versionsMax: number }[];
}

export const defaultRetention: Retention = {
  changesMax: 10_000,
  changesBytesMax: 32 * 1024 * 1024,
  versionsMax: 20,
  versionsBytesMax: 16 * 1024 * 1024,
  prefixes: [],
};
