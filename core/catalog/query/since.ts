/** Since when each check has had its status. The rows are those of the ordinary reads of health. */
import { rowsBetweenPauses, type Steps } from "../../types/steps.ts";
import { checksInState, nodeChecks } from "./catalog.ts";
import { checkedInstances } from "./instances.ts";
import type { Answers, QueryOf, Selecting } from "../model/queries.ts";
import type { CheckedInstance, CheckRecord } from "../model/records.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import type { ResultFilter } from "../model/result-filter.ts";

/** The query that reads the rows. */
export function underlying({
  node,
  service,
}: QueryOf<"checksSince">): QueryOf<"checkedInstances" | "nodeChecks" | "checksInState"> {
  if (service !== "") return { kind: "checkedInstances", service, passingOnly: false };
  return node === "" ? { kind: "checksInState", state: "any" } : { kind: "nodeChecks", node };
}

export function checksSince(
  tables: Tables,
  query: QueryOf<"checksSince">,
  resultFilter?: ResultFilter,
): Selecting<Answers["checksSince"]> {
  const rows = underlying(query);
  if (rows.kind === "checksInState") return checksInState(tables, rows, resultFilter);
  if (rows.kind === "nodeChecks") return nodeChecks(tables, rows, resultFilter);
  const found = checkedInstances(tables, rows, resultFilter);
  return { ...found, answer: checksOf(found.answer, query.node) };
}

/** A node's own checks apply to each instance on it, and are listed once. */
function* checksOf(instances: Steps<readonly CheckedInstance[]>, onNode: string): Steps<readonly CheckRecord[]> {
  const found = new Set<CheckRecord>();
  let seen = 0;
  for (const { node, checks } of yield* instances) {
    if (++seen % rowsBetweenPauses === 0) yield;
    if (onNode === "" || caseInsensitiveKey(onNode) === caseInsensitiveKey(node.node))
      for (const check of checks) found.add(check);
  }
  return [...found];
}
