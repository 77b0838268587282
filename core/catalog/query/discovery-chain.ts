/** The discovery chain of a service, compiled from the stored config entries. */
import type { ConfigEntry, EntryKind } from "../../connect/config-entries.ts";
import type { DiscoveryChain, FindEntry } from "../../connect/discovery-chain.ts";
import { compileChain } from "../../connect/discovery-chain-compiler.ts";
import { trustDomainOf } from "../apply/connect-ca.ts";
import { underTopic } from "../tables/plain-table.ts";
import type { Evaluation, QueryOf, Topic } from "../model/queries.ts";
import type { ResultFilter } from "../model/result-filter.ts";
import { foldedKey } from "../tables/table.ts";
import type { Tables } from "../tables/tables.ts";
import { topics } from "../tables/watch.ts";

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

/** Names match in exact case, as in ACL rules: access to "DB" must not show or route "db". */
export function entryFinder(tables: Tables, resultFilter?: ResultFilter): FindEntry {
  return <Kind extends EntryKind>(kind: Kind, name: string) => {
    const row = tables.configEntries.get(foldedKey(kind, name));
    if (row?.entry.Name !== name) return undefined;
    resultFilter?.shapedBy(row);
    return row.entry as ConfigEntry<Kind>;
  };
}
