/**
 * Decides when a registration changes nothing. Agents repeat their registrations, and a repetition
 * must move no index and wake nobody.
 */
import { equality } from "../../schema/table.ts";
import { checkTable, nodeTable, serviceFieldsTable } from "./record-tables.ts";

export const sameNode = equality(nodeTable, "createIndex", "modifyIndex");
export const sameService = equality(serviceFieldsTable);
/** Another type alone is no change. */
export const sameCheck = equality(checkTable, "createIndex", "modifyIndex", "since", "type");
