import type { DiscoveryChain, FindEntry } from "../../connect/discovery-chain.ts";
import { compileChain } from "../../connect/discovery-chain-compiler.ts";
import { AgentError } from "../../types/errors.ts";
import { trustDomainOf } from "../apply/connect-ca.ts";
import { underTopic } from "../tables/plain-table.ts";
import type { Evaluation, QueryOf, Topic } from "../model/queries.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";
import { entryFinder } from "../apply/entry-checks.ts";

/** Only the entries of services in the chain wake its readers. */
export function discoveryChain(tables: Tables, query: QueryOf<"discoveryChain">): Evaluation<DiscoveryChain> {
  const wakes = new Set<Topic>();
  const stored = entryFinder(tables);
  const find: FindEntry = (kind, name) => {
    wakes.add(topics.entriesOf(name));
    return stored(kind, name);
  };
  const chain = compiled(query, find, trustDomainOf(tables));
  return { ...underTopic(tables, topics.configEntries, chain), wakes: [...wakes], stales: [topics.configEntries, topics.ca] };
}

/**
 * In Consul, service-defaults without a protocol mean tcp. Writes are checked with the protocol of
 * proxy-defaults in its place, so a chain that needs that one gets it.
 */
function compiled(query: QueryOf<"discoveryChain">, find: FindEntry, trustDomain: string): DiscoveryChain {
  const findAsConsul: FindEntry = (kind, name) => {
    const entry = find(kind, name);
    return entry && kind === "service-defaults" ? { Protocol: "tcp", ...entry } : entry;
  };
  try {
    return compileChain(query, { find: findAsConsul, trustDomain }).chain;
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    return compileChain(query, { find, trustDomain }).chain;
  }
}
