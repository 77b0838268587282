/** The bounds of a rendezvous server. */

import type { Millis } from "../../../core/base/types/ids.ts";
import { formatIp, parseUnmappedIp } from "../../../core/formats/go/ip.ts";
import { networksOf } from "../../../core/scheduling/limits/client-network.ts";
import { LruCache } from "../../../core/scheduling/limits/lru-cache.ts";
import { RateLimit } from "../../../core/scheduling/limits/rate-limit.ts";
import { httpException } from "./request.ts";

/** The limits of a rendezvous server. */
export interface RendezvousLimits {
  /** How long a lease lasts, in milliseconds. Agents renew after a third of it. Default: 90,000. */
  readonly leaseTime: number;
  /** The sustained rate of requests from one client address. Default: 50. */
  readonly requestsPerSecond: number;
  /** How many requests one client address may send at once. Default: 500. */
  readonly requestBurst: number;
  /** The number of tokens. Default: 10,000. */
  readonly tokensMax: number;
  /** The number of leases in all infrastructures. Default: 10,000. */
  readonly leasesMax: number;
  /** The number of leases in one infrastructure. Default: 1,000. */
  readonly leasesPerInfrastructureMax: number;
  /** The number of writes that may wait for the storage. Default: 256. */
  readonly waitingWritesMax: number;
}

export const defaultLimits: RendezvousLimits = {
  leaseTime: 90_000,
  requestsPerSecond: 50,
  requestBurst: 500,
  tokensMax: 10_000,
  leasesMax: 10_000,
  leasesPerInfrastructureMax: 1000,
  waitingWritesMax: 256,
};

const clientsMax = 10_000;

/** Returns a function that counts a client's request, and throws 429 beyond the rate. */
export function rateLimiter(limits: RendezvousLimits, monotonic: () => Millis): (from: string) => void {
  const clients = new LruCache<string, RateLimit>(clientsMax);
  return (from) => {
    const elapsed = monotonic();
    const client = clientOf(from);
    const rate = clients.get(client) ?? new RateLimit(limits.requestBurst, elapsed);
    clients.set(client, rate);
    if (!rate.take(elapsed, limits.requestsPerSecond, limits.requestBurst))
      throw httpException(429, "Too many requests from your address. Try again in a second.");
  };
}

/** Returns the narrowest network of an address, because one machine commonly owns a whole /64. */
function clientOf(from: string): string {
  // A proxy's header may spell an address in several ways.
  const ip = parseUnmappedIp(from);
  const host = ip && formatIp(ip);
  return host === undefined ? from : (networksOf(host).at(-1) ?? host);
}

type Serially = <Result>(change: () => Promise<Result>, kind?: "revocation") => Promise<Result>;

/** Slots beyond the limit. Without them, a thief could keep a token alive by filling the queue. */
const revocationSlots = 16;

/** Returns a function that runs one change at a time, and throws 503 if too many wait. */
export function writeQueue({ waitingWritesMax }: RendezvousLimits): Serially {
  let last: Promise<unknown> = Promise.resolve();
  let waiting = 0;
  return (change, kind) => {
    if (waiting >= waitingWritesMax + (kind === "revocation" ? revocationSlots : 0))
      throw httpException(503, "The rendezvous server's storage is busy. Try again later.");
    waiting++;
    const result = last.then(change).finally(() => waiting--);
    last = result.catch(() => undefined);
    return result;
  };
}
