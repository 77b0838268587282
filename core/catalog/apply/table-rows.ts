/** {@link Rows} over the tables of a catalog. */
import { findIntention } from "./intentions.ts";
import { findNodeById } from "./nodes.ts";
import type { Rows } from "../model/rows.ts";
import { foldedKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { idKey } from "../model/uuid.ts";

/** A restore replaces the tables, hence the function. */
export function rowsOf(tables: () => Tables): Rows {
  return {
    node: (name) => tables().nodes.get(foldedKey(name)),
    nodeById: (id) => (id === "" ? undefined : findNodeById(tables(), id)),
    service: (node, id) => tables().services.get(foldedKey(node, id)),
    check: (node, id) => tables().checks.get(foldedKey(node, id)),
    preparedQuery: (id) => tables().preparedQueries.get(idKey(id)),
    configEntry: (kind, name) => tables().configEntries.get(foldedKey(kind, name)),
    intention: (id) => findIntention(tables(), id),
  };
}
