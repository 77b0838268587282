/**
 * `npm test` tries a fifth of the random inputs, seeds and byte positions of a test. The larger
 * tiers try all, and so does `node --test FILE`.
 */

/** The step of a loop over positions. It is odd, so that it meets every alignment. */
export const stride = globalThis.process?.env["TEST_TIER"] === "default" ? 5 : 1;

/** The part of `count` repetitions that this tier runs. */
export function repetitions(count: number): number {
  return Math.ceil(count / stride);
}
