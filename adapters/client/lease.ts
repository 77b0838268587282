/**
 * A session that its owner gives up before the cluster can give its locks away.
 *
 * ```
 * a renewal is sent      it arrives           the lease ends      earliest new holder
 *        ├───────────────────┼──── 0.8 × ttl ───────┤                      │
 *                            ├──────────────── ttl ────────────────────────┤
 * ```
 *
 * The session lived when the renewal arrived. Even if it is destroyed right then, and its owner
 * hears nothing more, a lock-delay of `ttl` keeps others out.
 */
import { ConsulError, isTemporary } from "./errors.ts";
import type { RequestOptions, Transport } from "./transport.ts";
import { pause } from "./waiting.ts";

/** The rest of the TTL is for the work to stop, and for clocks that differ in speed. */
const trustedShare = 0.8;
/** The time between renewals, and the limit of each. So three attempts fit into a lease. */
const renewalShare = 0.2;

/** A second session expires unused, and all other writes of a session do no harm twice. */
export const sessionWrite: RequestOptions = { method: "PUT", repeatable: true };

export interface Lease {
  readonly session: string;
  /** Aborts with "lock-lost" when the lease ends. */
  readonly signal: AbortSignal;
  /** Throws if the lease has ended. Reads the clock, because timers are late after a pause. */
  verify(): void;
  /** Stops renewing. The session itself stays. */
  end(why: unknown): void;
}

/** Creates a session for the lock `key`, and renews it. `cancel` only concerns the creation. */
export async function createLease(transport: Transport, key: string, ttl: number, cancel: AbortSignal): Promise<Lease> {
  const living = new AbortController();
  const { signal } = living;
  let sentAt = 0;
  let endsAt = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const end = (why: unknown = "no renewal succeeded in time"): void => {
    clearTimeout(timer);
    living.abort(new ConsulError("lock-lost", `The lock "${key}" is lost: ${why}`));
  };
  const extend = (path: string, options: RequestOptions) =>
    transport.failOver(async (address) => {
      sentAt = performance.now();
      const { body } = await transport.sendTo<{ ID: string }>(address, `/v1/session/${path}`, { ...sessionWrite, ...options });
      signal.throwIfAborted();
      endsAt = sentAt + ttl * trustedShare;
      clearTimeout(timer);
      timer = setTimeout(() => end(), endsAt - performance.now());
      return body;
    });

  // The session has no checks, so that it outlives a failure of the agent that created it.
  const body = { Name: key, TTL: `${ttl}ms`, LockDelay: `${ttl}ms`, Checks: [], NodeChecks: [] };
  const { ID: session } = await extend("create", { body, signal: cancel });

  async function keepRenewing(): Promise<void> {
    const timeout = ttl * renewalShare;
    while (!signal.aborted) {
      await pause(sentAt + timeout - performance.now(), signal);
      await extend(`renew/${session}`, { signal, timeout }).catch((error) =>
        (isTemporary(error) ? transport.report : end)(error),
      );
    }
  }
  keepRenewing().catch(end);
  return {
    session,
    signal,
    end,
    verify() {
      if (performance.now() >= endsAt) end();
      signal.throwIfAborted();
    },
  };
}
