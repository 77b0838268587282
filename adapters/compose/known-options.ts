/** Checks the names of options, for callers whom no compiler checks. */
import { AgentError } from "../../core/types/errors.ts";

/** Throws `config-invalid` if the function `taker` was given an option that is not `known`. */
export function refuseUnknownOptions<Options extends object>(
  taker: string,
  options: Options,
  known: readonly (keyof Options & string)[],
): void {
  const unknown = Object.keys(options).find((name) => !known.some((other) => other === name));
  if (unknown === undefined) return;
  const message = `${taker} has no option "${unknown}". It takes ${known.join(", ")}. Keys of a configuration file go into config`;
  throw new AgentError("config-invalid", { message });
}
