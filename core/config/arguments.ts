/** Applies the rules of core/types/rules.ts to the arguments of an embedded agent. */
import { AgentError, type ErrorCode, messageOf } from "../types/errors.ts";
import { optionsOf, type Parsed, type Rule, type Rules } from "../types/rules.ts";

/** Returns the argument in its normal form, or throws `code`. */
export function parseArgument<Value>(rule: Rule<Value>, value: unknown, name: string, code: ErrorCode = "bad-request"): Value {
  try {
    return rule(value, name);
  } catch (error) {
    throw new AgentError(code, { message: messageOf(error) });
  }
}

/** Returns a copy of the options of the function `taker`, or throws `config-invalid`. */
export function parseOptions<Options>(
  taker: string,
  rules: Rules<Options>,
  given: NoInfer<Options> | undefined,
): Parsed<Options> {
  return parseArgument(optionsOf(rules), given, `${taker}: options`, "config-invalid");
}
