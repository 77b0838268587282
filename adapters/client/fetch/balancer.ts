/**
 * Load balancing, outlier detection and the retry budget. The constants are Envoy's defaults,
 * except for the times of an ejection, which are shorter.
 */

import { utf8 } from "../../../core/base/bytes.ts";
import { crc32 } from "../../../core/formats/codec/checksums.ts";
import { formatAddress } from "../../../core/ports/net.ts";
import type { LoadBalancer } from "../../../core/state/connect/config-entries.ts";

/** `consecutive_5xx`. */
const failuresMax = 5;
/** The first ejection lasts this long, and each further one in a row this much longer. */
const ejectionTimeBase = 10_000;
const ejectionTimeMax = 60_000;
/** `max_ejection_percent`, with `always_eject_one_host`. */
const ejectedShareMax = 0.1;
/** `healthy_panic_threshold`. */
const panicThreshold = 0.5;
/** `budget_percent` and `min_retry_concurrency`. */
const retryShareMax = 0.2;
const retryConcurrencyMin = 3;

/**
 * The end of an attempt. "error" is a response such as a status from 500 on, and "reset" a
 * connection that broke. "cancelled" says nothing about the instance.
 *
 * @useDeclaredType
 */
export type Outcome = (typeof outcomes)[number];
export const outcomes = ["success", "error", "connect-failure", "reset", "timeout", "cancelled"] as const;

/** An instance, and what this client has seen of it. */
export class Endpoint {
  readonly address: string;
  readonly port: number;
  readonly datacenter: string;
  /** Address and port as a URL has them. */
  readonly host: string;
  meta: Readonly<Record<string, string>> = {};
  weight = 1;
  /** Attempts that wait for their response. */
  active = 0;
  /** The round robin's credit. It is random at first, so that clients start at different ones. */
  credit = Math.random();
  /** Failures and ejections since the last success. */
  failures = 0;
  ejections = 0;
  ejectedUntil = 0;
  /** The last attempt made no connection. */
  isUnreachable = false;

  constructor(address: string, port: number, datacenter: string) {
    this.address = address;
    this.port = port;
    this.datacenter = datacenter;
    this.host = formatAddress({ host: address, port });
  }
}

/**
 * Updates `endpoint`, which is one of a target's healthy `endpoints`. If that ejects it, returns
 * the duration of the ejection in milliseconds.
 */
export function recordOutcome(endpoints: readonly Endpoint[], endpoint: Endpoint, outcome: Outcome): number | undefined {
  if (outcome === "cancelled") return undefined;

  endpoint.isUnreachable = outcome === "connect-failure";
  if (outcome === "success") {
    endpoint.failures = 0;
    clearEjections(endpoint);
    return undefined;
  }

  endpoint.failures++;
  // Unreachable instances are counted apart, so that a dead one does not protect one that fails.
  const peers = endpoints.filter(({ isUnreachable }) => isUnreachable === endpoint.isUnreachable);
  const total = (endpoint.isUnreachable ? endpoints : peers).length;
  const failing = peers.filter(({ failures }) => failures > 0).length;

  // If most instances fail, the cause is a common one, and none of them is an outlier.
  if (total - failing < total * panicThreshold) {
    for (const each of peers) clearEjections(each);
    return undefined;
  }

  const now = performance.now();
  const isOutlier = endpoint.isUnreachable || endpoint.failures >= failuresMax;
  const ejected = peers.filter(({ ejectedUntil }) => ejectedUntil > now);
  const hasRoom = ejected.length + 1 <= Math.max(endpoints.length * ejectedShareMax, 1);
  if (!isOutlier || !hasRoom || ejected.includes(endpoint)) return undefined;

  endpoint.ejections++;
  const duration = Math.min(ejectionTimeBase * endpoint.ejections, ejectionTimeMax);
  endpoint.ejectedUntil = now + duration;
  return duration;
}

function clearEjections(endpoint: Endpoint): void {
  endpoint.ejections = 0;
  endpoint.ejectedUntil = 0;
}

function countReachable(endpoints: readonly Endpoint[]): number {
  return endpoints.reduce((sum, each) => sum + (each.isUnreachable ? 0 : 1), 0);
}

/** The endpoints that may get the next attempt of a call which has failed at `tried`. */
export function availableEndpoints(endpoints: readonly Endpoint[], tried: readonly Endpoint[]): Endpoint[] {
  const now = performance.now();
  const remaining = endpoints.filter(({ ejectedUntil }) => ejectedUntil <= now);

  // The list may have shrunk since the ejections. If too few remain, the ejections are ignored.
  const isPanic = countReachable(remaining) < countReachable(endpoints) * panicThreshold;
  const admitted = isPanic ? endpoints : remaining;

  return admitted.filter((each) => {
    // One first attempt at a time is enough to learn that an unreachable instance is back.
    if (each.isUnreachable) return each.active === 0 && tried.length === 0;
    return !tried.includes(each);
  });
}

/** Limits the concurrent retries of one target to a share of its calls. */
export class RetryBudget {
  /** Calls that wait for a response or for a retry. */
  calls = 0;
  readonly #retries = new Set<{ readonly expiresAt: number }>();
  #failures = 0;

  /** The last retries failed, too, so it is not worth waiting for room. */
  get isFailing(): boolean {
    return this.#failures >= retryConcurrencyMin;
  }

  /** Any success shows that a retry can help. */
  recordSuccess(): void {
    this.#failures = 0;
  }

  /** Returns the function that ends the retry, or undefined if there is no room. */
  acquire(expiresAt: number): ((outcome: Outcome) => void) | undefined {
    // In a Worker, a call can vanish with its request, and never end its retry.
    const [oldest] = this.#retries;
    if (oldest && oldest.expiresAt < performance.now()) this.#retries.delete(oldest);

    const retriesMax = Math.max(this.calls * retryShareMax, retryConcurrencyMin);
    if (this.#retries.size + 1 > retriesMax) return undefined;

    const retry = { expiresAt };
    this.#retries.add(retry);
    return (outcome) => {
      this.#retries.delete(retry);
      if (outcome === "success") this.recordSuccess();
      else if (outcome !== "cancelled") this.#failures++;
    };
  }
}

/** `endpoints` must not be empty. `key` is that of `hashKeyOf`. */
export function pickByPolicy(endpoints: readonly Endpoint[], policy: string | undefined, key: string | undefined): Endpoint {
  if (!policy || policy === "round_robin") return nextInTurn(endpoints);

  // Weighted rendezvous hashing: a key moves only if its instance leaves or a new one wins it.
  let best = endpoints[0]!;
  let bestScore = -1;
  for (const endpoint of endpoints) {
    const draw = key === undefined ? Math.random() : fractionOf(`${key} ${endpoint.host}`);
    const cost = policy === "least_request" ? endpoint.active + draw : -Math.log(draw);
    const score = endpoint.weight / cost;

    if (score > bestScore) {
      best = endpoint;
      bestScore = score;
    }
  }

  return best;
}

/** The smooth weighted round robin of nginx. */
function nextInTurn(endpoints: readonly Endpoint[]): Endpoint {
  let best = endpoints[0]!;
  let total = 0;
  for (const endpoint of endpoints) {
    total += endpoint.weight;
    endpoint.credit += endpoint.weight;
    if (endpoint.credit > best.credit) best = endpoint;
  }

  best.credit -= total;
  return best;
}

/**
 * Hashes a text to a number between 0 and 1. A CRC is linear, so without the multiplications,
 * similar texts would get related numbers.
 */
function fractionOf(text: string): number {
  let hash = crc32(utf8(text));
  for (let round = 0; round < 2; round++) hash = Math.imul(hash ^ (hash >>> 16), 0x45d9f3b);
  return ((hash >>> 0) + 0.5) / 2 ** 32;
}

/** Stands for the source address, which is the same for all requests of this process. */
let source: string | undefined;

function sourceKey(): string {
  source ??= `${Math.random()}`;
  return source;
}

const cookieSeparatorPattern = /; */;

/** Returns the cookie as "name=value". */
function findCookie(headers: Headers, name: string): string | undefined {
  const cookies = (headers.get("cookie") ?? "").split(cookieSeparatorPattern);
  return cookies.find((cookie) => cookie.startsWith(`${name}=`));
}

/** The values that the hash policies name. Undefined if the request has none of them. */
export function hashKeyOf(
  balancer: LoadBalancer | undefined,
  url: Pick<URL, "searchParams">,
  given: RequestInit["headers"] | undefined,
): string | undefined {
  if (!balancer?.HashPolicies) return undefined;

  const headers = new Headers(given);
  const values: string[] = [];
  for (const { Field, FieldValue, SourceIP, Terminal } of balancer.HashPolicies) {
    const name = `${FieldValue}`;
    let value: string | null | undefined;
    if (SourceIP) value = sourceKey();
    else if (Field === "header") value = headers.get(name);
    else if (Field === "query_parameter") value = url.searchParams.get(name);
    else value = findCookie(headers, name);

    if (value) values.push(value);
    if (Terminal && values.length > 0) break;
  }

  return values.length > 0 ? values.join("\n") : undefined;
}
