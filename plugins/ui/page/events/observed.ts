/** A real Consul remembers no changes. The page then compares each catalog with the one before. */
import { useMemo, useRef } from "preact/hooks";
import { type Catalog, keyOn } from "../catalog/model.ts";
import { changesMax } from "../catalog/past.ts";
import type { Change } from "../catalog/spans.ts";

/** A record counts as changed when its `state` differs. */
type Records = ReadonlyMap<string, { readonly Kind: Change["Kind"]; readonly record: object; readonly state: string }>;

function recordsOf({ nodes }: Catalog): Records {
  const records = new Map();
  for (const {
    name: Node,
    record: { Address },
    instances,
    checks,
  } of nodes) {
    const add = (Kind: Change["Kind"], id: string, record: object, state = JSON.stringify(record)) =>
      records.set(`${Kind} ${keyOn(Node, id)}`, { Kind, record, state });
    add("node", "", { Node, Address });
    for (const { record } of instances) add("service", record.ID, { ...record, Node });
    for (const check of checks) add("check", check.CheckID, check, check.Status);
  }
  return records;
}

/** The changes since the first catalog, oldest first. Their `Index` counts the comparisons. */
export function useObserved(catalog: Catalog | undefined): readonly Change[] | undefined {
  const last = useRef<{ records: Records; changes: readonly Change[] } | undefined>(undefined);
  return useMemo(() => {
    if (catalog === undefined) return undefined;
    const records = recordsOf(catalog);
    const { records: earlier = records, changes = [] } = last.current ?? {};
    const stamp = { Index: (changes.at(-1)?.Index ?? 0) + 1, Time: new Date().toISOString() };
    const found = [...new Map([...earlier, ...records])]
      .filter(([key]) => earlier.get(key)?.state !== records.get(key)?.state)
      .map(
        ([key, { Kind }], at) =>
          ({
            ID: `${stamp.Index}-${at}`,
            ...stamp,
            Kind,
            Before: earlier.get(key)?.record ?? null,
            After: records.get(key)?.record ?? null,
          }) as Change,
      );
    last.current = { records, changes: [...changes, ...found].slice(-changesMax) };
    return last.current.changes;
  }, [catalog]);
}
