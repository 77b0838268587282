/** Merges rules into an `Access`. */
import type { Crypto } from "../ports/crypto.ts";
import { toHex, utf8 } from "../types/bytes.ts";
import {
  type Access,
  type Action,
  type Decision,
  hasNames,
  type Permission,
  type Resource,
  type Rule,
  resources,
} from "./access.ts";
import { permits, RuleIndex } from "./rule-index.ts";

/** Neither the order of the rules nor their repetition changes the result or its `id`. */
export function accessOf(crypto: Pick<Crypto, "sha256">, rules: readonly Rule[], defaultPolicy: "allow" | "deny"): Access {
  const merged = mergeRules(rules);
  const content = JSON.stringify([defaultPolicy, merged.map((rule) => [subjectOf(rule), rule.level])]);
  return new MergedAccess(toHex(crypto.sha256().update(utf8(content)).digest()), merged, defaultPolicy === "allow");
}

const precedence = { read: 0, list: 1, write: 2, deny: 3 } as const;

/** Keeps the rule that wins for each subject. The result is ordered by resource and name. */
export function mergeRules(rules: readonly Rule[]): Rule[] {
  const merged = new Map<string, Rule>();
  for (const rule of rules) {
    const subject = subjectOf(rule);
    const rival = merged.get(subject);
    if (rival === undefined || precedence[rule.level] > precedence[rival.level]) merged.set(subject, rule);
  }
  return [...merged.values()].sort(compareRules);
}

/** Rules with the same subject compete with each other. */
export function subjectOf({ resource, isPrefix, name }: Rule): string {
  return `${resource}${isPrefix ? "*" : "="}${name}`;
}

function compareRules(left: Rule, right: Rule): number {
  if (left.resource !== right.resource) return left.resource < right.resource ? -1 : 1;
  if (left.name !== right.name) return left.name < right.name ? -1 : 1;
  return Number(right.isPrefix) - Number(left.isPrefix);
}

/** A service rule that is silent about intentions allows reading them, unless it denies. */
export function withImpliedIntentions(merged: readonly Rule[]): Rule[] {
  const stated = merged.filter(({ resource }) => resource === "intention");
  const subjects = new Set(stated.map(subjectOf));
  const implied = merged
    .filter(({ resource }) => resource === "service")
    .map((rule): Rule => ({ ...rule, resource: "intention", level: rule.level === "deny" ? "deny" : "read" }));
  return [...stated, ...implied.filter((rule) => !subjects.has(subjectOf(rule)))].sort(compareRules);
}

const noRules = new RuleIndex([]);

/** A rule under its name in lower case. */
interface FoldedRule extends Rule {
  readonly stated: Rule;
}

/** The rules that forbid writing. The index holds {@link FoldedRule}s. */
function foldedBans(rules: readonly Rule[]): RuleIndex {
  const bans = rules.filter((rule) => !permits(rule, "write"));
  return new RuleIndex(mergeRules(bans.map((stated): FoldedRule => ({ ...stated, name: stated.name.toLowerCase(), stated }))));
}

class MergedAccess implements Access {
  readonly id: string;
  readonly #indexes = {} as Record<Resource, RuleIndex>;
  readonly #bans: Partial<Record<Resource, RuleIndex>> = {};
  readonly #allowsByDefault: boolean;

  constructor(id: string, merged: readonly Rule[], allowsByDefault: boolean) {
    this.id = id;
    this.#allowsByDefault = allowsByDefault;
    for (const resource of resources) {
      const rules =
        resource === "intention" ? withImpliedIntentions(merged) : merged.filter((rule) => rule.resource === resource);
      this.#indexes[resource] = rules.length === 0 ? noRules : new RuleIndex(rules);
      if (resource === "service" || resource === "node") this.#bans[resource] = foldedBans(rules);
    }
  }

  allows(resource: Resource, action: Action, name = ""): boolean {
    return this.#follows(this.#ruleFor(resource, action, name), resource, action);
  }

  allowsAll(resource: Resource, action: "read" | "list", prefix = ""): boolean {
    if (!hasNames(resource)) return this.allows(resource, action);
    return this.#follows(this.#indexes[resource].ruleForAll(prefix, action), resource, action);
  }

  decide({ resource, action, name = "" }: Permission): Decision {
    const rule = this.#ruleFor(resource, action, name);
    return { isAllowed: this.#follows(rule, resource, action), rule };
  }

  #ruleFor(resource: Resource, action: Action, name: string): Rule | undefined {
    const index = this.#indexes[resource];
    if (action === "write-prefix") return index.ruleForAll(name, action);
    if (resource === "intention" && name === "*")
      return action === "read" ? index.ruleForAny(action) : index.ruleForAll("", action);
    const rule = index.ruleFor(hasNames(resource) ? name : "");
    return action === "write" && this.#follows(rule, resource, action) ? (this.#narrowerBan(resource, name, rule) ?? rule) : rule;
  }

  /**
   * The catalog and DNS ignore case, so a service "DB" gets the traffic of "db". A rule that
   * protects a name from a wider grant therefore protects all its spellings.
   */
  #narrowerBan(resource: Resource, name: string, grant: Rule | undefined): Rule | undefined {
    if (grant?.isPrefix === false) return undefined;
    const ban = (this.#bans[resource]?.ruleFor(name.toLowerCase()) as FoldedRule | undefined)?.stated;
    return ban?.isPrefix && grant !== undefined && ban.name.length <= grant.name.length ? undefined : ban;
  }

  #follows(rule: Rule | undefined, resource: Resource, action: Action): boolean {
    return rule === undefined ? this.#allowsByDefault && resource !== "acl" : permits(rule, action);
  }
}
