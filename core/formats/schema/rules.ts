/**
 * Strict validation of values that are about to be stored.
 *
 * validate.ts checks what was stored earlier, so it must accept whatever any release has written.
 * These rules accept only a subset of that: plain data without unknown fields, which CBOR, JSON and
 * msgpack can all represent. Build each validator once, and keep it.
 */
import { unreachable } from "../../base/errors/errors.ts";
import type { Shape } from "./schema.ts";
import type { AnyRecord } from "./table.ts";
import { isRecord, isValid } from "./validate.ts";

/** A broken rule and its location. It never contains the value, which may be a secret. */
export interface Violation {
  readonly path: readonly (string | number)[];
  /** Completes a sentence whose subject is the field, such as "must be a string". */
  readonly message: string;
}

export type Validator = (value: unknown) => Violation | undefined;
export type Rule = Shape | Validator;
/** Requires the optional properties too, so that a forgotten one does not compile. */
export type Rules<Value> = { readonly [Key in keyof Value]-?: Rule };

/** For each member of a union, the rules of its fields other than `Tag`. */
type VariantRules<Union extends Record<Tag, string>, Tag extends string> = {
  readonly [Name in Union[Tag]]: Rules<Omit<Extract<Union, Record<Tag, Name>>, Tag>> | Validator;
};

/** Go's largest int64 rounds to this number. */
const int64Max = 2 ** 63;
const nanosecondsPerMilli = 1e6;
/** This limit also stops the traversal of a cyclic value. */
const jsonDepthMax = 64;

export const violation = (message: string): Violation => ({ path: [], message });
const within = (key: string | number, { path, message }: Violation): Violation => ({ path: [key, ...path], message });

const notAnObject = violation("must be a plain object");
const notAnArray = violation("must be an array");

/** `expected` completes the sentence "The field must be …". */
export function satisfying(expected: string, test: (value: unknown) => boolean): Validator {
  const failure = violation(`must be ${expected}`);
  return (value) => (test(value) ? undefined : failure);
}

export function oneOfValues(values: readonly unknown[]): Validator {
  const listed = values.map((value) => JSON.stringify(value)).join(", ");
  return satisfying(values.length === 1 ? listed : `one of ${listed}`, (value) => values.includes(value));
}

export function orUndefined(rule: Rule): Validator {
  const validate = validatorOf(rule);
  return (value) => (value === undefined ? undefined : validate(value));
}

export function orNull(rule: Rule): Validator {
  const validate = validatorOf(rule);
  return (value) => (value === null ? undefined : validate(value));
}

/** Runs `next` only for values that pass `rule`. */
export function refined<Value>(rule: Rule, next: (value: Value) => Violation | undefined): Validator {
  const validate = validatorOf(rule);
  return (value) => validate(value) ?? next(value as Value);
}

export function arrayOf(rule: Rule): Validator {
  const validate = validatorOf(rule);
  return (value) => (Array.isArray(value) ? validateItems(value, validate) : notAnArray);
}

export function tupleOf(...rules: readonly Rule[]): Validator {
  const validators = rules.map(validatorOf);
  return (value) => {
    if (!Array.isArray(value) || value.length !== rules.length) return violation(`must be an array of ${rules.length} items`);
    return validateItems(value, (item, at) => validators[at]?.(item));
  };
}

function mapOf(rule: Rule): Validator {
  const validate = validatorOf(rule);
  return (value) => (isPlainObject(value) ? validateMembers(value, validate) : notAnObject);
}

/** An object with these fields and no others. A field is required unless it may be undefined. */
export function objectOf<Value = AnyRecord>(rules: NoInfer<Rules<Value>>): Validator {
  const fields = new Map<string, { readonly validate: Validator; readonly isRequired: boolean }>();
  for (const [key, rule] of Object.entries<Rule>(rules)) {
    const validate = validatorOf(rule);
    fields.set(key, { validate, isRequired: validate(undefined) !== undefined });
  }
  const requiredKeys = [...fields.keys()].filter((key) => fields.get(key)?.isRequired);

  return (value) => {
    if (!isPlainObject(value)) return notAnObject;

    // Encoders see only these keys, so an inherited or hidden property counts as missing.
    const keys = Object.keys(value);
    let requiredCount = 0;
    for (const key of keys) {
      const field = fields.get(key);
      if (field === undefined) return within(key, violation(`is unknown. The fields are ${[...fields.keys()].join(", ")}`));

      const found = field.validate(value[key]);
      if (found !== undefined) return within(key, found);
      if (field.isRequired) requiredCount++;
    }
    if (requiredCount === requiredKeys.length) return undefined;

    const missing = requiredKeys.find((key) => !keys.includes(key)) as string;
    return within(missing, violation("is required"));
  };
}

/**
 * A union that is discriminated by the field `tag`. All variants have the fields of `common`,
 * except that a variant with its own validator checks the whole object by itself.
 */
export function unionOf<Union extends Record<Tag, string>, Tag extends string>(
  tag: Tag,
  variants: VariantRules<Union, Tag>,
  common: Rules<AnyRecord> = {},
): Validator {
  const validators = new Map<unknown, Validator>();
  for (const [name, rules] of Object.entries(variants as Record<string, Rules<AnyRecord> | Validator>))
    validators.set(name, typeof rules === "function" ? rules : objectOf({ [tag]: oneOfValues([name]), ...rules, ...common }));
  const names = Object.keys(variants).map((name) => JSON.stringify(name));
  const unknownTag = within(tag, violation(`must be one of ${names.join(", ")}`));

  return (value) => {
    if (!isRecord(value)) return notAnObject;
    const validate = validators.get(value[tag]);
    return validate === undefined ? unknownTag : validate(value);
  };
}

/** One of Consul's structs as records keep it: at any depth, an empty field may be left out. */
export function sparse(shape: Shape): Validator {
  if (shape.kind === "list") return arrayOf(sparse(shape.of));
  if (shape.kind === "map") return mapOf(orNull(sparse(shape.of)));
  if (shape.kind !== "struct") return validatorOf(shape);

  const fields = Object.entries(shape.fields).map(([name, field]) => [name, orUndefined(sparse(field))]);
  return objectOf(Object.fromEntries(fields));
}

export const json: Validator = (value) => validateJson(value, jsonDepthMax);

function validatorOf(rule: Rule): Validator {
  if (typeof rule === "function") return rule;

  const validate = rule.test === undefined ? validatorOfKind(rule) : validatorOfTest(rule.test, rule.expected);
  return rule.isOptional || rule.isSparse ? orUndefined(validate) : validate;
}

/** A shape's `test` expects decoded data, so an object is first checked to be plain data. */
function validatorOfTest(test: (value: unknown) => boolean, expected = "valid"): Validator {
  const validate = satisfying(expected, test);
  return (value) => (typeof value === "object" ? (json(value) ?? validate(value)) : validate(value));
}

function validatorOfKind(shape: Shape): Validator {
  switch (shape.kind) {
    case "struct":
      return objectOf(shape.properties ?? shape.fields);
    case "list":
      return arrayOf(shape.of);
    case "map":
      return mapOf(shape.of);
    case "string":
    case "duration":
      return shape.choices === undefined ? validateString : oneOfValues(shape.choices);
    case "bool":
      return satisfying("true or false", (value) => typeof value === "boolean");
    case "uint":
    case "uint32":
      return satisfying("an integer from 0 to 2^53-1", (value) => isValid(shape, value));
    case "uint64":
      return satisfying("an integer from 0 to 2^64-1", (value) => isValid(shape, value));
    case "int":
      return satisfying("a 64-bit integer", (value) => Number.isInteger(value) && isWithin(value, int64Max));
    case "millis":
      return satisfying("a number of milliseconds, up to 292 years", (value) => isWithin(value, int64Max / nanosecondsPerMilli));
    case "float32":
      return satisfying("a finite number", Number.isFinite);
    case "time":
      return satisfying("a time from 1970 to 9999, in milliseconds", (value) => isValid(shape, value));
    case "any":
      return json;
    default:
      return unreachable(shape);
  }
}

function isWithin(value: unknown, magnitudeMax: number): boolean {
  return typeof value === "number" && Math.abs(value) <= magnitudeMax;
}

/** Also true for the object literals of another realm, such as those of a test under Jest. */
function isPlainObject(value: unknown): value is AnyRecord {
  if (typeof value !== "object" || value === null) return false;

  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}

function validateString(value: unknown): Violation | undefined {
  if (typeof value !== "string") return violation("must be a string");
  // UTF-8 cannot represent half of a surrogate pair, so such a string would change in the log.
  return value.isWellFormed() ? undefined : violation("must be well-formed Unicode");
}

function validateJson(value: unknown, levelsLeft: number): Violation | undefined {
  if (value === null || typeof value === "boolean" || Number.isFinite(value)) return undefined;
  if (typeof value === "string") return validateString(value);
  if (levelsLeft === 0) return violation("is nested too deeply");

  const validateChild: Validator = (child) => validateJson(child, levelsLeft - 1);
  if (Array.isArray(value)) return validateItems(value, validateChild);
  if (isPlainObject(value)) return validateMembers(value, validateChild);
  return violation("must be a JSON value");
}

function validateItems(
  items: readonly unknown[],
  validate: (item: unknown, at: number) => Violation | undefined,
): Violation | undefined {
  for (let at = 0; at < items.length; at++) {
    const found = validate(items[at], at);
    if (found !== undefined) return within(at, found);
  }
  return undefined;
}

function validateMembers(members: AnyRecord, validate: Validator): Violation | undefined {
  for (const key of Object.keys(members)) {
    if (!key.isWellFormed()) return violation("must have keys that are well-formed Unicode");

    const found = validate(members[key]);
    if (found !== undefined) return within(key, found);
  }
  return undefined;
}
