/**
 * The query `kvTreeHistory`: the versions of all keys with a prefix, and the gaps in them. From the
 * end of the last gap on, the versions show every state that the tree has had.
 */

import type { LogIndex } from "../../../base/types/ids.ts";
import { rowsBetweenPauses } from "../../../scheduling/limits/steps.ts";
import type { HistoryPoint, KvHistoryGap } from "../model/changes.ts";
import { type Evaluation, nonZeroIndex, type QueryOf, type StreamedEvaluation } from "../model/queries.ts";
import type { KvRecord } from "../model/records.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { type HistorySettings, isDeletion, pointOf, versionsMaxOf } from "../tables/kv-history.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

type TreeQuery = QueryOf<"kvTreeHistory">;
type Item = KvRecord | KvHistoryGap;

export function kvTreeHistory(tables: Tables, query: TreeQuery, resultFilter?: ResultFilter): Evaluation<readonly Item[]> {
  const { items, release, watchTopics, invalidationTopics } = longKvTreeHistory(tables, query, resultFilter);
  const result = [...items()].filter((item) => item !== undefined) as Item[];
  release();
  return { index: indexOf(tables), result, watchTopics, invalidationTopics };
}

export function longKvTreeHistory(tables: Tables, { prefix }: TreeQuery, resultFilter?: ResultFilter): StreamedEvaluation {
  const earlier = tables.history.freeze();
  const current = tables.kv.freeze();
  const settings = { history: { rules: tables.history.rules }, changes: { retention: tables.changes.retention } };
  const end = endOfGap(tables, prefix);
  const index = indexOf(tables);
  const isShown = ({ key, modifyIndex }: KvRecord): boolean =>
    key.startsWith(prefix) && resultFilter?.key(key, modifyIndex) !== false;

  function* itemsOfKey(versions: readonly KvRecord[]): Generator<Item | undefined> {
    const oldest = versions[0] as KvRecord;
    const versionsMax = versionsMaxOf(settings, oldest.key);
    if (versionsMax === 0) return yield undefined;

    // A key with all the versions that it may have could have lost an earlier life.
    const isComplete = oldest.createIndex === oldest.modifyIndex && versions.length < versionsMax;
    if (!isComplete && oldest.modifyIndex > end.index) yield { prefix: oldest.key, end: pointOf(oldest) };
    yield* versions;
  }

  function* items(): Generator<Item | undefined, LogIndex> {
    yield { prefix, end: versionsMaxOf(settings, prefix) > 0 ? end : undefined };
    for (const off of prefixesWithoutHistory(settings, prefix))
      if (resultFilter?.visibility.showsKeysBelow(off) !== false) yield { prefix: off, end: undefined };

    const byKey = new Map<string, KvRecord[]>();
    let seen = 0;
    for (const version of earlier.records()) {
      if (isShown(version)) {
        const versions = byKey.get(version.key) ?? [];
        versions.push(version);
        byKey.set(version.key, versions);
      }
      if (++seen % rowsBetweenPauses === 0) yield undefined;
    }

    for (const record of current.records(prefix)) {
      if (isShown(record)) yield* itemsOfKey([...(byKey.get(record.key) ?? []), record]);
      else yield undefined;
      byKey.delete(record.key);
    }

    // Data format 1 did not record the deletion of a large tree, nor the last values of its keys.
    for (const versions of byKey.values()) if (isDeletion(versions.at(-1) as KvRecord)) yield* itemsOfKey(versions);
    return index;
  }

  return {
    watchTopics: [topics.kvPrefix(prefix), topics.historyRules],
    invalidationTopics: [topics.applied],
    items,
    release() {
      earlier.release();
      current.release();
    },
  };
}

function indexOf(tables: Tables): LogIndex {
  return nonZeroIndex(Math.max(tables.kvIndex, tables.maxIndex(topics.historyRules)));
}

/** Before this point, a key with the prefix may have been deleted without leaving a version. */
function endOfGap(tables: Tables, prefix: string): HistoryPoint {
  const { history, changes } = tables;
  const enabled = [...history.enabledAt].sort(([one], [other]) => other.length - one.length);
  const above = enabled.find(([other]) => prefix.startsWith(other));
  const below = enabled.filter(([other]) => other.startsWith(prefix));
  // The versions of a restored snapshot do not show the state that it has replaced.
  const restore = { index: tables.indexOf(topics.restore) ?? 0, time: changes.restores.at(-1) || changes.lastTime };
  const points = [restore, ...(above === undefined ? [] : [above[1]]), ...below.map(([, point]) => point)];
  return points.reduce((latest, point) => (point.index > latest.index ? point : latest), history.forgottenUntil);
}

function prefixesWithoutHistory(settings: HistorySettings, parent: string): readonly string[] {
  const exceptions = [...settings.history.rules, ...settings.changes.retention.prefixes].map(({ prefix }) => prefix);
  const below = new Set(exceptions.filter((prefix) => prefix !== parent && prefix.startsWith(parent)));
  return [...below].filter((prefix) => versionsMaxOf(settings, prefix) === 0);
}
