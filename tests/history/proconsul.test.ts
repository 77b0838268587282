/** The history test, with the agents on Node, Bun and Deno. Proconsul must pass every check. */

import { builtExecutable } from "../support/executable.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { consulPath } from "../support/program.ts";
import { longFaults, shortFaults, watchKinds } from "./history.ts";
import { describeHistory } from "./suite.ts";

enterOwnNetwork();

describeHistory({
  name: "Proconsul",
  path: consulPath,
  executablePath: await builtExecutable(),
  args: { voter: [], replica: ["-read-replica"], client: [] },
  watchKinds,
  shortFaults,
  longFaults,
});
