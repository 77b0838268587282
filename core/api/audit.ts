/** Names the targets of commands for the audit log. Values and secrets are never copied. */

import { type Command, type CommandResult, isReadOnly, type KvOp, type TxnOp } from "../catalog/model/commands.ts";
import type { IntentionEnds } from "../connect/intentions.ts";
import { unreachable } from "../errors/errors.ts";
import type { AuditTarget } from "../types/audit.ts";
import { type AuditDetails, shortId } from "../values/audit.ts";
import type { WriteOptions } from "./store.ts";

/** Adds the targets and the outcome of a command to `options.audit`. Settles as `written` does. */
export function auditCommand(
  options: Pick<WriteOptions, "audit" | "datacenter">,
  command: Command,
  written: Promise<CommandResult>,
): Promise<CommandResult> {
  const { audit, datacenter } = options;
  if (audit === undefined) return written;
  if (command.kind === "txn" && isReadOnly(command.ops)) audit.isWrite = false;
  if (datacenter) audit.datacenter = datacenter;
  return addResult(audit, command, written);
}

async function addResult(audit: AuditDetails, command: Command, written: Promise<CommandResult>): Promise<CommandResult> {
  let result: CommandResult | undefined;
  try {
    result = await written;
    audit.errorCode = errorCodeOf(result);
    return result;
  } finally {
    for (const target of targetsOf(command, result)) audit.targets.push(target);
  }
}

/** A transaction reports its failure in its result. Undefined if it has no errors. */
export function txnErrorCode(errors: readonly { readonly what: string }[]): string | undefined {
  if (errors.length === 0) return undefined;
  return errors.some(({ what }) => what.startsWith("Permission denied")) ? "permission-denied" : "conflict";
}

function errorCodeOf(result: CommandResult): string | undefined {
  if (result.kind === "txn") return txnErrorCode(result.errors);
  if (result.kind === "conditional" && !result.isApplied) return "conflict";
  return result.kind === "rejected" ? "rejected" : undefined;
}

/** Uses the verbs of transactions, so one search finds both plain and transactional writes. */
const kvActions: Readonly<Record<KvOp["op"], string>> = {
  set: "set",
  cas: "cas",
  acquire: "lock",
  release: "unlock",
  delete: "delete",
  deleteCas: "delete-cas",
  deleteTree: "delete-tree",
};

function targetsOf(command: Command, result: CommandResult | undefined): readonly AuditTarget[] {
  // The server may give a new record a different ID than the one in the command.
  const newId = result?.kind === "session" || result?.kind === "stored" ? result.id : undefined;
  switch (command.kind) {
    case "kv": {
      const { op } = command;
      return [{ kind: "key", name: op.op === "deleteTree" ? op.prefix : op.key, action: kvActions[op.op] }];
    }
    case "txn":
      return command.ops.map(targetOfTxnOp);
    case "register": {
      const { node, service, checks, skipNodeUpdate } = command;
      const targets: AuditTarget[] = skipNodeUpdate ? [] : [{ kind: "node", name: node, action: "set" }];
      if (service !== undefined) targets.push({ kind: "service", name: service.id || service.service, action: "set", node });
      for (const check of checks) targets.push({ kind: "check", name: check.checkId || check.name, action: "set", node });
      return targets;
    }
    case "deregister": {
      const { node, serviceId, checkId, outageOf } = command;
      if (outageOf) return [{ kind: "outage", name: outageOf, action: "delete" }];
      if (serviceId) return [{ kind: "service", name: serviceId, action: "delete", node }];
      if (checkId) return [{ kind: "check", name: checkId, action: "delete", node }];
      return [{ kind: "node", name: node, action: "delete" }];
    }
    case "sessionCreate":
      return [{ kind: "session", name: shortId(newId ?? ""), action: "set", node: command.session.node }];
    case "sessionDestroy":
      return [{ kind: "session", name: shortId(command.id), action: "delete" }];
    case "coordinates":
      return command.updates.map(({ node }) => ({ kind: "coordinate", name: node, action: "set" }));
    case "kvHistorySet":
      return [{ kind: "key-history", name: command.prefix, action: command.isEnabled ? "enable" : "disable" }];
    case "preparedQueryPut":
      return [{ kind: "query", name: command.query.name || shortId(newId ?? command.query.id), action: "set" }];
    case "preparedQueryDelete":
      return [{ kind: "query", name: shortId(command.id), action: "delete" }];
    case "configEntryPut":
      return [{ kind: "config-entry", name: `${command.entry.Kind}/${command.entry.Name}`, action: "set" }];
    case "configEntryDelete":
      return [{ kind: "config-entry", name: `${command.entryKind}/${command.name}`, action: "delete" }];
    case "intentionPut":
      return [{ kind: "intention", name: intentionName(command.intention), action: "set" }];
    case "intentionDeleteBetween":
      return [{ kind: "intention", name: intentionName(command), action: "delete" }];
    case "intentionDelete":
      return [{ kind: "intention", name: command.id, action: "delete" }];
    default:
      return [];
  }
}

function targetOfTxnOp(op: TxnOp): AuditTarget {
  const action = op.verb;
  switch (op.on) {
    case "kv":
      return { kind: "key", name: op.key, action };
    case "node":
      return { kind: "node", name: op.node.node || op.node.id, action };
    case "service":
      return { kind: "service", name: op.service.id || op.service.service, action, node: op.node };
    case "check":
      return { kind: "check", name: op.check.checkId || op.check.name, action, node: op.node };
    default:
      return unreachable(op);
  }
}

function intentionName({ source, destination }: IntentionEnds): string {
  return `${source.name} => ${destination.name}`;
}
