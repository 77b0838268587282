/**
 * `test` and `assert` from node:test, which Node, Bun and Deno all run, and a trap for code that
 * uses ambient time or randomness.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Millis } from "../../core/base/types/ids.ts";
import type { Machine } from "../../core/protocols/machine.ts";

export { assert, describe, it };

export interface Cleanup {
  after(clean: () => unknown): void;
}

/** Like `it`, but `after` runs before the next test on every runtime, the last one first. */
export function itWithCleanup(name: string, body: (test: Cleanup) => unknown): void {
  it(name, async () => {
    const steps: (() => unknown)[] = [];
    try {
      await body({ after: (clean) => steps.unshift(clean) });
    } finally {
      for (const clean of steps) await clean();
    }
  });
}

/**
 * Like {@link itWithCleanup}, for a test that cannot apply on Windows or macOS. There it is skipped
 * with its reason, also with CI=true. `describe` has no such form, because the runners would not
 * count its tests.
 */
export function itExceptOn(
  reasons: { readonly win32?: string; readonly darwin?: string },
  name: string,
  body: (test: Cleanup) => unknown,
): void {
  const { platform } = process;
  const reason = platform === "win32" || platform === "darwin" ? reasons[platform] : undefined;
  if (reason === undefined) itWithCleanup(name, body);
  else skipAsNotApplicable(name, reason);
}

/** The reasons of {@link itExceptOn} for a test that sends a signal. */
export const noSignals = { win32: "Windows has no signals between processes" };

/** Reports one skipped test, which is no failure even with CI=true. */
export function skipAsNotApplicable(name: string, reason: string): void {
  // scripts/testing/commands.ts counts these lines.
  console.log(`NOT APPLICABLE: ${name}: ${reason}`);
  it(name, { skip: reason }, () => {});
}

const traps: readonly [object, string][] = [
  [Date, "now"],
  [Math, "random"],
  [performance, "now"],
  [globalThis, "setTimeout"],
  [globalThis, "setInterval"],
  [globalThis, "setImmediate"],
  [globalThis, "queueMicrotask"],
];

let isTrapSet = false;

/**
 * Runs `act`. Any use of the time, a timer or randomness throws meanwhile, even within a library.
 * Replacing globals is slow, so wrap a long loop of trapped steps in one more call.
 */
export function trapAmbient<Result>(act: () => Result): Result {
  if (isTrapSet) return act();
  isTrapSet = true;
  const saved = traps.map(([owner, name]) => Object.getOwnPropertyDescriptor(owner, name));
  for (const [owner, name] of traps) {
    Object.defineProperty(owner, name, {
      configurable: true,
      writable: true,
      value: () => {
        throw new Error(`${name} called while a machine steps: take Clock or Random`);
      },
    });
  }
  try {
    return act();
  } finally {
    isTrapSet = false;
    traps.forEach(([owner, name], at) => {
      const descriptor = saved[at];
      // An inherited property has no descriptor on the object itself. Delete the trap there.
      if (descriptor === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, descriptor);
    });
  }
}

/** Steps a machine with the trap set, and lets the machine check its own invariants. */
export function stepTrapped<Input>(machine: Machine<Input> & { validate?(): void }, now: Millis, input: Input): void {
  trapAmbient(() => {
    machine.step(now, input);
    machine.validate?.();
  });
}
