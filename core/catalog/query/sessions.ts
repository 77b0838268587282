/** The queries about sessions and network coordinates. */
import { findSession } from "../apply/kv.ts";
import { type Answers, atLeastOne, type Evaluation, type QueryOf, type Topic } from "../model/queries.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { caseInsensitiveKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { idKey } from "../model/uuid.ts";
import { topics } from "../tables/watch.ts";

const none: readonly Topic[] = [];
const anySession: readonly Topic[] = [topics.sessions];
const anyCoordinate: readonly Topic[] = [topics.coordinates];

export function session(tables: Tables, { id }: QueryOf<"session">, resultFilter?: ResultFilter): Evaluation<Answers["session"]> {
  const found = findSession(tables, id);
  const answer = found && resultFilter?.session(found) !== false ? found : undefined;
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return { index, answer, wakes: [topics.session(idKey(id))], stales: anySession };
}

export function sessions(
  tables: Tables,
  _query: QueryOf<"sessions">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["sessions"]> {
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return {
    index,
    answer: tables.sessions.rows().filter((row) => resultFilter?.session(row) !== false),
    wakes: anySession,
    stales: none,
  };
}

export function nodeSessions(
  tables: Tables,
  { node }: QueryOf<"nodeSessions">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["nodeSessions"]> {
  const answer = tables.sessions.by("node", caseInsensitiveKey(node)).filter((row) => resultFilter?.session(row) !== false);
  const index = atLeastOne(tables.maxIndex(topics.sessions));
  return { index, answer, wakes: [topics.nodeSessions(node)], stales: anySession };
}

export function coordinates(
  tables: Tables,
  _query: QueryOf<"coordinates">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["coordinates"]> {
  const index = atLeastOne(tables.maxIndex(topics.coordinates));
  return {
    index,
    answer: tables.coordinates.rows().filter((row) => resultFilter?.coordinate(row) !== false),
    wakes: anyCoordinate,
    stales: none,
  };
}

export function coordinate(
  tables: Tables,
  { node }: QueryOf<"coordinate">,
  resultFilter?: ResultFilter,
): Evaluation<Answers["coordinate"]> {
  const answer = tables.coordinates.rows(caseInsensitiveKey(node)).filter((row) => resultFilter?.coordinate(row) !== false);
  const index = atLeastOne(tables.maxIndex(topics.coordinates));
  return { index, answer, wakes: [topics.coordinate(node)], stales: anyCoordinate };
}
