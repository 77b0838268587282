/**
 * `npm test` tries a fifth of the random inputs, seeds and byte positions of a test. The larger
 * tiers try all, and so does `node --test FILE`.
 */
import { it } from "node:test";

export const isDefaultTier: boolean = globalThis.process?.env["TEST_TIER"] === "default";

/** The step of a loop over positions. It is odd, so that it meets every alignment. */
export const stride = isDefaultTier ? 5 : 1;

/** The part of `count` repetitions that this tier runs. */
export function repetitions(count: number): number {
  return Math.ceil(count / stride);
}

/**
 * Declares a test that takes seconds, for example to reach a large limit. `npm test` leaves it
 * out, and the larger tiers run it.
 */
export function slowTest(name: string, body: () => void | Promise<void>): void {
  if (!isDefaultTier) it(name, body);
}
