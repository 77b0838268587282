/** Puts the effects of a command into the log of changes and the history of keys (changes.ts). */
import { forgottenPerEntryMax } from "../types/work-limits.ts";
import type { Effect } from "./changes.ts";
import type { BarrierCommand } from "./commands.ts";
import { Departures } from "./departures.ts";
import { deletion, versionsMaxOf } from "./kv-history.ts";
import type { Rows } from "./rows.ts";
import type { Tables } from "./tables.ts";
import { signed } from "./authors.ts";

/** Called after each command. A command that was undone has left no effects. */
export function remember(tables: Tables, rows: Rows): void {
  const { effects, changes, history, lastIndex, now } = tables;
  if (changes.departures === undefined && tables.acl.policies.size > 0) changes.departures = Departures.after(lastIndex);
  if (effects.length === 0) return;
  for (let position = 0; position < effects.length; position++) {
    const effect = effects[position] as Effect;
    const sharedKey = effect.kind === "key" ? keepVersion(tables, effect, effects.length === 1) : undefined;
    changes.add(lastIndex, position, now, effect, sharedKey);
    changes.departures?.note(effect, lastIndex, rows);
  }
  const rowsMax = 2 * effects.length + forgottenPerEntryMax;
  changes.trim(rowsMax);
  history.trim(changes.retention.versionsBytesMax, rowsMax);
  tables.effects = [];
}

/** Returns the history's string for the key, if the effect has replaced a version. */
function keepVersion(tables: Tables, { before, after }: Effect<"key">, isOnlyEffect: boolean): string | undefined {
  const { history, lastIndex, now } = tables;
  // A transaction may write a key several times. Nobody ever saw the versions in between.
  if (before === undefined || before.modifyIndex === lastIndex) return undefined;
  const { retention } = tables.changes;
  const versionsMax = versionsMaxOf(retention, before.key);
  const sharedKey = history.add(before, versionsMax - 1, retention.versionsBytesMax);
  const current = isOnlyEffect ? after : tables.kv.get(before.key);
  if (current === undefined)
    history.add(signed(tables.author, deletion(before.key, lastIndex, now)), versionsMax, retention.versionsBytesMax);
  return sharedKey;
}

/** Notes the leader, and how much of the past it wants to be kept. */
export function takeOffice(tables: Tables, { office }: BarrierCommand): void {
  if (office === undefined) return;
  const { changes } = tables;
  changes.retention = office.retention;
  if (changes.leader?.term === office.leader.term) return;
  tables.now = office.time;
  tables.note({ kind: "leader", before: changes.leader, after: office.leader });
  changes.leader = office.leader;
}
