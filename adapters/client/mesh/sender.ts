/** Sends the attempts of `proconsul/fetch` over mutual TLS. */
import { CancelSource } from "../../../core/time/cancel-source.ts";
import type { ClientOptions } from "../client.ts";
import { isTemporary } from "../errors.ts";
import { waitAtMost } from "../waiting.ts";
import type { MeshSender } from "../fetch/sending.ts";
import { ConnectionPool } from "../../shared/http-pool.ts";
import { idlePerInstanceMax, sendToUpstream } from "./connect.ts";
import { joinMesh, type MeshMembership } from "./join.ts";

const poolsMax = 256;
/** After a rest, a call waits this long for new certificates, and then uses the last ones. */
const refreshWaitMax = 1000;
const connectFailures = new WeakSet<object>();

export function createMeshSender(as: string, consul: ClientOptions): MeshSender {
  /** By identity, because a connection proves only the name for which it was dialed. */
  const pools = new Map<string, ConnectionPool>();
  /** Requests outlive the watches of the certificates. */
  const leaving = new CancelSource();
  let joining: Promise<MeshMembership> | undefined;
  let ready: Promise<MeshMembership> | undefined;
  let last: MeshMembership | undefined;

  function rejoin(): Promise<MeshMembership> {
    const attempt = joinMesh(as, { consul });
    joining = attempt;
    const outcome = attempt.then(
      // After `rest`, nothing renews these certificates, so they must not replace newer ones.
      (joined) => (last = (joining !== attempt && last) || joined),
      (error: unknown) => {
        if (joining === attempt) joining = ready = undefined;
        if (!isTemporary(error)) last = undefined;
        if (last) return last;
        throw error;
      },
    );
    const previous = last;
    return previous ? waitAtMost(outcome, refreshWaitMax).then((joined) => joined ?? previous) : outcome;
  }
  function clearPools(): void {
    for (const pool of pools.values()) pool.clear();
    pools.clear();
  }
  function poolOf(identity: string, { runtime }: MeshMembership): ConnectionPool {
    if (!pools.has(identity)) {
      if (pools.size >= poolsMax) clearPools();
      pools.set(identity, new ConnectionPool(runtime.clock, idlePerInstanceMax));
    }
    return pools.get(identity)!;
  }
  return {
    async prepare() {
      ready ??= rejoin();
      const waitedFor = await ready;
      const joined = last ?? waitedFor;
      return async (service, { address: host, port, datacenter }, request, connectTimeout) => {
        let isUnsent = false;
        const identity = `${datacenter} ${service}`;
        const pool = poolOf(identity, joined);
        const way = {
          ...joined,
          leaving,
          pool,
          connectTimeout,
          name: service,
          find: async () => [{ address: { host, port }, service, datacenter }],
          onUnreachable: () => (isUnsent = true),
          // A connection that comes back after `rest` would keep the process alive.
          onEnd: () => (joining && pools.get(identity) === pool) || pool.clear(),
        };
        return sendToUpstream(way, request).catch((error: Error) => {
          if (isUnsent && !request.signal.aborted) connectFailures.add(error);
          throw error;
        });
      };
    },
    isConnectFailure: (error) => connectFailures.has(error as object),
    rest() {
      joining?.then((joined) => joined.leaving.abort()).catch(() => {});
      joining = ready = undefined;
      clearPools();
    },
  };
}
