import { useLayoutEffect, useState } from "preact/hooks";
import { type LiveResult, useLive } from "../../base/live.ts";
import { readBounded } from "../store/bounded.ts";
import { callWorker } from "./client.ts";

/** Any write makes the agent send all names again, so the page waits 5 s after 100,000 of them. */
const namesPerMillisecond = 20;
const read = async (response: Response) => callWorker("keepNames", await readBounded(response));

/** Keeps the worker's names up to date. The data is a new object whenever it has got new ones. */
export function useSyncKeyNames(needed = true): LiveResult<{ count: number }> {
  return useLive(needed ? "kv/" : undefined, {
    query: { keys: true },
    read,
    delayAfter: ({ count }) => count / namesPerMillisecond,
  });
}

/** The first names with all words of `search`. The previous ones stay until the worker answers. */
export function useKeyNameSearch(search: string | undefined, count: number): readonly string[] {
  const names = useSyncKeyNames(search !== undefined).data;
  const [found, setFound] = useState<readonly string[]>([]);
  useLayoutEffect(() => {
    if (names && search !== undefined) void callWorker("findNames", { search, count }).then(setFound);
    else setFound([]);
  }, [names, search, count]);
  return found;
}
