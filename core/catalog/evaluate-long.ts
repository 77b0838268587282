/**
 * Answers that are too long to be made at once: a listing of a million keys would keep everybody
 * else waiting for seconds. They are read item by item while commands are applied, and still show a
 * single state. That works because the key-value table is frozen in O(1), and because rows of the
 * other tables are never changed, only replaced.
 */
import type { LogIndex } from "../types/ids.ts";
import type { Steps } from "../types/steps.ts";
import { atLeastOne } from "./at-least-one.ts";
import { areEntriesLong, configEntries } from "./config-entries.ts";
import { type Dump, dump, nodeInfo } from "./dumps.ts";
import { areIntentionsLong, intentionMatch, intentions } from "./evaluate-intentions.ts";
import { preparedInstances, preparedQueries } from "./evaluate-prepared.ts";
import { evaluate, keyGroups } from "./evaluate.ts";
import { isAclListLong, longAclList } from "./evaluate-acl.ts";
import { checksInState, findNode, nodeChecks, nodes, nodeServices, serviceChecks, services } from "./evaluate-catalog.ts";
import { areChangesLong, kvHistory, longChanges } from "./evaluate-changes.ts";
import { areInstancesLong, checkedInstances, gatewayDump, serviceInstances } from "./evaluate-instances.ts";
import { isCostly } from "./filter.ts";
import { areLinksLong, gatewayServices } from "./gateways.ts";
import type { FrozenKv } from "./kv-table.ts";
import { queryCharactersMax, shortBytesMax, shortRowsMax } from "../types/work-limits.ts";
import type { LongEvaluation, Query, QueryOf, Selecting } from "./queries.ts";
import { checksSince, underlying } from "./since.ts";
import { foldedKey } from "./table.ts";
import type { Tables } from "./tables.ts";
import { isLongTxn, readLongTxn } from "./txn-read.ts";
import { topics } from "./watch.ts";
import type { Sight } from "./sight.ts";

/** After this many rows that show nothing, other work gets its turn. */
const silentRowsMax = 256;

/** Depends on how many rows must be read, even if a filter leaves few of them. */
export function isLong(tables: Tables, query: Query): boolean {
  if ("filter" in query && isCostly(query.filter))
    return query.kind !== "nodeServices" || findNode(tables, query.node).node !== undefined;
  switch (query.kind) {
    case "kvList":
      return tables.kv.exceeds(query.prefix, { rows: shortRowsMax, bytes: shortBytesMax });
    case "kvKeys":
      return tables.kv.exceeds(query.prefix, { rows: shortRowsMax, bytes: Number.POSITIVE_INFINITY });
    case "kvHistory":
      return (
        kvHistory(tables, query).answer.reduce((bytes, { key, value }) => bytes + key.length + value.length, 0) > shortBytesMax
      );
    case "changes":
      return areChangesLong(tables, query);
    case "intentions":
    case "intentionMatch":
      return areIntentionsLong(tables, query);
    case "configEntries":
      return areEntriesLong(tables, query);
    case "nodes":
      return tables.nodes.size > shortRowsMax;
    case "services":
      return tables.services.size > shortRowsMax;
    case "sessions":
      return tables.sessions.size > shortRowsMax;
    case "checksInState":
      return query.state === "any"
        ? tables.checks.size > shortRowsMax
        : tables.checks.exceeds(shortRowsMax, "status", query.state);
    case "checksSince":
      return isLong(tables, underlying(query));
    case "serviceChecks":
      return tables.checks.exceeds(shortRowsMax, "service", foldedKey(query.service));
    case "nodeChecks":
      return tables.checks.exceeds(shortRowsMax, "instance", foldedKey(query.node));
    case "nodeServices": {
      const { node } = findNode(tables, query.node);
      return node !== undefined && tables.services.exceeds(shortRowsMax, undefined, foldedKey(node.node));
    }
    case "nodeInfo": {
      const node = foldedKey(query.node);
      return tables.services.exceeds(shortRowsMax, undefined, node) || tables.checks.exceeds(shortRowsMax, undefined, node);
    }
    case "nodeDump":
    case "serviceDump":
      return tables.nodes.size + tables.services.size + tables.checks.size > shortRowsMax;
    case "preparedQueries":
      return tables.preparedQueries.size * queryCharactersMax > shortBytesMax;
    case "preparedInstances":
    case "serviceInstances":
    case "checkedInstances":
      return areInstancesLong(tables, query);
    case "gatewayServices":
    case "gatewayDump":
      return areLinksLong(tables, query.gateway, query.kind === "gatewayDump");
    case "txnRead":
      return isLongTxn(tables, query.ops);
    case "aclTokens":
    case "aclPolicies":
    case "aclRoles":
    case "aclAuthMethods":
    case "aclBindingRules":
      return isAclListLong(tables, query);
    default:
      return false;
  }
}

export function evaluateLong(tables: Tables, query: Query, sight?: Sight): LongEvaluation | undefined {
  if (!isLong(tables, query)) return undefined;
  switch (query.kind) {
    case "kvList":
      return listing(tables, query.prefix, (frozen) => records(frozen, query.prefix, sight));
    case "kvKeys":
      return listing(tables, query.prefix, (frozen) => keys(frozen, query, sight));
    case "nodeDump":
    case "serviceDump":
      return dumping(dump(tables, query, true, sight));
    case "txnRead":
      return readLongTxn(tables, query.ops);
    case "intentions":
      return selecting(intentions(tables.frozen(), query, sight));
    case "intentionMatch":
      return selecting(intentionMatch(tables.frozen(), query));
    case "nodeServices":
      return selecting(asItem(nodeServices(tables.frozen(), query, sight)));
    case "nodeInfo": {
      const { answer, ...evaluation } = nodeInfo(tables, query, sight);
      return selecting(asItem({ ...evaluation, answer: done(answer) }));
    }
    case "nodes":
      return selecting(nodes(tables.frozen(), query, sight));
    case "services":
      return selecting(services(tables.frozen(), query, sight));
    case "checksInState":
      return selecting(checksInState(tables.frozen(), query, sight));
    case "checksSince":
      return selecting(checksSince(tables.frozen(), query, sight));
    case "serviceChecks":
      return selecting(serviceChecks(tables.frozen(), query, sight));
    case "nodeChecks":
      return selecting(nodeChecks(tables.frozen(), query, sight));
    case "gatewayServices":
      return selecting(gatewayServices(tables.frozen(), query.gateway, sight));
    case "gatewayDump":
      return selecting(gatewayDump(tables.frozen(), query.gateway, sight));
    case "serviceInstances":
      return selecting(serviceInstances(tables.frozen(), query, sight));
    case "checkedInstances":
      return selecting(checkedInstances(tables.frozen(), query, sight));
    case "configEntries":
      return selecting(configEntries(tables.frozen(), query, sight));
    case "preparedQueries":
      return selecting(preparedQueries(tables, sight));
    case "preparedInstances":
      return selecting(preparedInstances(tables.frozen(), query, sight));
    case "changes":
      return longChanges(tables, query, sight);
    case "kvHistory":
    case "sessions": {
      const { answer, ...evaluation } = evaluate<"kvHistory" | "sessions">(tables, query, sight);
      return selecting({ ...evaluation, answer: done(answer) });
    }
    case "aclTokens":
    case "aclPolicies":
    case "aclRoles":
    case "aclAuthMethods":
    case "aclBindingRules":
      return selecting(longAclList(tables.frozen(), query));
    default:
      return undefined;
  }
}

/** First selects the rows, in turns, and then yields them one by one. */
function selecting({ index, answer, wakes, stales }: Selecting<readonly unknown[]>): LongEvaluation {
  return {
    wakes,
    stales,
    *items() {
      yield* yield* answer;
      return index;
    },
    release: () => {},
  };
}

/** Makes the only item of an answer that is no list. */
function asItem<Answer>({ answer, ...evaluation }: Selecting<Answer | undefined>): Selecting<readonly Answer[]> {
  const items = function* (): Steps<readonly Answer[]> {
    const found = yield* answer;
    return found === undefined ? [] : [found];
  };
  return { ...evaluation, answer: items() };
}

/** The steps for an answer that there is already. */
function* done<Answer>(answer: Answer): Steps<Answer> {
  yield;
  return answer;
}

function dumping({ index, wakes, items }: Dump): LongEvaluation {
  return {
    wakes,
    stales: [],
    *items() {
      let silent = 0;
      for (const item of items) if (item !== undefined || ++silent % silentRowsMax === 0) yield item;
      return index;
    },
    release: () => {},
  };
}

/** `read` yields the items, and returns the latest ModifyIndex among them. */
function listing(tables: Tables, prefix: string, read: (frozen: FrozenKv) => Generator<unknown, LogIndex>): LongEvaluation {
  const frozen = tables.kv.freeze();
  const { kvIndex } = tables;
  return {
    wakes: [topics.kvPrefix(prefix)],
    stales: prefix === "" ? [] : [topics.tombstones],
    *items() {
      const latest = yield* read(frozen);
      return prefix === "" ? atLeastOne(kvIndex) : yield* withDeletions(frozen, prefix, latest);
    },
    release: () => frozen.release(),
  };
}

function* records(frozen: FrozenKv, prefix: string, sight?: Sight): Generator<unknown, LogIndex> {
  let latest = 0;
  for (const record of frozen.records(prefix)) {
    if (record.modifyIndex > latest) latest = record.modifyIndex;
    yield sight?.key(record.key, record.modifyIndex) === false ? undefined : record;
  }
  return latest;
}

function* keys(frozen: FrozenKv, { prefix, separator }: QueryOf<"kvKeys">, sight?: Sight): Generator<unknown, LogIndex> {
  let latest = 0;
  let silent = 0;
  const shownFor = keyGroups(prefix, separator);
  for (const [key, modifyIndex] of frozen.keys(prefix)) {
    if (modifyIndex > latest) latest = modifyIndex;
    const shown = sight?.key(key, modifyIndex) === false ? undefined : shownFor(key);
    if (shown === undefined && ++silent % silentRowsMax !== 0) continue;
    yield shown;
  }
  return latest;
}

function* withDeletions(frozen: FrozenKv, prefix: string, latest: LogIndex): Generator<undefined, LogIndex> {
  let last = latest;
  let seen = 0;
  for (const deletion of frozen.deletions(prefix)) {
    if (deletion > last) last = deletion;
    if (++seen % silentRowsMax === 0) yield undefined;
  }
  return last;
}
