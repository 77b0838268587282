/** Load balancing and outlier detection. */
import { crc32 } from "../../../core/codec/checksums.ts";
import type { LoadBalancer } from "../../../core/connect/config-entries.ts";
import { utf8 } from "../../../core/types/bytes.ts";

/** The same as Envoy's `consecutive_5xx`. */
const failuresMax = 5;
/** The first ejection lasts this long, and each further one in a row this much longer. */
const ejectionTimeBase = 10_000;
const ejectionTimeMax = 60_000;

/** An instance, and what this client has seen of it. */
export class Endpoint {
  readonly address: string;
  readonly port: number;
  readonly datacenter: string;
  /** Address and port as a URL has them. */
  readonly host: string;
  weight = 1;
  /** Requests that wait for their answer. */
  active = 0;
  /** Of the round robin. It begins at random, so that clients begin with different ones. */
  credit = Math.random();
  ejectedUntil = 0;
  respondedAt = -Infinity;
  probing: Promise<unknown> | undefined;
  #failures = 0;
  #ejections = 0;

  constructor(address: string, port: number, datacenter: string) {
    this.address = address;
    this.port = port;
    this.datacenter = datacenter;
    this.host = `${address.includes(":") ? `[${address}]` : address}:${port}`;
  }

  succeed(): void {
    this.#failures = this.#ejections = this.ejectedUntil = 0;
  }

  fail(): void {
    if (++this.#failures >= failuresMax) this.eject();
  }

  eject(): void {
    const now = performance.now();
    // Requests that fail together count once.
    if (now >= this.ejectedUntil) this.ejectedUntil = now + Math.min(ejectionTimeBase * ++this.#ejections, ejectionTimeMax);
  }
}

/** `endpoints` must not be empty. `key` is that of `hashKeyOf`. */
export function pickEndpoint(endpoints: readonly Endpoint[], policy: string | undefined, key: string | undefined): Endpoint {
  if (!policy || policy === "round_robin") return nextInTurn(endpoints);
  // Weighted rendezvous hashing: a key moves only if its instance leaves or a new one wins it.
  let best = endpoints[0]!;
  let bestScore = -1;
  for (const endpoint of endpoints) {
    const lot = key === undefined ? Math.random() : fractionOf(`${key} ${endpoint.host}`);
    const score = policy === "least_request" ? endpoint.weight / (endpoint.active + lot) : endpoint.weight / -Math.log(lot);
    if (score > bestScore) [best, bestScore] = [endpoint, score];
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

/** A CRC is linear, so similar texts would get related lots without the multiplications. */
function fractionOf(text: string): number {
  let hash = crc32(utf8(text));
  for (let round = 0; round < 2; round++) hash = Math.imul(hash ^ (hash >>> 16), 0x45d9f3b);
  return ((hash >>> 0) + 0.5) / 2 ** 32;
}

/** Stands for the source address, which is the same for all requests of this process. */
let source: string | undefined;

/** The values that the hash policies name. Undefined if the request has none of them. */
export function hashKeyOf(balancer: LoadBalancer | undefined, url: URL, given: HeadersInit | undefined): string | undefined {
  if (!balancer?.HashPolicies) return undefined;
  const headers = new Headers(given);
  const values: string[] = [];
  for (const { Field, FieldValue, SourceIP, Terminal } of balancer.HashPolicies) {
    const name = `${FieldValue}`;
    let value: string | null | undefined;
    if (SourceIP) value = source ??= `${Math.random()}`;
    else if (Field === "header") value = headers.get(name);
    else if (Field === "query_parameter") value = url.searchParams.get(name);
    else value = (headers.get("cookie") ?? "").split(/; */).find((cookie) => cookie.startsWith(`${name}=`));
    if (value) values.push(value);
    if (Terminal && values.length > 0) break;
  }
  return values.length > 0 ? values.join("\n") : undefined;
}
