/**
 * Gives each lock of one process a lease. The first few get a session of their own, so that an
 * operator can end just one. The others share sessions, which spares their renewals.
 *
 * A session serves each name at most once. Otherwise, a release that the network has delayed could
 * free the key under a later holder.
 */

import { abortWith } from "../../scheduling/time/cancel-source.ts";
import type { LockAgent } from "./agent.ts";
import { Gate } from "./gate.ts";
import { type Lease, type LeaseOptions, startLease } from "./lease.ts";
import { sharedSessionName } from "./previous-holders.ts";

const ownSessionsMax = 16;
const namesPerSessionMax = 128;
/** A lease counts from the start of its creation, so creations wait before they begin. */
const creationsMax = 8;

interface SharedSession {
  /** The options that its users have in common. */
  readonly kind: string;
  readonly names: Set<string>;
  readonly lease: Promise<Lease>;
  users: number;
}

export class SessionPool {
  readonly #agent: LockAgent;
  readonly #creations = new Gate(creationsMax);
  /** Those that take further names. */
  readonly #open = new Set<SharedSession>();
  #ownSessions = 0;

  constructor(agent: LockAgent) {
    this.#agent = agent;
  }

  /** The `destroy` of a shared lease ends the session only after its last user. */
  startLease(name: string, options: LeaseOptions): Promise<Lease> {
    return this.#ownSessions < ownSessionsMax ? this.#startOwn(options) : this.#share(name, options);
  }

  async #startOwn(options: LeaseOptions): Promise<Lease> {
    this.#ownSessions++;
    try {
      const lease = await this.#create(options);
      abortWith(lease.ended, { abort: () => this.#ownSessions-- });
      return lease;
    } catch (error) {
      this.#ownSessions--;
      throw error;
    }
  }

  async #share(name: string, { ttl, behavior }: LeaseOptions): Promise<Lease> {
    const kind = `${ttl} ${behavior}`;
    const session =
      this.#open.values().find((each) => each.kind === kind && !each.names.has(name)) ??
      this.#openSession(kind, { name: sharedSessionName, ttl, behavior, isBackground: true });
    session.names.add(name);
    session.users++;
    if (session.names.size === namesPerSessionMax) this.#open.delete(session);

    const lease = await session.lease;
    let hasLeft = false;
    async function destroy(): Promise<void> {
      if (!hasLeft) session.users--;
      hasLeft = true;
      if (session.users === 0) await lease.destroy();
    }

    return { ...lease, isShared: true, destroy };
  }

  #openSession(kind: string, options: LeaseOptions): SharedSession {
    const session = { kind, names: new Set<string>(), lease: this.#create(options), users: 0 };
    const close = (): void => void this.#open.delete(session);
    session.lease.then(({ ended }) => abortWith(ended, { abort: close }), close);
    this.#open.add(session);
    return session;
  }

  #create(options: LeaseOptions): Promise<Lease> {
    return this.#creations.run(() => startLease(this.#agent, options), options.cancel);
  }
}
