/** Applies the rules of core/types/rules.ts to the arguments of the client. */
import { optionsOf, type Parsed, type Rule, type Rules } from "../../core/types/rules.ts";
import { ConsulError } from "./errors.ts";

/** Returns the argument in its normal form, or throws "invalid". */
export function parseArgument<Value>(rule: Rule<Value>, value: unknown, name: string): Value {
  try {
    return rule(value, name);
  } catch (error) {
    throw new ConsulError("invalid", (error as Error).message);
  }
}

/** Leaves out the options that `rules` does not have, so that the rest can be passed on. */
export function pickOptions<Options extends object>(rules: Rules<Options>, options: NoInfer<Options>): Options {
  return Object.fromEntries(Object.entries(options).filter(([key]) => key in rules)) as Options;
}

/** Returns a copy with durations in milliseconds, or throws "invalid". */
export function parseOptions<Options>(rules: Rules<Options>, options: NoInfer<Options> | undefined): Parsed<Options> {
  return parseArgument(optionsOf(rules), options, "options");
}
