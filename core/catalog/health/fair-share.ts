/**
 * Chooses services for a list of limited length, so that a writer of thousands of names displaces
 * only its own. The catalog does not know who wrote a row. But the names of a token have a common
 * prefix, and those of a Kubernetes namespace a common suffix.
 */
import { foldCase } from "../../types/names.ts";
import { type Steps, visitAll } from "../../types/steps.ts";

interface Keyed {
  readonly name: string;
  readonly key: string;
}

/**
 * Returns between `slots` and twice as many of the names, or all. Beside any number of names with
 * one prefix or one suffix, up to `slots / 2` others are all chosen.
 */
export function* chooseFairly(names: readonly string[], slots: number): Steps<ReadonlySet<string>> {
  if (names.length <= slots) return new Set(names);
  const chosen = new Set<string>();
  for (const keyOf of [(name: string) => name, (name: string) => `${suffixOf(name)} ${name}`]) {
    const keyed: Keyed[] = [];
    yield* visitAll(names, (name) => keyed.push({ name, key: keyOf(foldCase(name)) }));
    for (const { name } of yield* divide(keyed, { slots, depth: 0 })) chosen.add(name);
  }
  return chosen;
}

/** The sync of Kubernetes Services puts two hyphens before a namespace that has one itself. */
function suffixOf(name: string): string {
  return name.slice(name.includes("--") ? name.indexOf("--") : name.lastIndexOf("-"));
}

/** Max-min fairness among the characters at `depth`: a small group leaves its rest to others. */
function* divide(items: readonly Keyed[], { slots, depth }: Record<"slots" | "depth", number>): Steps<readonly Keyed[]> {
  if (items.length <= slots || slots === 0) return items.slice(0, slots);
  const byCharacter = new Map<string | undefined, Keyed[]>();
  yield* visitAll(items, (item) => byCharacter.get(item.key[depth])?.push(item) ?? byCharacter.set(item.key[depth], [item]));
  const groups = [...byCharacter].sort(([, a], [, b]) => a.length - b.length);
  const chosen: Keyed[] = [];
  for (const [at, [character, group]] of groups.entries()) {
    const share = Math.ceil((slots - chosen.length) / (groups.length - at));
    chosen.push(...(character === undefined ? group.slice(0, share) : yield* divide(group, { slots: share, depth: depth + 1 })));
  }
  yield;
  return chosen;
}
