/**
 * No lock-delay begins when an operator deletes or releases the key of a holder. But the owner of a
 * lease destroys its session only when its work has stopped. So a contender remembers the holders
 * that it has seen, and waits for the end of their sessions, at most for their TTL.
 *
 * A shared session (sessions.ts) lives on after its work has stopped. Its owner shows an orderly
 * release by leaving a free key.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { type LockAgent, lockRetryInterval } from "./agent.ts";

export const sharedSessionName = "Several locks of one process";
/** No lease has a longer TTL, because Consul cuts a lock-delay to this. */
const ttlMax: Millis = 60_000;

interface SessionInfo {
  readonly Name?: string;
  readonly TTL?: string;
  readonly NodeChecks?: readonly string[] | null;
  readonly Checks?: readonly string[] | null;
}

/** What the keys show while there is room. */
interface Observation {
  readonly holders: readonly string[];
  /** Former holders that the keys still name. */
  readonly dead: readonly string[];
  /** The key of the lock, or the record of the semaphore, still exists. */
  readonly looksReleased: boolean;
}

export class PreviousHolders {
  readonly #agent: LockAgent;
  #holders: readonly string[] = [];
  /**
   * Since when each former holder is known to have lost its keys. -Infinity once it has stopped.
   */
  readonly #former = new Map<string, Millis>();

  constructor(agent: LockAgent) {
    this.#agent = agent;
  }

  /** Notes holders that leave no room. Whoever came before them has been waited for. */
  observeAllTaken(holders: readonly string[]): void {
    this.#holders = holders;
    this.#former.clear();
  }

  /** Returns the former holders that may still be at work. */
  async findActive({ holders, dead, looksReleased }: Observation, cancel: Cancel | undefined): Promise<readonly string[]> {
    const now = this.#agent.clock.monotonic();
    for (const id of [...this.#holders, ...dead]) if (!this.#former.has(id)) this.#former.set(id, now);
    for (const id of holders) this.#former.delete(id);
    this.#holders = holders;

    const active: string[] = [];
    const check = async ([id, since]: [string, Millis]): Promise<void> => {
      const former = { since, looksReleased: looksReleased && !dead.includes(id), cancel };
      if (since > -Infinity && (await this.#mayBeWorking(id, former))) active.push(id);
      else this.#former.set(id, -Infinity);
    };

    await Promise.all([...this.#former].map(check));
    return active;
  }

  async #mayBeWorking(id: string, { since, looksReleased, cancel }: Former): Promise<boolean> {
    const { session, index } = await this.#readSession(id, cancel);
    // Sessions of Consul's clients have a check, and often live on after an orderly release.
    const checks = session?.NodeChecks ?? session?.Checks ?? [];
    if (!session?.TTL || checks.length > 0) return false;
    if (looksReleased && session.Name === sharedSessionName) return false;
    if (this.#agent.clock.monotonic() >= since + parseTtl(session.TTL)) return false;

    // After an orderly release, the session is about to end.
    const later = await this.#readSession(id, cancel, { index, wait: `${lockRetryInterval}ms` });
    return later.session !== undefined;
  }

  async #readSession(id: string, cancel: Cancel | undefined, query?: Record<string, string>) {
    const { body, index } = await this.#agent.send({ method: "GET", route: "/v1/session/", name: `info/${id}`, query, cancel });
    const session: SessionInfo | undefined = Array.isArray(body) ? body[0] : undefined;
    return { session, index };
  }
}

interface Former {
  readonly since: Millis;
  readonly looksReleased: boolean;
  readonly cancel: Cancel | undefined;
}

/** A lease gives its TTL in seconds. */
function parseTtl(ttl: string): Millis {
  const seconds = Number(ttl.replace(/s$/, ""));
  return Math.min(seconds * 1000 || ttlMax, ttlMax);
}
