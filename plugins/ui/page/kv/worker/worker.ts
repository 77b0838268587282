/**
 * Holds the names of all keys, and their values during a search, away from the page's thread. The
 * page gets only the rows that it draws.
 *
 *   rows.ts     the rows of a tree or a search
 *   client.ts   the page's end of the line
 */
import { type Entry, parseWithFlags, textOf } from "../store/pairs.ts";
import { type Row, searchRows, treeRows } from "./rows.ts";

export interface View {
  readonly root: string;
  readonly open: readonly string[];
  /** Replaces the tree, unless it is empty. */
  readonly search: string;
}

let names: readonly string[] = [];
let values = new Map<string, string>();
/** Scrolling asks for the same view again and again. */
let last: { readonly view: string; readonly rows: readonly Row[] } | undefined;

function rowsOf({ root, open, search }: View): readonly Row[] {
  const view = JSON.stringify([root, open, search]);
  if (last?.view !== view)
    last = { view, rows: search ? searchRows(names, values, search) : treeRows(names, root, new Set(open)) };
  return last.rows;
}

const tasks = {
  async keepNames(json: Blob) {
    // The agent sorts by UTF-8, and JavaScript compares by UTF-16.
    names = (JSON.parse(await json.text()) ?? []).sort();
    last = undefined;
    return { count: names.length };
  },
  /** Without an answer, it forgets the values. */
  async keepValues(json: Blob | undefined) {
    const entries: readonly Entry[] = json === undefined ? [] : JSON.parse(await json.text());
    values = new Map(entries.map((entry) => [entry.Key, textOf(entry) ?? ""]));
    last = undefined;
    return { count: values.size };
  },
  slice({ view, first, count }: { view: View; first: number; count: number }) {
    const all = rowsOf(view);
    const start = Math.max(0, Math.min(first, all.length - count));
    return { total: all.length, start, rows: all.slice(start, start + count) };
  },
  /** The number of a path's row, or -1, and the paths around it. */
  locate({ view, path }: { view: View; path: string }) {
    const all = rowsOf(view);
    const at = all.findIndex((row) => row.path === path);
    return { at, previous: all[at - 1]?.path, next: all[at + 1]?.path };
  },
  /** The keys that a session holds, and those that may describe a semaphore. */
  async pickLocks(json: Blob) {
    const all = parseWithFlags<readonly Entry[]>(await json.text());
    return all.filter(({ Key, Session }) => Session || Key.endsWith("/.lock"));
  },
};

export type Tasks = typeof tasks;

/** Tasks are answered in the order of their arrival. */
let queue = Promise.resolve();
addEventListener("message", ({ data }: MessageEvent<{ task: keyof Tasks; input: never }>) => {
  queue = queue
    .then(async () => postMessage({ output: await tasks[data.task](data.input) }))
    .catch((error) => postMessage({ error }));
});
