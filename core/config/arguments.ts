/** Applies the rules of core/base/argument-rules.ts to the arguments of an embedded agent. */

import { createArgumentParser } from "../base/argument-rules.ts";
import { AgentError } from "../base/errors/errors.ts";

export const { parseArgument } = createArgumentParser((message) => new AgentError("bad-request", { message }));

export const { parseArgument: parseSetting, parseOptions } = createArgumentParser(
  (message) => new AgentError("config-invalid", { message }),
);
