/** Stands in for node:assert/strict, as far as the contract suites use it. */
import { deepEqual } from "fast-equals";

function fail(message: string): never {
  throw new Error(message);
}

const shown = (value: unknown): string => String(JSON.stringify(value)).slice(0, 500);

function comparison<Expected>(relation: string, holds: (actual: unknown, expected: Expected) => boolean) {
  return (actual: unknown, expected: Expected, message = ""): void => {
    if (!holds(actual, expected)) fail(`${shown(actual)} should ${relation} ${shown(expected)} ${message}`);
  };
}

const equal = comparison("be", Object.is);
const match = comparison<RegExp>("match", (actual, pattern) => pattern.test(String(actual)));

function checkError(error: unknown, expected: object = {}): void {
  if (expected instanceof RegExp) match(error, expected);
  else if (typeof expected === "function") fail("only patterns and fields can describe an error here");
  else for (const [field, value] of Object.entries(expected)) equal(Reflect.get(error as object, field), value);
}

export default {
  fail,
  equal,
  match,
  ok: (value: unknown, message?: string) => equal(Boolean(value), true, message),
  deepEqual: comparison("equal", deepEqual),
  notDeepEqual: comparison("differ from", (actual, expected) => !deepEqual(actual, expected)),
  throws(act: () => unknown, expected?: object): void {
    try {
      act();
    } catch (error) {
      checkError(error, expected);
      return;
    }
    fail("it should throw");
  },
  rejects: (act: Promise<unknown> | (() => Promise<unknown>), expected?: object): Promise<void> =>
    (typeof act === "function" ? act() : act).then(
      () => fail("it should reject"),
      (error) => checkError(error, expected),
    ),
};
