/** The queries about intentions. */

import { rejected } from "../../../base/errors/errors.ts";
import { filterBudget } from "../../../scheduling/limits/step-budget.ts";
import { filterInSteps, rowsBetweenPauses, type Steps, sortInSteps } from "../../../scheduling/limits/steps.ts";
import { intentionMatchNamesMax, singleTurnRowsMax } from "../../../scheduling/limits/work-limits.ts";
import { byPrecedence, exactAndWildcardEnds, toLegacyIntention } from "../../connect/intentions.ts";
import { findIntention, hasMoreIntentionsThan, intentionBetween, intentionsByExactName } from "../apply/intentions.ts";
import { compileFilter } from "../filter/filter.ts";
import { intentionFields } from "../filter/filter-fields.ts";
import type { IntentionRecord } from "../model/connect-records.ts";
import type { DeferredEvaluation, Evaluation, QueryOf, QueryResults } from "../model/queries.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { evaluationForTopic } from "../tables/plain-table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

/** An intention takes several times longer to render than most rows. */
const shortIntentionsMax = singleTurnRowsMax / 4;

export function intention(
  tables: Tables,
  query: QueryOf<"intention">,
  resultFilter?: ResultFilter,
): Evaluation<QueryResults["intention"]> {
  const row = query.between ? intentionBetween(tables, query.between) : findIntention(tables, query.id);
  const found = row && query.isLegacy ? toLegacyIntention(row) : row;
  return evaluationForTopic(tables, topics.intentions, found && resultFilter?.intention(found) === false ? "hidden" : found);
}

function* seenBy(isLegacy: boolean | undefined, rows: IntentionRecord[]): Steps<IntentionRecord[]> {
  if (!isLegacy) return rows;
  const seen: IntentionRecord[] = [];
  for (const row of rows) {
    const view = toLegacyIntention(row);
    if (view !== undefined) seen.push(view);
    yield;
  }
  return seen;
}

export function intentions(
  tables: Tables,
  query: QueryOf<"intentions">,
  resultFilter?: ResultFilter,
): DeferredEvaluation<QueryResults["intentions"]> {
  const { filter = "", isLegacy } = query;
  function* select(): Steps<QueryResults["intentions"]> {
    const matches = compileFilter(filter, intentionFields, filterBudget(tables.isFrozen));
    // This index is nearly in the order of precedence, which leaves little work for the sort.
    let shown = yield* seenBy(isLegacy, tables.intentions.by("source"));
    if (resultFilter !== undefined) shown = yield* filterInSteps(shown, (row) => resultFilter.intention(row), rowsBetweenPauses);
    if (matches !== undefined) shown = yield* filterInSteps(shown, matches);
    return yield* sortInSteps(shown, byPrecedence);
  }
  return evaluationForTopic(tables, topics.intentions, select());
}

/** Every proxy follows its destination, so other destinations do not wake it. */
export function intentionMatch(
  tables: Tables,
  { side, ends, isLegacy }: QueryOf<"intentionMatch">,
): DeferredEvaluation<QueryResults["intentionMatch"]> {
  function* select(): Steps<QueryResults["intentionMatch"]> {
    const lists: IntentionRecord[][] = [];
    for (const end of ends) {
      const rows = exactAndWildcardEnds(end).flatMap((covering) => intentionsByExactName(tables, side, covering));
      lists.push(yield* sortInSteps(yield* seenBy(isLegacy, rows), byPrecedence));
      yield;
    }
    return lists;
  }
  const found = evaluationForTopic(tables, topics.intentions, select());
  if (side === "source") return found;
  return {
    ...found,
    watchTopics: [...new Set(["*", ...ends.map(({ name }) => name)])].map(topics.intentionsTo),
    invalidationTopics: found.watchTopics,
  };
}

/** Throws `rejected` if a match has too many names. */
export function checkMatchNameLimit(count: number): void {
  if (count > intentionMatchNamesMax)
    throw rejected(`Cannot match more than ${intentionMatchNamesMax} names at once. Send several requests`);
}

export function intentionCheck(tables: Tables, query: QueryOf<"intentionCheck">): Evaluation<boolean> {
  const [deciding] = exactAndWildcardEnds(query.destination).flatMap((destination) =>
    exactAndWildcardEnds(query.source).flatMap((source) => intentionBetween(tables, { source, destination }) ?? []),
  );
  return evaluationForTopic(tables, topics.intentions, (deciding?.action ?? query.defaultAction) === "allow");
}

export function isIntentionListLong(tables: Tables, query: QueryOf<"intentions" | "intentionMatch">): boolean {
  if (query.kind === "intentions") return tables.intentions.size > shortIntentionsMax;
  const rowsMax = shortIntentionsMax / query.ends.length;
  return query.ends.flatMap(exactAndWildcardEnds).some((end) => hasMoreIntentionsThan(tables, query.side, end, rowsMax));
}
