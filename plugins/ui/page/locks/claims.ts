/** Finds locks and semaphores in sessions and keys. */
import { lockNameOf } from "../../../../core/formats/http-api/lock-keys.ts";
import { type Entry, parentOf, textOf } from "../kv/store/pairs.ts";

export interface Session {
  readonly ID: string;
  readonly Name: string;
  readonly Node: string;
  readonly TTL: string;
  /** In nanoseconds. */
  readonly LockDelay: number;
  readonly Behavior: "release" | "delete";
}

interface Semaphore {
  readonly limit: number;
  readonly holders: readonly string[];
}

/** A session holds a lock or a slot of a semaphore, waits for either, or holds nothing. */
export type Claim = { readonly session: Session; readonly path: string } & (
  | { readonly kind: "lock"; readonly entry: Entry }
  | { readonly kind: "slot" | "waiting"; readonly entry: Entry; readonly limit: number }
  | { readonly kind: "queued" | "idle"; readonly entry?: undefined }
);

/** Sorted by path, with holders before those who wait. Idle sessions come last. */
export function claimsOf(sessions: readonly Session[], entries: readonly Entry[]): readonly Claim[] {
  const byId = new Map(sessions.map((session) => [session.ID, session]));
  const semaphores = new Map(
    entries.filter(({ Key }) => lockNameOf(Key) !== undefined).map((entry) => [parentOf(entry.Key), semaphoreOf(entry)]),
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
  for (const { session } of claims) byId.delete(session.ID);

  // A free lock has waiters too, while its lock delay lasts.
  const keysByName = new Map(entries.map(({ Key }) => [lockNameOf(Key) ?? Key, Key]));
  const keyless = [...byId.values()].map((session): Claim => {
    const path = keysByName.get(wantedLockOf(session));
    return path === undefined ? { kind: "idle", session, path: "" } : { kind: "queued", session, path };
  });
  const isIdle = ({ kind }: Claim) => Number(kind === "idle");
  return [...claims, ...keyless].sort(
    (a, b) => isIdle(a) - isIdle(b) || a.path.localeCompare(b.path) || a.kind.localeCompare(b.kind),
  );
}

/**
 * A waiter for a lock has no key, so only the name of its session tells what it wants. Our client
 * uses the name of the lock, and `consul lock` a sentence that ends in it.
 */
function wantedLockOf({ Name }: Session): string {
  return /^Consul lock for '.*' at '(.*?)\/?'$/s.exec(Name)?.[1] ?? Name;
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
