/**
 * The records that say how callers find and reach services: prepared-queries.ts,
 * config-entries.ts, intentions.ts and connect-ca.ts. The proposer validates a record by itself.
 * These files check that it fits the others.
 */
import { unreachable } from "../types/errors.ts";
import type { LogIndex } from "../types/ids.ts";
import type { Command, CommandResult } from "./commands.ts";
import { configEntries, configEntry, deleteConfigEntry, putConfigEntry, serviceConfig } from "./config-entries.ts";
import { caRoots, createCa, replaceCa } from "./connect-ca.ts";
import { discoveryChain } from "./discovery-chain.ts";
import { intention, intentionCheck, intentionMatch, intentions } from "./evaluate-intentions.ts";
import { preparedInstances, preparedLookup, preparedQueries, preparedQuery } from "./evaluate-prepared.ts";
import { deleteIntention, findIntention, intentionBetween, putIntention, replaceIntentions } from "./intentions.ts";
import { finished } from "./plain-table.ts";
import { deletePreparedQuery, putPreparedQuery } from "./prepared-queries.ts";
import type { Evaluation } from "./queries.ts";
import type { RoutingAnswers, RoutingCommand, RoutingQuery } from "./routing-records.ts";
import type { Sight } from "./sight.ts";
import type { Tables } from "./tables.ts";

/** Opens the journal, so a command may write first and be refused afterwards. */
export function applyRouting(tables: Tables, index: LogIndex, command: RoutingCommand): CommandResult {
  tables.journal.begin();
  const result = apply(tables, index, command);
  tables.commit();
  return result;
}

function apply(tables: Tables, index: LogIndex, command: RoutingCommand): CommandResult {
  switch (command.kind) {
    case "preparedQueryPut":
      return { kind: "stored", id: putPreparedQuery(tables, index, command) };
    case "preparedQueryDelete":
      return { kind: "took", effect: deletePreparedQuery(tables, index, command.id) };
    case "configEntryPut":
      return { kind: "took", effect: putConfigEntry(tables, index, command) };
    case "configEntryDelete":
      return { kind: "took", effect: deleteConfigEntry(tables, index, command) };
    case "intentionPut":
      return { kind: "stored", id: putIntention(tables, index, command) };
    case "intentionDelete":
      return { kind: "took", effect: deleteIntention(tables, index, findIntention(tables, command.id)) };
    case "intentionDeleteBetween":
      return { kind: "took", effect: deleteIntention(tables, index, intentionBetween(tables, command)) };
    case "intentionsReplace":
      return { kind: "took", effect: replaceIntentions(tables, index, command) };
    case "caCreate":
      return { kind: "took", effect: createCa(tables, index, command) };
    case "caReplace":
      return { kind: "took", effect: replaceCa(tables, index, command.ca, command.index) };
    default:
      return unreachable(command);
  }
}

export function evaluateRouting(
  tables: Tables,
  query: RoutingQuery,
  sight?: Sight,
): Evaluation<RoutingAnswers[keyof RoutingAnswers]> {
  switch (query.kind) {
    case "preparedQuery":
      return preparedQuery(tables, query.id, sight);
    case "preparedQueries":
      return finished(preparedQueries(tables, sight));
    case "preparedLookup":
      return preparedLookup(tables, query.idOrName, sight);
    case "preparedInstances":
      return finished(preparedInstances(tables, query, sight));
    case "configEntry":
      return configEntry(tables, query, sight);
    case "configEntries":
      return finished(configEntries(tables, query, sight));
    case "discoveryChain":
      return discoveryChain(tables, query);
    case "serviceConfig":
      return serviceConfig(tables, query, sight);
    case "intention":
      return intention(tables, query.id, sight);
    case "intentions":
      return finished(intentions(tables, query, sight));
    case "intentionMatch":
      return finished(intentionMatch(tables, query));
    case "intentionCheck":
      return intentionCheck(tables, query);
    case "caRoots":
      return caRoots(tables);
    default:
      return unreachable(query);
  }
}

const globalKinds: ReadonlySet<Command["kind"]> = new Set([
  "configEntryPut",
  "configEntryDelete",
  "intentionPut",
  "intentionDelete",
  "intentionDeleteBetween",
  "intentionsReplace",
]);

/** True if the primary datacenter carries the command out, and the others copy its effect. */
export function isGlobal({ kind }: Command): boolean {
  return globalKinds.has(kind);
}
