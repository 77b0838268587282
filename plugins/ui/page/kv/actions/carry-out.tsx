import { messageOf } from "../../../../../core/errors/errors.ts";
import { displayName } from "../../base/messages.ts";
import type { Operation } from "../store/operations.ts";
import { progress, transactInBatches } from "../store/store.ts";
import { t } from "./messages.ts";

/**
 * Rejects unless all operations succeed. `onEnd` is always called, with the number that succeeded.
 */
export async function runOperations(operations: readonly Operation[], onEnd?: (done: number) => void): Promise<void> {
  const { done, changedKey, error } = await transactInBatches(operations);
  onEnd?.(done);
  if (done === operations.length) return;
  if (done === 0 && changedKey === undefined) throw error;
  const reason = changedKey === undefined ? messageOf(error) : t.changedMeanwhile(displayName(changedKey));
  throw new Error(`${t.stopped({ done, all: operations.length })} ${reason}`);
}

export function Progress() {
  return progress.value === undefined ? null : <progress aria-label={t.progress} value={progress.value} />;
}
