/**
 * A hash over everything that happens in a run. It is made of whole numbers only, so it is the same
 * on every JavaScript engine for one seed and one commit.
 */
export class RollingHash {
  #low = 0x811c9dc5 | 0;
  #high = 0x2545f491 | 0;

  /** Takes the lowest 32 bits of a whole number. */
  mix(value: number): void {
    this.#low = Math.imul(this.#low ^ (value | 0), 0x01000193);
    this.#low ^= this.#low >>> 13;
    this.#high = Math.imul(this.#high ^ (value | 0), 0x85ebca6b) ^ this.#low;
    this.#high ^= this.#high >>> 15;
  }

  /** 16 hex digits. */
  get text(): string {
    return (this.#high >>> 0).toString(16).padStart(8, "0") + (this.#low >>> 0).toString(16).padStart(8, "0");
  }
}
