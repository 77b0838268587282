/** Checks the arguments of plugins, which may be written in plain JavaScript. */
import { optionsOf, type Parsed, type Rules } from "../../../core/types/rules.ts";

/**
 * Returns a checked copy of an object of options. Throws a TypeError that begins with `name` if a
 * key is unknown or wrong, or if one of the `required` keys is missing.
 */
export function parseFields<Options>(
  rules: Rules<Options>,
  required: readonly (keyof Options & string)[],
  given: unknown,
  name: string,
): Parsed<Options> {
  const parsed = optionsOf(rules)(given, name);
  const missing = required.find((key) => parsed[key] === undefined);
  if (missing !== undefined) throw new TypeError(`${name}.${missing} is missing`);
  return parsed;
}
