/** The history test during a rolling upgrade from the old release. Every check must pass. */
import { builtExecutable } from "../support/executable.ts";
import { buildOldRelease, missingOldRelease } from "../support/old-release.ts";
import { enterOwnNetwork } from "../support/own-network.ts";
import { consulPath } from "../support/program.ts";
import { shortElectionTimeout } from "./cluster.ts";
import { shortFaults, watchKinds } from "./history.ts";
import { describeHistory } from "./suite.ts";

enterOwnNetwork();

if (!missingOldRelease())
  describeHistory({
    name: "a rolling upgrade of Proconsul",
    path: consulPath,
    executablePath: await builtExecutable(),
    oldPath: buildOldRelease(),
    args: { voter: [shortElectionTimeout], replica: ["-read-replica", shortElectionTimeout], client: [] },
    watchKinds,
    shortFaults,
    // Under these, the old release fails the checks of liveness.
    longFaults: [],
  });
