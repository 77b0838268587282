/** Merges rules into an `Authorizer`. */
import type { Crypto } from "../ports/crypto.ts";
import { toHex, utf8 } from "../types/bytes.ts";
import { rowsBetweenPauses, type Steps, sorted, visitAll } from "../types/steps.ts";
import {
  type Authorizer,
  type Action,
  type Decision,
  hasNames,
  type Permission,
  type Resource,
  type Rule,
  resources,
} from "./authorizer.ts";
import { permits, RuleIndex } from "./rule-index.ts";

/** Neither the order of the rules nor their repetition changes the result or its `id`. */
export function* accessOf(
  crypto: Pick<Crypto, "sha256">,
  rules: readonly Rule[],
  defaultPolicy: "allow" | "deny",
): Steps<Authorizer> {
  const merged = yield* mergeRules(rules);
  const hash = crypto.sha256().update(utf8(defaultPolicy));
  for (let at = 0; at < merged.length; at += rowsBetweenPauses) {
    hash.update(utf8(JSON.stringify(merged.slice(at, at + rowsBetweenPauses).map((rule) => [subjectOf(rule), rule.level]))));
    yield;
  }
  const indexes = {} as Indexes;
  const bans: Partial<Indexes> = {};
  for (const resource of resources) {
    const own =
      resource === "intention" ? yield* withImpliedIntentions(merged) : merged.filter((rule) => rule.resource === resource);
    indexes[resource] = yield* RuleIndex.of(own);
    if (resource === "service" || resource === "node") bans[resource] = yield* foldedBans(own);
    yield;
  }
  return new MergedAuthorizer(toHex(hash.digest()), indexes, bans, defaultPolicy === "allow");
}

const precedence = { read: 0, list: 1, write: 2, deny: 3 } as const;

/** Keeps the rule that wins for each subject. The result is ordered by resource and name. */
export function* mergeRules(rules: readonly Rule[]): Steps<Rule[]> {
  const merged = new Map<string, Rule>();
  yield* visitAll(rules, (rule) => {
    const subject = subjectOf(rule);
    const rival = merged.get(subject);
    if (rival === undefined || precedence[rule.level] > precedence[rival.level]) merged.set(subject, rule);
  });
  return yield* sorted([...merged.values()], compareRules);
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
export function* withImpliedIntentions(merged: readonly Rule[]): Steps<Rule[]> {
  const intentions = new Map<string, Rule>();
  yield* visitAll(merged, (rule) => {
    if (rule.resource === "intention") intentions.set(subjectOf(rule), rule);
    if (rule.resource !== "service") return;
    const implied: Rule = { ...rule, resource: "intention", level: rule.level === "deny" ? "deny" : "read" };
    if (!intentions.has(subjectOf(implied))) intentions.set(subjectOf(implied), implied);
  });
  return yield* sorted([...intentions.values()], compareRules);
}

/** A rule under its name in lower case. */
interface FoldedRule extends Rule {
  readonly stated: Rule;
}

/** The rules that forbid writing. The index holds {@link FoldedRule}s. */
function* foldedBans(rules: readonly Rule[]): Steps<RuleIndex> {
  const bans: FoldedRule[] = [];
  yield* visitAll(rules, (stated) => {
    if (!permits(stated, "write")) bans.push({ ...stated, name: stated.name.toLowerCase(), stated });
  });
  return yield* RuleIndex.of(yield* mergeRules(bans));
}

type Indexes = Record<Resource, RuleIndex>;

class MergedAuthorizer implements Authorizer {
  readonly id: string;
  readonly #indexes: Indexes;
  readonly #bans: Partial<Indexes>;
  readonly #allowsByDefault: boolean;

  constructor(id: string, indexes: Indexes, bans: Partial<Indexes>, allowsByDefault: boolean) {
    this.id = id;
    this.#allowsByDefault = allowsByDefault;
    this.#indexes = indexes;
    this.#bans = bans;
  }

  allows(resource: Resource, action: Action, name = ""): boolean {
    return this.#follows(this.#ruleFor(resource, action, name), resource, action);
  }

  allowsAll(resource: Resource, action: "read" | "list", prefix = ""): boolean {
    if (!hasNames(resource)) return this.allows(resource, action);
    return this.#follows(this.#indexes[resource].ruleForAll(prefix, action), resource, action);
  }

  hasRuleBelow(resource: Resource, action: Action, prefix: string): boolean {
    return this.#indexes[resource].permittingBelow(prefix, action) !== undefined;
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
    // Consul split these two rules off that for "operator", which still decides without them.
    if (resource === "mesh" || resource === "peering") return index.ruleFor("") ?? this.#indexes.operator.ruleFor("");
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
