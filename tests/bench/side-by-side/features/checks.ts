/** Checks of responses. A program that gives a wrong one has no figure for that row. */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

/** The time limit for one request, command or wait, in milliseconds. */
export const stepTimeout = 60_000;
const retryDelayMin = 5;
const retryDelayMax = 100;

/** Counts the items of an array, or the fields of an object. */
function countOf(items: object): number {
  return Array.isArray(items) ? items.length : Object.keys(items).length;
}

export function assertCount(items: object, expected: number): void {
  assert.equal(countOf(items), expected);
}

export function hasCount(expected: number): (items: object) => void {
  return (items) => assertCount(items, expected);
}

export function hasAtLeast(expected: number): (items: object) => void {
  return (items) => assert(countOf(items) >= expected, `${countOf(items)} items are fewer than ${expected}`);
}

export function assertContains(text: string, part: string): void {
  assert(text.includes(part), `the response lacks ${part}`);
}

/** Retries until `action` succeeds. The delay grows, because polling costs the agent CPU time. */
export async function eventually<Result>(action: () => Promise<Result>): Promise<Result> {
  const deadline = performance.now() + stepTimeout;
  for (let delay = retryDelayMin; ; delay = Math.min(2 * delay, retryDelayMax)) {
    try {
      return await action();
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await pause(delay);
  }
}
