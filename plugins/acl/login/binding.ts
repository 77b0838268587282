/**
 * Binding rules: a selector matches the attributes of a bearer, and the bind name says what the
 * bearer is granted. A rule is compiled against the same fields when it is written and when it is
 * used.
 */

import { goQuote } from "../../../core/formats/go/text.ts";
import { AgentError, messageOf, type Steps } from "../../../core/interfaces/plugin/mod.ts";
import { filterBudget } from "../../../core/scheduling/limits/step-budget.ts";
import { filterInSteps } from "../../../core/scheduling/limits/steps.ts";
import { isIdentityName, namePatterns, validateTemplatedPolicy } from "../../../core/state/acl/names.ts";
import { compileFilter, filterErrorPrefix, type Predicate } from "../../../core/state/catalog/filter/filter.ts";
import type { PolicyOrRoleLink, RuleSources, UnindexedAclRecord } from "../../../core/state/catalog/model/acl-records.ts";
import { type AuthMethodValidator, type IdentityAttributes, throwRejected } from "./validator.ts";
import { interpolate, variablesOf } from "./variables.ts";

export type BindingRule = Omit<UnindexedAclRecord<"bindingRules">, "id" | "description">;
export type BindingRuleWithId = BindingRule & { readonly id: string };
type Schema = Pick<AuthMethodValidator, "fields" | "variables">;
export type Bindings = RuleSources & {
  readonly roles: readonly PolicyOrRoleLink[];
  /** The rules that have matched. */
  readonly rules: readonly BindingRuleWithId[];
};

/** A rule after its variables were replaced. */
interface Target {
  readonly type: string;
  readonly name: string;
  readonly variable: string;
}

const validTargets = new Map<string, (target: Target) => boolean>([
  ["service", ({ name }) => isIdentityName(name)],
  ["node", ({ name }) => isIdentityName(name)],
  ["role", ({ name }) => namePatterns.Role.test(name)],
  ["policy", ({ name }) => namePatterns.Policy.test(name)],
  ["templated-policy", ({ name, variable }) => validateTemplatedPolicy({ template: name, name: variable }) === undefined],
]);

/** Throws `rejected`, in Consul's words. */
export function checkRule(rule: BindingRule, method: Schema): void {
  const invalid = (reason: string): never => throwRejected(`Invalid Binding Rule: ${reason}`);
  try {
    compileSelector(rule, method);
  } catch (error) {
    throwRejected(`invalid Binding Rule: Selector is invalid: ${messageOf(error).replace(filterErrorPrefix, "")}`);
  }
  if (rule.bindType === "") invalid("no BindType is set");
  if (rule.bindName === "") invalid("no BindName is set");
  const isValid = validTargets.get(rule.bindType) ?? invalid(`unknown BindType ${goQuote(rule.bindType)}`);
  const isTemplated = rule.bindType === "templated-policy";
  if (!isTemplated && rule.bindVariable !== "") invalid("BindVars is only allowed with the BindType templated-policy");
  const samples = new Map(method.variables.map((variable) => [variable, "sample"]));
  const target = targetOf(rule, samples, (reason) => invalid(`invalid BindName: ${reason}`));
  if (isValid(target)) return;
  invalid(
    isTemplated
      ? `invalid BindName or BindVars: ${validateTemplatedPolicy({ template: target.name, name: target.variable })}`
      : "invalid BindName",
  );
}

/**
 * Adds up the rules that match. Throws `rejected` if a selector cannot be evaluated, or if a rule
 * yields an invalid name.
 */
export function* applyBindingRules(
  rules: readonly BindingRuleWithId[],
  method: Schema,
  attributes: IdentityAttributes,
  datacenter: string,
): Steps<Bindings> {
  const variables = lowerCased(variablesOf(method, attributes));
  const targets = new Map<string, Target>();
  const matching = yield* filterInSteps(rules, (each) => selects(each, method, attributes));
  for (const rule of matching) {
    const subject = `${goQuote(rule.bindType)} bind name for bind target`;
    const target = targetOf(rule, variables, (reason) => throwRejected(`cannot compute ${subject}: ${reason}`));
    if (validTargets.get(target.type)?.(target) !== true)
      throwRejected(`computed ${subject} is invalid: ${goQuote(target.variable || target.name)}`);
    targets.set(JSON.stringify(target), target);
  }
  const of = (type: string): Target[] => [...targets.values()].filter((target) => target.type === type);
  return {
    rules: matching,
    serviceIdentities: of("service").map(({ name }) => ({ service: name, datacenters: [] })),
    nodeIdentities: of("node").map(({ name }) => ({ node: name, datacenter })),
    roles: of("role").map(({ name }) => ({ id: "", name })),
    policies: of("policy").map(({ name }) => ({ id: "", name })),
    templatedPolicies: of("templated-policy").map(({ name, variable }) => ({ template: name, name: variable, datacenters: [] })),
  };
}

function compileSelector({ selector }: BindingRule, { fields }: Schema): Predicate<IdentityAttributes> | undefined {
  return compileFilter(selector, fields, filterBudget(false));
}

/** Any error denies the login, because the rule may be the one that binds a policy that denies. */
function selects(rule: BindingRuleWithId, method: Schema, attributes: IdentityAttributes): boolean {
  try {
    return compileSelector(rule, method)?.(attributes) ?? true;
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    // The error does not quote the selector, because reading it requires `acl:read`.
    const reason = error.message.startsWith(filterErrorPrefix)
      ? "it is not valid for this auth method. An operator must update or delete the rule"
      : "it takes too long for these claims";
    return throwRejected(`cannot evaluate the selector of the binding rule ${rule.id}: ${reason}`);
  }
}

/** Values are in lower case, as the names of identities must be. */
function lowerCased(variables: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  // Unicode's own mapping would turn the Kelvin sign into "k", and so one name into another.
  return new Map([...variables].map(([name, value]) => [name, value.replace(/[A-Z]+/g, (upper) => upper.toLowerCase())]));
}

function targetOf(rule: BindingRule, variables: ReadonlyMap<string, string>, fail: (reason: string) => never): Target {
  const fill = (pattern: string): string => interpolate(pattern, variables, fail);
  return { type: rule.bindType, name: fill(rule.bindName), variable: fill(rule.bindVariable) };
}
