/**
 * Tells the commands that make the state larger from those that a cluster needs while its memory or
 * disk is full. The answer is for the leader alone, and may be outdated when a command is applied.
 */

import { unreachable } from "../../../base/errors/errors.ts";
import { memoryFullCheckOutputMax } from "../../../scheduling/limits/work-limits.ts";
import type { Command, RegisterCommand, TxnOp } from "../model/commands.ts";
import type { CheckFields, ServiceFields } from "../model/records.ts";
import type { RowLookup } from "../model/rows.ts";
import { sizeOf } from "../model/size.ts";
import type { Tables } from "../tables/tables.ts";
import { findEntry } from "./config-entries.ts";
import { nodeFromRegistration } from "./nodes.ts";

export function growsState(tables: Tables, rows: RowLookup, command: Command): boolean {
  switch (command.kind) {
    case "kv":
      return "value" in command.op && growsKey(tables, command.op);
    case "txn":
      return command.ops.some((op) => growsByOp(tables, rows, op));
    case "register":
      return growsByRegister(rows, command);
    case "sessionCreate":
    case "inviteCreate":
      return true;
    case "kvHistorySet":
      return command.isEnabled;
    case "preparedQueryPut":
      return isLarger(command.query, rows.preparedQuery(command.query.id));
    case "configEntryPut":
      return isLarger({ entry: command.entry }, findEntry(tables, command.entry.Kind, command.entry.Name));
    case "intentionPut":
      return isLarger(command.intention, rows.intention(command.intention.id));
    // An operator must be able to take permissions away, and that can make a policy longer.
    case "aclPut":
      return tables.acl[command.table].held(command.record as never) === undefined;
    // A restore replaces the state, and has a limit of its own.
    case "restoreBegin":
    case "restoreChunk":
    case "restoreEnd":
    case "restoreDiscard":
    case "deregister":
    case "sessionDestroy":
    case "coordinates":
    case "lockDelaysEnd":
    case "tombstonesReap":
    case "autopilot":
    case "barrier":
    case "inviteUse":
    case "inviteRevoke":
    case "aclDelete":
    case "aclBootstrap":
    case "aclRevoke":
    case "preparedQueryDelete":
    case "configEntryDelete":
    case "intentionDelete":
    case "intentionDeleteBetween":
    case "caCreate":
    case "caReplace":
      return false;
    default:
      return unreachable(command);
  }
}

/** Shortens the outputs of the checks in a command, so that their status fits a full server. */
export function truncateCheckOutputs(command: Command, full: "memory" | "disk"): Command {
  const cutMark = ` ... (cut: the servers' ${full} is full)`;
  const shortened = <Check extends CheckFields>(check: Check): Check =>
    check.output.length > memoryFullCheckOutputMax
      ? { ...check, output: check.output.slice(0, memoryFullCheckOutputMax - cutMark.length).toWellFormed() + cutMark }
      : check;
  if (command.kind === "register") return { ...command, checks: command.checks.map(shortened) };
  if (command.kind !== "txn") return command;
  return { ...command, ops: command.ops.map((op) => (op.on === "check" ? { ...op, check: shortened(op.check) } : op)) };
}

function growsKey(tables: Tables, { key, value }: { readonly key: string; readonly value: Uint8Array }): boolean {
  return value.length > (tables.kv.get(key)?.value.length ?? -1);
}

function growsByOp(tables: Tables, rows: RowLookup, op: TxnOp): boolean {
  if (op.verb !== "set" && op.verb !== "cas" && op.verb !== "lock" && op.verb !== "unlock") return false;
  switch (op.on) {
    case "kv":
      return growsKey(tables, op);
    case "node":
      return isLarger(op.node, rows.node(op.node.node));
    case "service":
      return growsService(rows, op.node, op.service);
    case "check":
      return growsCheck(rows, op.node, op.check);
    default:
      return unreachable(op);
  }
}

function growsByRegister(rows: RowLookup, command: RegisterCommand): boolean {
  const { node, service, checks } = command;
  const known = rows.node(node);
  if (known === undefined || (!command.skipNodeUpdate && isLarger(nodeFromRegistration(command), known))) return true;
  return (service !== undefined && growsService(rows, node, service)) || checks.some((check) => growsCheck(rows, node, check));
}

function growsService(rows: RowLookup, node: string, service: ServiceFields): boolean {
  return isLarger(service, rows.service(node, service.id || service.service));
}

/** A new status must get through, although the output of a failure is often the longer one. */
function growsCheck(rows: RowLookup, node: string, check: CheckFields): boolean {
  const known = rows.check(node, check.checkId || check.name);
  if (known === undefined) return true;
  const bringsStatus =
    (check.status || "critical") !== known.status &&
    Math.max(check.status.length, check.output.length) <= memoryFullCheckOutputMax;
  return isLarger(check, bringsStatus ? { ...known, status: check.status, output: check.output } : known);
}

/** Compares only the fields that are given, because a stored row has further ones. */
function isLarger(given: object, known: object | undefined): boolean {
  if (known === undefined) return true;
  let growth = 0;
  for (const [name, value] of Object.entries(given)) growth += sizeOf(value) - sizeOf(Reflect.get(known, name));
  return growth > 0;
}
