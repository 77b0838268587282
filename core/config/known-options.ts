/** Checks the names and values of options, for callers whom no compiler checks. */
import { AgentError } from "../types/errors.ts";

/** Throws `config-invalid` if the function `taker` was given an option that is not `known`. */
export function refuseUnknownOptions<Options extends object>(
  taker: string,
  options: Options,
  known: readonly (keyof Options & string)[],
): void {
  const unknown = Object.keys(options).find((name) => !known.some((other) => other === name));
  if (unknown === undefined) return;
  const advice = known.some((name) => name === "config") ? ". Keys of a configuration file go into config" : "";
  const message = `${taker} has no option "${unknown}". It takes ${known.join(", ")}${advice}`;
  throw new AgentError("config-invalid", { message });
}

/** Like `JSON.stringify`, but throws for a value that this would drop or empty, such as a Map. */
export function stringifyLosslessOrThrow(given: object, createError: (reason: string) => Error): string {
  return JSON.stringify(given, (key, value: unknown) => {
    const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
    if (type === "Number" ? Number.isFinite(value) : jsonTypes.includes(type)) return value;
    throw createError(`"${key}" is ${type === "Number" ? value : `of the type ${type}`}. Give a value that JSON can hold`);
  });
}

const jsonTypes = ["Undefined", "Null", "Boolean", "String", "Array", "Object"];
