/** Finds locks and semaphores in sessions and keys. */
import { type Entry, parentOf, textOf } from "../kv/store/pairs.ts";

export interface Session {
  readonly ID: string;
  readonly Name: string;
  readonly Node: string;
  readonly TTL: string;
  readonly Behavior: "release" | "delete";
}

interface Semaphore {
  readonly limit: number;
  readonly holders: readonly string[];
}

/** A session holds a lock or a slot of a semaphore, waits for a slot, or holds nothing. */
export type Claim = { readonly session: Session; readonly path: string } & (
  | { readonly kind: "lock"; readonly entry: Entry }
  | { readonly kind: "slot" | "waiting"; readonly entry: Entry; readonly limit: number }
  | { readonly kind: "idle"; readonly entry?: undefined }
);

/** Sorted by path, with holders before those who wait. Idle sessions come last. */
export function claimsOf(sessions: readonly Session[], entries: readonly Entry[]): readonly Claim[] {
  const byId = new Map(sessions.map((session) => [session.ID, session]));
  const semaphores = new Map(
    entries.filter(({ Key }) => Key.endsWith("/.lock")).map((entry) => [parentOf(entry.Key), semaphoreOf(entry)]),
  );
  const claims = entries.flatMap((entry): Claim[] => {
    const session = byId.get(entry.Session ?? "");
    if (session === undefined) return [];
    const path = parentOf(entry.Key);
    // Each contender of a semaphore holds a key with the name of its session.
    const semaphore = entry.Key === path + session.ID && semaphores.get(path);
    if (!semaphore) return [{ kind: "lock", session, entry, path: entry.Key }];
    return [{ kind: semaphore.holders.includes(session.ID) ? "slot" : "waiting", session, entry, path, limit: semaphore.limit }];
  });
  claims.sort((a, b) => a.path.localeCompare(b.path) || a.kind.localeCompare(b.kind));
  for (const { session } of claims) byId.delete(session.ID);
  return [...claims, ...[...byId.values()].map((session): Claim => ({ kind: "idle", session, path: "" }))];
}

/** Consul's client writes the holders as an object, and Consul's guide as a list. */
function semaphoreOf(entry: Entry): Semaphore | undefined {
  try {
    const { Limit, Holders } = JSON.parse(textOf(entry) ?? "");
    return Number.isInteger(Limit)
      ? { limit: Limit, holders: Array.isArray(Holders) ? Holders : Object.keys(Holders ?? {}) }
      : undefined;
  } catch {
    return undefined;
  }
}
