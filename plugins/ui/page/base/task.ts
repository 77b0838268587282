/**
 * A task is what one press of a button does. All work of several writes goes through its `forEach`,
 * which shows the progress, stops at Cancel and says how far it got. `runTask` in
 * parts/dialog.tsx starts one.
 */
import { signal } from "@preact/signals";
import { cacheScope } from "./agent.ts";
import { isOutcomeUnknown } from "./api.ts";
import { defineMessages, formatCount } from "./messages.ts";

const t = defineMessages(
  {
    cancelled: "Cancelled.",
    unchanged: "Nothing has changed.",
    stopped: ({ done, all }: Count) => `Stopped after ${formatCount(done)} of ${formatCount(all)} changes.`,
  },
  {
    cancelled: "已取消。",
    unchanged: "未做任何修改。",
    stopped: ({ done, all }) => `完成 ${formatCount(done)} / ${formatCount(all)} 项修改后停止。`,
  },
);

export type Count = Readonly<Record<"done" | "all", number>>;

export interface Outcome {
  /** The number of items that have succeeded. */
  readonly done: number;
  /** The number of further items that may have succeeded, because their response was lost. */
  readonly uncertain: number;
}

export interface Task {
  /** Cancel, the end of the task's dialog, and another datacenter or token all make this true. */
  isCancelled(): boolean;
  /** Closes the dialog from which the task began, and never a later one. */
  closeDialog(): void;
  /**
   * Writes one batch after the other, and calls `onEnd` however that ends. Rejects at the first
   * failure, or before the next batch once the task is cancelled. The error's `progress` says how
   * far it got.
   */
  forEach<Batch extends readonly unknown[]>(
    batches: readonly Batch[],
    write: (batch: Batch) => Promise<unknown>,
    onEnd?: (outcome: Outcome) => void,
  ): Promise<void>;
}

/** The tasks that are in the middle of several batches, by the controller that cancels them. */
export const taskProgress = signal<ReadonlyMap<AbortController, Count>>(new Map());

addEventListener("beforeunload", (event) => {
  if (taskProgress.value.size > 0) event.preventDefault();
});

interface TaskHooks extends Pick<Task, "closeDialog"> {
  /** The user has cancelled during the last write, which has succeeded nonetheless. */
  onLateCancel(): void;
}

export function createTask(lifetime: AbortController, { closeDialog, onLateCancel }: TaskHooks): Task {
  const begunIn = cacheScope.peek();
  const isCancelled = () => lifetime.signal.aborted || cacheScope.peek() !== begunIn;

  function showProgress(count: Count | undefined): void {
    const changed = new Map(taskProgress.peek());
    if (count === undefined) changed.delete(lifetime);
    else changed.set(lifetime, count);
    taskProgress.value = changed;
  }

  const forEach: Task["forEach"] = async (batches, write, onEnd) => {
    const all = batches.reduce((sum, { length }) => sum + length, 0);
    let done = 0;
    let uncertain = 0;
    for (const batch of batches) {
      try {
        if (isCancelled()) throw new DOMException(t.cancelled, "AbortError");
        if (batches.length > 1) showProgress({ done, all });
        await write(batch);
        done += batch.length;
      } catch (error) {
        if (isOutcomeUnknown(error)) uncertain = batch.length;
        showProgress(undefined);
        onEnd?.({ done, uncertain });
        const progress = done + uncertain === 0 ? t.unchanged : t.stopped({ done, all });
        throw all > 1 ? Object.assign(error as Error, { progress }) : error;
      }
    }
    showProgress(undefined);
    if (lifetime.signal.aborted && cacheScope.peek() === begunIn) onLateCancel();
    onEnd?.({ done, uncertain });
  };
  return { isCancelled, closeDialog, forEach };
}

/** For items that need a request each. */
export const oneByOne = <Item>(items: readonly Item[]): (readonly [Item])[] => items.map((item) => [item]);
