/**
 * Errors planted in the way whole agents answer their clients. The answers, or missing answers,
 * show each of them.
 */
import { agentMutations, loadAgentMutant } from "../mutants.ts";
import { directory, found, seeds } from "../mutation-table.ts";

/** A seed of whole agents takes some twenty times as long as one of servers alone. */
const agentSeeds = Math.ceil(seeds * 0.3);

found("mutation tests of the agent's request handling", agentMutations, agentSeeds, async (mutation) =>
  (await loadAgentMutant(mutation, directory))(agentSeeds),
);
