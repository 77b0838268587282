/** Only long runs search for planted errors. This test keeps their lists in step with the code. */
import { missingSyncs } from "../../power-cut/mutants.ts";
import { assert, it } from "../../support/harness.ts";
import { bootstrapMutations } from "../bootstrap-mutants.ts";
import { gossipMutations } from "../gossip-mutants.ts";
import {
  agentMutations,
  copyMutations,
  diskMutations,
  driverMutations,
  identityMutations,
  logMutations,
  mutated,
  mutations,
  rebootMutations,
  recoveryMutations,
  timeoutMutations,
  viewMutations,
  watchMutations,
} from "../mutants.ts";

const lists = [mutations, diskMutations, logMutations, driverMutations, agentMutations, identityMutations, viewMutations];
const furtherLists = [
  copyMutations,
  timeoutMutations,
  watchMutations,
  rebootMutations,
  recoveryMutations,
  bootstrapMutations,
  gossipMutations,
  missingSyncs,
];

it("the source text that each mutation test replaces occurs exactly once in its file", () => {
  for (const mutation of [...lists, ...furtherLists].flat()) assert.doesNotThrow(() => mutated(mutation));
});
