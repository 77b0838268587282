/** Merges rules into an `Authorizer`. */

import { utf8 } from "../../base/bytes.ts";
import type { Crypto } from "../../ports/crypto.ts";
import { rowsBetweenPauses, type Steps, sortInSteps, visitAll } from "../../scheduling/limits/steps.ts";
import {
  type Action,
  type Authorizer,
  aclResources,
  type Decision,
  isNamedResource,
  normalizeResourceName,
  type Permission,
  type Resource,
  type Rule,
} from "./authorizer.ts";
import { permits, RuleIndex } from "./rule-index.ts";

/** Neither the order of the rules nor their repetition changes the result or its `id`. */
export function* compileAuthorizer(
  crypto: Pick<Crypto, "sha256">,
  rules: readonly Rule[],
  defaultPolicy: "allow" | "deny",
): Steps<Authorizer> {
  const compared: Rule[] = [];
  const spelled = new Map<string, Rule>();
  yield* visitAll(rules, (rule) => {
    const name = normalizeResourceName(rule.resource, rule.name);
    compared.push(name === rule.name ? rule : { ...rule, name });
    if (rule.resource === "service" && rule.level === "write") spelled.set(`${rule.isPrefix} ${rule.name}`, rule);
  });
  const merged = yield* mergeRules(compared);
  const identities = yield* sortInSteps([...spelled.values()], compareRules);
  const hash = crypto.sha256().update(utf8(defaultPolicy));
  for (const list of [merged, identities])
    for (let at = 0; at < list.length; at += rowsBetweenPauses) {
      const part = list.slice(at, at + rowsBetweenPauses);
      hash.update(utf8(JSON.stringify(part.map(({ resource, isPrefix, name, level }) => [resource, isPrefix, name, level]))));
      yield;
    }
  const indexes = {} as Indexes;
  const byResource = Map.groupBy(merged, (rule) => rule.resource);
  byResource.set("intention", yield* withImpliedIntentions(merged));
  for (const resource of aclResources) {
    const own = byResource.get(resource);
    indexes[resource] = own === undefined ? RuleIndex.empty : yield* RuleIndex.of(own);
    if (own !== undefined) yield;
  }
  return new MergedAuthorizer(hash.digest().toHex(), indexes, yield* RuleIndex.of(identities), defaultPolicy === "allow");
}

const precedence = { read: 0, list: 1, write: 2, deny: 3 } as const;

/** Keeps the rule that wins for each subject. The result is ordered by resource and name. */
export function* mergeRules(rules: readonly Rule[]): Steps<Rule[]> {
  const merged = new Map<string, Rule>();
  yield* visitAll(rules, (rule) => {
    const subject = ruleKeyOf(rule);
    const existing = merged.get(subject);
    if (existing === undefined || precedence[rule.level] > precedence[existing.level]) merged.set(subject, rule);
  });
  return yield* sortInSteps([...merged.values()], compareRules);
}

/** Rules with the same subject compete with each other. */
export function ruleKeyOf({ resource, isPrefix, name }: Rule): string {
  return `${resource}${isPrefix ? "*" : "="}${normalizeResourceName(resource, name)}`;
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
    if (rule.resource === "intention") intentions.set(ruleKeyOf(rule), rule);
    if (rule.resource !== "service") return;
    const { name, isPrefix, level } = rule;
    const implied: Rule = { resource: "intention", name, isPrefix, level: level === "deny" ? "deny" : "read" };
    const subject = ruleKeyOf(implied);
    if (!intentions.has(subject)) intentions.set(subject, implied);
  });
  return yield* sortInSteps([...intentions.values()], compareRules);
}

type Indexes = Record<Resource, RuleIndex>;

class MergedAuthorizer implements Authorizer {
  readonly id: string;
  readonly #indexes: Indexes;
  /** The rules that allow writing services, as they are spelled. */
  readonly #identities: RuleIndex;
  readonly #allowsByDefault: boolean;

  constructor(id: string, indexes: Indexes, identities: RuleIndex, allowsByDefault: boolean) {
    this.id = id;
    this.#allowsByDefault = allowsByDefault;
    this.#indexes = indexes;
    this.#identities = identities;
  }

  allows(resource: Resource, action: Action, name = ""): boolean {
    return this.#follows(this.#ruleFor(resource, action, name), resource, action);
  }

  allowsAll(resource: Resource, action: "read" | "list", prefix = ""): boolean {
    if (!isNamedResource(resource)) return this.allows(resource, action);
    return this.#follows(this.#indexes[resource].ruleForAll(normalizeResourceName(resource, prefix), action), resource, action);
  }

  hasRuleBelow(resource: Resource, action: Action, prefix: string): boolean {
    return this.#indexes[resource].permittingBelow(normalizeResourceName(resource, prefix), action) !== undefined;
  }

  decide({ resource, action, name = "", isIdentity }: Permission): Decision {
    const rule = this.#ruleFor(resource, action, name);
    const isRespelled = isIdentity === true && rule !== undefined && this.#identities.ruleFor(name) === undefined;
    return { isAllowed: !isRespelled && this.#follows(rule, resource, action), rule };
  }

  #ruleFor(resource: Resource, action: Action, name: string): Rule | undefined {
    const index = this.#indexes[resource];
    if (action === "write-prefix") return index.ruleForAll(name, action);
    if (resource === "intention" && name === "*")
      return action === "read" ? index.ruleForAny(action) : index.ruleForAll("", action);
    // Consul split these two rules off that for "operator", which still decides without them.
    if (resource === "mesh" || resource === "peering") return index.ruleFor("") ?? this.#indexes.operator.ruleFor("");
    return index.ruleFor(isNamedResource(resource) ? normalizeResourceName(resource, name) : "");
  }

  #follows(rule: Rule | undefined, resource: Resource, action: Action): boolean {
    return rule === undefined ? this.#allowsByDefault && resource !== "acl" : permits(rule, action);
  }
}
