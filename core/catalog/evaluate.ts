/**
 * Evaluates queries: returns the answer, its index, and the topics that may change them.
 *
 * The index belongs to the narrowest thing that Consul 1.8 tracks: a key, everything under a prefix
 * (including deletions), a service, or a table. `wakes` names the topics that a waiting reader
 * waits for. Where Consul reports the index of something wider, that goes into `stales`.
 */
import { AgentError } from "../types/errors.ts";
import type { LogIndex } from "../types/ids.ts";
import { nodeInfo, wholeDump } from "./dumps.ts";
import { findSession } from "./kv.ts";
import { finished } from "./plain-table.ts";
import type { Answers, Evaluation, Query, QueryKind, QueryOf, Topic } from "./queries.ts";
import type { KvRecord } from "./records.ts";
import { Refusal } from "./refusal.ts";
import { atLeastOne } from "./at-least-one.ts";
import { evaluateAcl } from "./evaluate-acl.ts";
import { checksInState, nodeChecks, nodes, nodeServices, serviceChecks, services } from "./evaluate-catalog.ts";
import { changes, kvHistory, kvHistoryRules } from "./evaluate-changes.ts";
import { byAddress, checkedInstances, gatewayDump, serviceInstances } from "./evaluate-instances.ts";
import { gatewayServices } from "./gateways.ts";
import { checksSince } from "./since.ts";
import { foldedKey } from "./table.ts";
import type { Tables } from "./tables.ts";
import { readTxn } from "./txn-read.ts";
import type { AclQuery } from "./acl-records.ts";
import { evaluateRouting } from "./routing.ts";
import { usage } from "./usage.ts";
import { idKey } from "./uuid.ts";
import { topics } from "./watch.ts";
import type { Sight } from "./sight.ts";

const none: readonly Topic[] = [];
const anyKey: readonly Topic[] = [topics.kv];
/** Touched when tombstones are added, and when they are reaped. */
const anyTombstone: readonly Topic[] = [topics.tombstones];
const anySession: readonly Topic[] = [topics.sessions];
const anyCoordinate: readonly Topic[] = [topics.coordinates];

/** Throws `rejected` with Consul's text for an invalid filter or session ID. */
export function evaluate<Kind extends QueryKind>(tables: Tables, query: QueryOf<Kind>, sight?: Sight): Evaluation<Answers[Kind]> {
  try {
    return evaluateAny(tables, query, sight) as Evaluation<Answers[Kind]>;
  } catch (error) {
    if (error instanceof Refusal) throw new AgentError("rejected", { message: error.message, cause: error });
    throw error;
  }
}

function evaluateAny(tables: Tables, query: Query, sight?: Sight): Evaluation<Answers[QueryKind]> {
  switch (query.kind) {
    case "kvGet":
      return kvGet(tables, query.key);
    case "kvList":
      return kvList(tables, query.prefix, sight);
    case "kvKeys":
      return kvKeys(tables, query.prefix, query.separator, sight);
    case "kvHistoryRules":
      return kvHistoryRules(tables);
    case "kvHistory":
      return kvHistory(tables, query);
    case "changes":
      return changes(tables, query, sight);
    case "nodes":
      return finished(nodes(tables, query, sight));
    case "services":
      return finished(services(tables, query, sight));
    case "serviceInstances":
      return finished(serviceInstances(tables, query, sight));
    case "nodeServices":
      return finished(nodeServices(tables, query, sight));
    case "nodeChecks":
      return finished(nodeChecks(tables, query, sight));
    case "serviceChecks":
      return finished(serviceChecks(tables, query, sight));
    case "checksInState":
      return finished(checksInState(tables, query, sight));
    case "checkedInstances":
      return finished(checkedInstances(tables, query, sight));
    case "gatewayServices":
      return finished(gatewayServices(tables, query.gateway, sight));
    case "gatewayDump":
      return finished(gatewayDump(tables, query.gateway, sight));
    case "checksSince":
      return finished(checksSince(tables, query, sight));
    case "nodeInfo":
      return nodeInfo(tables, query, sight);
    case "nodeDump":
    case "serviceDump":
      return wholeDump(tables, query, sight);
    case "session":
      return session(tables, query.id, sight);
    case "sessions":
      return sessions(tables, sight);
    case "nodeSessions":
      return nodeSessions(tables, query.node, sight);
    case "coordinates":
      return coordinates(tables, sight);
    case "coordinate":
      return coordinate(tables, query.node, sight);
    case "txnRead":
      return readTxn(tables, query.ops);
    case "usage":
      return usage(tables);
    case "byAddress":
      return byAddress(tables, query.address, sight);
    default:
      return isAclQuery(query) ? evaluateAcl(tables, query) : evaluateRouting(tables, query, sight);
  }
}

function isAclQuery(query: Query): query is AclQuery {
  return query.kind.startsWith("acl");
}

function session(tables: Tables, id: string, sight?: Sight): Evaluation<Answers["session"]> {
  const found = findSession(tables, id);
  const answer = found && sight?.session(found) !== false ? found : undefined;
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return { index, answer, wakes: [topics.session(idKey(id))], stales: anySession };
}

function sessions(tables: Tables, sight?: Sight): Evaluation<Answers["sessions"]> {
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return {
    index,
    answer: tables.sessions.rows().filter((row) => sight?.session(row) !== false),
    wakes: anySession,
    stales: none,
  };
}

function nodeSessions(tables: Tables, node: string, sight?: Sight): Evaluation<Answers["nodeSessions"]> {
  const answer = tables.sessions.by("node", foldedKey(node)).filter((row) => sight?.session(row) !== false);
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return { index, answer, wakes: [topics.nodeSessions(node)], stales: anySession };
}

function coordinates(tables: Tables, sight?: Sight): Evaluation<Answers["coordinates"]> {
  const index = atLeastOne(tables.maxIndex(topics.coordinates));
  return {
    index,
    answer: tables.coordinates.rows().filter((row) => sight?.coordinate(row) !== false),
    wakes: anyCoordinate,
    stales: none,
  };
}

function coordinate(tables: Tables, node: string, sight?: Sight): Evaluation<Answers["coordinate"]> {
  const answer = tables.coordinates.rows(foldedKey(node)).filter((row) => sight?.coordinate(row) !== false);
  const index = atLeastOne(tables.maxIndex(topics.coordinates));
  return { index, answer, wakes: [topics.coordinate(node)], stales: anyCoordinate };
}

function kvGet(tables: Tables, key: string): Evaluation<KvRecord | undefined> {
  const answer = tables.kv.get(key);
  const wakes = [topics.kvKey(key)];
  if (answer === undefined) return { index: atLeastOne(tables.kvIndex), answer, wakes, stales: anyKey };
  return { index: answer.modifyIndex, answer, wakes, stales: none };
}

function kvList(tables: Tables, prefix: string, sight?: Sight): Evaluation<readonly KvRecord[]> {
  const answer: KvRecord[] = [];
  let latest = 0;
  tables.kv.scan(prefix, (record) => {
    if (sight?.key(record.key, record.modifyIndex) !== false) answer.push(record);
    if (record.modifyIndex > latest) latest = record.modifyIndex;
  });
  return kvListing(tables, prefix, latest, answer);
}

function kvKeys(tables: Tables, prefix: string, separator: string, sight?: Sight): Evaluation<readonly string[]> {
  const answer: string[] = [];
  let latest = 0;
  const shownFor = keyGroups(prefix, separator);
  tables.kv.scanKeys(prefix, (key, modifyIndex) => {
    if (modifyIndex > latest) latest = modifyIndex;
    const shown = sight?.key(key, modifyIndex) === false ? undefined : shownFor(key);
    if (shown !== undefined) answer.push(shown);
  });
  return kvListing(tables, prefix, latest, answer);
}

/**
 * Returns a function that must be called with each key in order. It returns the text that a listing
 * shows for the key, or undefined. With a separator, the keys of a group are shown once, at the
 * first of them, up to the separator.
 */
export function keyGroups(prefix: string, separator: string): (key: string) => string | undefined {
  if (separator === "") return (key) => key;
  let group: string | undefined;
  return (key) => {
    // Keys come in order, so the keys of a group follow one another.
    if (group !== undefined && key.startsWith(group)) return undefined;
    const end = key.indexOf(separator, prefix.length);
    group = end < 0 ? undefined : key.slice(0, end + separator.length);
    return group ?? key;
  };
}

function kvListing<Answer>(tables: Tables, prefix: string, latest: LogIndex, answer: Answer): Evaluation<Answer> {
  const wakes = [topics.kvPrefix(prefix)];
  if (prefix === "") return { index: atLeastOne(tables.kvIndex), answer, wakes, stales: none };
  const deletion = tables.kv.lastDeletion(prefix); // evaluate-long.ts follows the same rule
  if (deletion > latest) return { index: deletion, answer, wakes, stales: anyTombstone };
  if (latest === 0) return { index: atLeastOne(tables.kvIndex), answer, wakes, stales: anyKey };
  return { index: latest, answer, wakes, stales: anyTombstone };
}
