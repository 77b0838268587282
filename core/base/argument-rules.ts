/**
 * Checks arguments for callers whom no compiler checks. `proconsul/client` includes this file, so
 * it imports little. No message quotes a value, which may be a secret.
 */

import { parseDuration } from "./dates/parse-duration.ts";
import { messageOf } from "./errors/message.ts";
import { closestMatch } from "./text/closest-match.ts";

/** Milliseconds, or a text with the units ms, s, m and h, such as "1m30s". */
export type Duration = number | string;

/** Returns the value in its normal form, or throws a TypeError that begins with `name`. */
export interface Rule<Value> {
  (value: unknown, name: string): Value;
  readonly rejectsUndefined?: boolean;
}

/** Options after their check: durations and ports are numbers, and nothing is undefined. */
export type Parsed<Options> = { [Key in keyof Options]: NormalForm<Exclude<Options[Key], undefined>> };
type NormalForm<Value> = [Value, Duration] extends [Duration, Value] ? number : Value;

/** One rule for each option, so that a table cannot differ from its interface. */
export type Rules<Options> = { readonly [Key in keyof Options]-?: Rule<Parsed<Options>[Key]> };

/** Such as "Object", "Array" or "Promise". Unlike `instanceof`, this works across realms. */
export const typeOf = (value: unknown): string => ({}).toString.call(value).slice("[object ".length, -1);

export function rule<Value>(expected: string, accepts: (value: Value) => unknown): Rule<Value> {
  return (value, name) => {
    if (accepts(value as Value)) return value as Value;
    throw new TypeError(`${name} must be ${expected}`);
  };
}

const anyString = rule<string>("a string", (value) => typeof value === "string");
/** UTF-8 cannot hold a lone surrogate. */
const wellFormed = rule<string>("a well-formed string", (value) => value.isWellFormed());

export const string: Rule<string> = (value, name) => wellFormed(anyString(value, name), name);
export const nonEmpty: Rule<string> = (value, name) => rule<string>("non-empty", Boolean)(string(value, name), name);
export const boolean: Rule<boolean> = rule("a boolean", (value) => typeof value === "boolean");
export const callback: Rule<() => never> = rule("a function", (value) => typeof value === "function");
export const abortSignal: Rule<never> = rule("an AbortSignal", (value) => Object(value).throwIfAborted);
export const object: Rule<Record<string, unknown>> = rule("an object", (value) => typeOf(value) === "Object");

export const integer = (min = 0, max: number = Infinity): Rule<number> =>
  rule(`an integer from ${min} to ${max}`, (value) => Number.isInteger(value) && value >= min && value <= max);

export const oneOf = <const Value>(...values: readonly Value[]): Rule<Value> =>
  rule(`one of ${values.join(", ")}`, (value) => values.includes(value));

export const listOf =
  <Item>(item: Rule<Item>): Rule<Item[]> =>
  (value, name) =>
    [...rule<unknown[]>("an array", Array.isArray)(value, name)].map((given, at) => item(given, `${name}[${at}]`));

export const mapOf =
  <Item>(item: Rule<Item>): Rule<Record<string, Item>> =>
  (value, name) =>
    Object.fromEntries(Object.entries(object(value, name)).map(([key, given]) => [key, item(given, `${name}.${key}`)]));

/** Also takes digits, as an environment variable has them. */
export const port: Rule<number> = (value, name) =>
  integer(0, 65_535)(typeof value === "string" && /^\d+$/.test(value) ? +value : value, name);

/** For an option whose absence is dangerous: an unset variable does not count as leaving it out. */
export const defined = <Value>(inner: Rule<Value>): Rule<Value> =>
  Object.assign((value: unknown, name: string) => inner(value, name), { rejectsUndefined: true });

/** From 0 to Infinity. */
export const duration: Rule<number> = (value, name) => {
  const parsed = typeof value === "string" ? parseDuration(value) : undefined;
  if (parsed?.kind === "duration" && parsed.millis >= 0) return parsed.millis;
  return rule<number>('milliseconds, or a string such as "10s"', (given) => typeof given === "number" && given >= 0)(value, name);
};

/** A duration above 0. */
export const timeLimit: Rule<number> = (value, name) => rule<number>("above 0", Boolean)(duration(value, name), name);

/** A smaller number for a TTL or an interval was meant as seconds. */
const periodMin = 100;

/** A finite duration. A very short one needs its unit. */
export const period: Rule<number> = (value, name) => {
  const isPlausible = (millis: number) => typeof value === "string" || (millis >= periodMin && millis < Infinity);
  return rule(`finite, from ${periodMin} milliseconds, or a string such as "10s"`, isPlausible)(timeLimit(value, name), name);
};

/** Like `JSON.stringify`, but rejects a value that this would drop or empty, such as a Map. */
export const json: Rule<string> = (given, name) =>
  JSON.stringify(given, function (this: Record<string, unknown>, key, value: unknown) {
    const isLossless = (): unknown => {
      if (value === undefined) return key && !Array.isArray(this);
      // The `toJSON` of an invalid Date returns null.
      if (value === null) return this[key] === null;
      if (typeOf(value) === "Object") return !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
      return Number.isFinite(value) || Array.isArray(value) || typeof value === "string" || typeof value === "boolean";
    };
    return rule(`plain JSON data, not this ${typeOf(this[key])}`, isLossless)(value, key ? `${name}: "${key}"` : name);
  });

/**
 * An object of options. Undefined stands for an empty one, and for an option that is left out. Keys
 * may be in snake_case, as in a configuration file.
 */
export function optionsOf<Options>(rules: Rules<Options>): Rule<Parsed<Options>> {
  return (value = {}, name) => {
    const given = object(value, name);
    const known = Object.keys(rules);
    const parsed: Record<string, unknown> = {};
    // The known keys are read too, because an option may be inherited, or a getter of a class.
    for (const key of [...Object.keys(given), ...known]) {
      const option = key.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
      if (!known.includes(option)) throw unknownKeyError(name, key, known, nearestName(key, known));
      const inner = rules[option as keyof Options];
      if (inner.rejectsUndefined ? key in given : given[key] !== undefined)
        parsed[option] ??= inner(given[key], `${name}.${key}`);
    }
    return parsed as Parsed<Options>;
  };
}

/** Applies {@link optionsOf}, and also throws if one of the `required` keys is missing. */
export function parseFields<Fields>(
  rules: Rules<Fields>,
  required: readonly (keyof Fields & string)[],
  given: unknown,
  name: string,
): Parsed<Fields> {
  const unknown = Object.keys(object(given ?? {}, name)).find((key) => !Object.hasOwn(rules, key));
  if (unknown !== undefined) throw unknownKeyError(name, unknown, Object.keys(rules));

  const parsed = optionsOf(rules)(given, name);
  const missing = required.find((key) => parsed[key] === undefined);
  if (missing !== undefined) throw new TypeError(`${name}.${missing} is required`);
  return parsed;
}

function unknownKeyError(name: string, key: string, known: readonly string[], nearest?: string): TypeError {
  const advice = nearest ? `The nearest is "${nearest}"` : `Its keys are ${known.join(", ")}`;
  return new TypeError(`${name} has no "${key}". ${advice}`);
}

export interface ArgumentParser {
  /** Returns the argument in its normal form. */
  parseArgument<Value>(rule: Rule<Value>, value: unknown, name: string): Value;
  /** Returns a copy with durations in milliseconds. An error names the function `taker`. */
  parseOptions<Options>(rules: Rules<Options>, given: NoInfer<Options> | undefined, taker?: string): Parsed<Options>;
}

/** Applies rules, and throws the errors of one library instead of a TypeError. */
export function createArgumentParser(toError: (message: string) => Error): ArgumentParser {
  const parseArgument: ArgumentParser["parseArgument"] = (rule, value, name) => {
    try {
      return rule(value, name);
    } catch (error) {
      throw toError(messageOf(error));
    }
  };
  return {
    parseArgument,
    parseOptions: (rules, given, taker) => parseArgument(optionsOf(rules), given, taker ? `${taker}: options` : "options"),
  };
}

/** Names that other libraries use for our options. They are too different to count as typos. */
const synonyms: ReadonlyMap<string, string> = new Map([
  ["dc", "datacenter"],
  ["host", "address"],
  ["log", "logger"],
]);

/** The known name that the caller probably meant, or undefined if none is similar. */
export function nearestName(wrong: string, known: readonly string[]): string | undefined {
  return closestMatch(synonyms.get(wrong) ?? wrong, known);
}
