import { AgentError } from "../../base/errors/errors.ts";
import type { Command, CommandResult } from "../../state/catalog/model/commands.ts";
import type { QueryKind } from "../../state/catalog/model/queries.ts";
import { aclReadMethods } from "./acl-reads.ts";
import { deregisterCall, nodeServices, nodes, registerCall, serviceInstances, services } from "./catalog.ts";
import { changes, kvHistory, kvHistoryRules, kvTreeHistory, setKvHistoryRuleCall } from "./changes.ts";
import { configEntries, configEntry, deleteEntryCalls, putEntryCall, serviceConfig } from "./config-entry.ts";
import { caRoots } from "./connect-ca.ts";
import { coordinate, coordinates, updateCoordinateCall } from "./coordinate.ts";
import { discoveryChain } from "./discovery-chain.ts";
import type { Call } from "./dispatch/method.ts";
import type { AnyReadMethod, ReadMethod } from "./dispatch/read-method.ts";
import { gatewayDump, gatewayServices } from "./gateways.ts";
import { checkServiceNodes, checkStatusTimesMethod, checksInState, nodeChecks, outages, serviceChecks } from "./health.ts";
import { intentionApplyCall, intentionReadMethods } from "./intention.ts";
import { nodeDump, nodeInfo, serviceDump } from "./internal.ts";
import { kvApplyCall, kvGet, kvKeys, kvList } from "./kvs.ts";
import { preparedQueryApplyCall, preparedReadMethods } from "./prepared-query.ts";
import { createSessionCall, destroySessionCall, nodeSessions, session, sessions } from "./session.ts";
import { txnCall, txnRead } from "./txn.ts";
import { usage } from "./usage.ts";

type OnlyAtServers = "preparedInstances" | "aclGrants" | "aclExpiring" | "aclResetIndex" | "aclIsRevoked";

/**
 * The query `byAddress` is missing, because it takes two calls: `nodes` and `instancesByAddress`.
 */
export const readMethods: {
  readonly [Kind in Exclude<QueryKind, "byAddress" | OnlyAtServers>]: ReadMethod<Kind>;
} = {
  ...aclReadMethods,
  kvGet,
  kvList,
  kvKeys,
  kvHistory,
  kvHistoryRules,
  kvTreeHistory,
  changes,
  configEntry,
  configEntries,
  serviceConfig,
  nodes,
  services,
  serviceInstances,
  nodeServices,
  nodeChecks,
  serviceChecks,
  checksInState,
  checksSince: checkStatusTimesMethod,
  checkedInstances: checkServiceNodes,
  discoveryChain,
  gatewayServices,
  gatewayDump,
  nodeInfo,
  ...intentionReadMethods,
  nodeDump,
  serviceDump,
  ...preparedReadMethods,
  session,
  sessions,
  nodeSessions,
  coordinates,
  coordinate,
  txnRead,
  usage,
  outages,
  caRoots,
};

const servedByPlugins: readonly unknown[] = [...Object.values(aclReadMethods), caRoots, discoveryChain];

/** Every server answers these. */
export const builtInReads: readonly AnyReadMethod[] = Object.values(readMethods).filter(
  (read) => !servedByPlugins.includes(read),
);

/** Throws `not-supported` for a query that has no method. */
export function readMethodOf(kind: Exclude<QueryKind, "byAddress">): ReadMethod {
  if (!(kind in readMethods)) throw new AgentError("not-supported", { message: `Only a server may run this query: ${kind}` });
  return readMethods[kind as keyof typeof readMethods] as unknown as ReadMethod;
}

/**
 * The calls must be made in this order, and the last one gives the result. The list is empty for
 * commands that only servers propose.
 */
export function rpcCallsForCommand(command: Command): readonly Call<CommandResult>[] {
  switch (command.kind) {
    case "register":
      return [registerCall(command)];
    case "deregister":
      return [deregisterCall(command)];
    case "configEntryPut":
      return [putEntryCall(command)];
    case "configEntryDelete":
      return deleteEntryCalls(command);
    case "intentionPut":
    case "intentionDelete":
    case "intentionDeleteBetween":
      return [intentionApplyCall(command)];
    case "kv":
      return [kvApplyCall(command.op)];
    case "kvHistorySet":
      return [setKvHistoryRuleCall(command)];
    case "preparedQueryPut":
    case "preparedQueryDelete":
      return [preparedQueryApplyCall(command)];
    case "sessionCreate":
      return [createSessionCall(command.session)];
    case "sessionDestroy":
      return [destroySessionCall(command.id)];
    case "txn":
      return [txnCall(command.ops)];
    case "coordinates":
      return command.updates.map(updateCoordinateCall);
    default:
      return [];
  }
}
