/**
 * Filters and sorts the rows of a catalog read: by metadata, filter expression, tags and distance.
 */

import type { RecordShape } from "../../../formats/schema/table.ts";
import { filterBudget } from "../../../scheduling/limits/step-budget.ts";
import { filterInSteps, rowsBetweenPauses, type Steps, sortInSteps } from "../../../scheduling/limits/steps.ts";
import { distance } from "../apply/coordinates.ts";
import { compileFilter } from "../filter/filter.ts";
import type { FilterAndSortOptions } from "../model/queries.ts";
import type { NodeRecord } from "../model/records.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";

export interface RowAccessors<Row> {
  readonly fields: RecordShape<Row>;
  readonly nodeOf: (row: Row) => string;
  readonly isShown: (row: Row, resultFilter: ResultFilter) => boolean;
}

/**
 * Applies the parts of a selection in Consul's order. Throws `rejected` for an invalid filter, even
 * when there are no rows.
 */
export function* filterAndSortRows<Row>(
  tables: Tables,
  rows: readonly Row[],
  selection: FilterAndSortOptions,
  { fields, nodeOf, isShown }: RowAccessors<Row>,
  resultFilter: ResultFilter | undefined,
): Steps<readonly Row[]> {
  const matches = compileFilter(selection.filter ?? "", fields, filterBudget(tables.isFrozen));
  let selected = rows;
  if (resultFilter !== undefined) selected = yield* filterInSteps(rows, (row) => isShown(row, resultFilter), rowsBetweenPauses);
  const nodeMeta = Object.entries(selection.nodeMeta ?? {});
  if (nodeMeta.length > 0) {
    selected = yield* filterInSteps(selected, (row) => {
      const node = tables.nodes.get(caseInsensitiveKey(nodeOf(row)));
      return node !== undefined && resultFilter?.node(node) !== false && matchesNodeMeta(node, nodeMeta);
    });
  }
  if (matches !== undefined) selected = yield* filterInSteps(selected, matches);
  if (!selection.near) return selected;

  const distances = yield* distancesFrom(tables, selection.near, selected, nodeOf, resultFilter);
  if (distances === undefined) return selected;
  const order = yield* sortInSteps([...selected.keys()], (left, right) => {
    const near = distances[left] as number;
    const far = distances[right] as number;
    return near < far ? -1 : near > far ? 1 : 0;
  });
  return order.map((at) => selected[at] as Row);
}

export function matchesNodeMeta(
  { meta = {} }: Pick<NodeRecord, "meta">,
  wanted: readonly (readonly [string, string])[],
): boolean {
  return wanted.every(([key, value]) => Object.hasOwn(meta, key) && meta[key] === value);
}

/**
 * Returns a test whether all `wanted` tags are among an instance's. Case is ignored. A request may
 * repeat a tag any number of times, so the time of the test must not grow with that.
 */
export function tagsMatcher(wanted: readonly string[]): (tags: readonly string[]) => boolean {
  const distinct = [...new Set(wanted.map((tag) => tag.toLowerCase()))];
  return (tags) => distinct.every((tag) => tags.some((own) => own.toLowerCase() === tag));
}

/**
 * The distance from the node `origin` to the node of each row, in the order of `rows`. It is
 * infinite for a node without a coordinate. Undefined if `origin` is "" or has none.
 */
export function* distancesFrom<Row>(
  tables: Tables,
  origin: string,
  rows: readonly Row[],
  nodeOf: (row: Row) => string,
  resultFilter: ResultFilter | undefined,
): Steps<readonly number[] | undefined> {
  if (origin === "") return undefined;
  // An order by distance would reveal where a hidden node is.
  if (resultFilter?.visibility.shows("node", tables.nodes.get(caseInsensitiveKey(origin))?.node ?? origin) === false)
    return undefined;
  const from = tables.coordinates.rows(caseInsensitiveKey(origin));
  if (from.length === 0) return undefined;

  const byNode = new Map<string, number>();
  const distances: number[] = [];
  for (const row of rows) {
    const node = caseInsensitiveKey(nodeOf(row));
    if (!byNode.has(node)) {
      yield;
      const end = tables.coordinates.rows(node).find((entry) => from.some((own) => own.segment === entry.segment));
      const start = from.find((own) => own.segment === end?.segment);
      byNode.set(node, distance(start?.coordinate, end?.coordinate));
    }
    distances.push(byNode.get(node) as number);
  }
  return distances;
}
