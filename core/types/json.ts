/** Plain data that JSON can express. */

/** Strings by name, such as metadata or headers. */
export type StringMap = Readonly<Record<string, string>>;

/**
 * JSON that this agent passes on without interpreting it. Keys are spelled as in Consul
 * (CamelCase).
 */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** A JSON object, as opposed to an array or a scalar. */
export type JsonObject = {
  /** Any JSON value. A key that is absent reads as undefined. */
  readonly [key: string]: Json;
};

/**
 * JSON whose whole numbers beyond 2^53 are bigints: KV flags use all of their 64 bits, and a double
 * would round them.
 */
export type ExactJson = null | boolean | number | bigint | string | readonly ExactJson[] | { readonly [key: string]: ExactJson };

/** True for a JSON object, and false for null, arrays and all other values. */
export function isObject<Value extends ExactJson | undefined>(
  value: Value,
): value is Extract<Value, { readonly [key: string]: unknown }> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** True if a value lies more than `levels` lists and objects below this one. */
export function isDeeperThan(levels: number, value: Json | undefined): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Object.values(value).some((item) => levels === 0 || isDeeperThan(levels - 1, item));
}

/** Leaves out the fields that Go's JSON leaves out with "omitempty". */
export function withoutEmpty(object: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isZeroValue(value)));
}

/** True for null, and for the zero value of each type. */
export function isZeroValue(value: Json): boolean {
  if (value === null || value === "" || value === 0 || value === false) return true;
  if (typeof value !== "object") return false;
  return Array.isArray(value) ? value.length === 0 : Object.keys(value).length === 0;
}
