/**
 * Names the records that commands affect, for the audit log. Values and secrets are never copied.
 */

import { type AuditDetails, auditTarget, shortId } from "../../base/audit-details.ts";
import { unreachable } from "../../base/errors/errors.ts";
import { sameName } from "../../base/text/names.ts";
import type { AuditTarget } from "../../base/types/audit.ts";
import type { AgentConfig } from "../../config/config.ts";
import type { Catalog } from "../../state/catalog/catalog.ts";
import {
  type Command,
  type CommandResult,
  type DeregisterCommand,
  isReadOnly,
  type KvOp,
  type RegisterCommand,
  type TxnOp,
} from "../../state/catalog/model/commands.ts";
import { isNamedOrTemplateQuery, type PreparedQuery } from "../../state/catalog/model/connect-records.ts";
import type { CheckFields, ServiceFields } from "../../state/catalog/model/records.ts";
import { validateUuid } from "../../state/catalog/model/uuid.ts";
import type { IntentionEnds } from "../../state/connect/intentions.ts";
import type { WriteOptions } from "../api/store.ts";
import { routeGlobalWrite } from "./remote-datacenter.ts";

/** Undefined on a client agent, which knows only what a command itself says. */
type KnownRecords = Pick<Catalog, "rows" | "instances" | "evaluate"> | undefined;

export interface AuditContext {
  readonly config: () => Pick<AgentConfig, "acl" | "datacenter">;
  readonly catalog?: KnownRecords;
}

/**
 * Adds the datacenter, the targets and the outcome of a command to `options.audit`. Call it as soon
 * as the write has begun, because the catalog must still have the records that it will remove.
 * Settles as `written` does.
 */
export function auditCommand(
  { config, catalog }: AuditContext,
  command: Command,
  options: Pick<WriteOptions, "audit" | "datacenter">,
  written: Promise<CommandResult>,
): Promise<CommandResult> {
  const { audit } = options;
  if (audit === undefined) return written;
  if (command.kind === "txn" && isReadOnly(command.ops)) audit.isWrite = false;

  const local = config().datacenter;
  audit.datacenter = routeGlobalWrite(command, options, config()).datacenter || local;
  const targets = targetsOf(command, audit.datacenter === local ? catalog : undefined);
  return addResult(audit, targets, written);
}

async function addResult(
  audit: AuditDetails,
  targets: readonly AuditTarget[],
  written: Promise<CommandResult>,
): Promise<CommandResult> {
  let result: CommandResult | undefined;
  try {
    result = await written;
    audit.errorCode = errorCodeOf(result);
    // Such a command needs no permission, so anybody could fill the log with it.
    if (result.kind === "done" && result.isSkipped) audit.isWrite = false;
    return result;
  } finally {
    for (const target of targets) audit.targets.push(withStoredId(target, result));
  }
}

/** The server may give a new record a different ID than the one in the command. */
function withStoredId(target: AuditTarget, result: CommandResult | undefined): AuditTarget {
  if (result?.kind !== "session" && result?.kind !== "stored") return target;

  const id = target.kind === "intention" ? result.id : shortId(result.id);
  return auditTarget({ ...target, name: target.name === target.id ? "" : target.name, id });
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

function targetsOf(command: Command, known: KnownRecords): readonly AuditTarget[] {
  switch (command.kind) {
    case "kv": {
      const { op } = command;
      return [{ kind: "key", name: op.op === "deleteTree" ? op.prefix : op.key, action: kvActions[op.op] }];
    }
    case "txn": {
      // The operations come first, so that the limit on the number of targets cannot hide one.
      const byOperation = command.ops.map((op) => targetsOfTxnOp(op, known));
      return [...byOperation.flatMap((targets) => targets.slice(0, 1)), ...byOperation.flatMap((targets) => targets.slice(1))];
    }
    case "register":
      return targetsOfRegister(command, known);
    case "deregister":
      return targetsOfDeregister(command, known);
    case "sessionCreate":
      return [{ kind: "session", name: command.session.name, action: "set", node: command.session.node }];
    case "sessionDestroy": {
      const { id } = command;
      const session = validateUuid(id) === undefined ? known?.evaluate({ kind: "session", id }).result : undefined;
      return [
        auditTarget({
          kind: "session",
          name: session?.name,
          id: shortId(id),
          action: "delete",
          ...(session && { node: session.node }),
        }),
      ];
    }
    case "coordinates":
      return command.updates.map(({ node }) => ({ kind: "coordinate", name: node, action: "set" }));
    case "kvHistorySet":
      return [{ kind: "key-history", name: command.prefix, action: command.isEnabled ? "enable" : "disable" }];
    case "preparedQueryPut": {
      const { id } = command.query;
      // An update may remove the name.
      const name = queryName(command.query) ?? queryName(known?.rows.preparedQuery(id));
      return [auditTarget({ kind: "query", name, id: shortId(id), action: "set" })];
    }
    case "preparedQueryDelete": {
      const name = queryName(known?.rows.preparedQuery(command.id));
      return [auditTarget({ kind: "query", name, id: shortId(command.id), action: "delete" })];
    }
    case "configEntryPut":
      return [{ kind: "config-entry", name: `${command.entry.Kind}/${command.entry.Name}`, action: "set" }];
    case "configEntryDelete":
      return [{ kind: "config-entry", name: `${command.entryKind}/${command.name}`, action: "delete" }];
    case "intentionPut":
      return [
        auditTarget({ kind: "intention", name: intentionName(command.intention), id: command.intention.id, action: "set" }),
      ];
    case "intentionDeleteBetween":
      return [{ kind: "intention", name: intentionName(command), action: "delete" }];
    case "intentionDelete": {
      const intention = known?.rows.intention(command.id);
      return [auditTarget({ kind: "intention", name: intention && intentionName(intention), id: command.id, action: "delete" })];
    }
    default:
      return [];
  }
}

function targetsOfRegister(command: RegisterCommand, known: KnownRecords): readonly AuditTarget[] {
  const { node, service, checks, skipNodeUpdate } = command;
  // `skipNodeUpdate` still creates a node that is missing.
  const writesNode = !skipNodeUpdate || (known !== undefined && known.rows.node(node) === undefined);
  return [
    ...(writesNode ? [nodeTarget(command, "set")] : []),
    ...(service === undefined ? [] : [serviceTarget(node, service, "set"), ...replacedService(node, service, known)]),
    ...checks.map((check) => checkTarget(node, check, "set")),
    ...(writesNode ? replacedNode(command, known) : []),
  ];
}

function targetsOfDeregister(
  { node, serviceId, checkId, outageOf }: DeregisterCommand,
  known: KnownRecords,
): readonly AuditTarget[] {
  if (node === "" && outageOf !== undefined) return [{ kind: "outage", name: outageOf, action: "delete" }];
  if (serviceId) return [serviceTarget(node, known?.rows.service(node, serviceId) ?? { id: serviceId, service: "" }, "delete")];
  if (checkId) return [checkTarget(node, known?.rows.check(node, checkId) ?? { checkId, name: "" }, "delete")];
  return deletedNode(node, "delete", known);
}

/** Returns the target of the operation, followed by the other records that it removes. */
function targetsOfTxnOp(op: TxnOp, known: KnownRecords): readonly AuditTarget[] {
  const action = op.verb;
  const isPut = action === "set" || action === "cas";
  switch (op.on) {
    case "kv":
      return [{ kind: "key", name: op.key, action }];
    case "node":
      if (isPut) return [nodeTarget(op.node, action), ...replacedNode(op.node, known)];
      return action === "get" ? [nodeTarget(op.node, action)] : deletedNode(op.node.node, action, known);
    case "service": {
      const { node, service } = op;
      if (isPut) return [serviceTarget(node, service, action), ...replacedService(node, service, known)];
      return [serviceTarget(node, known?.rows.service(node, service.id || service.service) ?? service, action)];
    }
    case "check": {
      const stored = isPut ? undefined : known?.rows.check(op.node, op.check.checkId || op.check.name);
      return [checkTarget(op.node, stored ?? op.check, action)];
    }
    default:
      return unreachable(op);
  }
}

interface NodeIdentity {
  readonly node: string;
  readonly id: string;
}

/** A node is deleted together with its services. */
function deletedNode(node: string, action: string, known: KnownRecords): readonly AuditTarget[] {
  const services = known?.instances.onNode(node) ?? [];
  return [
    nodeTarget(known?.rows.node(node) ?? { node, id: "" }, action),
    ...services.map((service) => serviceTarget(node, service, "delete")),
  ];
}

/** A known ID under a new name removes the node that had it. */
function replacedNode({ node, id }: NodeIdentity, known: KnownRecords): readonly AuditTarget[] {
  const owner = known?.rows.nodeById(id)?.node ?? node;
  return sameName(owner, node) ? [] : deletedNode(owner, "delete", known);
}

/** A known ID under a new name removes the instance that had it. */
function replacedService(node: string, { id, service }: ServiceFields, known: KnownRecords): readonly AuditTarget[] {
  const stored = known?.rows.service(node, id || service);
  return stored === undefined || sameName(stored.service, service) ? [] : [serviceTarget(node, stored, "delete")];
}

function nodeTarget({ node, id }: NodeIdentity, action: string): AuditTarget {
  return auditTarget({ kind: "node", name: node, id, action });
}

export function serviceTarget(node: string, { id, service }: Pick<ServiceFields, "id" | "service">, action: string): AuditTarget {
  return auditTarget({ kind: "service", name: service, id: id || service, action, node });
}

export function checkTarget(node: string, { checkId, name }: Pick<CheckFields, "checkId" | "name">, action: string): AuditTarget {
  return auditTarget({ kind: "check", name, id: checkId || name, action, node });
}

function intentionName({ source, destination }: IntentionEnds): string {
  return `${source.name} => ${destination.name}`;
}

/** A template with an empty name matches every name. Like a named query, it needs a permission. */
function queryName(query: PreparedQuery | undefined): string | undefined {
  if (query === undefined || !isNamedOrTemplateQuery(query)) return undefined;
  return query.name || "*";
}
