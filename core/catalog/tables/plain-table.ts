/** The common parts of tables that have one topic for all their rows. */
import type { LogIndex } from "../../types/ids.ts";
import { deepEqual } from "../../types/same.ts";
import { finish } from "../../types/steps.ts";
import { atLeastOne, type Evaluation, type Selecting, type Topic } from "../model/queries.ts";
import type { Indexed } from "../model/records.ts";
import type { Tables } from "./tables.ts";

/** The row that replaces `before` at `index`. Undefined if the fields are the same. */
export function successorOf<Fields extends object>(
  before: Indexed | undefined,
  fields: Fields,
  index: LogIndex,
): (Fields & Indexed) | undefined {
  const after = { ...fields, createIndex: before?.createIndex ?? index, modifyIndex: index };
  return before !== undefined && deepEqual({ ...before, modifyIndex: index }, after) ? undefined : after;
}

/** An answer that only `topic` changes. */
export function underTopic<Answer>(tables: Tables, topic: Topic, answer: Answer): Evaluation<Answer> {
  return { index: atLeastOne(tables.maxIndex(topic)), answer, wakes: [topic], stales: [] };
}

export function finished<Answer>(selecting: Selecting<Answer>): Evaluation<Answer> {
  return { ...selecting, answer: finish(selecting.answer) };
}
