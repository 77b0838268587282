/** Validates the settings of a plugin with the schema library that its author has chosen. */
import { type Rule, rule } from "../../../core/base/argument-rules.ts";
import { isStandardSchema, type StandardSchema, validate } from "../../../core/base/standard-schema.ts";

/**
 * Validates settings, and produces a value of the type `Output`. Use a schema of any library that
 * implements Standard Schema, such as Zod, Valibot or ArkType. Without a library, write an object
 * whose `parse` returns the value or throws.
 */
export type Schema<Output> = StandardSchema<Output> | { parse(input: Readonly<Record<string, unknown>>): Output };

export const schemaRule: Rule<Schema<unknown>> = rule(
  "a Standard Schema, such as one of Zod, Valibot or ArkType, or an object with a function parse",
  (given) => isStandardSchema(given) || typeof given?.parse === "function",
);

/** Rejects with an error that names each wrong key below `name`, as in "config.url: …". */
export async function applySchema<Output>(
  schema: Schema<Output>,
  input: Readonly<Record<string, unknown>>,
  name: string,
): Promise<Output> {
  return isStandardSchema(schema) ? validate(schema, input, name) : schema.parse(input);
}
