/** Finds the ACL rules that cover more names here than in Consul, which respects case. */

import { goQuote } from "../../../core/formats/go/text.ts";
import { finish } from "../../../core/scheduling/limits/steps.ts";
import { normalizeResourceName, type Resource, type Rule } from "../../../core/state/acl/authorizer.ts";
import { identitySourcesOf, legacyTokenRules, parseStoredRules } from "../../../core/state/acl/grants.ts";
import type { PolicyRecord, RoleRecord, RuleSources, TokenRecord } from "../../../core/state/catalog/model/acl-records.ts";
import type { IntentionRecord, PreparedQueryRecord } from "../../../core/state/catalog/model/connect-records.ts";
import type { NodeRecord, ServiceRecord } from "../../../core/state/catalog/model/records.ts";

type NameKind = "service" | "node" | "query";

/** What the rules of each resource name. */
const nameKinds: Partial<Record<Resource, NameKind>> = {
  service: "service",
  intention: "service",
  node: "node",
  agent: "node",
  session: "node",
  query: "query",
};

interface OwnedRule extends Rule {
  readonly owner: string;
}

/** The ACL records of a snapshot, and the names to which their rules can apply. */
export class CaseDependentRules {
  readonly #policies: PolicyRecord[] = [];
  readonly #roles: RoleRecord[] = [];
  readonly #tokens: TokenRecord[] = [];
  readonly #names: Record<NameKind, Set<string>> = { service: new Set(), node: new Set(), query: new Set() };

  add(table: string, row: unknown): void {
    if (table === "nodes") this.#names.node.add((row as NodeRecord).node);
    if (table === "services") this.#names.service.add((row as ServiceRecord).service);
    if (table === "intentions") this.#names.service.add((row as IntentionRecord).destination.name);
    if (table === "preparedQueries") this.#names.query.add((row as PreparedQueryRecord).name);
    if (table === "policies") this.#policies.push(row as PolicyRecord);
    if (table === "roles") this.#roles.push(row as RoleRecord);
    if (table === "tokens") this.#tokens.push(row as TokenRecord);
  }

  /** One line for each rule, with one name that it covers only if case is ignored. */
  widened(isSelected: (rule: Rule) => boolean = () => true): readonly string[] {
    const rules = [...this.#rules()].filter(({ name }) => name !== "");
    const lines = new Set<string>();
    for (const kind of ["service", "node", "query"] as const) {
      const rulesOfKind = rules.filter(({ resource }) => nameKinds[resource] === kind);
      for (const [rule, example] of examplesOfWidening(kind, rulesOfKind, this.#names[kind])) {
        if (!isSelected(rule)) continue;
        // A rule for intentions is written as a part of one for a service.
        const word = rule.resource === "intention" ? "service" : rule.resource;
        const block = `${word}${rule.isPrefix ? "_prefix" : ""} ${goQuote(rule.name)}`;
        lines.add(`The rule ${block} of the ${rule.owner} covers ${goQuote(example)} in Proconsul, but not in Consul`);
      }
    }
    return [...lines];
  }

  *#rules(): Generator<OwnedRule> {
    for (const { name, rules } of this.#policies)
      yield* ownedBy(`policy ${goQuote(name)}`, finish(parseStoredRules(rules, "current")));
    for (const role of this.#roles) yield* ownedBy(`role ${goQuote(role.name)}`, identityRules(role));
    for (const token of this.#tokens) {
      yield* ownedBy(`token ${token.id}`, identityRules(token));
      yield* ownedBy(`token ${token.id}`, finish(parseStoredRules(legacyTokenRules(token), "legacy")));
    }
  }
}

/** The names in other rules count too, because their services may not be running now. */
function examplesOfWidening(kind: NameKind, rules: readonly OwnedRule[], names: ReadonlySet<string>): Map<OwnedRule, string> {
  const rulesByName = Map.groupBy(rules, ({ name }) => normalizeResourceName(kind, name));
  const examples = new Map<OwnedRule, string>();
  for (const name of names.union(new Set(rules.map((rule) => rule.name)))) {
    const folded = normalizeResourceName(kind, name);
    for (let length = 1; length <= folded.length; length++)
      for (const rule of rulesByName.get(folded.slice(0, length)) ?? []) {
        const isCovered = rule.isPrefix || length === folded.length;
        if (isCovered && !name.startsWith(rule.name)) examples.set(rule, name);
      }
  }
  return examples;
}

function identityRules(holder: RuleSources): readonly Rule[] {
  return identitySourcesOf(holder, "").flatMap(({ rules }) => rules ?? []);
}

function ownedBy(owner: string, rules: readonly Rule[] = []): readonly OwnedRule[] {
  return rules.map((rule) => ({ ...rule, owner }));
}
