/** Finds the rule for a name among the merged rules of one resource, without allocating. */
import { type Steps, visitAll } from "../../scheduling/limits/steps.ts";
import type { Action, Rule } from "./authorizer.ts";

/** "write" includes "list", which includes "read". */
export function permits({ level }: Rule, action: Action): boolean {
  return level === "write" || level === action || (level === "list" && action === "read");
}

interface Prefix {
  readonly name: string;
  readonly rule: Rule;
  /** The longest other prefix with which this one begins. */
  readonly parent: Prefix | undefined;
}

export class RuleIndex {
  static readonly empty: RuleIndex = new RuleIndex([]);
  readonly #rules: readonly Rule[];
  readonly #exact = new Map<string, Rule>();
  readonly #prefixes: Prefix[] = [];
  readonly #refusing: Partial<Record<Action, readonly Rule[]>> = {};
  readonly #permitting: Partial<Record<Action, readonly Rule[]>> = {};

  private constructor(rules: readonly Rule[]) {
    this.#rules = rules;
  }

  /** `rules` are ordered by name, as `<` compares. */
  static *of(rules: readonly Rule[]): Steps<RuleIndex> {
    if (rules.length === 0) return RuleIndex.empty;
    const index = new RuleIndex(rules);
    yield* visitAll(rules, (rule) => {
      if (rule.isPrefix) index.#prefixes.push({ name: rule.name, rule, parent: enclosing(index.#prefixes.at(-1), rule.name) });
      else index.#exact.set(rule.name, rule);
    });
    return index;
  }

  /** The exact rule, else the one with the longest prefix. */
  ruleFor(name: string): Rule | undefined {
    return (this.#exact.size === 0 ? undefined : this.#exact.get(name)) ?? this.#longestPrefix(name);
  }

  /** The rule that decides whether all names that begin with `prefix` are allowed. */
  ruleForAll(prefix: string, action: Action): Rule | undefined {
    this.#refusing[action] ??= this.#rules.filter((rule) => !permits(rule, action));
    return firstBelow(this.#refusing[action], prefix) ?? this.#longestPrefix(prefix);
  }

  /** The first rule that permits the action, among those whose names begin with `prefix`. */
  permittingBelow(prefix: string, action: Action): Rule | undefined {
    this.#permitting[action] ??= this.#rules.filter((rule) => permits(rule, action));
    return firstBelow(this.#permitting[action], prefix);
  }

  /** The rule that decides whether any name is allowed. */
  ruleForAny(action: Action): Rule | undefined {
    return this.permittingBelow("", action) ?? this.#longestPrefix("");
  }

  /** Every prefix of a name is also a prefix of the last entry that sorts before the name. */
  #longestPrefix(name: string): Rule | undefined {
    const at = firstFrom(this.#prefixes, name);
    const next = this.#prefixes[at];
    if (next?.name === name) return next.rule;
    return at === 0 ? undefined : enclosing(this.#prefixes[at - 1], name)?.rule;
  }
}

function enclosing(start: Prefix | undefined, name: string): Prefix | undefined {
  let prefix = start;
  while (prefix !== undefined && !name.startsWith(prefix.name)) prefix = prefix.parent;
  return prefix;
}

function firstBelow(sorted: readonly Rule[], prefix: string): Rule | undefined {
  const rule = sorted[firstFrom(sorted, prefix)];
  return rule?.name.startsWith(prefix) ? rule : undefined;
}

/** The position of the first entry that does not sort before `name`. */
function firstFrom(sorted: readonly Pick<Rule, "name">[], name: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as Rule).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
