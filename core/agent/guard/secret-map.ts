/**
 * Finds a value by a secret, without the SHA-256 that would be a large part of a shared read. The
 * time taken depends on a fingerprint with a random seed, and not on how much of a guess is right.
 */
import type { Crypto } from "../../ports/crypto.ts";
import { BoundedMap } from "../../types/bounded-map.ts";

/** A cache: secrets with the same fingerprint replace each other. */
export class SecretMap<Value> {
  readonly #entries: BoundedMap<number, { readonly secret: string; readonly value: Value }>;
  readonly #seed: number;

  constructor(crypto: Pick<Crypto, "randomBytes">, sizeMax: number) {
    this.#entries = new BoundedMap(sizeMax);
    this.#seed = crypto.randomBytes(4).reduce((seed, byte) => (seed << 8) | byte, 0);
  }

  get(secret: string): Value | undefined {
    const entry = this.#entries.get(this.#fingerprint(secret));
    return entry !== undefined && isSameSecret(secret, entry.secret) ? entry.value : undefined;
  }

  set(secret: string, value: Value): void {
    this.#entries.set(this.#fingerprint(secret), { secret, value });
  }

  clear(): void {
    this.#entries.clear();
  }

  /** FNV-1a, cut to the 30 bits that engines keep without allocation. */
  #fingerprint(secret: string): number {
    let hash = this.#seed;
    for (let at = 0; at < secret.length; at++) hash = Math.imul(hash ^ secret.charCodeAt(at), 0x01000193);
    return hash >>> 2;
  }
}

/** The time taken depends on the lengths alone. */
export function isSameSecret(given: string, known: string): boolean {
  if (given.length !== known.length) return false;
  let difference = 0;
  for (let at = 0; at < known.length; at++) difference |= given.charCodeAt(at) ^ known.charCodeAt(at);
  return difference === 0;
}
