/**
 * The definition of each kind of query. A kind without one does not compile.
 *
 *   short answer   made at once, from the current tables
 *   long answer    made item by item in turns, from the tables as they were at its start
 *
 * The index of an answer belongs to the narrowest thing that Consul 1.8 tracks: a key, everything
 * under a prefix (including deletions), a service, or a table.
 *
 * The permissions of a query are in core/agent/acl/queries.ts.
 */

import { AgentError } from "../../../base/errors/errors.ts";
import type { LogIndex } from "../../../base/types/ids.ts";
import type { Steps } from "../../../scheduling/limits/steps.ts";
import { preparedQueryJsonLengthMax, singleTurnBytesMax, singleTurnRowsMax } from "../../../scheduling/limits/work-limits.ts";
import { isConfigEntryListLong, queryConfigEntries, queryConfigEntry, queryServiceConfig } from "../apply/config-entries.ts";
import { queryCaRoots } from "../apply/connect-ca.ts";
import { gatewayServices, isGatewayServiceListLong } from "../apply/gateways.ts";
import { isCostly } from "../filter/filter.ts";
import type { AclListQueryKind, AclQuery } from "../model/acl-records.ts";
import { CommandRejected } from "../model/command-rejected.ts";
import type {
  DeferredEvaluation,
  Evaluation,
  Query,
  QueryKind,
  QueryOf,
  QueryResults,
  StreamedEvaluation,
} from "../model/queries.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { finishEvaluation } from "../tables/plain-table.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";
import { evaluateAcl, isAclListLong, longAclList } from "./acl.ts";
import { checksInState, findNode, nodeChecks, nodeServices, nodes, serviceChecks, services } from "./catalog.ts";
import { mergeInstanceDefaults, mergeNodeServicesDefaults, withDefaults } from "./central-defaults.ts";
import { changes, evaluateLongChangeList, isChangeListLong, kvHistory, kvHistoryRules } from "./changes.ts";
import { discoveryChain } from "./discovery-chain.ts";
import { dumpNodesOrServicesAtOnce, dumpNodesOrServicesLazily, nodeInfo } from "./dumps.ts";
import { outages } from "./health.ts";
import { byAddress, checkServiceNodes, gatewayDump, isInstanceListLong, serviceInstances } from "./instances.ts";
import { intention, intentionCheck, intentionMatch, intentions, isIntentionListLong } from "./intentions.ts";
import { kvGet, kvKeys, kvList, longKvKeys, longKvList } from "./kv.ts";
import { kvTreeHistory, longKvTreeHistory } from "./kv-tree-history.ts";
import { preparedInstances, preparedQueries, preparedQuery, resolvePreparedQuery } from "./prepared-queries.ts";
import { coordinate, coordinates, nodeSessions, session, sessions } from "./sessions.ts";
import { baseQueryOfChecksSince, checksWithStatusTime } from "./since.ts";
import { readLongTxn, readTxn, txnReadsLargeTrees } from "./txn-read.ts";
import { usage } from "./usage.ts";

type Reader<Kind extends QueryKind, Result> = (tables: Tables, query: QueryOf<Kind>, resultFilter?: ResultFilter) => Result;

interface QueryDefinition<Kind extends QueryKind> {
  readonly evaluate: Reader<Kind, Evaluation<QueryResults[Kind]>>;
  /** "never" if the size of the answer has a small bound. */
  readonly long:
    | "never"
    | {
        /** Counts the rows that must be read, even if a filter leaves few. Takes microseconds. */
        readonly applies: Reader<Kind, boolean>;
        readonly evaluate: Reader<Kind, StreamedEvaluation>;
      };
}

const definitions: { readonly [Kind in QueryKind]: QueryDefinition<Kind> } = {
  kvGet: short((tables, { key }) => kvGet(tables, key)),
  kvList: {
    evaluate: kvList,
    long: {
      applies: (tables, { prefix }) => tables.kv.exceeds(prefix, { rows: singleTurnRowsMax, bytes: singleTurnBytesMax }),
      evaluate: longKvList,
    },
  },
  kvKeys: {
    evaluate: kvKeys,
    long: {
      applies: (tables, { prefix }) => tables.kv.exceeds(prefix, { rows: singleTurnRowsMax, bytes: Number.POSITIVE_INFINITY }),
      evaluate: longKvKeys,
    },
  },
  kvHistory: atOnce(
    kvHistory,
    (tables, query) =>
      kvHistory(tables, query).result.reduce((bytes, { key, value }) => bytes + key.length + value.length, 0) >
      singleTurnBytesMax,
  ),
  kvTreeHistory: { evaluate: kvTreeHistory, long: { applies: () => true, evaluate: longKvTreeHistory } },
  kvHistoryRules: short(kvHistoryRules),
  changes: { evaluate: changes, long: { applies: isChangeListLong, evaluate: evaluateLongChangeList } },
  txnRead: {
    evaluate: (tables, { ops }) => readTxn(tables, ops),
    long: {
      applies: (tables, { ops }) => txnReadsLargeTrees(tables, ops),
      evaluate: (tables, { ops }) => readLongTxn(tables, ops),
    },
  },

  nodes: inSteps(nodes, (tables) => tables.nodes.size > singleTurnRowsMax),
  services: inSteps(services, (tables) => tables.services.size > singleTurnRowsMax),
  serviceInstances: inSteps<"serviceInstances">(withDefaults(serviceInstances, mergeInstanceDefaults), isInstanceListLong),
  checkedInstances: inSteps<"checkedInstances">(withDefaults(checkServiceNodes, mergeInstanceDefaults), isInstanceListLong),
  nodeServices: inSteps<"nodeServices">(withDefaults(nodeServices, mergeNodeServicesDefaults), (tables, query) => {
    const { node } = findNode(tables, query.node);
    return node !== undefined && tables.services.exceeds(singleTurnRowsMax, undefined, caseInsensitiveKey(node.node));
  }),
  nodeChecks: inSteps(nodeChecks, (tables, { node }) =>
    tables.checks.exceeds(singleTurnRowsMax, "instance", caseInsensitiveKey(node)),
  ),
  serviceChecks: inSteps(serviceChecks, (tables, { service }) =>
    tables.checks.exceeds(singleTurnRowsMax, "service", caseInsensitiveKey(service)),
  ),
  checksInState: inSteps(checksInState, (tables, { state }) =>
    state === "any"
      ? tables.checks.size > singleTurnRowsMax
      : tables.checks.exceeds(singleTurnRowsMax, "status", caseInsensitiveKey(state)),
  ),
  checksSince: inSteps(checksWithStatusTime, (tables, query) => hasLongResult(tables, baseQueryOfChecksSince(query))),
  nodeInfo: atOnce(nodeInfo, (tables, { node }) =>
    [tables.services, tables.checks].some((table) => table.exceeds(singleTurnRowsMax, undefined, caseInsensitiveKey(node))),
  ),
  nodeDump: ofDump(),
  serviceDump: ofDump(),
  byAddress: short((tables, { address }, resultFilter) => byAddress(tables, address, resultFilter)),
  usage: short(usage),
  outages: short((tables, _query, resultFilter) => outages(tables, resultFilter)),

  session: short(session),
  sessions: atOnce(sessions, (tables) => tables.sessions.size > singleTurnRowsMax),
  nodeSessions: atOnce(nodeSessions, (tables, { node }) =>
    tables.sessions.exceeds(singleTurnRowsMax, "node", caseInsensitiveKey(node)),
  ),
  coordinate: short(coordinate),
  coordinates: atOnce(coordinates, (tables) => tables.coordinates.size > singleTurnRowsMax),

  preparedQuery: short((tables, { id }, resultFilter) => preparedQuery(tables, id, resultFilter)),
  preparedLookup: short((tables, { idOrName }, resultFilter) => resolvePreparedQuery(tables, idOrName, resultFilter)),
  preparedQueries: inSteps(
    (tables, _query, resultFilter) => preparedQueries(tables, resultFilter),
    (tables) => tables.preparedQueries.size * preparedQueryJsonLengthMax > singleTurnBytesMax,
  ),
  preparedInstances: inSteps<"preparedInstances">(preparedInstances, isInstanceListLong),

  configEntry: short(queryConfigEntry),
  configEntries: inSteps(queryConfigEntries, isConfigEntryListLong),
  discoveryChain: short(discoveryChain),
  serviceConfig: short(queryServiceConfig),
  gatewayServices: inSteps(
    (tables, { gateway }, resultFilter) => gatewayServices(tables, gateway, resultFilter),
    (tables, { gateway }) => isGatewayServiceListLong(tables, gateway, false),
  ),
  gatewayDump: inSteps(
    (tables, { gateway }, resultFilter) => gatewayDump(tables, gateway, resultFilter),
    (tables, { gateway }) => isGatewayServiceListLong(tables, gateway, true),
  ),
  intention: short(intention),
  intentions: inSteps<"intentions">(intentions, isIntentionListLong),
  intentionMatch: inSteps<"intentionMatch">(intentionMatch, isIntentionListLong),
  intentionCheck: short(intentionCheck),
  caRoots: short(queryCaRoots),

  aclToken: ofAclRecord(),
  aclTokens: ofAclList(),
  aclPolicy: ofAclRecord(),
  aclPolicies: ofAclList(),
  aclRole: ofAclRecord(),
  aclRoles: ofAclList(),
  aclAuthMethod: ofAclRecord(),
  aclAuthMethods: ofAclList(),
  aclBindingRule: ofAclRecord(),
  aclBindingRules: ofAclList(),
  aclGrants: ofAclRecord(),
  aclExpiring: ofAclRecord(),
  aclResetIndex: ofAclRecord(),
  aclIsRevoked: ofAclRecord(),
};

const definitionOf = (query: Query) => definitions[query.kind] as unknown as QueryDefinition<QueryKind>;

/** Throws `rejected` with Consul's text for an invalid filter or session ID. */
export function evaluate<Kind extends QueryKind>(
  tables: Tables,
  query: QueryOf<Kind>,
  resultFilter?: ResultFilter,
): Evaluation<QueryResults[Kind]> {
  try {
    const evaluation = definitionOf(query).evaluate(tables, query, resultFilter) as Evaluation<QueryResults[Kind]>;
    // Clients take the index of a key's answer for its ModifyIndex, and give it to check-and-set.
    if (query.kind === "kvGet" && evaluation.result !== undefined) return evaluation;
    const index = lowestIndex(tables);
    return evaluation.index < index ? { ...evaluation, index } : evaluation;
  } catch (error) {
    if (error instanceof CommandRejected) throw new AgentError("rejected", { message: error.message, cause: error });
    throw error;
  }
}

export function hasLongResult(tables: Tables, query: Query): boolean {
  if ("filter" in query && isCostly(query.filter))
    return query.kind !== "nodeServices" || findNode(tables, query.node).node !== undefined;
  const { long } = definitionOf(query);
  return long !== "never" && long.applies(tables, query);
}

/** Undefined if the answer is short. */
export function evaluateLong(tables: Tables, query: Query, resultFilter?: ResultFilter): StreamedEvaluation | undefined {
  const { long } = definitionOf(query);
  if (long === "never" || !hasLongResult(tables, query)) return undefined;
  const evaluation = long.evaluate(tables, query, resultFilter);
  const lowest = lowestIndex(tables);
  if (lowest === 0) return evaluation;
  return {
    ...evaluation,
    *items() {
      return Math.max(lowest, yield* evaluation.items());
    },
  };
}

/**
 * Restored rows keep their indexes. If answers did too, a watcher that was between two requests
 * would ask with a higher index, and sleep through the restore.
 */
export function lowestIndex(tables: Tables): LogIndex {
  return tables.indexOf(topics.restore) ?? 0;
}

function short<Kind extends QueryKind>(read: QueryDefinition<Kind>["evaluate"]): QueryDefinition<Kind> {
  return { evaluate: read, long: "never" };
}

/** For rows that are selected in steps. The same steps make a short answer and a long one. */
function inSteps<Kind extends QueryKind>(
  select: Reader<Kind, DeferredEvaluation<QueryResults[Kind]>>,
  applies: Reader<Kind, boolean>,
): QueryDefinition<Kind> {
  return {
    evaluate: (tables, query, resultFilter) => finishEvaluation(select(tables, query, resultFilter)),
    long: { applies, evaluate: (tables, query, resultFilter) => itemByItem(select(tables.frozen(), query, resultFilter)) },
  };
}

/** For rows that are quick to find, although writing them out may take long. */
function atOnce<Kind extends QueryKind>(
  read: QueryDefinition<Kind>["evaluate"],
  applies: Reader<Kind, boolean>,
): QueryDefinition<Kind> {
  function* known<Result>(result: Result): Steps<Result> {
    yield;
    return result;
  }
  const evaluateItems: Reader<Kind, StreamedEvaluation> = (tables, query, resultFilter) => {
    const evaluation = read(tables, query, resultFilter);
    return itemByItem({ ...evaluation, result: known(evaluation.result) });
  };
  return { evaluate: read, long: { applies, evaluate: evaluateItems } };
}

/** An answer that is no list is its own only item. */
function itemByItem({ index, result, watchTopics, invalidationTopics }: DeferredEvaluation<unknown>): StreamedEvaluation {
  return {
    watchTopics,
    invalidationTopics,
    *items() {
      const found = yield* result;
      if (Array.isArray(found)) yield* found;
      else if (found !== undefined) yield found;
      return index;
    },
    release: () => {},
  };
}

/** After this many rows that show nothing, other work gets its turn. */
const silentRowsMax = 256;

function ofDump<Kind extends "nodeDump" | "serviceDump">(): QueryDefinition<Kind> {
  return {
    evaluate: (tables, query, resultFilter) =>
      dumpNodesOrServicesAtOnce(tables, query, resultFilter) as Evaluation<QueryResults[Kind]>,
    long: {
      applies: (tables) => tables.nodes.size + tables.services.size + tables.checks.size > singleTurnRowsMax,
      evaluate(tables, query, resultFilter) {
        const { index, watchTopics, items } = dumpNodesOrServicesLazily(tables, query, true, resultFilter);
        function* visible(): Generator<unknown, number> {
          let silent = 0;
          for (const item of items) if (item !== undefined || ++silent % silentRowsMax === 0) yield item;
          return index;
        }
        return { watchTopics, invalidationTopics: [], items: visible, release: () => {} };
      },
    },
  };
}

function ofAclRecord<Kind extends AclQuery["kind"]>(): QueryDefinition<Kind> {
  return short((tables, query) => evaluateAcl(tables, query as AclQuery) as Evaluation<QueryResults[Kind]>);
}

function ofAclList<Kind extends AclListQueryKind>(): QueryDefinition<Kind> {
  return {
    ...ofAclRecord<Kind>(),
    long: { applies: isAclListLong, evaluate: (tables, query) => itemByItem(longAclList(tables.frozen(), query)) },
  };
}
