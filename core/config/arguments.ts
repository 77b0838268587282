/** Applies the rules of core/values/rules.ts to the arguments of an embedded agent. */
import { AgentError } from "../errors/errors.ts";
import { createArgumentParser } from "../values/rules.ts";

export const { parseArgument } = createArgumentParser((message) => new AgentError("bad-request", { message }));

export const { parseArgument: parseSetting, parseOptions } = createArgumentParser(
  (message) => new AgentError("config-invalid", { message }),
);
