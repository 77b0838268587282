import { type Bytes, equalBytes } from "../../base/bytes.ts";
import { assert } from "../../base/errors/errors.ts";

/** Key lengths in bytes: AES-128, 192 and 256. */
const keyLengths: readonly number[] = [16, 24, 32];
/**
 * The maximum number of keys in a keyring. Rotations leave old keys behind, and each key costs one
 * attempt per broken packet.
 */
export const keysMax = 64;

/**
 * The keys in use. The first one encrypts, and all decrypt. With an empty keyring, gossip is not
 * encrypted.
 */
export class Keyring {
  #keys: Bytes[] = [];

  /**
   * The first key becomes the primary one. The caller must have checked the keys with `isKey`, and
   * must not pass more than `keysMax`.
   */
  constructor(keys: readonly Bytes[] = []) {
    for (const key of keys) {
      const rejectReason = this.install(key);
      assert(rejectReason === undefined, `the keyring's keys are valid: ${rejectReason}`);
    }
  }

  static isKey(key: Bytes): boolean {
    return keyLengths.includes(key.length);
  }

  /** The primary key comes first. */
  get keys(): readonly Bytes[] {
    return this.#keys;
  }

  get primary(): Bytes | undefined {
    return this.#keys[0];
  }

  /**
   * Undefined when done, otherwise the reason in memberlist's words. Installing a key twice is
   * harmless.
   */
  install(key: Bytes): string | undefined {
    if (!Keyring.isKey(key)) return "key size must be 16, 24 or 32 bytes";
    if (this.#find(key) >= 0) return undefined;
    if (this.#keys.length >= keysMax) return `the keyring already holds ${keysMax} keys`;
    this.#keys.push(key.slice());
    return undefined;
  }

  use(key: Bytes): string | undefined {
    const at = this.#find(key);
    if (at < 0) return "Requested key is not in the keyring";
    this.#keys = [this.#keys[at] as Bytes, ...this.#keys.filter((_, index) => index !== at)];
    return undefined;
  }

  /** Removing a key that is not there succeeds. */
  remove(key: Bytes): string | undefined {
    const at = this.#find(key);
    if (at === 0) return "Removing the primary key is not allowed";
    if (at > 0) this.#keys.splice(at, 1);
    return undefined;
  }

  /** The keys in base64, the primary one first, as in the keyring file and in Serf's answers. */
  encoded(): readonly string[] {
    return this.#keys.map((bytes) => bytes.toBase64());
  }

  #find(key: Bytes): number {
    return this.#keys.findIndex((held) => equalBytes(held, key));
  }
}
