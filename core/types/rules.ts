/**
 * Checks arguments for callers whom no compiler checks. `proconsul/client` includes this file, so
 * it imports nothing. No message quotes a value, which may be a secret.
 */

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
export const typeOf = (value: unknown): string => Object.prototype.toString.call(value).slice("[object ".length, -1);

export function rule<Value>(expected: string, accepts: (value: Value) => unknown): Rule<Value> {
  return (value, name) => {
    if (accepts(value as Value)) return value as Value;
    throw new TypeError(`${name} must be ${expected}`);
  };
}

/** UTF-8 cannot hold a lone surrogate. */
export const string: Rule<string> = rule("a well-formed string", (value) => typeof value === "string" && !/\p{Cs}/u.test(value));
export const nonEmpty: Rule<string> = (value, name) => rule<string>("a non-empty string", Boolean)(string(value, name), name);
export const boolean: Rule<boolean> = rule("true or false", (value) => typeof value === "boolean");
export const callback: Rule<() => never> = rule("a function", (value) => typeof value === "function");
export const abortSignal: Rule<never> = rule("an AbortSignal", (value) => Object(value).throwIfAborted);
export const object: Rule<Record<string, unknown>> = rule("a plain object", (value) => typeOf(value) === "Object");

export function integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): Rule<number> {
  return rule(`an integer from ${min} to ${max}`, (value) => Number.isInteger(value) && value >= min && value <= max);
}

export function oneOf<const Value>(...values: readonly Value[]): Rule<Value> {
  return rule(`one of ${values.join(", ")}`, (value) => values.includes(value));
}

export function listOf<Item>(item: Rule<Item>): Rule<Item[]> {
  return (value, name) =>
    Array.from(rule<unknown[]>("an array", Array.isArray)(value, name), (given, at) => item(given, `${name}[${at}]`));
}

/** For an option whose absence is dangerous: an unset variable does not count as leaving it out. */
export function defined<Value>(inner: Rule<Value>): Rule<Value> {
  return Object.assign(inner.bind(undefined), { rejectsUndefined: true });
}

const millisPerUnit = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** From 0 to Infinity. The parser of core/go, with its messages, is too large for the client. */
export const duration: Rule<number> = (value, name) => {
  let sum = 0;
  const add = (_: string, amount: string, unit: keyof typeof millisPerUnit): string => {
    sum += Number(amount) * millisPerUnit[unit];
    return "";
  };
  if (value && typeof value === "string" && !value.replace(/(\d*\.?\d+)(ms|s|m|h)/gy, add)) return sum;
  return rule<number>('milliseconds, or a string such as "10s"', (given) => typeof given === "number" && given >= 0)(value, name);
};

/** A duration above 0. */
export const timeLimit: Rule<number> = (value, name) => rule<number>("above 0", Boolean)(duration(value, name), name);

/** An object of options. Undefined stands for an empty one, and for an option that is left out. */
export function optionsOf<Options>(rules: Rules<Options>): Rule<Parsed<Options>> {
  return (value = {}, name) => {
    const given = object(value, name);
    const known = Object.keys(rules);
    const parsed: Record<string, unknown> = {};
    for (const key in given)
      if (!known.includes(key)) throw new TypeError(`${name} has no "${key}". Did you mean "${nearestName(key, known)}"?`);
    for (const [key, inner] of Object.entries<Rule<unknown>>(rules))
      if (inner.rejectsUndefined ? key in given : given[key] !== undefined) parsed[key] = inner(given[key], `${name}.${key}`);
    return parsed as Parsed<Options>;
  };
}

/** The names that other clients of Consul use. */
const synonyms: Readonly<Record<string, string>> = { dc: "datacenter", host: "address", port: "address", stale: "consistency" };

/** The name with the fewest letters that only one of the two has. */
function nearestName(wrong: string, known: readonly string[]): string | undefined {
  const word = `${synonyms[wrong] ?? wrong}`.toLowerCase();
  const distance = (name: string): number =>
    [...word, ...name].filter((letter) => word.includes(letter) !== name.includes(letter)).length;
  return known.toSorted((left, right) => distance(left.toLowerCase()) - distance(right.toLowerCase()))[0];
}
