import type { DiscoveryChain, FindEntry } from "../../connect/discovery-chain.ts";
import { compileChain } from "../../connect/discovery-chain-compiler.ts";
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
  const { chain } = compileChain(query, { find, trustDomain: trustDomainOf(tables) });
  return { ...underTopic(tables, topics.configEntries, chain), wakes: [...wakes], stales: [topics.configEntries, topics.ca] };
}
