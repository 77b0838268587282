/**
 * No lock-delay begins when an operator deletes or releases the key of a holder. But the owner of a
 * lease destroys its session only when its work has stopped. So a contender remembers the holders
 * that it has seen, and waits for the end of their sessions, at most as long as a lock-delay.
 */

import type { Cancel } from "../../base/types/cancel.ts";
import type { Millis } from "../../base/types/ids.ts";
import { type LockAgent, lockRetryInterval } from "./agent.ts";
import { sessionTtlDefault } from "./lease.ts";

interface SessionInfo {
  readonly TTL?: string;
  readonly NodeChecks?: readonly string[] | null;
  readonly Checks?: readonly string[] | null;
}

export class PreviousHolders {
  readonly #agent: LockAgent;
  #holders: readonly string[] = [];
  /** The time until which each former holder may still be at work. */
  readonly #former = new Map<string, Millis>();

  constructor(agent: LockAgent) {
    this.#agent = agent;
  }

  /** Notes the present holders, and former ones that the keys still name. */
  observe(holders: readonly string[], former: readonly string[] = []): void {
    const now = this.#agent.clock.monotonic();
    for (const id of [...this.#holders, ...former]) {
      if (!this.#former.has(id)) this.#former.set(id, now + sessionTtlDefault);
    }
    for (const [id, until] of this.#former) {
      // A holder that the keys still name is kept, or the next call would start its wait again.
      const canBeForgotten = until <= now && !former.includes(id);
      if (holders.includes(id) || canBeForgotten) this.#former.delete(id);
    }
    this.#holders = holders;
  }

  /** The sessions of former holders that may still be at work. */
  async findActive(cancel: Cancel): Promise<readonly string[]> {
    const found: string[] = [];
    for (const [id, until] of this.#former) {
      if (until > this.#agent.clock.monotonic() && (await this.#isLease(id, cancel))) found.push(id);
      else this.#former.set(id, -Infinity);
    }
    return found;
  }

  async #isLease(id: string, cancel: Cancel, query?: Record<string, string>): Promise<boolean> {
    const { body, index } = await this.#agent.send({ method: "GET", route: "/v1/session/", name: `info/${id}`, query, cancel });
    const session: SessionInfo | undefined = Array.isArray(body) ? body[0] : undefined;
    // Sessions of Consul's clients have a check, and often live on after an orderly release.
    const checks = session?.NodeChecks ?? session?.Checks ?? [];
    if (!session?.TTL || checks.length > 0) return false;
    if (query !== undefined) return true;

    // After an orderly release, the session is about to end.
    return this.#isLease(id, cancel, { index, wait: `${lockRetryInterval}ms` });
  }
}
